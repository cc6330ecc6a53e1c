/* wait_script.c - see wait_script.h. */
#include "node/core/order/wait_script.h"

#include <stdlib.h>

#include "node/core/order/deferred.h"
#include "node/core/order/final_refusal.h"
#include "node/core/request/large_write.h"
#include "node/core/request/replies.h"
#include "node/core/request/routes.h"
#include "node/core/shard_state.h"
#include "node/core/txn/coordinator.h"
#include "proto/base/invariant.h"
#include "proto/base/planted.h"
#include "proto/call/eval.h"
#include "proto/slot.h"

enum { BUCKETS = 1024 };

/* A connection that has scripts in flight or requests waiting. */
struct lane {
    struct lane *next, *next_ready;
    uint64_t conn;
    struct buf out;         /* IDs of the scripts in flight, 8 bytes each */
    /* The scripts went to the cross-group coordinator. */
    bool any_group;
    bool may_cross;         /* they may turn out to need the coordinator */
    uint32_t group, node;   /* where the scripts were sent */
    /* The count of slot ownership changes at the time the scripts were sent. */
    uint32_t changes;
    struct deferred_queue queue;
    unsigned refused;       /* how many at the head of `queue` to refuse */
    bool ready;             /* on the list for wait_script_turn() */
};

struct wait_script {
    struct lane *buckets[BUCKETS];
    unsigned n;
    struct lane *ready;
    struct deferred_queue spent;
    size_t bytes;
};

struct wait_script *wait_script_new(void)
{
    return xcalloc(1, sizeof(struct wait_script));
}

static void lane_free(struct lane *l)
{
    deferred_clear(&l->queue);
    buf_release(&l->out);
    free(l);
}

void wait_script_free(struct wait_script *o)
{
    for (unsigned i = 0; i < BUCKETS; i++)
        while (o->buckets[i]) {
            struct lane *l = o->buckets[i];
            o->buckets[i] = l->next;
            lane_free(l);
        }
    deferred_clear(&o->spent);
    free(o);
}

static struct lane **place_of(struct wait_script *o, uint64_t conn)
{
    uint64_t hash = conn * 0x9e3779b97f4a7c15u >> 32;
    struct lane **at = &o->buckets[hash % BUCKETS];

    while (*at && (*at)->conn != conn)
        at = &(*at)->next;
    return at;
}

static bool is_unordered(const struct routed *q)
{
    /* A FLUSHALL's requests must reach all its coordinators at once. */
    return !q->group || route_is(q->operation->op, ROUTE_PASSES_SCRIPTS) ||
           read_mode_of(q->operation) == READ_STALE ||
           coordinator_flushall_step(q->operation);
}

/* Returns true for a script or a cross-group transaction. An OP_DELETE with the
 * cross-group flag is neither: it cancels an abandoned write, and is proposed
 * like any write. */
static bool is_script(const struct operation *o)
{
    return o->op == OP_EVAL ||
           (o->flags & OPERATION_ANY_GROUP && o->op != OP_DELETE);
}

/* Returns true if slots are moving out of `group`. Pipelined scripts could then
 * run out of order: one may be refused while the next is forwarded. */
static bool gives_slots(const struct shard *s, uint32_t group)
{
    for (unsigned i = 0; i < s->map->n_moves; i++)
        if (s->map->moves[i].from == group)
            return true;
    return false;
}

/* Returns true if `q` could run before a script that is in flight. */
static bool would_overtake(const struct shard *s, const struct lane *l,
                           const struct routed *q)
{
    if (!l->out.size)
        return false;
    if (l->changes != s->owners.changes)
        return true;
    if (!is_script(q->operation))
        return q->group == l->group ||
               (l->may_cross && !PLANTED(SCRIPT_OVERTAKEN));
    return l->any_group != !!(q->operation->flags & OPERATION_ANY_GROUP) ||
           q->group != l->group || gives_slots(s, q->group) ||
           shard_leader_node(s, q->group) != l->node;
}

/* Combines ID and tag, because a frontend may use one ID with several tags. */
static uint64_t id_of(struct origin from)
{
    return from.id + from.tag * UINT64_C(0x9e3779b97f4a7c15);
}

static void dispatch(struct shard *s, struct lane *l, const struct routed *q,
                     struct effects *fx)
{
    struct operation o = *q->operation;
    struct routed named = *q;

