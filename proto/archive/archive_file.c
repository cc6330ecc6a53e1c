/* archive_file.c - see archive_file.h. */
#include "proto/archive/archive_file.h"

#include <assert.h>
#include <isa-l/igzip_lib.h>
#include <stdlib.h>

#include "proto/auth/old_rules.h"
#include "proto/backup/copy_item.h"
#include "proto/base/crc.h"
#include "proto/limits.h"
#include "proto/old_levels.h"

#define MAGIC "ccarchiv"

enum kind { KIND_LABEL = 1, KIND_POINT, KIND_BASE, KIND_LOG, KIND_PART };

/* Deflate cannot compress by more. */
enum { RATIO_MAX = 1032 };

struct header {
    uint8_t magic[8];
    uint32_t crc, level, kind;
    uint32_t body_size, body_crc, inflated_size;
    uint64_t fields[ARCHIVE_FIELDS];
};
_Static_assert(sizeof(struct header) == ARCHIVE_HEADER_BYTES, "no padding");
/* These are stored as they are in memory. */
_Static_assert(sizeof(struct archive_label) == 40, "format");
_Static_assert(sizeof(struct archive_point) == 24, "format");
_Static_assert(sizeof(struct archive_timeline) == 104, "format");
_Static_assert(sizeof(struct archive_base) == 80, "format");
_Static_assert(sizeof(struct archive_log) == 128, "format");

static uint32_t header_crc(const struct header *h)
{
    const size_t from = offsetof(struct header, level);

    return crc32c(0, (const uint8_t *)h + from, sizeof *h - from);
}

static void deflate_body(struct slice body, struct buf *out)
{
    struct isal_zstream *z = xcalloc(1, sizeof *z);
    size_t room = body.size + body.size / 64 + 1024;
    int rv;

    isal_deflate_stateless_init(z);
    z->level = 1;
    z->level_buf_size = ISAL_DEF_LVL1_DEFAULT;
    z->level_buf = xcalloc(1, z->level_buf_size);
    z->end_of_stream = 1;
    memcpy(&z->next_in, &body.data, sizeof z->next_in); /* ISA-L lacks const */
    z->avail_in = (uint32_t)body.size;
    z->next_out = buf_reserve(out, room);
    z->avail_out = (uint32_t)room;
    rv = isal_deflate_stateless(z);
    assert(rv == COMP_OK); /* there is room for stored blocks */
    out->size += z->total_out;
    free(z->level_buf);
    free(z);
}

static bool inflate_body(struct slice body, uint32_t size, struct buf *out)
{
    struct inflate_state *z = xcalloc(1, sizeof *z);
    bool ok;

    isal_inflate_init(z);
    memcpy(&z->next_in, &body.data, sizeof z->next_in);
    z->avail_in = (uint32_t)body.size;
    z->next_out = buf_grow(out, size);
    z->avail_out = size;
    ok = isal_inflate_stateless(z) == ISAL_DECOMP_OK && z->total_out == size;
    free(z);
    return ok;
}

static void encode(unsigned level, enum kind kind, struct slice fields,
                   struct slice body, struct buf *out)
{
    const bool has_keys =
        kind == KIND_BASE || kind == KIND_LOG || kind == KIND_PART;
    const unsigned least = has_keys ? SERVING_LEVEL_MIN : LEVEL_OF_ARCHIVE;
    struct header h = {.level = MAX_OF(level, least), .kind = kind};
    size_t start = out->size;

    assert(body.size <= ARCHIVE_FILE_BYTES_MAX);
    memcpy(h.magic, MAGIC, sizeof h.magic);
    memcpy(h.fields, fields.data, fields.size);
    buf_grow(out, sizeof h);
    if (body.size) {
        deflate_body(body, out);
        h.body_size = (uint32_t)(out->size - start - sizeof h);
        h.inflated_size = (uint32_t)body.size;
        h.body_crc = crc32c(0, out->data + start + sizeof h, h.body_size);
    }
    h.crc = header_crc(&h);
    memcpy(out->data + start, &h, sizeof h);
}

static enum status decode_header(struct slice file, enum kind kind,
                                 struct header *h)
{
    if (file.size < sizeof *h)
        return STATUS_CORRUPT;
    memcpy(h, file.data, sizeof *h);
    if (memcmp(h->magic, MAGIC, sizeof h->magic) != 0 ||
        h->crc != header_crc(h))
        return STATUS_CORRUPT;
    if (h->level > FEATURE_LEVEL)
        return STATUS_WRONG_VERSION;
    return h->kind == kind ? STATUS_OK : STATUS_CORRUPT;
}

/* `inflated` may be NULL. */
static enum status decode(struct slice file, enum kind kind, void *fields,
                          size_t fields_size, struct buf *inflated)
{
    struct header h;
    struct slice body;
    enum status rv = decode_header(file, kind, &h);

    if (rv != STATUS_OK)
        return rv;
    body = slice_of(file.data + sizeof h, file.size - sizeof h);
    if (body.size != h.body_size ||
        h.body_crc != crc32c(0, body.data, body.size) ||
        h.inflated_size > ARCHIVE_FILE_BYTES_MAX ||
        h.inflated_size > (uint64_t)body.size * RATIO_MAX)
        return STATUS_CORRUPT;
    memcpy(fields, h.fields, fields_size);
    if (!inflated)
        return STATUS_OK;
    buf_clear(inflated);
    if (h.inflated_size && !inflate_body(body, h.inflated_size, inflated))
        return STATUS_CORRUPT;
    return STATUS_OK;
}

