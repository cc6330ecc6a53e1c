/* participant.c - see participant.h. */
#include "node/core/txn/participant.h"

#include <assert.h>
#include <stdlib.h>

#include "node/core/jobs/jobs.h"
#include "node/core/order/wait_slot.h"
#include "node/core/request/propose.h"
#include "node/core/request/read/readpath.h"
#include "node/core/request/replies.h"
#include "node/core/request/script/script_queue.h"
#include "node/core/shard_state.h"
#include "node/core/standby/open_reads.h"
#include "node/core/standby/replay_requests.h"
#include "node/core/txn/lane_locks.h"
#include "node/machine/calls/read_call.h"
#include "proto/backup/backup.h"
#include "proto/base/invariant.h"
#include "proto/base/path_count.h"
#include "proto/base/planted.h"
#include "proto/call/call_keys.h"
#include "proto/call/pieces.h"
#include "proto/op/absence.h"
#include "proto/op/staging.h"
#include "proto/slot.h"
#include "proto/slot_set.h"

enum {
    RESOLVE_EVERY_MS = 250,
    RESOLVE_SOON_MS = 10,
    /* If the expiry sweep is this late, assume that it waits for slot locks. */
    SWEEP_LATE_MS = 100,
    /* A LOCK that allows this long is of a coordinator at its most patient. */
    PATIENT_LOCK_MS = 3000,
    FLOODED_MS = 4000, /* staged pages excuse a stalled store this long */
};

void participant_release(struct participant *p)
{
    lane_locks_release(p);
    hashed_keys_release(&p->waiters);
    *p = (struct participant){0};
}

static const struct slot_set *held_of(const struct replica *r,
                                      uint32_t keyspace, enum txn_lane lane)
{
    const struct lock *k = locks_held(&r->machine.locks, keyspace, lane);

    return k ? &k->slots : NULL;
}

static bool is_releasing(const struct replica *r, const struct lock *k)
{
    return k && k->released > r->applied && !PLANTED(RELEASED_BEFORE_STORED);
}

bool participant_is_releasing(const struct replica *r, uint32_t keyspace)
{
    const struct locks *l = &r->machine.locks;

    return is_releasing(r, locks_find(l, keyspace, TXN_LANE_QUICK)) ||
           is_releasing(r, locks_find(l, keyspace, TXN_LANE_SLOW));
}

/* Returns true if the lock holder's last COMMIT is proposed but not stored. */
static bool is_committing(const struct replica *r, uint32_t keyspace,
                          enum txn_lane lane)
{
    const struct lock *k = locks_find(&r->machine.locks, keyspace, lane);

    return k && (k->release_seq > r->done_seq || is_releasing(r, k));
}

/* ---- the keys that a slow round may write ---- */

/* The slow round's locks that a read may pass. */
struct passing {
    const struct lock *lock;
    const struct hashed_keys *named;
};

static bool key_passes(void *arg, struct slice key)
{
    const struct passing *p = arg;

    return !slot_set_has(&p->lock->slots, slot_in(p->lock->keyspace, key)) ||
           !hashed_keys_has(p->named, key) || PLANTED(NAMED_KEY_PASSES);
}

/* Returns true if the slow round holds locks that the GET or LOOK `x` may
 * ignore, because it has named none of its keys. A read that has tried to sweep
 * its key (overdue.h) may not, as sweeps skip locked slots. */
static bool passes_slow(const struct replica *r, const struct read *x)
{
    const struct lock *k =
        locks_held(&r->machine.locks, x->keyspace, TXN_LANE_SLOW);
    struct passing p = {k, k ? lane_locks_filter(r, k) : NULL};
    struct operation o;

    if (!p.named || x->swept)
        return false;
    o = read_operation(x);
    return !operation_reads_any(&o) && operation_keys(&o, key_passes, &p);
}

/* ---- LOCK ---- */

