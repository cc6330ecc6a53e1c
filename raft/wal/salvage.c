/* salvage.c - see salvage.h. */
#include "raft/wal/salvage.h"

#include <stdlib.h>

#include "raft/wal/replay.h"

enum { RECORD_ALIGNMENT = 8 };

/* A group's readable entries after its base. Copies make them unordered. */
struct candidates {
    struct wal_salvage *out;
    struct wal_record *v;
    size_t n, cap;
};

struct wal_salvage *wal_salvage_new(uint32_t group, uint64_t index,
                                    uint64_t term, const uint8_t *install_id)
{
    struct wal_salvage *s = xcalloc(1, sizeof *s);

    s->group = group;
    s->base_index = s->last_index = index;
    s->base_term = s->last_term = s->term = term;
    memcpy(s->install_id, install_id, WAL_INSTALL_ID_BYTES);
    return s;
}

void wal_salvage_free(struct wal_salvage *s)
{
    if (s)
        buf_release(&s->entries);
    free(s);
}

static int by_group(const void *a, const void *b)
{
    const struct candidates *x = a, *y = b;

    return (x->out->group > y->out->group) - (x->out->group < y->out->group);
}

/* Of two entries with one index, the later term's replaced the other. */
static int by_index_then_latest(const void *a, const void *b)
{
    const struct wal_record *x = a, *y = b;

    if (x->index != y->index)
        return x->index < y->index ? -1 : 1;
    return (x->term < y->term) - (x->term > y->term);
}

static void take_record(struct candidates *c, const struct wal_record *r)
{
    size_t kept = 0;

    c->out->term = MAX_OF(c->out->term, r->term);
    if (r->kind == WAL_RESET || r->kind == WAL_FORGET) {
        c->n = 0;
    } else if (r->kind == WAL_TRUNCATE) {
        for (size_t i = 0; i < c->n; i++)
            if (c->v[i].index < r->index)
                c->v[kept++] = c->v[i];
        c->n = kept;
    } else if (r->kind == WAL_ENTRY && r->index > c->out->base_index) {
        if (c->n == c->cap) {
            c->cap = c->cap ? 2 * c->cap : 64;
            c->v = xrealloc(c->v, c->cap * sizeof *c->v);
        }
        c->v[c->n++] = *r;
    }
}

/* Ignores the headers, which may be damaged. A record's checksum depends on its
 * position, so neither a stored value nor a file's old content passes. */
static void scan_segment(const struct wal_replay *p, uint32_t i,
                         struct candidates *all, unsigned n)
{
    size_t end = MIN_OF(p->bytes[i].size, (size_t)p->segments.array[i].end);
    struct wal_salvage wanted;
    const struct candidates key = {.out = &wanted};

    for (uint32_t at = 0, crc; at < end;) {
        struct candidates *c;
        struct wal_record r;
        uint32_t size =
            wal_record_decode(slice_of(p->bytes[i].data + at, end - at), p->key,
                              p->segments.first + i, at, &r, &crc);
        at += size ? size : RECORD_ALIGNMENT;
        if (!size)
            continue;
        wanted.group = r.group;
        c = bsearch(&key, all, n, sizeof *all, by_group);
        if (c)
            take_record(c, &r);
    }
}

/* `g` is what recovery knows of the group, or NULL. */
static void chain(struct candidates *c, const struct wal_group *g)
{
    struct wal_salvage *s = c->out;
    uint64_t highest = MAX_OF(s->base_index, g ? wal_group_last(g) : 0);

    if (c->n)
        qsort(c->v, c->n, sizeof *c->v, by_index_then_latest);
    for (size_t i = 0; i < c->n; i++) {
        const struct wal_record *r = &c->v[i];
        highest = MAX_OF(highest, r->index);
        if (r->index != s->last_index + 1 || r->prev_term != s->last_term)
            continue;
        s->last_index++;
        s->last_term = r->term;
        buf_u64(&s->entries, r->term);
        buf_u16(&s->entries, r->type);
        buf_u32(&s->entries, (uint32_t)r->data.size);
        buf_append(&s->entries, r->data.data, r->data.size);
    }
    s->lost = highest - s->last_index;
    s->term = MAX_OF(s->term, g ? g->term : 0);
}

void wal_salvage_collect(const struct wal_recovered *found,
                         struct wal_salvage *const *v, unsigned n)
{
    const struct wal_replay *p = found->replay;
    struct candidates *all;

    if (!n)
        return;
    all = xcalloc(n, sizeof *all);
    for (unsigned i = 0; i < n; i++)
        all[i].out = v[i];
    qsort(all, n, sizeof *all, by_group);
    for (uint32_t i = 0; i < p->segments.count; i++)
        scan_segment(p, i, all, n);
    for (unsigned i = 0; i < n; i++) {
        chain(&all[i], wal_groups_find(&p->groups, all[i].out->group));
        free(all[i].v);
    }
    free(all);
}

bool wal_salvage_next(struct reader *r, struct wal_entry *out)
{
    out->term = reader_u64(r);
    out->type = reader_u16(r);
    out->data = reader_bytes(r, reader_u32(r));
    return !r->failed;
}

void wal_salvage_encode(const struct wal_salvage *s, struct buf *out)
{
    buf_u64(out, s->base_index);
    buf_u64(out, s->base_term);
    buf_u64(out, s->lost);
    buf_u64(out, s->term);
    buf_append(out, s->entries.data, s->entries.size);
}

void wal_salvage_merge(struct wal_salvage *s, struct slice encoded)
{
    struct reader r = reader_of(encoded);
    uint64_t index = reader_u64(&r), last_term = reader_u64(&r);
    uint64_t lost = reader_u64(&r), term = reader_u64(&r);
    struct slice entries = reader_bytes(&r, reader_left(&r));
    struct wal_entry e;

    if (r.failed || index != s->base_index || last_term != s->base_term ||
        term >= WAL_NUMBER_MAX)
        return;
    for (r = reader_of(entries); reader_left(&r); index++) {
        if (!wal_salvage_next(&r, &e) || e.term < last_term || e.term > term ||
            e.data.size > WAL_ENTRY_BYTES_MAX)
            return;
        last_term = e.term;
    }
    if (last_term != s->last_term ? last_term < s->last_term
                                  : index < s->last_index)
        return;
    s->last_index = index;
    s->last_term = last_term;
    s->lost = lost;
    s->term = MAX_OF(s->term, term);
    buf_clear(&s->entries);
    buf_append(&s->entries, entries.data, entries.size);
}

uint64_t wal_salvage_restore(struct wal *w, const struct wal_salvage *s,
                             wal_instant now)
{
    struct reader r = reader_of(buf_slice(&s->entries));
    struct wal_group_info known;
    struct wal_entry e;

    if (wal_group(w, s->group, &known))
        wal_forget(w, s->group, now);
    wal_reset(w, s->group, s->base_index, s->base_term, s->install_id, now);
    for (uint64_t i = s->base_index + 1; wal_salvage_next(&r, &e); i++)
        wal_append(w, s->group, i, &e, 1, false, now);
    return wal_vote(w, s->group, s->term, 0, now);
}
