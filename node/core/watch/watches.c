/* watches.c - see watches.h. */
#include "node/core/watch/watches.h"

#include <assert.h>
#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/request/replies.h"
#include "node/core/shard_state.h"
#include "node/core/watch/anchors.h"
#include "node/core/watch/flush_views.h"
#include "node/core/watch/move_marks.h"
#include "node/core/watch/remember.h"
#include "node/core/watch/watch_filter.h"
#include "node/core/watch/watch_private.h"
#include "node/machine/ops/machine_flush.h"
#include "proto/base/planted.h"
#include "proto/base/sorted.h"
#include "proto/op/scan.h"
#include "proto/slot.h"

/* ---- life ---- */

struct watches *watches_new(void)
{
    struct watches *x = xcalloc(1, sizeof *x);

    x->next_progress = INSTANT_NEVER;
    x->next_remember = INSTANT_NEVER;
    stream_reads_init(&x->reads);
    watch_queue_init(&x->queue);
    TAILQ_INIT(&x->large);
    return x;
}

struct watched *watched_new(void)
{
    return xcalloc(1, sizeof(struct watched));
}

static struct watch_list *bucket_of(struct shard *s, uint64_t conn)
{
    return &s->watches->buckets[watch_bucket(conn)];
}

void watch_wake(struct shard *s, struct watch *w)
{
    if (!w->greeted || w->state == WATCH_ENDED)
        w->ticket.rank = RANK_FEW; /* these take no time */
    watch_queue_add(&s->watches->queue, &w->ticket);
}

void watch_enlist(struct watch *w)
{
    if (!w->indexed)
        watch_index_add(&w->replica->watched->index, &w->range);
    if (w->steps && !w->in_steps)
        LIST_INSERT_HEAD(&w->replica->watched->with_steps, w, steps_link);
    w->indexed = true;
    w->in_steps = w->steps;
}

/* Takes `w` out of the list for steps, or out of the index. */
static void delist(struct watch *w, bool steps)
{
    if (steps && w->in_steps)
        LIST_REMOVE(w, steps_link);
    else if (!steps && w->indexed)
        watch_index_remove(&w->replica->watched->index, &w->range);
    *(steps ? &w->in_steps : &w->indexed) = false;
}

void watch_clear(struct shard *s, struct buf *b)
{
    watch_account(s->watches, b->cap, 0);
    if (b->cap > 4096)
        buf_release(b);
    buf_clear(b);
    watch_account(s->watches, 0, b->cap);
}

void watch_discard(struct shard *s, struct watch *w)
{
    watch_account(s->watches, w->out.cap + w->sending.cap + w->bounds_size, 0);
    watch_account(s->watches, w->stored.key.cap, 0);
    s->watches->count--;
    LIST_REMOVE(w, all_link);
    watch_queue_leave(&s->watches->queue, &w->ticket);
    buf_release(&w->out);
    buf_release(&w->sending);
    buf_release(&w->stored.key);
    free(w->bounds);
    free(w);
}

/* Out of everything but what still points to it. */
static void watch_leave(struct shard *s, struct watch *w)
{
    struct watched *d = w->replica->watched;

    if (w->state == WATCH_ENDED)
        return;
    w->state = WATCH_ENDED;
    stream_reads_cancel(&s->watches->reads, w);
    delist(w, false);
    delist(w, true);
    LIST_REMOVE(w, link);
    LIST_REMOVE(w, conn_link);
    d->count--;
    d->wants_previous -= w->previous;
    d->wants_documents -= w->documents;
    d->waiting -= w->waits;
    w->waits = false;
    w->replica = NULL;
    watch_clear(s, &w->out);
    watch_wake(s, w); /* freed there, if nothing is in flight */
}

void watch_end(struct shard *s, struct watch *w, enum status why,
               struct effects *fx)
{
    uint32_t group = w->replica->group;

    watch_leave(s, w);
    replies_refuse(s, w->from, OP_WATCH, group, why, fx);
}

/* It has come to what was not listed for it, or is not kept any more. */
void watch_compacted(struct shard *s, struct watch *w,
                     struct effects *fx)
{
    struct reply reply = {.status = STATUS_COMPACTED};

    if (w->untold)
        reply.detail = w->untold;
    watch_leave(s, w);
    replies_send(s, w->from, OP_WATCH, &reply, fx);
}

