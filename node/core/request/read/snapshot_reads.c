/* snapshot_reads.c - see snapshot_reads.h. */
#include "node/core/request/read/snapshot_reads.h"

#include <stdlib.h>

#include "node/core/backup_barrier.h"
#include "node/core/request/forward/forwarding.h"
#include "node/core/request/read/overdue.h"
#include "node/core/request/read/read_queue.h"
#include "node/core/request/read/readpath.h"
#include "node/core/request/replies.h"
#include "node/core/shard_state.h"
#include "node/core/standby/open_reads.h"
#include "node/core/txn/participant.h"
#include "node/core/watch/watches.h"
#include "node/machine/ops/machine_flush.h"
#include "node/machine/scan_run.h"
#include "proto/base/glob.h"
#include "proto/base/invariant.h"
#include "proto/base/planted.h"
#include "proto/call/listing.h"
#include "proto/levels.h"
#include "proto/slot.h"

enum { REVIEW_MS = 100, UNPINNED_MS = 10000 };

struct snapshot_view {
    struct snapshot_view *next;
    uint32_t group, era;
    uint64_t replica, id, user;
    uint64_t token;  /* of its EFFECT_VIEW_PIN; 0 until it is pinned */
    uint64_t period; /* the replica's `flushed` when it was requested */
    uint64_t version, clock_ms; /* of the state that it shows */
    uint64_t next_due;          /* the group's, when `clock_ms` was set */
    uint64_t wanted_ms; /* what the second round raises `clock_ms` to, or 0 */
    uint64_t reached;   /* the applied index when the log had that time, or 0 */
    struct read *early; /* that round's request, until the leader has it */
    bool is_read;       /* so `clock_ms` is final */
    /* Its client has left it to a cursor; has renewed it, before or after. */
    bool is_left, is_kept;
    uint32_t last_keyspace[2]; /* by keyspace_is_together() */
    instant until, end;        /* of its idle time, and of its life */
    instant used;
    instant hold; /* the end of the write pause that it joined */
    union {
        uint8_t reply[4 + SLOT_TABLE_BYTES]; /* the value of PIN's reply */
        struct {
            uint8_t node[4], slots[SLOT_TABLE_BYTES];
        };
    };
};

/* ---- the list of views ---- */

static bool is_alive(const struct shard *s, const struct snapshot_view *v)
{
    const struct replica *r = shard_find(s, v->group);

    return r && r->raft && r->mode == REPLICA_SERVING && r->id == v->replica &&
           r->era == v->era && !instant_reached(s->now, v->until);
}

static struct snapshot_view *find(const struct shard *s, uint32_t group,
                                  const struct snapshot_ref *ref)
{
    struct snapshot_view *v = s->snapshot_views;

    while (v && (v->id != ref->id || v->group != group ||
                 v->user != ref->user || !is_alive(s, v)))
        v = v->next;
    return v;
}

/* Finds a pinned view, and renews it. A late copy of a PIN may have pinned
 * another state under the same ID, so the version must match. */
static struct snapshot_view *renew(struct shard *s, uint32_t group,
                                   const struct snapshot_ref *ref)
{
    struct snapshot_view *v = find(s, group, ref);

    if (!v || !v->token || v->version != ref->version)
        return NULL;
    if (ref->step == SNAPSHOT_KEEP)
        *(ref->clock ? &v->is_kept : &v->is_left) = true;
    v->is_kept |= v->is_left && ref->step == SNAPSHOT_USE;
    v->used = s->now;
    v->until = instant_min(v->end, instant_add(s->now, MS(SNAPSHOT_IDLE_MS)));
    return v;
}

/* Returns true if `v` counts for the share of `user`, or for the group's total
 * if that is NULL. */
static bool counts(const struct shard *s, const struct replica *r,
                   const struct snapshot_view *v, const uint64_t *user)
{
    return v->group == r->group &&
           (user ? v->user == *user : v->user != LISTING_USER) &&
           is_alive(s, v);
}

enum lack { LACKS_NOTHING, LACKS_VIEWS, LACKS_PERIODS };

