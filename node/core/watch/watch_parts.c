/* watch_parts.c - fills the parts of watches that are behind, and sends all
 * parts. See watches.h. */
#include <assert.h>
#include <stdlib.h>

#include "node/core/shard_state.h"
#include "node/core/watch/anchors.h"
#include "node/core/watch/flush_views.h"
#include "node/core/watch/remember.h"
#include "node/core/watch/watch_filter.h"
#include "node/core/watch/watch_private.h"
#include "node/machine/ops/machine_flush.h"
#include "proto/levels.h"
#include "proto/merge/txn_merge.h"

enum {
    /* What sending a part costs besides its bytes, in a turn and a window. */
    PART_TURN_BYTES = 4096,
    PART_WINDOW_BYTES = 512,
    /* Several parts share a window. HTTP sends one without a pause. */
    WINDOW_PART_BYTES = WATCH_WINDOW_BYTES / 8,
    /* A part holds its window no longer: the clients of a relay share one. */
    WINDOW_MS = 1000,
};

/* No client takes a node for silent this soon. */
static constexpr uint32_t QUIET_MS = 700;

void watch_trim_large(struct watches *x, size_t bytes)
{
    for (struct large_event *l = TAILQ_FIRST(&x->large), *next;
         l && x->large_bytes > bytes; l = next) {
        next = TAILQ_NEXT(l, link);
        TAILQ_REMOVE(&x->large, l, link);
        x->large_bytes -= watch_event_bytes(&l->event);
        free(l);
    }
}

void watch_keep_large(struct shard *s, uint32_t group,
                      struct recent_place place, const struct watch_event *e)
{
    struct watches *x = s->watches;
    const size_t size = watch_event_bytes(e);
    struct large_event *l = xmalloc(sizeof *l + size);
    struct buf out = {l->bytes, 0, size};

    watch_trim_large(x, WATCH_SHARD_BYTES - MIN_OF(size, WATCH_SHARD_BYTES));
    *l = (struct large_event){.group = group, .place = place};
    watch_event_encode(e, &out);
    recent_decode(l->bytes, &l->event);
    TAILQ_INSERT_TAIL(&x->large, l, link);
    x->large_bytes += size;
    shard_wake_by(&x->next_progress, instant_add(s->now, MS(WINDOW_MS)));
}

/* Completes the event that `w` has just read, behind `from`, if it is kept. */
static bool find_large(const struct shard *s, const struct watch *w,
                       struct recent_place from, struct watch_event *e)
{
    const uint32_t offset = from.chunk == w->at.chunk ? from.offset : 0;
    const struct large_event *l;

    TAILQ_FOREACH(l, &s->watches->large, link)
        if (l->group == w->replica->group && l->event.version == e->version &&
            l->place.chunk == w->at.chunk && l->place.offset == offset) {
            *e = l->event;
            return true;
        }
    return false;
}

/* Read the history up to the end or as far as this turn allows. False: it is
 * not kept any more. */
static bool catch_up(struct shard *s, struct watch *w, size_t *left)
{
    const struct recent *h = &w->replica->watched->recent;
    const size_t part_max = watch_queue_has_window(&w->ticket)
                                ? WINDOW_PART_BYTES
                                : WATCH_PART_BYTES_MAX;
    struct watch_event e;
    uint32_t keyspace;

    while (w->out.size < part_max && *left) {
        struct recent_place before = w->at;
        struct watch_event told;
        enum recent_read kind = recent_next(h, &w->at, &keyspace, &e);
        switch (kind) {
        case RECENT_GONE:
            return stream_reads_enter(w);
        case RECENT_END:
            w->state = WATCH_LIVE;
            watch_enlist(w);
            return true;
        case RECENT_EVENT:
        case RECENT_LARGE:
            break;
        }
        *left -= MIN_OF(*left, watch_event_bytes(&e));
        if (!watch_filter_concerns(w, keyspace, &e))
            continue;
        if (change_is_flush(e.kind, e.key) &&
            flush_views_enter(s, w, e.version)) {
            w->stored.notes = e.notes;
            return true;
        }
        if ((kind == RECENT_LARGE || watch_filter_lacks_document(w, &e)) &&
            find_large(s, w, before, &e)) {
            kind = RECENT_EVENT;
            *left -= MIN_OF(*left, w->keys_only ? 0 : watch_event_bytes(&e));
        }
        w->untold = watch_filter_error(w, kind, &e);
        if (w->untold && e.type == LAYOUT_TYPE_PAGED) {
            /* for its client's next attempt */
            remember_want_key(w->replica, keyspace, e.key);
            remember_want(s);
        }
        if (w->untold &&
            (kind == RECENT_LARGE || watch_filter_lacks_document(w, &e)) &&
            stream_reads_enter(w))
            return true;
        if (w->untold) {
            w->at = before;
            return w->out_events != 0; /* what comes before it is told */
        }
        told = watch_filter_of(w, &e);
        w->lacks_room = !watch_has_room(s, w, &told);
        s->watches->lack_room |= w->lacks_room;
        if (w->lacks_room ||
            (w->out.size &&
             w->out.size + watch_event_bytes(&told) > WATCH_PART_BYTES_MAX)) {
            w->at = before;
            return true;
        }
        watch_append(s, w, &told);
    }
    return true;
}