void watches_end_all(struct shard *s, struct replica *r, enum status why,
                     struct effects *fx)
{
    r->watched->flush_index = 0;
    flush_views_forget(s, r);
    while (!LIST_EMPTY(&r->watched->all))
        watch_end(s, LIST_FIRST(&r->watched->all), why, fx);
}

static bool is_gone(const struct shard *s, const struct replica *r,
                    uint32_t keyspace)
{
    const struct map_keyspace *k = map_keyspace_find(s->map, keyspace);

    return (k ? k->state != KEYSPACE_ACTIVE
              : map_keyspace_given(s->map, keyspace)) ||
           keyspaces_is_purged(&r->machine.keyspaces, keyspace);
}

void watches_map(struct shard *s, struct effects *fx)
{
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        for (struct watch *w = LIST_FIRST(&r->watched->all), *next; w;
             w = next) {
            next = LIST_NEXT(w, link);
            if (is_gone(s, r, w->range.keyspace))
                watch_end(s, w, STATUS_NO_KEYSPACE, fx);
        }
    }
}

/* ---- beginning ---- */

static void set_range(struct watch *w, uint32_t keyspace,
                      const struct watch_request *m)
{
    struct buf b = {0};
    size_t begin = m->begin.size;

    buf_append(&b, m->begin.data, begin);
    if (m->kind == WATCH_KEY) {
        buf_append(&b, m->begin.data, begin);
        buf_u8(&b, 0);
    } else if (m->kind == WATCH_PREFIX) {
        struct buf end = {0};
        scan_prefix_end(m->begin, &end);
        buf_append(&b, end.data, end.size);
        buf_release(&end);
    } else {
        buf_append(&b, m->end.data, m->end.size);
    }
    w->bounds = b.data;
    w->bounds_size = b.cap;
    w->range = (struct watch_range){
        .keyspace = keyspace,
        .begin = slice_of(b.data, begin),
        .end = slice_of(b.data ? b.data + begin : NULL, b.size - begin),
        .no_end = b.size == begin,
    };
}

static void refuse_elsewhere(struct shard *s, struct origin from,
                             struct effects *fx)
{
    const struct reply reply = {
        .status = STATUS_WRONG_VERSION,
        .detail = "this keyspace is kept in another group, which this client "
                  "library does not support"};

    replies_send(s, from, OP_WATCH, &reply, fx);
}

static uint64_t oldest_position(const struct replica *r, uint32_t keyspace)
{
    const struct event_logs *all = &r->machine.events;
    const struct event_log *log =
        SORTED_FIND(all->v, all->n, keyspace, keyspace);
    const struct recent *recent = &r->watched->recent;

    return log ? MIN_OF(log->begin, recent->through) : recent->begin;
}

static bool has_position(const struct replica *r, uint32_t keyspace,
                         const struct watch_request *m)
{
    if (m->flags & WATCH_FROM_NOW)
        return true;
    /* A place beyond the end is of a history that has gone back. */
    return m->after <= r->watched->recent.through &&
           (m->after >= r->watched->recent.begin ||
            (!(m->flags & WATCH_DEEDS) &&
             event_logs_cover(&r->machine.events, keyspace, m->after)));
}

static bool must_wait(struct shard *s, const struct replica *r,
                      const struct watch *w)
{
    for (enum txn_lane lane = 0; w->settles && lane < TXN_LANES; lane++) {
        const struct lock *k =
            locks_find(&r->machine.locks, w->range.keyspace, lane);
        /* The machine is ahead of the history while a step is written. */
        if (k && (k->released > r->applied ||
                  (k->round.number && k->began <= w->settles)))
            return true;
    }
    return w->from_now &&
           (r->watched->skipped_value || r->watched->flush_index > r->applied ||
            (w->previous && !remember_stands(s, r)) ||
            (w->documents && !remember_has_documents(s, r)));
}

static void set_flags(struct watch *w, unsigned flags)
{
    w->previous = flags & WATCH_PREVIOUS;
    w->documents = flags & WATCH_DOCUMENTS;
    w->ends = flags & WATCH_ENDS;
    w->steps = flags & WATCH_STEPS;
    w->from_now = flags & WATCH_FROM_NOW;
    w->key_events = flags & WATCH_DEEDS;
    w->keys_only = flags & WATCH_KEYS_ONLY;
    w->may_omit = flags & WATCH_MAY_OMIT;
    w->follows = flags & WATCH_FOLLOWS;
    w->anchored = flags & WATCH_ANCHORED;
}

