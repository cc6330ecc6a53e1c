/* forwarding.c - see forwarding.h. */
#include "node/core/request/forward/forwarding.h"

#include "node/core/budget.h"
#include "node/core/order/admission.h"
#include "node/core/order/wait_slot.h"
#include "node/core/request/forward/forward_term.h"
#include "node/core/request/read/read_queue.h"
#include "node/core/request/replies.h"
#include "node/core/request/routes.h"
#include "node/core/shard_state.h"
#include "node/core/txn/coordinator.h"
#include "node/core/txn/participant.h"
#include "node/core/txn/progress.h"
#include "proto/base/invariant.h"
#include "proto/base/planted.h"
#include "proto/call/eval.h"
#include "proto/levels.h"
#include "proto/op/round.h"

enum {
    FOLLOW_EVERY_MS = 200,
    FOLLOW_SOON_MS = 10, /* while a former leader owes replies */
    REMAINING_MS_MAX = 3600000,
};

/* ---- requests ---- */

/* A coordinator's large replies may fill the link. Its small requests still
 * pass, within an allowance, because one refusal aborts a whole round. */
static bool link_takes(struct peer *p, const struct routed *q)
{
    enum { HEADER_BYTES = 128, SMALL_BYTES = 16 << 10 };
    size_t size;

    if (!peers_crowded(p))
        return true;
    size = HEADER_BYTES + operation_bytes(q->operation);
    if (!(q->from.conn & ORIGIN_SELF) || q->from.tag != RECEIVER_COORDINATOR ||
        size > SMALL_BYTES || p->beyond > budget(BUDGET_PEER_OUTPUT))
        return false;
    p->beyond += size;
    return true;
}

/* Returns OK if `q` can be sent to `p` now, or else the reason. */
static enum status admit(struct shard *s, struct peer *p,
                         const struct routed *q)
{
    const enum op op = routed_op(q);
    const struct route *route = route_of(op);

    if (!p || !p->up[CHANNEL_BULK])
        return STATUS_UNAVAILABLE;
    /* It is whole only because no leader was known. A retry goes in parts. */
    if (q->operation->value.size > OPERATION_PAGE_BYTES_MAX &&
        !(route->traits & ROUTE_WHOLE))
        return STATUS_UNAVAILABLE;
    if (!link_takes(p, q) ||
        (route->is_crowded && route->is_crowded(s, q->operation)))
        return STATUS_BUSY;
    return STATUS_OK;
}

/* The time that the leader has. If a request may wait there until its deadline,
 * the leader's TIMEOUT must arrive before ours, or the outcome is unknown. */
static uint32_t remaining_ms(const struct shard *s, const struct routed *q)
{
    const uint32_t ms = (uint32_t)MIN_OF(instant_since(q->deadline, s->now).ms,
                                         (uint64_t)REMAINING_MS_MAX);

    if (route_is(routed_op(q), ROUTE_WAITS_FOR_LOCKS) ||
        q->operation->flags & OPERATION_ANY_GROUP ||
        admission_meters(q->operation))
        return ms - ms / 16;
    return ms;
}

static uint32_t sender_of(struct origin from)
{
    return (uint32_t)from.conn ^ (uint32_t)(from.conn >> 32) << 20 ^
           origin_sender(from) * 31;
}

static bool is_queued_read(enum op op)
{
    return op == OP_GET || op == OP_LOOK || op == OP_SCAN;
}

static bool is_cancellable(const struct routed *q)
{
    return is_queued_read(routed_op(q)) ||
           (routed_op(q) == OP_EVAL && q->operation->argument & EVAL_READ_ONLY);
}

static bool is_read_in_order(const struct routed *q)
{
    return (routed_op(q) == OP_GET || routed_op(q) == OP_LOOK) &&
           read_mode_of(q->operation) != READ_STALE &&
           !(q->from.conn & (ORIGIN_PEER | ORIGIN_SELF));
}