/* Sets `out` to the slots to lock beyond `held`. Returns false if none. */
static bool slots_of(const struct shard *s, const struct replica *r,
                     uint32_t keyspace, const struct lock_request *request,
                     const struct slot_set *held, struct slot_set *out)
{
    const uint8_t *leaving = mover_wants_freeze(s, r);
    const bool all = request->mode == LOCK_ALL;
    struct reader items = reader_of(request->items);
    struct lock_item item;
    struct slice key;

    memset(out->bits, all ? UINT8_MAX : 0, sizeof out->bits);
    while (!all && lock_item_read(&items, &item))
        if (lock_item_key(&item, &key))
            slot_set_add(out, slot_in(keyspace, key));
    if (leaving)
        slot_set_subtract(out, leaving);
    slot_set_subtract(out, held->bits);
    slot_set_intersect(out, r->machine.slots);
    return slot_set_count(out) > 0;
}

/* Proposes locking the slots that the request needs and its round does not hold
 * yet. Sets `*after` to the write batch to wait for. */
static enum status prepare(struct shard *s, struct replica *r,
                           uint32_t keyspace,
                           const struct lock_request *request, uint64_t *after,
                           struct effects *fx)
{
    static const struct slot_set none;
    const enum txn_lane lane = round_lane(request->round);
    const struct lock *k = locks_held(&r->machine.locks, keyspace, lane);
    struct operation o = {.op = OP_PREPARE, .argument = keyspace};
    struct slot_set slots;
    struct buf value = {0};
    bool proposed;

    if (k && !round_id_equal(k->round, request->round))
        /* Ignore another round's locks, which are released before ours are
         * taken. */
        k = NULL;
    if (!slots_of(s, r, keyspace, request, k ? &k->slots : &none, &slots) && k)
        return STATUS_OK;
    prepare_encode(request->round, &slots, &value);
    o.value = buf_slice(&value);
    proposed = propose_own(s, r, &o, RECEIVER_NONE, fx);
    buf_release(&value);
    if (!proposed)
        return STATUS_BUSY;
    lane_locks_propose(r, keyspace, lane, &slots);
    *after = r->proposals.open.seq;
    return STATUS_OK;
}

static void refuse_lock(struct shard *s, const struct replica *r,
                        struct origin to, uint32_t keyspace, enum txn_lane lane,
                        enum status why, struct effects *fx)
{
    const struct lock *k = locks_find(&r->machine.locks, keyspace, lane);
    struct reply reply = {.status = why, .has_value = true};
    struct buf holder = {0};

    if (!k || (why != STATUS_NOT_MET && why != STATUS_STALE_REQUEST)) {
        replies_refuse(s, to, OP_LOCK, r->group, why, fx);
        return;
    }
    round_id_encode(k->round, &holder);
    reply.value = buf_slice(&holder);
    reply.version = k->finished;
    replies_send(s, to, OP_LOCK, &reply, fx); /* copies the value */
    buf_release(&holder);
}

/* For each key in `items` that must have stayed absent, as after WATCH, marks
 * the check as failed if the key may have existed meanwhile. */
static void judge_absences(struct shard *s, const struct replica *r,
                           struct read *x, struct slice items)
{
    struct reader in = reader_of(items);
    struct lock_item item;
    struct slice key;

    while (lock_item_read(&in, &item))
        if (item.name.data[0] == LOCK_ABSENCE && lock_item_key(&item, &key) &&
            !absence_holds(get_u64(item.name.data + 1),
                           removals_last(s, r, x->keyspace, key)))
            x->key[item.name.data - x->key] = LOCK_ABSENCE_BROKEN;
}

static struct lock_request request_of(const struct read *x)
{
    const struct operation o = read_operation(x);
    struct lock_request request;

    if (lock_request_decode(o.value, &request) != STATUS_OK)
        assert(!"a request that was checked");
    return request;
}

/* Like round_lane(), without decoding the whole request. */
static enum txn_lane lane_of(const struct read *x)
{
    struct reader in = reader_of(read_operation(x).value);

    return round_lane(round_id_read(&in));
}

