/* replies.c - see replies.h. */
#include "node/core/request/replies.h"

#include "node/core/backup_barrier.h"
#include "node/core/budget.h"
#include "node/core/jobs/spread.h"
#include "node/core/order/admission.h"
#include "node/core/order/final_refusal.h"
#include "node/core/order/recount.h"
#include "node/core/order/wait_script.h"
#include "node/core/request/large_write.h"
#include "node/core/request/script/script_queue.h"
#include "node/core/shard_state.h"
#include "node/core/txn/coordinator.h"
#include "proto/call/call_keys.h"
#include "proto/call/exec.h"
#include "proto/op/round.h"

enum {
    /* A write's reply up to this size is sent even on a congested link. */
    VALUE_SMALL = 64,
    /* Any reply up to this size is sent on a congested link, within a
     * budget. */
    VALUE_MODEST = 4 << 10,
    LOCK_ALLOWANCE = 8 * LOCK_REPLY_BYTES,
};

/* Error messages for the limits in calls/read_call.c and apply_host.h. */
static const char look_too_large[] =
    "a reply that is not sent in pieces is limited to 16 MiB, and to 256 MiB "
    "read (less under a memory limit): request ranges, or scan";
static const char call_too_large[] =
    "a write may touch at most 65536 pages of 1 KiB, a transaction 131072 "
    "pages and 128 MiB, a large removal 128 MiB, and a reply is limited to "
    "16 MiB: split the request";

/* Returns true if a reply of `size` bytes may be sent to `p`. Large replies
 * that fill the link must not block small ones. Replies to slot lock requests
 * have their own allowance, because dropping one aborts a batch of
 * transactions. */
static bool link_takes(struct peer *p, enum op op, size_t size)
{
    if (!size || !peers_crowded(p) ||
        (size <= VALUE_SMALL && operation_is_write(op)))
        return true;
    if (op == OP_LOCK && p->lock_bytes < LOCK_ALLOWANCE) {
        p->lock_bytes += size;
        return true;
    }
    if (size > VALUE_MODEST || p->beyond > budget(BUDGET_PEER_OUTPUT) / 4)
        return false;
    p->beyond += size;
    return true;
}

void replies_send(struct shard *s, struct origin to, enum op op,
                  const struct reply *r, struct effects *fx)
{
    struct effect *e;

    if (to.conn & ORIGIN_SELF) {
        s->deliver(s, to, op, r, fx);
        return;
    }
    if (to.conn & ORIGIN_PEER) {
        struct peer *p = peers_of_origin(s, to.conn);
        bool write = operation_is_write(op);
        struct reply instead = {
            /* The reply to send if the link has no room for the value. A read
             * can be retried, but a write has already taken effect. */
            .status = write ? STATUS_UNKNOWN : STATUS_BUSY};
        if (!p || !p->up[CHANNEL_BULK] || to.conn != peers_origin(p))
            return;
        if (!write)
            instead.argument = r->value.size;
        if (!link_takes(p, op, r->value.size))
            r = &instead;
        forward_reply_encode(peers_out(p, CHANNEL_BULK), to.id, p->refused, r);
        return;
    }
    if (operation_is(op, KIND_PARTS) && large_write_restarts(s, to, r))
        return;
    wait_script_answered(s, to, r->status);
    e = effects_add(fx, EFFECT_REPLY, r->hint_group);
    e->reply.to = to;
    e->reply.op = op;
    e->reply.reply = *r;
    if (r->status == STATUS_TOO_LARGE && !r->detail && operation_has_calls(op))
        e->reply.reply.detail = op == OP_LOOK ? look_too_large : call_too_large;
    if (r->status == STATUS_COMPACTED && op != OP_WATCH && !r->detail)
        e->reply.reply.detail = SNAPSHOT_LOST;
}

void replies_send_result(struct shard *s, struct origin to, enum op op,
                         uint32_t group, bool across, const struct reply *r,
                         struct effects *fx)
{
    static const struct reply unknown = {.status = STATUS_UNKNOWN};
    const bool withheld = startup_wait_refuses(s, group, op, across) &&
                          !(to.conn & ORIGIN_SELF) &&
                          status_retry(r->status) != RETRY_SAFE;

    replies_send(s, to, op, withheld ? &unknown : r, fx);
}

/* Adds a leader hint to a reply whose request may have been misrouted. */
static void add_hint(const struct shard *s, uint32_t group, struct reply *r)
{
    if (r->status != STATUS_NOT_LEADER && r->status != STATUS_UNAVAILABLE &&
        r->status != STATUS_MOVED)
        return;
    r->hint_group = group;
    r->hint_node = shard_leader_node(s, group);
}

void replies_refuse(struct shard *s, struct origin to, enum op op,
                    uint32_t group, enum status why, struct effects *fx)
{
    struct reply r = {.status = why};

    add_hint(s, group, &r);
    proposed_writes_refused(s, to, op, group, why);
    replies_send(s, to, op, &r, fx);
}

void replies_on_result(void *arg, const struct waiter *w,
                       struct result result)
{
    struct answering *a = arg;
    struct reply r = {
        .operation = machine_reply(applying_step(&a->replica->apply),
                                   &result)};

    if (r.status == STATUS_NO_KEYSPACE && a->replica->group)
        r.status = replies_no_keyspace(a->shard, w->from.conn, w->keyspace);
    if (r.status == STATUS_QUOTA)
        recount_lacked_room(a->shard, w->keyspace);
    if (status_retry(r.status) == RETRY_SAFE)
        admission_refused(a->replica, &w->from);
    if (spread_holds(a->shard, a->replica, w, &r) ||
        coordinator_holds_reply(a->shard, w, a->replica->group, &r, a->fx))
        return;
    if (result.messages.size) {
        script_order_publish(
            a->shard, a->replica->group, w->keyspace,
            machine_bytes(applying_step(&a->replica->apply), result.messages),
            a->fx);
        r.argument |= EXEC_PUBLISHED;
    }
    add_hint(a->shard, a->replica->group, &r);
    if (status_retry(r.status) == RETRY_SAFE && !(w->from.conn & ORIGIN_SELF) &&
        !operation_is(w->op, KIND_UNORDERED) &&
        !refusal_is_final(a->shard->map, r.status))
        script_queue_write_refused(a->shard, a->replica->group, w->from.conn);
    proposed_writes_refused(a->shard, w->from, w->op, a->replica->group,
                            r.status);
    replies_send_result(a->shard, w->from, w->op, a->replica->group, false, &r,
                        a->fx);
}

enum status replies_no_keyspace(struct shard *s, uint64_t conn,
                                uint32_t keyspace)
{
    const struct map_keyspace *k = map_keyspace_find(s->map, keyspace);

    if (conn & (ORIGIN_PEER | ORIGIN_SELF) || !k ||
        k->state != KEYSPACE_ACTIVE)
        return STATUS_NO_KEYSPACE;
    return STATUS_UNAVAILABLE;
}

void replies_on_read_ended(void *arg, struct read *x, enum status why)
{
    struct answering *a = arg;

    replies_refuse(a->shard, x->from, x->op, x->group, why, a->fx);
    backup_barrier_read_failed(a->shard, x);
    a->shard->scans -= x->backup || x->archive;
    read_free(&a->shard->read_pool, x);
}
