/* rdb_template.c - see rdb_template.h. */
#include "proto/rdb/rdb_template.h"

#include <stdlib.h>

#include "proto/limits.h"
#include "proto/rdb/rdb_pack.h"

enum { TEMPLATES_BYTES_MAX = 256 << 20 };

/* A template's field names are a range of the parser's `fields`, each encoded
 * as u32 size | bytes. */
struct template {
    uint64_t id;
    size_t begin, end;
};

static void keep_name(struct rdb_parser *p, struct slice name)
{
    if (p->templates.size + p->fields.size + name.size > TEMPLATES_BYTES_MAX)
        rdb_fail(&p->in, "the hash templates take more than 256 MiB");
    if (p->in.error)
        return;
    buf_u32(&p->fields, (uint32_t)name.size);
    buf_append(&p->fields, name.data, name.size);
}

static struct rdb_pack read_pack(struct rdb_parser *p)
{
    return rdb_pack_open(rdb_read_string(&p->in, &p->pack, RDB_PACK_BYTES_MAX),
                         RDB_LISTPACK);
}

enum names_format { NAMES_PACKED, NAMES_PLAIN };

static struct template read_names(struct rdb_parser *p, uint64_t format)
{
    struct template t = {.begin = p->fields.size};

    if (format == NAMES_PACKED) {
        struct rdb_pack pack = read_pack(p);
        struct rdb_atom room;

        while (!p->in.error && rdb_pack_more(&pack))
            keep_name(p, rdb_pack_text(&pack, &room));
        if (pack.r.failed)
            rdb_fail(&p->in, rdb_damaged_pack);
    } else if (format == NAMES_PLAIN) {
        for (uint64_t n = rdb_read_length(&p->in); n && !p->in.error; n--)
            keep_name(p, rdb_read_string(&p->in, &p->name, VALUE_BYTES_MAX));
    } else {
        rdb_fail(&p->in, "the fields of a hash template have an unknown form");
    }
    t.end = p->fields.size;
    if (t.begin == t.end)
        rdb_fail(&p->in, "a hash template has no fields");
    return t;
}

void rdb_template_read(struct rdb_parser *p)
{
    uint64_t id = rdb_read_length(&p->in);
    struct template t = read_names(p, NAMES_PLAIN);

    t.id = id;
    buf_append(&p->templates, &t, sizeof t);
    p->templates_sorted = false;
}

static int compare_ids(const void *a, const void *b)
{
    const struct template *x = a, *y = b;

    return (x->id > y->id) - (x->id < y->id);
}

static struct template find(struct rdb_parser *p, uint64_t id)
{
    struct template *all = (void *)p->templates.data, wanted = {.id = id};
    size_t n = p->templates.size / sizeof *all;
    const struct template *t;

    if (n && !p->templates_sorted) {
        qsort(all, n, sizeof *all, compare_ids);
        for (size_t i = 1; i < n; i++)
            if (all[i].id == all[i - 1].id)
                rdb_fail(&p->in, "two hash templates have the same ID");
        p->templates_sorted = true;
    }
    t = n ? bsearch(&wanted, all, n, sizeof *all, compare_ids) : NULL;
    if (!t)
        rdb_fail(&p->in, "the hash refers to a template that is missing");
    return t ? *t : wanted;
}

/* Emits a hash's fields, with the names from `t`. The values come from `pack`,
 * or from the input if that is NULL. */
static void read_values(struct rdb_parser *p, struct template t,
                        struct rdb_pack *pack)
{
    struct reader names =
        reader_of(slice_of(p->fields.data + t.begin, t.end - t.begin));
    struct rdb_item item = {0};
    struct rdb_atom room;

    while (reader_left(&names) && !p->in.error) {
        item.name = reader_bytes(&names, reader_u32(&names));
        item.value = pack ? rdb_pack_text(pack, &room) : rdb_text(p, &p->value);
        if (pack && pack->r.failed)
            break;
        rdb_emit(p, &item);
    }
    if (pack && (rdb_pack_more(pack) || pack->r.failed))
        rdb_fail(&p->in, "the values of a hash do not match its template");
}

void rdb_template_read_hash(struct rdb_parser *p, uint8_t code)
{
    bool packed = code < RDB_CODE_TEMPLATE_PLAIN;
    size_t kept = p->fields.size;
    struct rdb_pack pack;
    struct template t;

    if (code == RDB_CODE_TEMPLATE_PACK_REF) {
        pack = read_pack(p);
        t = find(p, (uint64_t)rdb_pack_integer(&pack));
    } else if (code == RDB_CODE_TEMPLATE_PLAIN_REF) {
        t = find(p, rdb_read_length(&p->in));
    } else {
        t = read_names(p, rdb_read_length(&p->in));
        if (packed) {
            pack = read_pack(p);
            rdb_pack_integer(&pack);
        }
    }
    if (!p->in.error)
        read_values(p, t, packed ? &pack : NULL);
    p->fields.size = kept;
}