/* Starts reading the records for lock requests whose locks are now stored. A
 * request that takes no locks (LOCK_PEEK) waits only until the previous
 * transaction round's writes are stored; before that it would find the wrong
 * keys. */
static void read_locked(struct shard *s, struct replica *r, struct effects *fx)
{
    for (unsigned left = r->reads.locking.n; left; left--) {
        struct read *x = read_list_pop(&r->reads.locking);
        const enum txn_lane lane = lane_of(x);
        const struct lock *k = locks_held(&r->machine.locks, x->keyspace, lane);
        struct lock_request request;
        enum status st;
        if (x->yields)
            /* So that participant_turn() proposes the delayed lock. */
            shard_mark(s, r);
        /* A grant's clock must cover the reads that passed the locks at
         * an earlier leader, or a key that they saw expired could return. */
        if (x->yields || x->after > r->done_seq || r->applied < r->lead_floor ||
            (k && k->changed > r->applied) ||
            is_committing(r, x->keyspace, lane) || open_reads_stops(r, x)) {
            read_list_add(&r->reads.locking, x);
            continue;
        }
        request = request_of(x);
        st = locks_admit(&r->machine.locks, x->keyspace, request.round);
        if (st == STATUS_OK && (k || request.mode == LOCK_PEEK)) {
            if (request.mode != LOCK_PEEK)
                lane_locks_grant(r, k, request.items);
            judge_absences(s, r, x, request.items);
            readpath_ask_store(r, x, fx);
            continue;
        }
        refuse_lock(s, r, x->from, x->keyspace, lane, st ? st : STATUS_BUSY,
                    fx);
        read_free(&s->read_pool, x);
    }
}

/* Returns true if any work is waiting for this keyspace's slot locks. */
static bool is_contended(const struct shard *s, const struct replica *r,
                         uint32_t keyspace)
{
    const struct expiry *x = &r->machine.expiry;
    uint64_t due = MAX_OF(x->next_due, x->sweep_at);

    return r->reads.locked.n || wait_slot_has(s, r->group, keyspace) ||
           script_queue_waits_for_lock(s, r->group, keyspace) ||
           (due < r->applied_clock_ms &&
            r->applied_clock_ms - due > SWEEP_LATE_MS &&
            gate_is_open(&r->machine.gate, r->applied_clock_ms));
}

/* Returns true if a LOCK of the slow lane must wait for the quick round that
 * has its slots. The coordinator keeps later ones off them. If other requests
 * wait, a slow round also begins only between two quick ones: a request with
 * slots of both lanes might otherwise never find them all unlocked. */
static bool waits_for_quick(const struct shard *s, const struct replica *r,
                            uint32_t keyspace,
                            const struct lock_request *request)
{
    static const struct slot_set none;
    const struct slot_set *held, *pending;
    struct slot_set wanted;

    if (round_lane(request->round) == TXN_LANE_QUICK)
        return false;
    held = held_of(r, keyspace, TXN_LANE_QUICK);
    pending = lane_locks_proposed(r, keyspace, TXN_LANE_QUICK);
    if (participant_is_releasing(r, keyspace) ||
        (held && !held_of(r, keyspace, TXN_LANE_SLOW) &&
         is_contended(s, r, keyspace)))
        return true;
    return (held || pending) &&
           slots_of(s, r, keyspace, request, &none, &wanted) &&
           ((held && slot_set_overlaps(held, &wanted)) ||
            (pending && slot_set_overlaps(pending, &wanted)));
}

/* Returns OK if `round` may take locks. Unlike locks_admit(), it ignores a
 * holder that is committing. If that commit fails, the state machine refuses
 * the new locks. */
static enum status admit(const struct replica *r, uint32_t keyspace,
                         struct round_id round)
{
    enum status st = locks_admit(&r->machine.locks, keyspace, round);

    return st == STATUS_NOT_MET &&
                   is_committing(r, keyspace, round_lane(round))
               ? STATUS_OK
               : st;
}

