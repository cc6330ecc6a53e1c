/* key_events.c - see key_events.h. */
#include "node/core/watch/key_events.h"

#include <assert.h>

#include "node/machine/ops/machine_flush.h"
#include "proto/op/await.h"
#include "proto/op/key_filter.h"

/* Returns true if `e` records that this group took over slots, and stores their
 * former group in `d`. */
static bool has_taken(struct watch_event e, struct key_events *d)
{
    struct watch_mark m;

    e.value.size = MIN_OF(e.value.size, (size_t)WATCH_MARK_BYTES);
    if (e.kind != CHANGE_TAKEN || watch_mark_decode(&e, &m) != STATUS_OK)
        return false;
    d->former = m.other;
    d->until = m.last;
    return true;
}

static void append(struct buf *out, uint32_t keyspace, uint8_t key_event,
                   struct slice key)
{
    if (key_event != KEY_EVENT_NONE)
        key_events_append(out, &(struct key_event_row){
                                   keyspace, (enum key_event)key_event, key});
}

uint64_t key_events_reply(const struct recent *h, uint64_t after,
                          bool every_change, const struct slice *filter,
                          struct buf *out)
{
    struct key_events d = {.missing = after < h->begin && (after || !h->whole)};
    const size_t begun = out->size;
    uint64_t told = 0, through = h->through;
    struct recent_place at;
    struct watch_event e;
    uint32_t keyspace;

    assert(after < h->through);
    if (!recent_find(h, MAX_OF(after, h->begin), &at))
        assert(!"the beginning is kept");
    buf_grow(out, KEY_EVENTS_HEADER_BYTES);
    while (recent_next(h, &at, &keyspace, &e) <= RECENT_LARGE) {
        if (out->size - begun >= KEY_EVENTS_BYTES && e.version > told) {
            through = told;
            break;
        }
        if (has_taken(e, &d)) {
            through = e.version;
            break;
        }
        told = e.version;
        if (change_is_flush(e.kind, e.key)) {
            d.missing |= every_change;
            continue;
        }
        if (filter && !key_filter_matches(*filter, keyspace, e.key))
            continue;
        if (out->size - begun >= KEY_EVENTS_BYTES_MAX) {
            d.missing = true;
            continue;
        }
        if (!every_change && e.kind == CHANGE_STEP) {
            key_events_append(out, &(struct key_event_row){
                                       keyspace, KEY_EVENTS_STEP, e.value,
                                       e.version});
        } else if (!every_change) {
            append(out, keyspace, e.key_event, e.key);
            append(out, keyspace, e.then, e.key);
        } else if (e.key.size) {
            key_events_append(out, &(struct key_event_row){
                                       keyspace, (enum key_event)e.key_event,
                                       e.key, e.version});
        }
    }
    key_events_header(out->data + begun, &d);
    return through;
}

void key_events_finished(const struct locks *locks, uint64_t applied,
                         struct buf *out)
{
    uint8_t end[WATCH_STEP_BYTES];

    key_events_header(buf_grow(out, KEY_EVENTS_HEADER_BYTES),
                      &(struct key_events){0});
    put_u64(end + 8, WATCH_STEP_END);
    for (const struct lock *k = locks->v; k < locks->v + locks->n; k++) {
        /* The machine is ahead of the history while a step is written. */
        put_u64(end, MIN_OF(k->finished - (k->released > applied),
                            k->round.number - 1));
        append(out, k->keyspace, KEY_EVENTS_STEP, slice_of(end, sizeof end));
    }
}