/* Everything up to which version is in the parts now? */
static uint64_t through_of(const struct watch *w)
{
    const struct recent *h = &w->replica->watched->recent;
    struct recent_place at = w->at;
    struct watch_event e;
    uint32_t keyspace;

    if (w->state == WATCH_LIVE)
        return MAX_OF(h->through, w->after);
    if (w->state == WATCH_STORED)
        return w->after;
    switch (recent_next(h, &at, &keyspace, &e)) {
    case RECENT_EVENT:
    case RECENT_LARGE:
        return MAX_OF(e.version - 1, w->after);
    default:
        return w->after;
    }
}

/* The first step may be applied here before the map with its level arrives. */
static bool lacks_steps(const struct shard *s, const struct watch *w)
{
    return w->ends && !w->steps && w->key_slot == WATCH_ANY_SLOT &&
           (s->map->level >= LEVEL_OF_WHOLE_TRANSACTIONS ||
            w->replica->watched->has_steps);
}

static void part_out(struct shard *s, struct watch *w, struct effects *fx)
{
    struct effect *e = effects_add(fx, EFFECT_WATCH, w->replica->group);

    anchors_stamp(s, w);
    if (w->waits)
        watch_part_owned(&w->sending, 0, WATCH_UNSETTLED);
    else if (w->greeted && lacks_steps(s, w))
        watch_part_owned(&w->sending, 0, WATCH_OFFERS_STEPS);
    w->greeted = w->in_flight = true;
    w->told_at = s->now;
    e->watch.token = (uint64_t)(uintptr_t)w;
    e->watch.to = w->from;
    e->watch.part = buf_slice(&w->sending);
    shard_wake_by(&s->watches->next_progress,
                  instant_add(s->now, MS(w->progress_ms)));
}

static void tell(struct shard *s, struct watch *w, struct effects *fx)
{
    struct buf empty = w->sending;

    if (!w->out.size) {
        watch_account(s->watches, w->out.cap, 0);
        watch_part_begin(&w->out);
        watch_account(s->watches, 0, w->out.cap);
    }
    w->sent = w->after = through_of(w);
    watch_part_end(&w->out, 0, w->after, w->replica->applied_clock_ms,
                   w->out_events);
    w->sending = w->out;
    w->out = empty;
    w->out_events = 0;
    watch_queue_charge(&s->watches->queue, &w->ticket,
                       PART_WINDOW_BYTES + w->sending.size);
    if (w->ticket.charge)
        shard_wake_by(&s->watches->next_progress,
                      instant_add(s->now, MS(WINDOW_MS)));
    part_out(s, w, fx);
}

/* The first part says where the watch begins, and nothing else: from there the
 * client can go on, whatever happens. A watch that waits for its turn repeats
 * its position, or its client would take the node for silent. */
static void tell_position(struct shard *s, struct watch *w, struct effects *fx)
{
    const size_t before = w->sending.cap;

    if (w->state == WATCH_LIVE && !w->out_events)
        w->sent = w->after = through_of(w);
    watch_part_begin(&w->sending);
    watch_account(s->watches, before, w->sending.cap);
    watch_part_end(&w->sending, 0, w->sent, w->replica->applied_clock_ms, 0);
    if (w->follows && !w->greeted)
        watch_part_owned(&w->sending, 0, w->owned);
    part_out(s, w, fx);
}

static bool progress_due(const struct shard *s, const struct watch *w)
{
    return instant_reached(s->now,
                           instant_add(w->told_at, MS(w->progress_ms)));
}

static void look_at(struct shard *s, struct watch *w, size_t *left,
                    struct effects *fx)
{
    const size_t live = w->ticket.rank == RANK_FEW ? 0 : w->out.size;
    /* The client of such a watch waits to hear that it has caught up. */
    const bool hurries =
        w->state != WATCH_LIVE && w->progress_ms == WATCH_PROGRESS_MIN_MS;