bool participant_lock(struct shard *s, struct replica *r,
                      const struct routed *q, struct effects *fx)
{
    const struct request read = {.from = q->from, .operation = *q->operation,
                                 .deadline = q->deadline};
    struct lock_request request;
    enum status st = lock_request_decode(q->operation->value, &request);
    const enum txn_lane lane = round_lane(request.round);
    uint64_t after = 0;
    bool yields = false;
    struct read *x;

    if (st == STATUS_OK)
        st = tenancy_admit(s, r, q->keyspace, fx);
    if (st == STATUS_OK)
        st = admit(r, q->keyspace, request.round);
    if (st == STATUS_OK && request.mode != LOCK_PEEK) {
        yields = (is_committing(r, q->keyspace, lane) ||
                  !held_of(r, q->keyspace, lane)) &&
                 is_contended(s, r, q->keyspace) && !PLANTED(LOCK_OVERTAKES);
        yields = yields || open_reads_are_held(r) ||
                 waits_for_quick(s, r, q->keyspace, &request);
        if (!yields)
            st = prepare(s, r, q->keyspace, &request, &after, fx);
    }
    if (st != STATUS_OK) {
        refuse_lock(s, r, q->from, q->keyspace, lane, st, fx);
        return true;
    }
    x = readpath_new(s, r, &read, q->keyspace, fx);
    if (!x)
        return true;
    if (PLANTED(GRANT_BEFORE_COMMIT) && is_committing(r, q->keyspace, lane)) {
        readpath_ask_store(r, x, fx);
        return true;
    }
    x->after = after;
    x->yields = yields;
    x->patient = instant_since(q->deadline, s->now).ms >= PATIENT_LOCK_MS;
    shard_wake_by(&s->earliest, q->deadline);
    read_list_add(&r->reads.locking, x);
    read_locked(s, r, fx);
    return true;
}

/* Proposes the locks that were delayed so that waiting requests could run
 * first. Proposing may depose `r` and empty its list. */
static void resume_locks(struct shard *s, struct replica *r, struct effects *fx)
{
    struct read *x;

    for (unsigned left = r->reads.locking.n;
         left && (x = read_list_pop(&r->reads.locking)); left--) {
        enum status st = STATUS_OK;
        if (x->yields && !is_committing(r, x->keyspace, lane_of(x))) {
            const struct lock_request request = request_of(x);
            x->yields = open_reads_are_held(r) ||
                        waits_for_quick(s, r, x->keyspace, &request);
            if (!x->yields)
                st = prepare(s, r, x->keyspace, &request, &x->after, fx);
        }
        if (st == STATUS_OK) {
            read_list_add(&r->reads.locking, x);
            continue;
        }
        refuse_lock(s, r, x->from, x->keyspace, lane_of(x), st, fx);
        read_free(&s->read_pool, x);
    }
    read_locked(s, r, fx);
}

static enum status check_lock_read(const struct replica *r, struct read *x,
                                   struct read_call *out)
{
    const struct lock_request request = request_of(x);
    const struct lock *k =
        locks_held(&r->machine.locks, x->keyspace, round_lane(request.round));

    out->locked = k ? &k->slots : NULL;
    /* Not the group's cut number: that cut may not be released yet. */
    out->cut =
        k && request.mode != LOCK_PEEK ? MAX_OF(out->cut, k->last_cut) : 0;
    if (request.mode == LOCK_PEEK)
        return STATUS_OK;
    out->handover = r->handover;
    if (r->handover.time_us <= r->applied_clock_ms * 1000)
        out->handover.time_us = 0; /* the grant's clock implies it */
    x->locked = k ? (uint16_t)slot_set_count(&k->slots) : 0;
    return k && !k->chunk && k->changed <= r->applied &&
                   (round_id_equal(k->round, request.round) ||
                    PLANTED(GRANT_BEFORE_COMMIT))
               ? STATUS_OK
               : STATUS_BUSY;
}

/* Returns the lane's locked slots, unless the locks are not stored yet. A read
 * that has waited for the previous round is ordered before those. */