/* Returns what keeps that share from having another view. */
static enum lack lack_of(const struct shard *s, const struct replica *r,
                         const uint64_t *user)
{
    const unsigned periods_max =
        read_queue_views_are_scarce(s) ? 2 : SNAPSHOT_PERIODS_MAX;
    uint64_t period = r->flushed; /* the list has the newest first */
    unsigned views = 1, periods = 1;

    for (struct snapshot_view *v = s->snapshot_views; v; v = v->next) {
        if (!counts(s, r, v, user))
            continue;
        views++;
        periods += v->period != period;
        period = v->period;
    }
    if (periods > periods_max - (user ? 1 : 0))
        return LACKS_PERIODS;
    return views > SNAPSHOT_VIEWS_MAX / (user ? 2 : 1) ? LACKS_VIEWS
                                                       : LACKS_NOTHING;
}

static bool yields(const struct shard *s, const struct snapshot_view *v,
                   uint64_t user)
{
    const uint64_t idle_ms = instant_since(s->now, v->used).ms;

    if (v->is_left && !v->is_kept)
        return idle_ms >= SNAPSHOT_LEFT_MS;
    return v->token && v->user == user && idle_ms >= SNAPSHOT_SPARE_MS;
}

/* Returns true if `user` may end all of the share's views of an old period. */
static bool period_yields(const struct shard *s, const struct replica *r,
                          const uint64_t *share, uint64_t user, uint64_t period)
{
    for (struct snapshot_view *v = s->snapshot_views; v; v = v->next)
        if (v->period == period && counts(s, r, v, share) &&
            !yields(s, v, user))
            return false;
    return period != r->flushed;
}

/* Ends idle views until `share`, as in counts(), has room for one of `user`.
 * Returns false if too few of them yield. */
static bool make_room(struct shard *s, const struct replica *r,
                      const uint64_t *share, uint64_t user)
{
    for (enum lack lack; (lack = lack_of(s, r, share));) {
        struct snapshot_view *oldest = NULL;

        for (struct snapshot_view *v = s->snapshot_views; v; v = v->next)
            if (counts(s, r, v, share) && yields(s, v, user) &&
                (!oldest || v->used.ms <= oldest->used.ms) &&
                (lack == LACKS_VIEWS ||
                 period_yields(s, r, share, user, v->period)))
                oldest = v;
        if (!oldest)
            return false;
        oldest->until = s->now;
    }
    return true;
}

static struct snapshot_view *add(struct shard *s, const struct replica *r,
                                 const struct snapshot_ref *ref)
{
    struct snapshot_view *v;

    /* Listings end soon, and must not wait for dumps that may take hours. */
    if (!make_room(s, r, &ref->user, ref->user) ||
        (ref->user != LISTING_USER && !make_room(s, r, NULL, ref->user)))
        return NULL;
    v = xmalloc(sizeof *v);
    *v = (struct snapshot_view){.next = s->snapshot_views,
                                .group = r->group,
                                .era = r->era,
                                .replica = r->id,
                                .id = ref->id,
                                .user = ref->user,
                                .period = r->flushed,
                                .until = instant_add(s->now, MS(UNPINNED_MS)),
                                .end =
                                    instant_add(s->now, MS(SNAPSHOT_LIFE_MS))};
    s->snapshot_views = v;
    return v;
}

instant snapshot_reads_wake_at(const struct shard *s)
{
    return s->snapshot_views ? s->next_view_review : INSTANT_NEVER;
}

static void advance(struct shard *s, struct snapshot_view *v, struct read *x,
                    struct effects *fx);

void snapshot_reads_turn(struct shard *s, struct effects *fx)
{
    if (!instant_reached(s->now, snapshot_reads_wake_at(s)))
        return;
    s->next_view_review = instant_add(s->now, MS(REVIEW_MS));
    for (struct snapshot_view **at = &s->snapshot_views, *v; (v = *at);) {
        struct read *early = v->early;

        v->early = NULL;
        if (early)
            advance(s, v, early, fx);
        if (is_alive(s, v)) {
            at = &v->next;
            continue;
        }
        if (v->token)
            effects_add(fx, EFFECT_VIEW_UNPIN, 0)->scan.view = v->token;
        *at = v->next;
        free(v);
    }
}

void snapshot_reads_free(struct shard *s)
{
    for (struct snapshot_view *v; (v = s->snapshot_views); free(v))
        s->snapshot_views = v->next;
}

/* ---- the time of a view ---- */

static uint64_t leader_time(struct shard *s, const struct replica *r)
{
    uint64_t now_ms = r->applied_clock_ms;

    (void)timekeeper_stamp(s, r, &now_ms);
    return now_ms;
}