void watches_begin(struct shard *s, struct replica *r, struct origin from,
                   uint32_t keyspace, struct slice request,
                   struct effects *fx)
{
    struct watched *d = r->watched;
    struct watch_request m;
    struct watch *w;
    enum status st = watch_decode(request, &m);

    if (st == STATUS_OK && is_gone(s, r, keyspace))
        st = replies_no_keyspace(s, from.conn, keyspace);
    if (st == STATUS_OK && r->machine.gate.mode == GATE_STANDBY)
        st = STATUS_READONLY; /* imports have no events */
    if (st == STATUS_OK && !anchors_admit(s, r, from, keyspace, &m, fx))
        return;
    if (st == STATUS_OK)
        st = move_marks_refuse(r, keyspace, &m);
    if (st == STATUS_WRONG_VERSION) {
        refuse_elsewhere(s, from, fx);
        return;
    }
    if (st == STATUS_OK && (s->watches->count >= WATCHES_MAX ||
                            s->watches->bytes >= WATCH_SHARD_BYTES))
        st = STATUS_TOO_MANY;
    if (m.after == WATCH_AFTER_OLDEST)
        m.after = oldest_position(r, keyspace);
    if (st == STATUS_OK && !has_position(r, keyspace, &m))
        st = STATUS_COMPACTED;
    if (st != STATUS_OK) {
        replies_refuse(s, from, OP_WATCH, r->group, st, fx);
        return;
    }
    w = xcalloc(1, sizeof *w);
    w->replica = r;
    w->from = from;
    w->ticket.group = r->group;
    w->progress_ms = m.progress_ms;
    set_flags(w, m.flags);
    w->key_slot = move_marks_slot(keyspace, &m);
    w->of_owner =
        w->follows && m.flags & WATCH_OWNER && m.slot != WATCH_ANY_SLOT;
    w->owned = d->owned;
    w->after =
        w->from_now || PLANTED(WATCH_SKIPS) ? d->recent.through : m.after;
    w->state =
        recent_find(&d->recent, w->after, &w->at) ? WATCH_BEHIND : WATCH_STORED;
    set_range(w, keyspace, &m);
    w->settles = m.flags & WATCH_SETTLED ? r->applied : 0;
    w->waits = must_wait(s, r, w);
    watch_enlist(w);
    watch_queue_join(&s->watches->queue, &w->ticket,
                     from.tag & WATCH_TAG_GATEWAY ? UINT64_MAX : from.conn);
    LIST_INSERT_HEAD(&d->all, w, link);
    LIST_INSERT_HEAD(&s->watches->all, w, all_link);
    LIST_INSERT_HEAD(bucket_of(s, from.conn), w, conn_link);
    d->count++;
    d->wants_previous += w->previous;
    d->wants_documents += w->documents;
    d->waiting += w->waits;
    if (w->previous || w->documents)
        remember_want(s);
    s->watches->count++;
    watch_account(s->watches, 0, w->bounds_size);
    watch_wake(s, w);
}

void watches_cancel(struct shard *s, struct origin from, bool whole,
                    struct effects *fx)
{
    struct watch *w = LIST_FIRST(bucket_of(s, from.conn)), *next;

    for (; w; w = next) {
        next = LIST_NEXT(w, conn_link);
        if (w->from.conn != from.conn)
            continue;
        if (whole)
            watch_leave(s, w); /* nobody is there to be told */
        else if (w->from.id == from.id)
            watch_end(s, w, STATUS_CANCELLED, fx);
    }
}

/* ---- events into parts ---- */

bool watch_has_room(const struct shard *s, const struct watch *w,
                    const struct watch_event *e)
{
    return s->watches->bytes < WATCH_FULL_BYTES ||
           w->out.size + watch_event_bytes(e) <= WATCH_SMALL_BYTES;
}

void watch_append(struct shard *s, struct watch *w,
                  const struct watch_event *e)
{
    size_t before = w->out.cap;

    if (!w->out.size)
        watch_part_begin(&w->out);
    watch_event_encode(e, &w->out);
    w->out_events++;
    w->last_count = e->version == w->last_version ? w->last_count + 1 : 1;
    w->last_version = e->version;
    watch_account(s->watches, before, w->out.cap);
}

static void fall_behind(struct shard *s, struct watch *w,
                        struct recent_place place)
{
    w->state = WATCH_BEHIND;
    w->at = place;
    watch_wake(s, w);
}

/* The watches that one change concerns. */
struct matching {
    struct recent_place place;
    struct watch *first;
    unsigned count;
};