void archive_label_encode(const struct archive_label *l, struct buf *out)
{
    encode(0, KIND_LABEL, slice_of(l, sizeof *l), slice_str(""), out);
}

enum status archive_label_decode(struct slice file, struct archive_label *out)
{
    return decode(file, KIND_LABEL, out, sizeof *out, NULL);
}

void archive_point_encode(const struct archive_point *p, struct buf *out)
{
    encode(0, KIND_POINT, slice_of(p, sizeof *p), slice_str(""), out);
}

enum status archive_point_decode(struct slice file, struct archive_point *out)
{
    return decode(file, KIND_POINT, out, sizeof *out, NULL);
}

void archive_timeline_encode(const struct archive_timeline *t, struct buf *out)
{
    encode(0, KIND_POINT, slice_of(t, sizeof *t), slice_str(""), out);
}

enum status archive_timeline_decode(struct slice file,
                                    struct archive_timeline *out)
{
    enum status rv = decode(file, KIND_POINT, out, sizeof *out, NULL);
    uint32_t generation;

    if (rv == STATUS_OK && out->parent[0] &&
        !archive_parse_timeline(out->parent, &generation))
        return STATUS_CORRUPT;
    return rv;
}

void archive_base_encode(const struct archive_base *b, struct slice catalog,
                         struct buf *out)
{
    encode(MAX_OF((unsigned)b->level, backup_manifest_level(catalog)),
           KIND_BASE, slice_of(b, sizeof *b), catalog, out);
}

enum status archive_base_decode(struct slice file, struct archive_base *out,
                                struct buf *catalog)
{
    enum status rv = decode(file, KIND_BASE, out, sizeof *out, catalog);

    return rv == STATUS_OK && out->exact < out->first ? STATUS_CORRUPT : rv;
}

static enum status check_items(const struct buf *items)
{
    struct reader in = reader_of(buf_slice(items));
    struct copy_item item;
    enum status rv = STATUS_OK;

    while (rv == STATUS_OK && reader_left(&in))
        rv = copy_item_read(&in, &item);
    return rv;
}

/* The body of a log file is its items, followed by its catalog. */
void archive_log_encode(const struct archive_log *l, struct slice catalog,
                        struct slice items, struct buf *out)
{
    const unsigned of_items = copy_items_level(items);
    const unsigned level = MAX_OF(of_items, backup_manifest_level(catalog));
    struct archive_log fields = *l;
    struct buf joined = {0};

    fields.catalog_size = catalog.size;
    if (catalog.size) {
        buf_append(&joined, items.data, items.size);
        buf_append(&joined, catalog.data, catalog.size);
    }
    encode(level, KIND_LOG, slice_of(&fields, sizeof fields),
           catalog.size ? buf_slice(&joined) : items, out);
    buf_release(&joined);
}

enum status archive_log_decode_header(struct slice file,
                                      struct archive_log *out)
{
    struct header h;
    enum status rv = decode_header(file, KIND_LOG, &h);

    if (rv == STATUS_OK)
        memcpy(out, h.fields, sizeof *out);
    return rv;
}

enum status archive_log_decode(struct slice file, struct archive_log *out,
                               struct buf *catalog, struct buf *items)
{
    struct archive_log fields;
    enum status rv = decode(file, KIND_LOG, &fields, sizeof fields, items);

    if (rv != STATUS_OK)
        return rv;
    if (fields.catalog_size > items->size)
        return STATUS_CORRUPT;
    *out = fields;
    items->size -= fields.catalog_size;
    if (catalog)
        buf_clear(catalog);
    if (catalog && fields.catalog_size)
        buf_append(catalog, items->data + items->size, fields.catalog_size);
    return check_items(items);
}

struct part_fields {
    uint64_t sequence, id, part;
};

void archive_part_encode(const struct archive_log *l, uint64_t part,
                         struct slice items, struct buf *out)
{
    const struct part_fields fields = {l->sequence, l->id, part};

    encode(copy_items_level(items), KIND_PART, slice_of(&fields, sizeof fields),
           items, out);
}

enum status archive_part_decode(struct slice file, const struct archive_log *l,
                                uint64_t part, struct buf *items)
{
    struct part_fields fields;
    enum status rv = decode(file, KIND_PART, &fields, sizeof fields, items);

    if (rv != STATUS_OK)
        return rv;
    if (fields.sequence != l->sequence || fields.id != l->id ||
        fields.part != part)
        return STATUS_CORRUPT;
    return check_items(items);
}

void archive_log_keep_rights(struct slice file, struct buf *catalog)
{
    struct backup_manifest m;
    struct buf kept = {0};
    struct header h;
    uint32_t format;

    if (decode_header(file, KIND_LOG, &h) != STATUS_OK ||
        backup_manifest_decode(buf_slice(catalog), &m, &format) != STATUS_OK)
        return;
    if (old_rules_keep(buf_slice(&m.access), h.level, &kept)) {
        buf_release(&m.access);
        m.access = kept;
        buf_clear(catalog);
        backup_manifest_encode(&m, catalog);
    }
    backup_manifest_release(&m);
}

uint64_t archive_file_cut_id(struct slice file)
{
    struct part_fields part = {0};
    struct archive_log log;
    struct header h;

    if (archive_log_decode_header(file, &log) == STATUS_OK)
        return log.id;
    if (decode_header(file, KIND_PART, &h) == STATUS_OK)
        memcpy(&part, h.fields, sizeof part);
    return part.id;
}