/* Returns true if `q` is a stale read for a replica on another local shard. */
static bool stays_local(const struct shard *s, const struct routed *q)
{
    const struct map_group *g;

    if (read_mode_of(q->operation) != READ_STALE ||
        q->from.conn & ORIGIN_PEER || q->group % s->o.shards == s->o.shard)
        return false;
    g = map_group_find(s->map, q->group);
    return g && map_replica_on(g, s->o.node);
}

bool forwarding_is_allowed(const struct shard *s, const struct routed *q)
{
    return !(q->from.conn & ORIGIN_PEER) || q->goes_on ||
           (read_mode_of(q->operation) == READ_STALE &&
            peers_origin_is_local(s, q->from.conn) &&
            shard_leader_node(s, q->group) != s->o.node);
}

void forwarding_send(struct shard *s, const struct routed *q,
                     struct effects *fx)
{
    const uint32_t viewer = q->operation->flags & OPERATION_SNAPSHOT
                                ? snapshot_of(q->operation).node
                                : 0;
    const bool local = stays_local(s, q);
    uint32_t node = viewer  ? viewer
                    : local ? s->o.node
                            : shard_leader_node(s, q->group);
    struct peer *p = node ? peers_with(s, node, q->group) : NULL;
    enum op op = routed_op(q);
    struct forwarded w = {.from = q->from, .op = op, .node = node,
                          .group = q->group, .keyspace = q->keyspace,
                          .slot = q->slot, .changes = s->owners.changes,
                          .deadline = q->deadline, .local = local,
                          .cancellable = is_cancellable(q), .for_view = viewer,
                          .in_order = !viewer && is_read_in_order(q),
                          .bytes = (uint32_t)operation_bytes(q->operation)};
    struct forward f = {.keyspace = q->keyspace, .operation = *q->operation,
                        .session = *q->session, .entry_node = q->entry_node};
    enum status st = admit(s, p, q);

    /* Nodes with different ideas of the leader must not form a cycle. */
    INVARIANT(forwarding_is_allowed(s, q));
    if (st == STATUS_OK && !(f.id = forwards_add(&s->forwards, &w)))
        st = STATUS_BUSY;
    if (st != STATUS_OK) {
        replies_refuse(s, q->from, op, q->group, st, fx);
        return;
    }
    if (operation_is_write(op)) {
        if (!operation_is(op, KIND_UNORDERED))
            chains_sent(&s->chains, q->from.conn, q->group, node);
        s->owners.writes_out++;
    }
    if (PLANTED(SESSION_LEFT_BEHIND))
        f.session = (struct session){0};
    f.seen = p->seen;
    f.forwarder = forward_term_for(s, p, q);
    f.sender = sender_of(q->from);
    f.remaining_ms = remaining_ms(s, q);
    f.expires = q->expires &&
                (node == s->o.node || s->map->level >= LEVEL_OF_EXPIRING_READS);
    shard_wake_by(&s->earliest, q->deadline);
    forward_encode(peers_out(p, CHANNEL_BULK), &f);
}

static bool may_be_metered(enum op op)
{
    return op == OP_CALL || op == OP_EXEC;
}

static void forget(struct shard *s, uint64_t conn, uint32_t sender, bool writes)
{
    const struct peer *told = NULL;

    if (!s->forwards.count)
        return;
    for (uint32_t at = 0; at < s->forwards.n; at++) {
        struct forwarded *w = &s->forwards.v[at];
        struct peer *p;
        struct buf *out;
        size_t begun;
        if (!w->used || w->from.conn != conn ||
            origin_sender(w->from) != sender ||
            !(writes ? may_be_metered(w->op) : w->cancellable))
            continue;
        w->forgotten = true;
        p = peers_with(s, w->node, w->group);
        if (!p || p == told || !p->up[CHANNEL_BULK])
            continue;
        told = p;
        out = peers_out(p, CHANNEL_BULK); /* behind the requests */
        begun = item_begin(out, ITEM_FORGET);
        buf_u32(out, sender_of(w->from));
        if (writes)
            buf_u8(out, 1);
        item_end(out, begun);
    }
}