static void on_match(void *arg, struct watch_range *range)
{
    struct matching *m = arg;
    struct watch *w = CONTAINER_OF(range, struct watch, range);

    w->match_next = m->first;
    m->first = w;
    m->count++;
}

/* Adds `event` to the next part of a LIVE watch, and returns its size there.
 * Returns 0 if the watch must read it from the history. */
static size_t append_live(struct shard *s, struct watch *w,
                          const struct watch_event *event)
{
    const struct watch_event e = watch_filter_of(w, event);

    if ((!w->keys_only && watch_filter_is_unlisted(w, event)) ||
        !watch_has_room(s, w, &e) ||
        (w->out.size &&
         w->out.size + watch_event_bytes(&e) > WATCH_LIVE_BYTES_MAX) ||
        (w->in_flight && s->watches->bytes > WATCH_SHARD_BYTES))
        return 0;
    watch_append(s, w, &e);
    watch_wake(s, w);
    return watch_event_bytes(&e);
}

/* Unlike the index, this also finds the watches that have fallen behind. */
static bool has_crowd(const struct watched *d, const struct change *c)
{
    unsigned count = 0;

    for (struct watch *w = LIST_FIRST(&d->all); w && count <= WATCH_FEW;
         w = LIST_NEXT(w, link))
        count += watch_range_has(&w->range, c->keyspace, c->key);
    return count > WATCH_FEW;
}

/* A crowd leaves memory for new watches. */
static void offer(struct shard *s, const struct matching *m,
                  struct watch_event e)
{
    enum { MATCH_BYTES = 32 }; /* what a match costs besides its copy */
    const bool crowd = m->count > WATCH_FEW, step = e.kind == CHANGE_STEP;
    struct watches *x = s->watches;

    for (struct watch *w = m->first; w; w = w->match_next) {
        size_t bytes = 0;
        const bool spent = crowd && (x->matched >= WATCH_TURN_BYTES ||
                                     x->bytes >= WATCH_SHARD_BYTES / 2);
        const bool wanted = e.kind != CHANGE_DEED || w->key_events;

        if (!step && (wanted || spent))
            w->ticket.rank =
                MAX_OF(w->ticket.rank, crowd ? RANK_CROWD : RANK_FEW);
        if (w->state == WATCH_LIVE && e.version > w->after &&
            (wanted || spent)) {
            bytes = spent ? 0 : append_live(s, w, &e);
            if (!bytes)
                fall_behind(s, w, m->place);
        } else if (w->ticket.waits_in) {
            watch_wake(s, w); /* with its new rank */
        }
        x->matched += crowd ? MATCH_BYTES + bytes : 0;
        if (crowd && w->state != WATCH_LIVE)
            delist(w, step);
    }
}

static size_t recent_bytes_max(const struct shard *s)
{
    size_t share = budget(BUDGET_WATCH_HISTORY) / MAX_OF(s->n_replicas, 1);
    size_t least =
        budgets_are_reduced() ? 2 * RECENT_CHUNK_BYTES : RECENT_BYTES_MIN;

    if (s->o.recent_bytes_max)
        return s->o.recent_bytes_max;
    return MIN_OF(MAX_OF(share, least), (size_t)RECENT_BYTES_MAX);
}

void watches_listed(struct shard *s, struct replica *r)
{
    struct watched *d = r->watched;

    for (struct watch *w = LIST_FIRST(&d->all); w && d->waiting;
         w = LIST_NEXT(w, link)) {
        if (!w->waits || must_wait(s, r, w))
            continue;
        w->waits = false;
        d->waiting--;
        w->told_at = (instant){0};
        watch_wake(s, w);
        if (!w->from_now)
            continue;
        w->after = d->recent.through;
        w->owned = d->owned;
        if (!recent_find(&d->recent, w->after, &w->at))
            assert(!"the end of the history");
    }
}

/* Sends the watches of a keyspace to read the flush or END at `place`. */
static void on_keyless(struct shard *s, struct watched *d,
                       const struct change *c, struct recent_place place)
{
    for (struct watch *w = LIST_FIRST(&d->all); w; w = LIST_NEXT(w, link))
        if (w->state == WATCH_LIVE && w->range.keyspace == c->keyspace &&
            (c->kind != CHANGE_END || w->ends))
            fall_behind(s, w, place);
}