    if (w->state == WATCH_ENDED) {
        assert(!w->replica);
        if (!w->in_flight)
            watch_discard(s, w);
        return;
    }
    if (w->in_flight || (w->waits && w->from_now))
        return; /* marked again when that ends */
    if (!w->greeted) {
        w->sent = w->after;
        w->ticket.rank = RANK_OTHER;
        tell_position(s, w, fx);
        return;
    }
    if ((w->state == WATCH_BEHIND && !catch_up(s, w, left)) ||
        (w->state == WATCH_STORED && w->untold && !w->out_events)) {
        watch_compacted(s, w, fx);
        return;
    }
    if (w->state == WATCH_STORED && !w->out_events)
        stream_reads_request(&s->watches->reads, w);
    if (w->out_events || progress_due(s, w) ||
        (hurries && w->state == WATCH_LIVE && through_of(w) > w->sent)) {
        *left -= MIN_OF(*left, live);
        tell(s, w, fx);
    } else if (w->state == WATCH_BEHIND && !w->lacks_room) {
        watch_wake(s, w); /* a turn allows no more */
    }
    if (w->state == WATCH_LIVE)
        w->ticket.rank = RANK_OTHER;
}

static void tick(struct shard *s, struct effects *fx)
{
    struct watches *x = s->watches;
    unsigned marks = WATCH_TURN_BYTES / PART_TURN_BYTES;
    instant next = INSTANT_NEVER;
    bool behind = false;

    for (struct watch *w = LIST_FIRST(&x->all); w; w = LIST_NEXT(w, all_link)) {
        const bool queued = w->ticket.waits_in && w->ticket.rank != RANK_FEW;
        const duration quiet = MS(MAX_OF(w->progress_ms, QUIET_MS));
        const instant due = queued
                                ? instant_add(w->taken_at, quiet)
                                : instant_add(w->told_at, MS(w->progress_ms));
        const instant freed = instant_add(w->told_at, MS(WINDOW_MS));

        behind |= w->state == WATCH_BEHIND;
        if (w->ticket.charge && instant_reached(s->now, freed))
            watch_queue_charge(&x->queue, &w->ticket, 0);
        else if (w->ticket.charge)
            shard_wake_by(&next, freed);
        if (w->state == WATCH_ENDED || w->in_flight)
            continue;
        if (!instant_reached(s->now, due)) {
            shard_wake_by(&next, due);
        } else if (!queued) {
            watch_wake(s, w);
        } else if (marks) {
            marks--;
            tell_position(s, w, fx);
        } else {
            next = s->now;
        }
    }
    if (!behind)
        watch_trim_large(x, 0);
    else if (x->large_bytes)
        shard_wake_by(&next, instant_add(s->now, MS(WINDOW_MS)));
    /* Many watches share their ticks, because each tick looks at them all. */
    x->next_progress.ms = MAX_OF(next.ms, s->now.ms + x->count / 512);
}

/* Is there room again for those that wait for it? */
static bool room_is_back(const struct shard *s)
{
    return s->watches->lack_room && s->watches->bytes < WATCH_FULL_BYTES;
}

static void tell_of_room(struct shard *s)
{
    s->watches->lack_room = false;
    for (struct watch *w = LIST_FIRST(&s->watches->all); w;
         w = LIST_NEXT(w, all_link)) {
        if (w->lacks_room)
            watch_wake(s, w);
        w->lacks_room = false;
    }
}

void watches_turn(struct shard *s, struct effects *fx)
{
    struct watch_ticket *t;

    s->watches->matched = 0;
    if (room_is_back(s))
        tell_of_room(s);
    if (instant_reached(s->now, s->watches->next_progress))
        tick(s, fx);
    for (enum watch_rank rank = 0; rank < WATCH_RANKS; rank++) {
        size_t left = WATCH_TURN_BYTES;
        while (left && (t = watch_queue_next(&s->watches->queue, rank))) {
            const unsigned before = fx->n;
            look_at(s, CONTAINER_OF(t, struct watch, ticket), &left, fx);
            left -= MIN_OF(left, (size_t)(fx->n - before) * PART_TURN_BYTES);
        }
    }
    stream_reads_turn(s, fx);
    flush_views_turn(s, fx);
}

bool watches_want_turn(const struct shard *s)
{
    return watch_queue_is_ready(&s->watches->queue) || room_is_back(s) ||
           stream_reads_want_turn(s);
}

instant watches_wake_at(const struct shard *s)
{
    return watches_want_turn(s)
               ? s->now
               : instant_min(s->watches->next_progress, flush_views_wake_at(s));
}

void watches_on_taken(struct shard *s, const struct event *e)
{
    struct watch *w = (struct watch *)(uintptr_t)e->watch_taken.token;

    assert(w->in_flight);
    w->in_flight = false;
    w->taken_at = s->now;
    watch_queue_charge(&s->watches->queue, &w->ticket, 0);
    watch_clear(s, &w->sending);
    shard_wake_by(&s->watches->next_progress,
                  instant_add(w->told_at, MS(w->progress_ms)));
    if (w->state != WATCH_LIVE || w->out_events)
        watch_wake(s, w);
}