    if (o.op == OP_EVAL) {
        uint32_t sender = (uint32_t)l->conn ^ (uint32_t)(l->conn >> 32) << 20;
        o.argument = (uint32_t)o.argument | (uint64_t)sender << 32;
        named.operation = &o;
    }
    if (is_script(&o)) {
        l->any_group = o.flags & OPERATION_ANY_GROUP;
        l->may_cross = o.op == OP_EVAL && o.argument & EVAL_MAY_CROSS &&
                       !keyspace_is_together(q->keyspace);
        l->group = q->group;
        l->node = shard_leader_node(s, q->group);
        l->changes = s->owners.changes;
        buf_u64(&l->out, id_of(q->from));
    }
    if (!large_write_intercept(s, &named, fx))
        requests_route(s, &named, fx);
}

bool wait_script_intercept(struct shard *s, const struct routed *q,
                           struct effects *fx)
{
    struct wait_script *o = s->evaluation_order;
    bool script = is_script(q->operation);
    struct lane **at, *l;

    if ((!script && !o->n) || is_unordered(q))
        return false;
    at = place_of(o, q->from.conn);
    if (!*at && !script)
        return false;
    if (!*at) {
        *at = xcalloc(1, sizeof **at);
        (*at)->conn = q->from.conn;
        o->n++;
    }
    l = *at;
    if (!l->queue.n && !would_overtake(s, l, q)) {
        dispatch(s, l, q, fx);
    } else if (o->bytes > s->o.pending_bytes_max) {
        replies_refuse(s, q->from, q->operation->op, q->group, STATUS_BUSY, fx);
    } else {
        struct deferred_request *x = deferred_new(q);
        o->bytes += sizeof *x + x->bytes;
        deferred_push(&l->queue, x);
    }
    return true;
}

void wait_script_answered(struct shard *s, struct origin to,
                          enum status st)
{
    struct wait_script *o = s->evaluation_order;
    struct lane *l = o->n ? *place_of(o, to.conn) : NULL;
    size_t at = 0;

    while (l && at < l->out.size && get_u64(l->out.data + at) != id_of(to))
        at += 8;
    if (!l || at == l->out.size)
        return; /* not one of the scripts in flight */
    l->out.size -= 8;
    memmove(l->out.data + at, l->out.data + at + 8, l->out.size - at);
    if ((status_retry(st) != RETRY_NO || st == STATUS_CROSS_GROUP) &&
        !refusal_is_final(s->map, st))
        l->refused = l->queue.n;
    if (l->ready || (l->out.size && !l->refused))
        return;
    l->ready = true;
    l->next_ready = o->ready;
    o->ready = l;
}

static void resume_lane(struct shard *s, struct lane *l, struct effects *fx)
{
    struct wait_script *o = s->evaluation_order;
    struct deferred_request *x;

    while ((x = l->queue.head)) {
        bool refused = l->refused;
        /* Route by the slot's current owner, except a scan, which may name its
         * group. */
        if (x->operation.op != OP_SCAN)
            x->q.group = slot_hints_group(s, x->q.slot);
        if (!refused && would_overtake(s, l, &x->q))
            break;
        deferred_push(&o->spent, deferred_pop(&l->queue));
        l->refused -= refused;
        o->bytes -= sizeof *x + x->bytes;
        x->q.memory = x->memory;
        if (!refused && !instant_reached(s->now, x->q.deadline)) {
            dispatch(s, l, &x->q, fx);
            continue;
        }
        replies_refuse(s, x->q.from, x->operation.op, x->q.group,
                       refused ? STATUS_NOT_LEADER : STATUS_TIMEOUT, fx);
        if (!refused)
            l->refused = l->queue.n;
    }
}

void wait_script_turn(struct shard *s, struct effects *fx)
{
    struct wait_script *o = s->evaluation_order;
    struct lane *l;

    deferred_clear(&o->spent);
    while ((l = o->ready)) {
        o->ready = l->next_ready;
        resume_lane(s, l, fx);
        l->ready = false;
        if (l->out.size)
            continue;
        *place_of(o, l->conn) = l->next;
        o->n--;
        /* Requests wait only behind a script that is in flight. */
        INVARIANT(!l->queue.n && (o->n || !o->bytes));
        lane_free(l);
    }
}

instant wait_script_wake_at(const struct shard *s)
{
    return s->evaluation_order->ready ? s->now : INSTANT_NEVER;
}
