/* wait_slot.c - see wait_slot.h. */
#include "node/core/order/wait_slot.h"

#include <stdlib.h>

#include "node/core/jobs/eviction/evictor.h"
#include "node/core/jobs/fitness/slowdown.h"
#include "node/core/move/mover.h"
#include "node/core/order/backlog.h"
#include "node/core/order/deferred.h"
#include "node/core/request/replies.h"
#include "node/core/shard_state.h"
#include "node/core/txn/participant.h"
#include "proto/base/hash_table.h"
#include "proto/base/invariant.h"
#include "proto/base/planted.h"

enum {
    WAITING_MAX = 16384,
    WAITING_BYTES_MAX = 4 << 20,
    /* Longest wait of a request; longer than mover.c keeps a slot frozen. */
    WAITING_MS = 1000,
    HOPS_MAX = 4,       /* slot handovers followed; usually 1 or 2 */
};

/* The outcome for a connection's latest request in one pass over the queue. If
 * that request waits or is refused, so do the connection's later ones. */
enum lane_state { LANE_FREE, LANE_WAITS, LANE_REFUSED };

/* A connection that has requests in the queue. Order is kept per connection and
 * not per slot, because a transaction is routed by only one of its keys. */
struct lane {
    struct hash_table_item item; /* must be first */
    struct origin from;
    unsigned n;
    enum lane_state state; /* valid during wait_slot_turn() */
};

struct held {
    struct deferred_request request; /* must be first */
    struct lane *lane;
    bool pipelined; /* earlier requests of its connection were waiting */
};

struct wait_slot {
    struct deferred_queue queue, spent;
    struct hash_table lanes;
    instant next;
};

static uint64_t hash_of(struct origin from)
{
    return (from.conn * 31 + origin_sender(from)) * 0x9e3779b97f4a7c15u >> 32;
}

static struct lane *lane_find(const struct wait_slot *w, struct origin from)
{
    for (struct hash_table_item *i = hash_table_first(&w->lanes, hash_of(from));
         i; i = hash_table_next(i)) {
        struct lane *l = (struct lane *)i;
        if (l->from.conn == from.conn &&
            origin_sender(l->from) == origin_sender(from))
            return l;
    }
    return NULL;
}

static struct lane *lane_join(struct wait_slot *w, struct origin from)
{
    struct lane *l = lane_find(w, from);

    if (!l) {
        l = xcalloc(1, sizeof *l);
        l->from = from;
        hash_table_add(&w->lanes, &l->item, hash_of(from));
    }
    l->n++;
    return l;
}

static void lane_leave(struct wait_slot *w, struct lane *l)
{
    if (--l->n)
        return;
    hash_table_remove(&w->lanes, &l->item);
    free(l);
}

static struct held *held_of(struct deferred_request *x)
{
    return (struct held *)x;
}

struct wait_slot *wait_slot_new(void)
{
    struct wait_slot *w = xcalloc(1, sizeof *w);

    w->next = INSTANT_NEVER;
    return w;
}

void wait_slot_free(struct wait_slot *w)
{
    for (struct deferred_request *x = w->queue.head; x; x = x->next)
        lane_leave(w, held_of(x)->lane);
    deferred_clear(&w->queue);
    deferred_clear(&w->spent);
    free(w);
}

/* ---- holding requests ---- */

/* Returns true for the request that completes a large write sent in parts. It
 * waits in order, but never follows its slot to another group, because the
 * parts are in this group's log (large_write.c). */
static bool is_join(const struct routed *q)
{
    return q->operation->op == OP_JOIN && !PLANTED(JOIN_PASSES_BY);
}

/* Returns true for requests that only the slot's owner may serve: clients'
 * writes and linearizable reads of a key. */
static bool needs_slot_owner(const struct routed *q)
{
    enum op op = q->operation->op;
    bool read = (op == OP_GET || op == OP_LOOK) &&
                read_mode_of(q->operation) != READ_STALE;
    bool write = operation_is_write(op) && operation_is(op, KIND_CLIENT) &&
                 op != OP_LEAVE;

    return q->group && q->operation->key.size && q->from.conn != ORIGIN_SELF &&
           (read || write);
}

/* Returns true if a group led here has just handed over the slot, which the
 * node that forwarded `q` could not have known. */
static bool was_ours(const struct shard *s, const struct routed *q)
{
    const struct replica *r;

    for (unsigned i = 0; i < s->map->n_moves; i++) {
        const struct map_move *m = &s->map->moves[i];
        r = slot_set_has(&m->slots, q->slot) ? shard_find(s, m->from) : NULL;
        if (r && r->role == GROUP_LEADER && mover_new_owner(r, q->slot))
            return true;
    }
    return false;
}

/* Returns true if `q` must wait for a slot lock or for eviction. */
static bool is_locked(const struct shard *s, const struct routed *q)
{
    const struct replica *r = shard_find(s, q->group);

    return r && r->role == GROUP_LEADER &&
           ((!PLANTED(LOCKED_WRITE) && participant_blocks(r, q)) ||
            evictor_blocks(s, q));
}

/* Returns true if the write exceeds its group's rate, and schedules a retry. */
static bool is_throttled(struct shard *s, const struct routed *q,
                         enum slowdown_wait wait)
{
    if (!operation_is_write(q->operation->op) ||
        !slowdown_blocks(s, q->group, wait))
        return false;
    shard_wake_by(&s->waiting->next,
                  instant_add(s->now, MS(SLOWDOWN_RETRY_MS)));
    return true;
}