/* Returns true if a key may expire by `ms` that the log has not expired yet. An
 * entry in flight, or one of a later leader, could still renew it. */
static bool is_ahead_of_log(const struct replica *r, uint64_t ms)
{
    return ms > r->applied_clock_ms && ms >= r->machine.expiry.next_due &&
           !PLANTED(SNAPSHOT_AHEAD_OF_LOG);
}

/* Raises the view's time to `ms`, or else to that of the log. */
static void raise_time(struct snapshot_view *v, const struct replica *r,
                       uint64_t ms)
{
    v->next_due = r->machine.expiry.next_due;
    v->clock_ms = is_ahead_of_log(r, ms) ? r->applied_clock_ms : ms;
}

static bool lags(const struct snapshot_view *v, uint64_t ms)
{
    return v && v->token && !v->is_read && v->clock_ms < ms;
}

/* ---- requests ---- */

static struct request request_of(const struct routed *q)
{
    return (struct request){.from = q->from, .operation = *q->operation,
                            .deadline = q->deadline, .expires = q->expires};
}

/* The group's writes resume when the last snapshot has left their pause. */
static void leave_pause(struct shard *s, struct replica *r,
                        const struct snapshot_ref *ref)
{
    struct snapshot_view *v = find(s, r->group, ref);

    if (v)
        v->hold = (instant){0};
    for (v = s->snapshot_views; v; v = v->next)
        if (v->group == r->group && v->hold.ms == r->hold.until.ms &&
            !instant_reached(s->now, v->hold))
            return;
    backup_barrier_leave(s, r, ref->version);
}

static void drop(struct shard *s, const struct routed *q,
                 const struct snapshot_ref *ref, struct effects *fx)
{
    struct replica *r = shard_find(s, q->group);
    struct snapshot_view *v = find(s, q->group, ref);

    if (r && r->raft)
        leave_pause(s, r, ref);
    if (v)
        v->until = s->next_view_review = s->now;
    replies_send(s, q->from, OP_SCAN, &(struct reply){0}, fx);
}

bool snapshot_reads_route(struct shard *s, const struct routed *q,
                          struct effects *fx)
{
    const struct snapshot_ref ref = snapshot_of(q->operation);
    const struct request read = request_of(q);
    struct replica *r = shard_find(s, q->group);
    struct read *x;

    if (!ref.node)
        return false;
    if (!(q->from.conn & ORIGIN_PEER) &&
        (ref.node == s->o.node ? !r && peers_with(s, ref.node, q->group)
                               : map_node_find(s->map, ref.node) != NULL)) {
        forwarding_send(s, q, fx);
    } else if (ref.step == SNAPSHOT_DROP) {
        drop(s, q, &ref, fx);
    } else if (!renew(s, q->group, &ref)) {
        replies_refuse(s, q->from, routed_op(q), q->group, STATUS_COMPACTED,
                       fx);
    } else if (ref.step == SNAPSHOT_KEEP) {
        replies_send(s, q->from, OP_SCAN, &(struct reply){0}, fx);
    } else if ((x = readpath_new(s, r, &read, q->keyspace, fx))) {
        x->slot = q->slot;
        x->stale = true; /* it waits for no leader, lock or entry */
        readpath_read(s, r, x, fx);
    }
    return true;
}

/* RELEASE confirms the view, so a HOLD needs no ReadIndex round. It goes first,
 * because other reads may wait for the writes that are paused. */
static void queue_hold(struct shard *s, struct replica *r,
                       const struct routed *q, struct effects *fx)
{
    const struct request read = request_of(q);
    struct read *x = readpath_new(s, r, &read, q->keyspace, fx);
    struct read_list others;

    if (!x)
        return;
    x->slot = q->slot;
    x->after = r->hold.last;
    read_list_init(&others);
    read_list_move(&others, &r->reads.ready);
    read_list_add(&r->reads.ready, x);
    read_list_move(&r->reads.ready, &others);
    shard_wake_by(&s->earliest, q->deadline);
    readpath_run(s, r, fx);
}