static const struct slot_set *stored_of(const struct replica *r,
                                        uint32_t keyspace, enum txn_lane lane)
{
    const struct lock *k = locks_held(&r->machine.locks, keyspace, lane);

    return k && (k->began <= r->applied || k->chunk) ? &k->slots : NULL;
}

enum status participant_check_read(struct replica *r, struct read *x,
                                   struct read_call *out)
{
    const struct slot_set *quick = stored_of(r, x->keyspace, TXN_LANE_QUICK);
    const struct slot_set *slow = stored_of(r, x->keyspace, TXN_LANE_SLOW);

    if (x->op == OP_LOCK)
        return open_reads_stops(r, x) ? STATUS_BUSY
                                      : check_lock_read(r, x, out);
    out->open = open_reads_slot(r, x);
    if (x->stale || pieces_is_continuation(&out->operation) ||
        PLANTED(LOCKED_READ))
        return STATUS_OK;
    if (slow && passes_slow(r, x))
        slow = NULL;
    out->locked = quick ? quick : slow;
    if (quick && slow &&
        locks_slots(&r->machine.locks, x->keyspace, &r->participant.locked))
        out->locked = &r->participant.locked;
    /* Until a release is stored, the store may hold part of a transaction, or a
     * key that seems expired although the transaction has kept it. */
    if (participant_is_releasing(r, x->keyspace) &&
        !PLANTED(CALL_BEFORE_STORED))
        return STATUS_BUSY;
    /* So a call never reads a slot at a later clock than its round has. */
    INVARIANT(lane_locks_are_within(r, x->keyspace, out->locked));
    return STATUS_OK;
}

void participant_grant(const struct shard *s, const struct read *x,
                       struct reply *reply)
{
    const struct replica *r = shard_find(s, x->group);
    struct lock_grant g = {.clock_ms = x->clock_ms, .slots = x->locked,
                           .disk_full = s->nearly_full,
                           .keys_left = INT64_MAX, .bytes_left = INT64_MAX};

    if (r) {
        tenancy_room(s, r, x->keyspace, &g.keys_left, &g.bytes_left);
        g.overdrawn = keyspaces_is_overdrawn(
            keyspaces_counted(&r->machine.keyspaces, x->keyspace));
    }
    lock_grant_encode(&g, &reply->operation);
}

/* ---- COMMIT ---- */

/* Proposes a coordinator's COMMIT. Also advances the group clock to the
 * transactions' time, so that no key that they saw as expired can reappear. */
bool participant_commit(struct shard *s, struct replica *r,
                        const struct routed *q, struct effects *fx)
{
    const size_t waiting = r->proposals.waiting;
    struct operation o = *q->operation;
    const struct handover handover = handover_take(&o.key);
    struct routed logged = *q;
    struct commit c;
    struct lock *k;

    if (s->stopping || commit_decode(q->operation->value, &c) != STATUS_OK)
        return false;
    if (commit_is_staging(&c) && s->nearly_full) {
        replies_refuse(s, q->from, OP_COMMIT, r->group, STATUS_DISK_FULL, fx);
        return true;
    }
    if (commit_is_staging(&c))
        r->staging_until = instant_add(s->now, MS(FLOODED_MS));
    clock_saw(&r->clock, s->now, c.clock_ms);
    script_order_time_used(r, s->now, handover.time_us);
    script_order_follow(s, handover.published);
    logged.operation = &o;
    if (flusher_commit(s, r, &logged, fx))
        return true;
    propose_write(s, r, &logged, fx);
    k = locks_held(&r->machine.locks, q->keyspace, round_lane(c.round));
    if (k && round_id_equal(k->round, c.round) && c.chunk + 1 >= c.chunks &&
        r->proposals.waiting > waiting)
        k->release_seq = r->proposals.open.seq;
    return true;
}

/* ---- other clients ---- */

bool participant_is_locked(const struct replica *r)
{
    return lane_locks_any_proposed(r) ||
           locks_overlap(&r->machine.locks, NULL);
}