/* Sets `q->group` to the slot's current owner. Returns false if the slot is
 * frozen, or the connection has a request in flight at the former owner. */
static bool find_group(struct shard *s, struct routed *q)
{
    const struct replica *r = shard_find(s, q->group);
    uint32_t heir;

    if (is_join(q))
        return !slot_hints_overtakes(s, q);
    for (unsigned i = 0; i < HOPS_MAX && r && r->role == GROUP_LEADER &&
                         (heir = mover_new_owner(r, q->slot));
         i++) {
        q->group = heir;
        r = shard_find(s, heir);
    }
    q->goes_on = q->from.conn & ORIGIN_PEER && was_ours(s, q);
    return !(r && r->role == GROUP_LEADER &&
             mover_freezes(r, q->slot, operation_is_write(q->operation->op))) &&
           !slot_hints_overtakes(s, q);
}

static void add(struct shard *s, const struct routed *q)
{
    struct wait_slot *w = s->waiting;
    struct held *h = deferred_new_in(sizeof *h, q);
    struct deferred_request *x = &h->request;

    h->lane = lane_join(w, q->from);
    h->pipelined = h->lane->n > 1;
    x->until = instant_min(q->deadline, instant_add(s->now, MS(WAITING_MS)));
    deferred_push(&w->queue, x);
    shard_wake_by(&w->next, x->until);
}

bool wait_slot_intercept(struct shard *s, struct routed *q, struct effects *fx)
{
    struct wait_slot *w = s->waiting;

    if (!is_join(q) && !needs_slot_owner(q))
        return false;
    if (find_group(s, q) && !(w->queue.n && lane_find(w, q->from)) &&
        !is_locked(s, q) && !is_throttled(s, q, SLOWDOWN_NEW))
        return false;
    if (w->queue.n < WAITING_MAX && w->queue.bytes < WAITING_BYTES_MAX)
        add(s, q);
    else
        replies_refuse(s, q->from, routed_op(q), q->group, STATUS_BUSY, fx);
    return true;
}

bool wait_slot_has(const struct shard *s, uint32_t group, uint32_t keyspace)
{
    const struct deferred_request *x = s->waiting->queue.head;

    while (x && (x->q.group != group || x->q.keyspace != keyspace))
        x = x->next;
    return x;
}

/* ---- releasing requests ---- */

void wait_slot_wake(struct shard *s)
{
    if (s->waiting->queue.n)
        shard_wake_by(&s->waiting->next, s->now);
}

static enum slowdown_wait wait_of(const struct held *h, instant now)
{
    if (instant_reached(now, h->request.until) &&
        !instant_reached(now, h->request.q.deadline))
        return SLOWDOWN_OVERDUE;
    return h->pipelined ? SLOWDOWN_QUEUED : SLOWDOWN_NEW;
}

/* Decides whether `x` proceeds, keeps waiting or is refused. */
static enum lane_state decide(struct shard *s, struct deferred_request *x)
{
    enum lane_state before = held_of(x)->lane->state;

    if (before != LANE_FREE)
        return before;
    if (deferred_is_orphan(s, x))
        return LANE_REFUSED;
    if (!is_join(&x->q))
        x->q.group = slot_hints_group(s, x->q.slot);
    if (find_group(s, &x->q) && !is_locked(s, &x->q) &&
        !is_throttled(s, &x->q, wait_of(held_of(x), s->now)))
        return LANE_FREE;
    return instant_reached(s->now, x->until) ? LANE_REFUSED : LANE_WAITS;
}

static void release(struct shard *s, const struct routed *q,
                    enum lane_state state, struct effects *fx)
{
    enum status st = backlog_resume(s, q);

    if (st == STATUS_OK && state == LANE_FREE)
        requests_go(s, q, fx);
    else
        replies_refuse(s, q->from, routed_op(q), q->group,
                       st ? st : STATUS_BUSY, fx);
    backlog_end(s);
}

void wait_slot_turn(struct shard *s, struct effects *fx)
{
    struct wait_slot *w = s->waiting;

    deferred_clear(&w->spent);
    if (!instant_reached(s->now, w->next))
        return;
    w->next = INSTANT_NEVER;
    for (struct deferred_request *x = w->queue.head; x; x = x->next)
        held_of(x)->lane->state = LANE_FREE;
    for (unsigned left = w->queue.n; left; left--) {
        struct deferred_request *x = deferred_pop(&w->queue);
        enum lane_state state = decide(s, x);
        held_of(x)->lane->state = state;
        if (state == LANE_WAITS) {
            deferred_push(&w->queue, x);
            /* A request past its deadline needs no timer: it waits only for
             * earlier requests of its connection, and is decided with them. */
            if (!instant_reached(s->now, x->until))
                shard_wake_by(&w->next, x->until);
            continue;
        }
        lane_leave(w, held_of(x)->lane);
        deferred_push(&w->spent, x);
        release(s, &x->q, state, fx);
    }
    /* A connection has a lane only while one of its requests waits. */
    INVARIANT(w->lanes.count <= w->queue.n);
}

instant wait_slot_wake_at(const struct shard *s)
{
    return s->waiting->next;
}
