/* event_row.c - see event_row.h. */
#include "node/machine/history/event_row.h"

#include "node/store/layout.h"
#include "proto/base/planted.h"
#include "proto/op/watch.h"

enum { PREFIX_BYTES = 6 }; /* of a row's key, including the keyspace */

struct slice event_row_key(uint8_t at[EVENT_ROW_KEY_BYTES], uint32_t keyspace,
                           struct event_position position)
{
    at[0] = LAYOUT_HISTORY;
    at[1] = HISTORY_EVENT;
    put_be32(at + 2, keyspace);
    put_be64(at + PREFIX_BYTES, position.version);
    put_be32(at + PREFIX_BYTES + 8, position.part);
    return slice_of(at, EVENT_ROW_KEY_BYTES);
}

struct slice event_state_key(uint8_t at[EVENT_STATE_KEY_BYTES],
                             uint32_t keyspace, enum event_state which)
{
    at[0] = LAYOUT_HISTORY;
    at[1] = HISTORY_KEPT;
    at[2] = HISTORY_EVENT;
    put_be32(at + 3, keyspace);
    at[7] = (uint8_t)which;
    return slice_of(at, EVENT_STATE_KEY_BYTES);
}

void event_query_encode(const struct event_query *q, struct buf *out)
{
    buf_append(out, q, sizeof *q);
    buf_append(out, q->begin.data, q->begin.size);
    buf_append(out, q->end.data, q->end.size);
}

struct event_query event_query_decode(struct slice bytes)
{
    struct event_query q;

    memcpy(&q, bytes.data, sizeof q);
    q.begin.data = bytes.data + sizeof q;
    q.end.data = q.begin.data + q.begin.size;
    return q;
}

/* A trim may be applied at any time, so only the view can tell. */
static enum status check_begin(const struct copy_source *from,
                               const struct event_query *q)
{
    uint8_t key[EVENT_STATE_KEY_BYTES];
    struct slice state;
    size_t size;

    if (!from->get(from->of,
                   event_state_key(key, q->keyspace, EVENT_STATE_OPEN), &state,
                   &size))
        return STATUS_COMPACTED;
    if (state.size < 16 || get_u64(state.data) != EVENT_STATE_FORMAT)
        return STATUS_CORRUPT;
    return get_u64(state.data + 8) > q->after && !PLANTED(STREAM_TRIM_UNSEEN)
               ? STATUS_COMPACTED
               : STATUS_OK;
}

static bool matches(const struct event_query *q, const struct watch_event *e)
{
    return e->version > q->after &&
           (!e->key.size ||
            (slice_compare(e->key, q->begin) >= 0 &&
             (!q->end.size || slice_compare(e->key, q->end) < 0)));
}

static bool copy_matches(struct slice row, const struct event_query *q,
                         struct buf *events, uint64_t *through)
{
    struct watch_part part = {.rows = reader_of(row)};
    struct watch_event e;

    while (watch_part_event(&part, &e)) {
        /* The next row may have more events of this version. */
        *through = MAX_OF(*through, e.version - 1);
        if (matches(q, &e))
            watch_event_encode(&e, events);
    }
    return row.size && !part.rows.failed;
}

static bool is_full(const struct copy_source *from, const struct event_query *q,
                    size_t copied, size_t scanned)
{
    return (copied && copied + from->size(from->of) > q->bytes_max) ||
           scanned >= EVENT_SCAN_BYTES_MAX ||
           (scanned && from->enough && from->enough(from->of));
}

enum status event_rows_read(const struct copy_source *from,
                            const struct event_query *q, struct buf *events,
                            struct buf *progress)
{
    const struct event_position behind = {q->until + 1};
    struct event_progress p = {q->after, q->at};
    uint8_t first[EVENT_ROW_KEY_BYTES], last[EVENT_ROW_KEY_BYTES];
    const struct slice end = event_row_key(last, q->keyspace, behind);
    const enum status st = check_begin(from, q);
    size_t scanned = 0;
    struct slice key;

    if (st != STATUS_OK)
        return st;
    if (p.next.version <= q->after)
        p.next = (struct event_position){q->after + 1};
    from->seek(from->of, event_row_key(first, q->keyspace, p.next));
    for (;; from->next(from->of)) {
        if (!from->key(from->of, &key) || slice_compare(key, end) >= 0) {
            p = (struct event_progress){q->until, behind};
            break;
        }
        if (key.size != EVENT_ROW_KEY_BYTES)
            return STATUS_CORRUPT;
        if (scanned && get_be64(key.data + PREFIX_BYTES) != p.next.version)
            p.through = p.next.version; /* that entry is complete */
        p.next.version = get_be64(key.data + PREFIX_BYTES);
        p.next.part = get_be32(key.data + PREFIX_BYTES + 8);
        if (is_full(from, q, events->size, scanned))
            break;
        scanned += from->size(from->of);
        if (!copy_matches(from->value(from->of), q, events, &p.through))
            return STATUS_CORRUPT;
    }
    buf_append(progress, &p, sizeof p);
    return STATUS_OK;
}