struct locked_slots {
    uint32_t keyspace;
    const struct slot_set *sets[2 * TXN_LANES];
    unsigned n;
};

static struct locked_slots locked_of(const struct replica *r, uint32_t keyspace)
{
    struct locked_slots m = {.keyspace = keyspace};

    for (enum txn_lane lane = 0; lane < TXN_LANES; lane++) {
        if ((m.sets[m.n] = held_of(r, keyspace, lane)))
            m.n++;
        if ((m.sets[m.n] = lane_locks_proposed(r, keyspace, lane)))
            m.n++;
    }
    return m;
}

static bool is_free(void *arg, struct slice key)
{
    const struct locked_slots *m = arg;
    uint16_t slot = slot_in(m->keyspace, key);

    for (unsigned i = 0; i < m->n; i++)
        if (slot_set_has(m->sets[i], slot))
            return false;
    return true;
}

/* Returns true if `o` may use a locked key. It must then wait rather than be
 * refused: back-to-back transactions delay their next locks only for waiting
 * requests, so a retry might never find the key unlocked. */
static bool may_conflict(const struct operation *o, struct locked_slots *m)
{
    return !operation_keys(o, is_free, m) || operation_reads_any(o);
}

/* A write waits if a slot that it may use is locked or about to be. Scripts are
 * exempt: they wait when they hit a lock (script_queue.h). */
bool participant_blocks(const struct replica *r, const struct routed *q)
{
    struct locked_slots m = locked_of(r, q->keyspace);
    const struct operation *o = q->operation;
    struct operation whole;

    if (r->machine.open_slot.now && open_reads_blocks(r, q))
        return true;
    if (!m.n || !operation_is_write(o->op) || o->op == OP_EVAL ||
        o->flags & OPERATION_ANY_GROUP)
        return false;
    return may_conflict(o, &m) ||
           (o->op == OP_JOIN &&
            parts_command(&r->machine.parts, o, UINT64_MAX, &whole) &&
            may_conflict(&whole, &m));
}

/* Returns true if the scan `x` must wait for locks. It need not if they were
 * taken after it began, unless their writes are partly applied, or it could
 * leave out a key as expired that their round keeps. */
static bool stops_scan(const struct replica *r, uint32_t keyspace,
                       const struct read *x)
{
    for (enum txn_lane lane = 0; lane < TXN_LANES; lane++) {
        const struct lock *k = locks_held(&r->machine.locks, keyspace, lane);
        if (k && (k->began <= x->index || k->chunk ||
                  (!x->backup && lane_locks_may_renew(r, k))))
            return true;
    }
    return participant_is_releasing(r, keyspace);
}

static bool stops_backup(const struct replica *r, const struct read *x)
{
    const struct locks *l = &r->machine.locks;
    struct backup_request ask;

    if (backup_request_decode(slice_of(x->key, x->key_size), &ask) !=
            STATUS_OK ||
        ask.what != BACKUP_PIN)
        return false;
    for (unsigned i = 0; i < l->n; i++)
        if (stops_scan(r, l->v[i].keyspace, x))
            return true;
    return false;
}

static bool meets_lane(const struct replica *r, uint32_t keyspace,
                       const struct operation *o, enum txn_lane lane)
{
    struct locked_slots m = {keyspace, {held_of(r, keyspace, lane)}, 1};

    return m.sets[0] && may_conflict(o, &m);
}

static bool stops_read(const struct replica *r, const struct read *x)
{
    const struct operation o = read_operation(x);

    if (pieces_is_continuation(&o)) /* continues reading an earlier view */
        return false;
    if (participant_is_releasing(r, x->keyspace) ||
        meets_lane(r, x->keyspace, &o, TXN_LANE_QUICK))
        return true;
    if (!meets_lane(r, x->keyspace, &o, TXN_LANE_SLOW))
        return false;
    COUNT_PATH(read_passes_lock, passes_slow(r, x));
    return !passes_slow(r, x);
}

