/* scan_snapshot.c - see scan_snapshot.h. */
#include "client/stream/scan_snapshot.h"

#include "client/stream/cursor.h"

enum {
    SMALL_KEYS = 255, /* of one group, in a range that is read without views */
    PATIENCE_MS = 2000,
    IS_BOUND = 1,
    IS_EXHAUSTED = 2,
};

static void on_taken(void *user)
{
    struct coat_scan *s = user;

    if (s->flow.client)
        s->flow.on_tick(&s->flow);
}

enum status scan_snapshot_open(struct coat_scan *s)
{
    const struct coat_client *c = s->flow.client;
    /* With COAT_SNAPSHOT, a scan that a limit ends needs views to resume. */
    struct snapshot_options o = {
        .keyspace = s->keyspace,
        .scan = {.flags = s->flags,
                 .listing = s->listing,
                 .documents = s->documents,
                 .keys_max = s->page_keys ? s->page_keys : SMALL_KEYS,
                 .bytes_max = s->page_bytes,
                 .key = buf_slice(&s->tag),
                 .begin = buf_slice(&s->begin),
                 .end = buf_slice(&s->end),
                 .pattern = buf_slice(&s->pattern)},
        .small_entries = MIN_OF(s->limit - 1, UINT32_MAX) + 1,
        .small_bytes = s->limit_bytes ? s->limit_bytes : UINT64_MAX,
        .timeout = s->timeout,
        .on_taken = on_taken,
        .user = s};

    if (s->is_optional) {
        const uint64_t ms = s->timeout ? s->timeout : c->settings.timeout.ms;
        const unsigned groups = s->tag.size || s->listing.delimiter.size
                                    ? 1
                                    : c->routes.map->n_groups;

        o.patience = (unsigned)MIN_OF(ms / 2 + 1, (uint64_t)PATIENCE_MS);
        if (s->limit && !s->page_keys)
            o.scan.keys_max = (uint32_t)scan_share_of_limit(s, groups);
    }
    o.scan.keys_max = (uint32_t)MIN_OF(o.scan.keys_max, o.small_entries);
    return s->views.size ? snapshot_resume(s->flow.client, &o,
                                           buf_slice(&s->views), &s->snapshot)
                         : snapshot_take(s->flow.client, &o, &s->snapshot);
}

void scan_snapshot_close(struct coat_scan *s)
{
    if (s->snapshot && !s->borrows) {
        s->snapshot->keep &= !s->exhausted && s->failed != STATUS_COMPACTED;
        if (s->snapshot->keep && !s->views.size)
            snapshot_leave(s->snapshot);
        snapshot_release(s->snapshot);
    }
    buf_release(&s->views);
    s->snapshot = NULL;
    s->is_snapshot = false;
}

char *scan_snapshot_cursor(const struct coat_scan *s, struct slice position,
                           bool is_bound)
{
    const bool at_end =
        s->exhausted && slice_equal(position, buf_slice(&s->last));
    struct buf body = {0};
    char *text;

    buf_u8(&body, (is_bound ? IS_BOUND : 0) | (at_end ? IS_EXHAUSTED : 0));
    buf_u32(&body, (uint32_t)position.size);
    buf_append(&body, position.data, position.size);
    if (position.size && !at_end && s->views.size) {
        buf_append(&body, s->views.data, s->views.size);
    } else if (position.size && !at_end && s->snapshot) {
        snapshot_write(s->snapshot, &body);
        s->snapshot->keep |= !s->borrows;
    }
    text = cursor_text(CURSOR_SNAPSHOT, s->identity, buf_slice(&body));
    buf_release(&body);
    return text;
}

enum status scan_snapshot_parse(struct coat_scan *s, const char *cursor)
{
    struct buf body = {0};
    enum status rv = cursor_parse(cursor, CURSOR_SNAPSHOT, s->identity, &body);
    struct reader r = reader_of(buf_slice(&body));
    const unsigned flags = reader_u8(&r);
    const struct slice position = reader_bytes(&r, reader_u32(&r));

    if (r.failed ||
        !reader_left(&r) != (!position.size || flags & IS_EXHAUSTED))
        rv = STATUS_BAD_CURSOR;
    if (rv == STATUS_OK) {
        s->last_is_bound = flags & IS_BOUND;
        s->exhausted = flags & IS_EXHAUSTED;
        buf_append(&s->last, position.data, position.size);
        buf_append(&s->views, r.at, reader_left(&r));
    }
    buf_release(&body);
    return rv;
}
