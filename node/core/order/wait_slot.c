/* wait_slot.c - see wait_slot.h. */
#include "node/core/order/wait_slot.h"

#include <stdlib.h>

#include "node/core/jobs/eviction/evictor.h"
#include "node/core/jobs/fitness/slowdown.h"
#include "node/core/move/mover.h"
#include "node/core/order/deferred.h"
#include "node/core/request/replies.h"
#include "node/core/shard_state.h"
#include "node/core/txn/participant.h"
#include "proto/base/planted.h"

enum {
    WAITING_MAX = 16384,
    WAITING_BYTES_MAX = 4 << 20,
    WAITING_MS = 1000,  /* frozen slots are given up before: mover.c */
    LANES = 1024,       /* connections, hashed */
    HOPS_MAX = 4,       /* from group to group here; there are one or two */
};

/* What becomes of those behind one of the same lane, in one look. */
enum lane { LANE_FREE, LANE_WAITS, LANE_REFUSED };

struct wait_slot {
    struct deferred_queue queue, spent;
    uint16_t in_lane[LANES];
    uint8_t lanes[LANES]; /* enum lane, while looking */
    instant next;
};

struct wait_slot *wait_slot_new(void)
{
    struct wait_slot *w = xcalloc(1, sizeof *w);

    w->next = INSTANT_NEVER;
    return w;
}

void wait_slot_free(struct wait_slot *w)
{
    deferred_clear(&w->queue);
    deferred_clear(&w->spent);
    free(w);
}

/* Not by slot: a transaction is known by only one of its keys. */
static unsigned lane_of(const struct routed *q)
{
    uint64_t h =
        (q->from.conn * 31 + origin_sender(q->from)) * 0x9e3779b97f4a7c15u;

    return (unsigned)(h >> 32) % LANES;
}

/* ---- who has to ---- */

/* The end of a large write: it waits for its turn, but never follows its slot,
 * as its parts do not (large_write.c). */
static bool is_join(const struct routed *q)
{
    return q->operation->op == OP_JOIN && !PLANTED(JOIN_PASSES_BY);
}

/* Is it about a key, and cannot be answered by whoever has heard of that? */
static bool is_bound(const struct routed *q)
{
    enum op op = q->operation->op;
    bool read = (op == OP_GET || op == OP_LOOK) &&
                read_mode_of(q->operation) != READ_STALE;
    bool write = operation_is_write(op) && operation_is(op, KIND_CLIENT) &&
                 op != OP_LEAVE;

    return q->group && q->operation->key.size && q->from.conn != ORIGIN_SELF &&
           (read || write);
}

/* Has a group that is led here just given the slot away? Who passed the request
 * on could not know. */
static bool was_ours(const struct shard *s, const struct routed *q)
{
    const struct replica *r;

    for (unsigned i = 0; i < s->map->n_moves; i++) {
        const struct map_move *m = &s->map->moves[i];
        r = slot_set_has(&m->slots, q->slot) ? shard_find(s, m->from) : NULL;
        if (r && r->role == GROUP_LEADER && mover_heir(r, q->slot))
            return true;
    }
    return false;
}

/* By a transaction, or until eviction has made room. */
static bool is_locked(const struct shard *s, const struct routed *q)
{
    const struct replica *r = shard_find(s, q->group);

    return r && r->role == GROUP_LEADER &&
           ((!PLANTED(LOCKED_WRITE) && participant_blocks(r, q)) ||
            evictor_blocks(s, q));
}

/* If it is, the queue is looked at again soon. */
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

/* Whose is the slot, as things are? False: nobody's, or its connection has
 * something out to who had it. */
static bool find_group(struct shard *s, struct routed *q)
{
    const struct replica *r = shard_find(s, q->group);
    uint32_t heir;

    if (is_join(q))
        return !slot_hints_overtakes(s, q);
    for (unsigned i = 0; i < HOPS_MAX && r && r->role == GROUP_LEADER &&
                         (heir = mover_heir(r, q->slot));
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
    struct deferred_request *x = deferred_new(q);

    x->until = instant_min(q->deadline, instant_add(s->now, MS(WAITING_MS)));
    deferred_push(&w->queue, x);
    w->in_lane[lane_of(q)]++;
    shard_wake_by(&w->next, x->until);
}

bool wait_slot_takes(struct shard *s, struct routed *q, struct effects *fx)
{
    struct wait_slot *w = s->waiting;

    if (!is_join(q) && !is_bound(q))
        return false;
    if (find_group(s, q) && !w->in_lane[lane_of(q)] && !is_locked(s, q) &&
        !is_throttled(s, q, SLOWDOWN_NEW))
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

/* ---- who need not any more ---- */

void wait_slot_look(struct shard *s)
{
    if (s->waiting->queue.n)
        shard_wake_by(&s->waiting->next, s->now);
}

/* What becomes of it now? */
static enum lane decide(struct shard *s, struct deferred_request *x)
{
    enum lane before = s->waiting->lanes[lane_of(&x->q)];
    bool overdue = instant_reached(s->now, x->until) &&
                   !instant_reached(s->now, x->q.deadline);

    if (before != LANE_FREE)
        return before;
    if (deferred_is_orphan(s, x))
        return LANE_REFUSED;
    if (!is_join(&x->q))
        x->q.group = slot_hints_group(s, x->q.slot);
    if (find_group(s, &x->q) && !is_locked(s, &x->q) &&
        !is_throttled(s, &x->q, overdue ? SLOWDOWN_OVERDUE : SLOWDOWN_QUEUED))
        return LANE_FREE;
    return instant_reached(s->now, x->until) ? LANE_REFUSED : LANE_WAITS;
}

void wait_slot_turn(struct shard *s, struct effects *fx)
{
    struct wait_slot *w = s->waiting;

    deferred_clear(&w->spent);
    if (!instant_reached(s->now, w->next))
        return;
    w->next = INSTANT_NEVER;
    memset(w->lanes, LANE_FREE, sizeof w->lanes);
    for (unsigned left = w->queue.n; left; left--) {
        struct deferred_request *x = deferred_pop(&w->queue);
        enum lane lane = decide(s, x);
        if (!deferred_is_disconnected(s, x)) /* others may share its lane */
            w->lanes[lane_of(&x->q)] = (uint8_t)lane;
        if (lane == LANE_WAITS) {
            deferred_push(&w->queue, x);
            /* One that is late goes with those before it. */
            if (!instant_reached(s->now, x->until))
                shard_wake_by(&w->next, x->until);
            continue;
        }
        w->in_lane[lane_of(&x->q)]--;
        deferred_push(&w->spent, x);
        if (lane == LANE_FREE)
            requests_go(s, &x->q, fx);
        else
            replies_refuse(s, x->q.from, routed_op(&x->q), x->q.group,
                           STATUS_BUSY, fx);
    }
}

instant wait_slot_wake_at(const struct shard *s)
{
    return s->waiting->next;
}