/* A GET or LOOK, and the filter of the reads that wait. */
struct waiting {
    const struct read *x;
    struct hashed_keys *waiters;
    uint64_t room[2];
};

/* Returns the filter's key for the reads of a slot by the connection of `w`.
 * SLOT_COUNT stands for all slots. */
static struct slice waiter_of(struct waiting *w, unsigned slot)
{
    w->room[0] = w->x->from.conn;
    w->room[1] = (uint64_t)origin_sender(w->x->from) << 16 | slot;
    return slice_of(w->room, sizeof w->room);
}

static bool add_waiter(void *arg, struct slice key)
{
    struct waiting *w = arg;

    hashed_keys_add(w->waiters, waiter_of(w, slot_in(w->x->keyspace, key)));
    return true;
}

static bool has_no_waiter(void *arg, struct slice key)
{
    struct waiting *w = arg;

    return !hashed_keys_has(w->waiters,
                            waiter_of(w, slot_in(w->x->keyspace, key)));
}

static void note_waiter(struct replica *r, struct read *x)
{
    struct waiting w = {x, &r->participant.waiters};
    const struct operation o = read_operation(x);

    if (operation_reads_any(&o))
        hashed_keys_add(w.waiters, waiter_of(&w, SLOT_COUNT));
    else
        operation_keys(&o, add_waiter, &w);
    x->swept = false; /* it sweeps again after the release */
}

/* Returns true if a read of the same connection and slot is waiting, for
 * whatever reason. `x` must wait too, or that one could see a newer value. */
static bool follows_waiter(struct replica *r, const struct read *x)
{
    struct waiting w = {x, &r->participant.waiters};
    struct operation o;

    if (!r->reads.locked.n || x->op == OP_SCAN)
        return false;
    o = read_operation(x);
    return !pieces_is_continuation(&o) &&
           (hashed_keys_has(w.waiters, waiter_of(&w, SLOT_COUNT)) ||
            !operation_keys(&o, has_no_waiter, &w));
}

static bool must_wait(struct replica *r, const struct read *x)
{
    const struct locks *l = &r->machine.locks;

    if (open_slot_any(open_reads_slot(r, x)) &&
        (open_reads_stops(r, x) || follows_waiter(r, x)))
        return true;
    if (!l->n || x->stale || PLANTED(LOCKED_READ))
        return false;
    if (x->op == OP_SCAN)
        return x->backup ? stops_backup(r, x) : stops_scan(r, x->keyspace, x);
    return SORTED_FIND(l->v, l->n, keyspace, x->keyspace) &&
           (follows_waiter(r, x) || stops_read(r, x));
}

bool participant_defers_read(struct replica *r, struct read *x)
{
    x->partial = r->machine.locks.partial;
    if (!must_wait(r, x))
        return false;
    if (!r->reads.locked.n) /* the earlier ones have failed */
        hashed_keys_release(&r->participant.waiters);
    if (x->op != OP_SCAN)
        note_waiter(r, x);
    read_list_add(&r->reads.locked, x);
    return true;
}

bool participant_allows_get(const struct replica *r, const struct read *x)
{
    const struct locks *l = &r->machine.locks;
    const struct slot_set *slow;

    if (x->partial != l->partial && !PLANTED(GET_REPEATED) &&
        (open_reads_stops(r, x) || (!x->stale && stops_read(r, x))))
        return false;
    if (x->stale || x->clock_ms == r->applied_clock_ms)
        return true;
    /* The clock may be later than a slow grant, whose time is not kept. */
    slow = stored_of(r, x->keyspace, TXN_LANE_SLOW);
    return !is_releasing(r, locks_find(l, x->keyspace, TXN_LANE_SLOW)) &&
           (!slow || !slot_set_has(slow, x->slot) || passes_slow(r, x));
}

/* ---- resolving stale locks ---- */