void forwarding_forget(struct shard *s, uint64_t conn, uint32_t sender)
{
    forget(s, conn, sender, false);
}

void forwarding_forget_writes(struct shard *s, uint64_t conn, uint32_t sender)
{
    if (s->map->level >= LEVEL_OF_DROPPED_WRITES)
        forget(s, conn, sender, true);
}

bool forwarding_on_forget(struct shard *s, struct peer *p, struct slice body)
{
    if (body.size == sizeof(uint32_t))
        read_queue_forget(s, peers_origin(p), get_u32(body.data));
    else if (body.size == sizeof(uint32_t) + 1)
        wait_slot_forget(s, peers_origin(p), get_u32(body.data));
    else
        return false;
    return true;
}

/* ---- replies ---- */

/* `w` has left the table, so later requests need no longer stay behind it. */
static void ended(struct shard *s, const struct forwarded *w)
{
    if (w->in_order)
        slot_hints_read_ended(s, w);
    if (!operation_is_write(w->op))
        return;
    if (!operation_is(w->op, KIND_UNORDERED))
        chains_answered(&s->chains, w->from.conn, w->group);
    slot_hints_answered(s, w);
}

/* Learns the group's leader and the slot's owner from the reply to `w`. */
static void take_hints(struct shard *s, const struct forwarded *w,
                       const struct reply *r)
{
    if (r->status == STATUS_NOT_LEADER && r->hint_group == w->group) {
        const int place = shard_place_of(s, w->group);

        /* Keep the successor of `w->node`, if that is known already. */
        if (place != NO_PLACE &&
            (!s->hints[place].node || s->hints[place].node == w->node))
            shard_hint_set(s, place, r->hint_node, s->hints[place].term);
    }
    if (w->group && !route_is(w->op, ROUTE_NO_SLOT))
        slot_hints_heard(s, w,
                         r->status == STATUS_MOVED && r->hint_group == w->group
                             ? s->map->owner[w->slot]
                             : r->hint_group);
}

bool forwarding_on_reply(struct shard *s, struct peer *p, struct slice body,
                         struct effects *fx)
{
    struct forwarded w;
    struct reply r;
    uint64_t id;

    if (!forward_reply_decode(body, &id, &p->seen, &r))
        return false;
    if (!forwards_take(&s->forwards, id, &w))
        return true; /* late */
    ended(s, &w);
    if (w.node != p->node)
        r = (struct reply){.status = STATUS_UNKNOWN}; /* not whom we asked */
    if (r.status == STATUS_BUSY && w.forgotten && w.cancellable && !r.clock)
        r.status = read_queue_cancel_status(w.from);
    if (r.status == STATUS_CANCELLED && !w.forgotten && may_be_metered(w.op))
        r.status = STATUS_BUSY; /* another client has the same `sender` */
    if (r.status == STATUS_NO_KEYSPACE && w.group)
        r.status = replies_no_keyspace(s, w.from.conn, w.keyspace);
    if (!w.for_view)
        take_hints(s, &w, &r);
    if (!r.hint_node && r.status != STATUS_NOT_LEADER && !w.for_view &&
        !w.local) {
        r.hint_group = w.group; /* so that the client goes there next time */
        r.hint_node = w.node;
    }
    replies_send(s, w.from, w.op, &r, fx);
    return true;
}

static void answer_forwarded(void *arg, const struct forwarded *w,
                             enum status why)
{
    struct answering *a = arg;

    /* Only the leader can tell that it did not execute a client's write. */
    INVARIANT(why == STATUS_UNKNOWN || !operation_is_write(w->op) ||
              w->from.conn == ORIGIN_SELF);
    ended(a->shard, w);
    replies_refuse(a->shard, w->from, w->op, w->group, why, a->fx);
}