/* Handles a PIN or HOLD. Returns false if it continues as an ordinary read. */
static bool admit(struct shard *s, struct replica *r, const struct routed *q,
                  const struct snapshot_ref *ref, struct effects *fx)
{
    struct reply refusal = {.status = STATUS_NOT_MET};
    struct snapshot_view *v = find(s, r->group, ref);

    if (!v && !(v = add(s, r, ref))) {
        refusal.expire_at = SNAPSHOT_ROOM_WAIT_MS;
    } else if (ref->step == SNAPSHOT_PIN || open_reads_are_held(r)) {
        return false; /* a pause would keep a standby's run from ending */
    } else if (backup_barrier_join(s, r, &refusal.expire_at)) {
        v->hold = r->hold.until;
        queue_hold(s, r, q, fx);
        return true;
    } else if (refusal.expire_at == SNAPSHOT_ROOM_WAIT_MS) {
        refusal.expire_at++; /* it does not lack room */
    }
    replies_send(s, q->from, OP_SCAN, &refusal, fx);
    return true;
}

static void refuse(struct shard *s, struct read *x, enum status why,
                   struct effects *fx)
{
    replies_refuse(s, x->from, OP_SCAN, x->group, why, fx);
    read_free(&s->read_pool, x);
}

/* Takes a CHECK or RELEASE, which waits until the leader has the snapshot's
 * time, unless that is far off. It then continues as an ordinary read. */
static void advance(struct shard *s, struct snapshot_view *v, struct read *x,
                    struct effects *fx)
{
    struct replica *r = shard_find(s, x->group);
    const struct snapshot_ref *ref = &x->snapshot;
    uint64_t ms;

    if (!is_alive(s, v) || r->role != GROUP_LEADER) {
        refuse(s, x, STATUS_NOT_MET, fx);
        return;
    }
    ms = MIN_OF(ref->clock, leader_time(s, r));
    if (ms < ref->clock && ref->clock - ms <= SNAPSHOT_SKEW_MS && !v->early &&
        !instant_reached(s->now, x->deadline)) {
        v->early = x;
        shard_wake_by(&s->next_view_review,
                      instant_add(s->now, MS(ref->clock - ms)));
        return;
    }
    if (ref->step == SNAPSHOT_RELEASE && !v->wanted_ms) {
        leave_pause(s, r, ref);
        if (!backup_barrier_is_at(r, ref->version) ||
            (r->applied < group_last(r->raft) && is_ahead_of_log(r, ms))) {
            refuse(s, x, STATUS_NOT_MET, fx);
            return;
        }
    }
    if (!v->wanted_ms) /* else this is a copy of the request */
        v->wanted_ms = ms;
    clock_saw(&r->clock, s->now, ms); /* no later entry is stamped before it */
    shard_wake_by(&s->earliest, x->deadline);
    read_list_add(&r->reads.next, x);
    shard_mark(s, r);
}

/* Handles a CHECK or RELEASE if a key may expire between its view's time and
 * the snapshot's. */
static bool advances(struct shard *s, struct replica *r, const struct routed *q,
                     const struct snapshot_ref *ref, struct effects *fx)
{
    struct snapshot_view *v = find(s, r->group, ref);
    const struct request read = request_of(q);
    struct read *x;

    if (!lags(v, ref->clock) || v->version != ref->version ||
        (!v->wanted_ms && ref->clock < r->machine.expiry.next_due) ||
        PLANTED(SNAPSHOT_TIMES_DIFFER))
        return false;
    if ((x = readpath_new(s, r, &read, q->keyspace, fx))) {
        x->slot = q->slot;
        advance(s, v, x, fx);
    }
    return true;
}

bool snapshot_reads_serve(struct shard *s, struct replica *r,
                          const struct routed *q, struct effects *fx)
{
    const struct snapshot_ref ref = snapshot_of(q->operation);

    if (!ref.step)
        return false;
    if (ref.step == SNAPSHOT_DROP) {
        drop(s, q, &ref, fx);
    } else if (r->machine.gate.mode == GATE_STANDBY &&
               s->map->level < LEVEL_OF_STANDBY_CUTS) {
        /* Its groups replay the primary's changes independently. */
        replies_refuse(s, q->from, OP_SCAN, r->group, STATUS_READONLY, fx);
    } else if (ref.step >= SNAPSHOT_CHECK && advances(s, r, q, &ref, fx)) {
        return true;
    } else if (ref.step == SNAPSHOT_RELEASE) {
        const struct request read = request_of(q);

        leave_pause(s, r, &ref);
        backup_barrier_confirm(s, r, &read, ref.version, fx);
    } else {
        return (ref.step == SNAPSHOT_PIN || ref.step == SNAPSHOT_HOLD) &&
               admit(s, r, q, &ref, fx);
    }
    return true;
}

