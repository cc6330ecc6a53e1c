/* top.c - see top.h. */
#include "proto/codec/top.h"

#include <stdlib.h>

#include "proto/auth/denials.h"

void top_add(struct top_report *t, const struct top_row *row)
{
    if (t->n == t->capacity) {
        t->capacity = t->capacity ? 2 * t->capacity : 64;
        t->rows = xrealloc(t->rows, t->capacity * sizeof *row);
    }
    t->rows[t->n++] = *row;
}

void top_release(struct top_report *t)
{
    free(t->rows);
    *t = (struct top_report){0};
}

/* ---- orders ---- */

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int compare_subjects(const struct top_row *a, const struct top_row *b)
{
    int c = compare(a->kind, b->kind);

    if (c || a->kind == TOP_GROUP)
        return c ? c : compare(a->group, b->group);
    c = compare(a->keyspace_id, b->keyspace_id);
    c = c ? c : compare(a->slot, b->slot);
    c = c ? c : compare(a->checksum, b->checksum);
    return c ? c : slice_compare(a->name, b->name);
}

static int by_bytes(const void *x, const void *y)
{
    const struct top_row *a = x, *b = y;
    int c = compare(a->kind, b->kind);

    c = c ? c : compare(b->bytes_in + b->bytes_out, a->bytes_in + a->bytes_out);
    return c ? c : compare_subjects(a, b);
}

static int by_requests(const void *x, const void *y)
{
    const struct top_row *a = x, *b = y;

    return a->kind == b->kind && a->requests != b->requests
               ? compare(b->requests, a->requests)
               : by_bytes(a, b);
}

static int by_subject(const void *x, const void *y)
{
    int c = compare_subjects(x, y);

    return c ? c : by_requests(x, y);
}

void top_sort(struct top_report *t, enum top_order order)
{
    if (t->n)
        qsort(t->rows, t->n, sizeof *t->rows,
              order == TOP_BY_BYTES ? by_bytes : by_requests);
}

/* ---- combining ---- */

void top_merge(struct top_report *t)
{
    struct top_row *last = t->rows;

    if (!t->n)
        return;
    qsort(t->rows, t->n, sizeof *t->rows, by_subject);
    for (const struct top_row *r = last + 1; r < t->rows + t->n; r++) {
        if (compare_subjects(last, r)) {
            *++last = *r;
            continue;
        }
        last->requests += r->requests;
        last->bytes_in += r->bytes_in;
        last->bytes_out += r->bytes_out;
        last->delayed += r->delayed;
        last->delay_ms += r->delay_ms;
    }
    t->n = (unsigned)(last - t->rows) + 1;
}

void top_trim(struct top_report *t)
{
    unsigned byte_ranks[TOP_KINDS] = {0}, ranks[TOP_KINDS] = {0}, kept = 0;
    struct top_row last_by_bytes[TOP_KINDS] = {0};

    top_sort(t, TOP_BY_BYTES);
    for (unsigned i = 0; i < t->n; i++)
        if (byte_ranks[t->rows[i].kind]++ < TOP_ROWS)
            last_by_bytes[t->rows[i].kind] = t->rows[i];
    top_sort(t, TOP_BY_REQUESTS);
    for (unsigned i = 0; i < t->n; i++) {
        const struct top_row *r = &t->rows[i];
        if (ranks[r->kind]++ < TOP_ROWS || r->delayed ||
            by_bytes(r, &last_by_bytes[r->kind]) <= 0)
            t->rows[kept++] = *r;
    }
    t->n = kept;
}

/* A truncated name is a prefix of its key, so the check errs towards hiding. */
void top_hide(struct top_report *t, const struct holder *viewer)
{
    /* The report lists key names, so command rules treat it as a scan. */
    if (viewer && viewer->denied &&
        denials_command(viewer, slice_str("scan"), slice_str("")))
        viewer = NULL;
    for (unsigned i = 0; i < t->n; i++) {
        struct top_row *r = &t->rows[i];
        if (r->kind != TOP_KEY || !r->name.size ||
            (viewer &&
             rights_cover_key(viewer, RIGHT_READ, r->keyspace_id, r->name)))
            continue;
        r->name.size = 0;
        r->size = r->checksum = 0;
    }
}