/* Returns true if the leader is busy, and will answer. A retry would only wait
 * behind this attempt. */
static bool is_worth_waiting(const struct shard *s, const struct forwarded *w)
{
    if (is_queued_read(w->op))
        return !(w->from.conn & ORIGIN_SELF) && progress_in_group(s, w->group);
    return (operation_is_write(w->op) || w->op == OP_LOCK) &&
           !PLANTED(BUSY_LOG_TIMES_OUT) &&
           (progress_in_group(s, w->group) ||
            (w->slot == round_slot(w->keyspace) &&
             progress_in_rounds(s, w->keyspace)));
}

instant forwarding_expire(struct shard *s, uint32_t node, struct effects *fx)
{
    struct answering a = {s, NULL, fx};

    for (uint32_t at = 0; at < s->forwards.n; at++) {
        struct forwarded *w = &s->forwards.v[at];
        if (w->used && instant_reached(s->now, w->deadline) &&
            is_worth_waiting(s, w))
            w->deadline = instant_add(s->now, MS(PROGRESS_EVERY_MS));
    }
    return forwards_expire(&s->forwards, s->now, node, answer_forwarded, &a);
}

/* ---- leader changes ---- */

/* Waits, parts and a coordinator's requests can be repeated at any time. */
static bool is_repeatable(const struct forwarded *w)
{
    return route_is(w->op, ROUTE_LONG_POLL) ||
           (operation_is(w->op, KIND_UNORDERED) && w->from.conn == ORIGIN_SELF);
}

static bool went_to_former_leader(const struct shard *s,
                                  const struct forwarded *w)
{
    uint32_t leader = shard_leader_node(s, w->group);

    return leader != w->node && (leader || route_is(w->op, ROUTE_LONG_POLL));
}

/* After an orderly transfer, the former leader reports each outcome. This must
 * not depend on the request: a connection's writes are released together. */
static bool may_still_reply(const struct shard *s, uint32_t node,
                            uint32_t group)
{
    const struct peer *p = peers_with(s, node, group);
    uint64_t silent_ms = 2 * s->o.heartbeat.ms;

    if (PLANTED(FORWARD_STAYS))
        return true;
    if (detector_suspects(p))
        return false;
    if (progress_of_former_leader(s, p))
        return true;
    if (shard_leader_age(s, group).ms >= 2 * s->o.election.ms)
        return false;
    if (node == s->o.node)
        return true;
    /* A node whose disk hangs stops only its pulses. */
    if (shard_find(s, group) && p->pulses.since.ms &&
        instant_since(s->now, p->pulses.last).ms >= silent_ms)
        return false;
    return detector_silence(s, p).ms < silent_ms;
}

void forwarding_turn(struct shard *s, struct effects *fx)
{
    struct answering a = {s, NULL, fx};

    if (!instant_reached(s->now, s->next_follow))
        return;
    s->next_follow = instant_add(s->now, MS(FOLLOW_EVERY_MS));
    for (uint32_t at = 0; s->forwards.count && at < s->forwards.n; at++) {
        struct forwarded w = s->forwards.v[at];
        if (!w.used || w.for_view || w.local || !went_to_former_leader(s, &w))
            continue;
        if (!is_repeatable(&w) && may_still_reply(s, w.node, w.group)) {
            s->next_follow = instant_add(s->now, MS(FOLLOW_SOON_MS));
            continue;
        }
        forwards_take(&s->forwards, (uint64_t)w.generation << 32 | at, &w);
        answer_forwarded(&a, &w,
                         is_repeatable(&w)          ? STATUS_NOT_LEADER
                         : operation_is_write(w.op) ? STATUS_UNKNOWN
                                                    : STATUS_UNAVAILABLE);
        s->leader_changes += !is_repeatable(&w);
    }
    if (s->changes_followed == s->leader_changes)
        return;
    s->changes_followed = s->leader_changes;
    coordinator_leaders_changed(s);
    participant_leaders_changed(s);
}