/* ---- reads ---- */

static bool covers(const struct scan *scan, struct slice prefix,
                   struct slice key)
{
    return slice_compare(key, scan->begin) >= 0 &&
           (!scan->end.size || slice_compare(key, scan->end) < 0) &&
           slice_equal(prefix,
                       slice_of(key.data, MIN_OF(key.size, prefix.size)));
}

/* Looks at the changes rather than at the keys, so it also sees a key that came
 * and went. Returns true if the history no longer reaches back that far. */
static bool has_changed(const struct replica *r, const struct read *x,
                        const struct scan *scan)
{
    const struct recent *h = &r->watched->recent;
    struct buf prefix = {0};
    struct recent_place at;
    struct watch_event e;
    uint32_t keyspace;
    bool changed = !recent_find(h, x->snapshot.version, &at);

    glob_prefix(scan->pattern, &prefix);
    while (!changed && recent_next(h, &at, &keyspace, &e) != RECENT_END)
        changed = watch_is_mark(e.kind) ||
                  (keyspace == x->keyspace &&
                   (change_is_flush(e.kind, e.key) ||
                    (e.key.size && covers(scan, buf_slice(&prefix), e.key))));
    buf_release(&prefix);
    return changed && !PLANTED(SNAPSHOT_UNCHECKED) &&
           !(PLANTED(COUNT_UNCHECKED) && scan->flags & SCAN_COUNT_ONLY) &&
           !(PLANTED(LISTING_UNCHECKED) && !(scan->flags & SCAN_COUNT_ONLY));
}

static void note_keyspace(struct snapshot_view *v, uint32_t id)
{
    uint32_t *last = &v->last_keyspace[keyspace_is_together(id)];

    *last = MAX_OF(*last, id);
}

static void pin(struct shard *s, const struct replica *r,
                struct snapshot_view *v, const struct read *x,
                struct effects *fx)
{
    v->token = ++s->next_token;
    v->version = r->watched->recent.through;
    raise_time(v, r, leader_time(s, r));
    v->used = s->now;
    v->until = instant_add(s->now, MS(SNAPSHOT_IDLE_MS));
    put_u32(v->node, s->o.node);
    memcpy(v->slots, r->slots, sizeof v->slots);
    note_keyspace(v, x->keyspace);
    for (unsigned i = 0; i < s->map->n_keyspaces; i++)
        note_keyspace(v, s->map->keyspaces[i].id);
    effects_add(fx, EFFECT_VIEW_PIN, r->group)->scan.view = v->token;
}

/* A transaction can renew a key until it ends, by the time of its locks. So `x`
 * waits for the locks up to `index`. Returns true if that has taken `x`. */
static bool awaits_locks(struct shard *s, struct replica *r, struct read *x,
                         uint64_t index)
{
    x->index = MAX_OF(x->index, index);
    if (!participant_defers_read(r, x))
        return false;
    shard_wake_by(&s->earliest, x->deadline);
    return true;
}

static bool lacks_tag(const struct replica *r, const struct read *x,
                      const struct scan *scan)
{
    return scan->key.size &&
           !slots_own(r->slots, slot_in(x->keyspace, scan->key));
}

/* Answers a CHECK, or a RELEASE that advance() has let go on. */
static void confirm(struct shard *s, struct replica *r, struct read *x,
                    const struct scan *scan, struct effects *fx)
{
    struct reply reply = {.argument = (uint64_t)r->group << 32 | x->keyspace,
                          .expire_at = scan_run_ownership(r->slots)};
    struct snapshot_view *v = find(s, r->group, &x->snapshot);
    const bool checks = x->snapshot.step == SNAPSHOT_CHECK;

    /* Only the leader that has pinned a view can advance its time. */
    if (x->snapshot.version < machine_version(&r->machine, r->lead_floor) ||
        (checks && (lacks_tag(r, x, scan) || has_changed(r, x, scan)))) {
        refuse(s, x, STATUS_NOT_MET, fx);
        return;
    }
    if (v && lags(v, v->wanted_ms)) {
        x->due_ms = v->wanted_ms;
        if (is_ahead_of_log(r, x->due_ms) && !s->log_full &&
            overdue_after_read(s, x, true, fx))
            return;
        v->reached = v->reached ? v->reached : r->applied;
        if (checks && awaits_locks(s, r, x, v->reached))
            return;
        raise_time(v, r, v->wanted_ms);
    }
    replies_send(s, x->from, OP_SCAN, &reply, fx);
    read_free(&s->read_pool, x);
}