void watches_changed(struct shard *s, struct replica *r,
                     const struct change *changes, unsigned n)
{
    struct watched *d = r->watched;
    size_t bytes_max = recent_bytes_max(s);

    for (unsigned i = 0; i < n; i++) {
        const struct change *c = &changes[i];
        struct matching m = {.place = recent_add(&d->recent, c, bytes_max)};
        if (change_is_flush(c->kind, c->key))
            flush_views_applied(s, r, c->version);
        if (c->kind == CHANGE_STEP) {
            struct watch *w;
            d->has_steps = true;
            LIST_FOREACH(w, &d->with_steps, steps_link)
                if (w->range.keyspace == c->keyspace &&
                    !change_is_bound(c->kind, c->value.size))
                    on_match(&m, &w->range);
        } else if (!c->key.size) {
            on_keyless(s, d, c, m.place);
        } else if (d->count) {
            const struct watch_event e = recent_event(c, bytes_max);
            if (recent_is_too_large(&e, bytes_max) && has_crowd(d, c))
                watch_keep_large(s, r->group, m.place, &e);
            watch_index_find(&d->index, c->keyspace, c->key, on_match, &m);
        }
        if (m.count)
            offer(s, &m, recent_event(c, bytes_max));
    }
    recent_reached(&d->recent, machine_version(&r->machine, r->applied));
    if (r->apply.steps[r->apply.step].reowned)
        d->owned = watch_owned(r->slots);
    d->listed_until = r->machine.remember_until;
    d->documents_until = r->machine.documents_until;
    d->skipped_value = false;
    d->history_max = bytes_max;
    if (d->wanted_buckets)
        remember_want(s);
    if (d->waiting)
        watches_listed(s, r);
}

void watches_reset(struct replica *r)
{
    for (unsigned i = 0; i < ARRAY_LEN(r->apply.steps); i++) {
        r->apply.steps[i].wants_value = remember_wants_value;
        r->apply.steps[i].wants_arg = r;
    }
    recent_reset(&r->watched->recent, machine_version(&r->machine, r->applied));
    r->watched->recent.whole = !move_marks_slots_owned(r->slots);
    r->watched->listed_until = r->machine.remember_until;
    r->watched->documents_until = r->machine.documents_until;
    r->watched->owned = watch_owned(r->slots);
}

/* Who is concerned reads the mark in the history, as he would later. */
void watches_moved(struct shard *s, struct replica *r, struct effects *fx)
{
    struct watched *d = r->watched;
    struct buf value = {0};
    struct recent_place place;
    struct change c;

    if (!r->machine.move.other) { /* from a backup, whose history is not kept */
        watches_end_all(s, r, STATUS_COMPACTED, fx);
        watches_reset(r);
        return;
    }
    c = move_marks_change(r, d->recent.through, &value);
    place = recent_add(&d->recent, &c, recent_bytes_max(s));
    for (struct watch *w = LIST_FIRST(&d->all), *next; w; w = next) {
        next = LIST_NEXT(w, link);
        /* It may begin behind the mark. */
        if (!w->greeted && w->of_owner &&
            !slots_own(r->slots, (uint16_t)w->key_slot))
            watch_end(s, w, STATUS_MOVED, fx);
        if (w->state == WATCH_LIVE)
            fall_behind(s, w, place);
    }
    buf_release(&value);
}

bool watches_trim(struct shard *s, uint32_t group, uint64_t wall_ms)
{
    struct replica *r = shard_find(s, group);

    if (!r)
        return true;
    /* The applied clock stands still in a group without writes. */
    if (MAX_OF(r->watched->listed_until, r->watched->documents_until) >
        MAX_OF(r->applied_clock_ms, wall_ms))
        return false;
    for (const struct watch *w = LIST_FIRST(&r->watched->all); w;
         w = LIST_NEXT(w, link))
        if (w->state != WATCH_LIVE)
            return false;
    recent_trim(&r->watched->recent, RECENT_BYTES_MIN);
    return true;
}

/* The shard ends: what is in flight will not be answered. */
void watches_release(struct shard *s, struct replica *r)
{
    while (!LIST_EMPTY(&r->watched->all))
        watch_leave(s, LIST_FIRST(&r->watched->all));
    flush_views_forget(s, r);
    recent_release(&r->watched->recent);
    free(r->watched);
}

void watches_free(struct shard *s)
{
    while (!LIST_EMPTY(&s->watches->all))
        watch_discard(s, LIST_FIRST(&s->watches->all));
    watch_trim_large(s->watches, 0);
    stream_reads_release(&s->watches->reads);
    flush_views_free(s);
    free(s->watches);
}