/* Returns `usual_ms`, or less if the coordinator has just been replaced. */
static duration resolve_delay(const struct shard *s, const struct lock *k,
                              uint64_t usual_ms)
{
    uint32_t group = slot_hints_group(s, round_slot(k->keyspace));

    if (PLANTED(LOCKS_LINGER))
        return MS(usual_ms);
    return MS(shard_leader_age(s, group).ms < RESOLVE_AFTER_MS ? RESOLVE_SOON_MS
                                                               : usual_ms);
}

/* Also watches a standby's hold, which is like a lock on all slots. */
static void watch_locks(struct shard *s, struct replica *r)
{
    if (open_reads_are_held(r))
        shard_wake_by(&s->next_resolve, replay_requests_ease_at(s, r));
    for (unsigned i = 0; i < r->machine.locks.n; i++) {
        struct lock *k = &r->machine.locks.v[i];
        if (k->round.number && !k->seen.ms)
            k->seen = instant_add(s->now, MS(!s->now.ms));
        if (k->round.number && r->role == GROUP_LEADER)
            shard_wake_by(
                &s->next_resolve,
                instant_add(s->now, resolve_delay(s, k, RESOLVE_EVERY_MS)));
    }
}

void participant_applied(struct shard *s, struct replica *r, struct effects *fx)
{
    const bool has_new_filter = lane_locks_follow(r);
    struct read_list waiting;
    struct read *x;

    watch_locks(s, r);
    read_locked(s, r, fx);
    if (r->participant.releases == r->machine.locks.releases && !has_new_filter)
        return;
    r->participant.releases = r->machine.locks.releases;
    hashed_keys_release(&r->participant.waiters);
    read_list_init(&waiting);
    read_list_move(&waiting, &r->reads.locked);
    while ((x = read_list_pop(&waiting)))
        readpath_read(s, r, x, fx);
}

void participant_role(struct shard *s, struct replica *r)
{
    lane_locks_follow(r);
    watch_locks(s, r);
}

void participant_leaders_changed(struct shard *s)
{
    if (s->next_resolve.ms != INSTANT_NEVER.ms)
        s->next_resolve = s->now;
}

static void ask_to_resolve(struct shard *s, uint32_t group,
                           const struct lock *k, struct effects *fx)
{
    static const struct session none;
    struct operation o = {.op = OP_RESOLVE, .argument = group};
    struct routed q = {
        .from = {.conn = ORIGIN_SELF}, .keyspace = k->keyspace,
        .operation = &o, .session = &none, .slot = round_slot(k->keyspace),
        .deadline = instant_add(s->now, MS(RESOLVE_EVERY_MS))};
    struct buf value = {0};

    round_id_encode(k->round, &value);
    o.value = buf_slice(&value);
    q.group = slot_hints_group(s, q.slot);
    requests_route(s, &q, fx);
    buf_release(&value);
}

void participant_turn(struct shard *s, struct effects *fx)
{
    for (struct replica *r = s->dirty; r; r = r->dirty_next)
        if (r->reads.locking.n)
            resume_locks(s, r, fx);
    if (!instant_reached(s->now, s->next_resolve))
        return;
    s->next_resolve = INSTANT_NEVER;
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        if (!r->raft || r->role != GROUP_LEADER)
            continue;
        replay_requests_ease(s, r, fx);
        watch_locks(s, r);
        for (unsigned n = 0; n < r->machine.locks.n; n++) {
            const struct lock *k = &r->machine.locks.v[n];
            if (k->round.number &&
                instant_since(s->now, k->seen).ms >=
                    resolve_delay(s, k, RESOLVE_AFTER_MS).ms)
                ask_to_resolve(s, r->group, k, fx);
        }
    }
}

void participant_check(const struct shard *s)
{
    for (struct replica *r = s->dirty; r; r = r->dirty_next) {
        lane_locks_check(r);
        /* No read waits without holding back its connection's later ones. */
        for (const struct read *x = r->reads.locked.head; x; x = x->next)
            INVARIANT(x->op == OP_SCAN || follows_waiter(r, x));
    }
}