/* Answers a PIN or HOLD. */
static void give_view(struct shard *s, struct replica *r, struct read *x,
                      const struct scan *scan, struct effects *fx)
{
    struct reply reply = {.argument = (uint64_t)r->group << 32 | x->keyspace};
    struct snapshot_view *v = find(s, r->group, &x->snapshot);

    if (!v || lacks_tag(r, x, scan)) {
        refuse(s, x, STATUS_NOT_MET, fx);
        return;
    }
    if (!v->token && is_ahead_of_log(r, x->due_ms) && !s->log_full &&
        overdue_after_read(s, x, true, fx))
        return;
    if (!v->token)
        pin(s, r, v, x, fx);
    reply.version = v->version;
    reply.clock = leader_time(s, r);
    reply.expire_at = scan_run_ownership(v->slots);
    reply.has_value = true;
    reply.value = slice_of(v->reply, sizeof v->reply);
    replies_send(s, x->from, OP_SCAN, &reply, fx);
    read_free(&s->read_pool, x);
}

/* Returns true if no second round will notice that a transaction has renewed a
 * key, which the log's time shows as expired. */
static bool may_miss_renewal(const struct replica *r, const struct read *x,
                             const struct scan *scan)
{
    return x->snapshot.step <= SNAPSHOT_PIN && r->machine.locks.n &&
           r->machine.expiry.next_due <= r->clock.last_ms &&
           (scan->key.size ||
            scan_run_ownership(r->slots) == scan_ownership_all());
}

bool snapshot_reads_answer(struct shard *s, struct replica *r, struct read *x,
                           struct effects *fx)
{
    struct scan scan;

    if (scan_decode(slice_of(x->key, x->key_size), &scan) != STATUS_OK) {
        refuse(s, x, STATUS_INVALID, fx);
    } else if (may_miss_renewal(r, x, &scan) &&
               /* The locks of the last entry have the log's time. */
               awaits_locks(s, r, x,
                            r->applied - (r->apply.state == APPLY_IDLE))) {
        return true;
    } else if (x->snapshot.step == SNAPSHOT_READ) {
        x->snapshot.version = r->watched->recent.through;
        return false;
    } else if (x->snapshot.step >= SNAPSHOT_CHECK) {
        confirm(s, r, x, &scan, fx);
    } else if (r->apply.state == APPLY_WRITING) {
        x->index = r->applied + 1; /* the store is ahead of the replica */
        read_list_add(&r->reads.ready, x);
    } else {
        give_view(s, r, x, &scan, fx);
    }
    return true;
}

void snapshot_reads_describe(const struct shard *s, const struct read *x,
                             uint64_t first_end_ms, struct reply *reply)
{
    const struct replica *r = shard_find(s, x->group);

    reply->argument = (uint64_t)x->group << 32 | x->keyspace;
    reply->version = x->snapshot.version;
    reply->expire_at =
        first_end_ms || !r ? first_end_ms : r->machine.expiry.next_due;
}

enum status snapshot_reads_use(struct shard *s, struct read *x,
                               const uint8_t **slots)
{
    struct snapshot_view *v = renew(s, x->group, &x->snapshot);

    /* A newer keyspace may have the name of one that the view has. */
    if (!v || x->keyspace > v->last_keyspace[keyspace_is_together(x->keyspace)])
        return STATUS_COMPACTED;
    x->view = v->token;
    if (!PLANTED(SNAPSHOT_BY_ONE_CLOCK) ||
        x->snapshot.clock < v->clock_ms + SNAPSHOT_SKEW_MS)
        x->snapshot.clock = v->clock_ms;
    x->clock_ms = x->gone_ms = x->snapshot.clock;
    v->is_read = true;
    /* Only the group's own log expires a key. */
    INVARIANT(x->gone_ms <= shard_find(s, x->group)->applied_clock_ms ||
              x->gone_ms < v->next_due);
    *slots = v->slots;
    return x->op == OP_SCAN || slots_own(v->slots, x->slot) ? STATUS_OK
                                                            : STATUS_INVALID;
}
