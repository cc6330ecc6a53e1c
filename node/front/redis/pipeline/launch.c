/* launch.c - decides when a command that sends operations may start. */
#include "node/core/budget.h"
#include "node/front/redis/across.h"
#include "node/front/redis/backpressure.h"
#include "node/front/redis/call.h"
#include "node/front/redis/coat/guards.h"
#include "node/front/redis/commands/block.h"
#include "node/front/redis/commands/multi.h"
#include "node/front/redis/commands/script.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "node/front/redis/redis.h"
#include "node/front/redis/reply/outage.h"
#include "node/front/redis/reread.h"
#include "node/front/redis/tracking/tracking.h"
#include "proto/base/planted.h"
#include "proto/call/call_names.h"
#include "proto/slot.h"

/* Maps a key to one of 64 bits, used to detect conflicts between a client's
 * commands. The slot serves as the hash; keys that share a hash tag collide,
 * but are used together anyway. */
uint64_t redis_bucket(struct slice key)
{
    return UINT64_C(1) << (slot_of(key) & 63);
}

struct bucketing {
    const struct redis_args *a;
    uint64_t sum;
};

static bool add_bucket(void *arg, uint32_t place, unsigned use)
{
    struct bucketing *x = arg;

    (void)use;
    x->sum |= redis_bucket(redis_arg(x->a, place));
    return true;
}

static uint64_t buckets_of(struct redis *d, const struct redis_command *what,
                           const struct redis_args *a)
{
    struct bucketing x = {a, 0};

    if (what->flags & REDIS_ALONE)
        return UINT64_MAX;
    if (what->last == 1 && !redis_keys_move(what))
        return redis_bucket(redis_arg(a, 1));
    redis_each_key(what, a, &d->words, add_bucket, &x);
    return x.sum;
}

static bool is_alone(struct redis *d, const struct redis_command *what,
                     const struct redis_args *a)
{
    struct call_words w;

    /* A leader sends a guarded message, which others could then overtake. */
    if (what->flags & REDIS_ALONE ||
        (a->guard && what->flags & REDIS_PUBLISHES) ||
        (what->last < 0 && a->n / (uint32_t)what->step > REDIS_WINDOW))
        return true;
    if (what->flags & REDIS_BLOCKING)
        return redis_would_block(d, what, a);
    if (!what->call || !redis_keys_move(what))
        return false;
    w = redis_call_words(what->call, a, &d->words);
    return call_reads_any(&w);
}

struct redis_plan redis_plan_of(const struct redis_client *c,
                                const struct redis_command *what,
                                const struct redis_args *a)
{
    bool script = what->flags & REDIS_SCRIPT; /* scripts may use any key */

    return (struct redis_plan){.buckets = script ? UINT64_MAX
                                                 : buckets_of(c->door, what, a),
                               .alone = script ? redis_eval_is_alone(c, a)
                                               : is_alone(c->door, what, a),
                               .crosses = redis_crosses(c, what, a)};
}

/* Returns true if one of the client's pending reads in the hash bucket `bucket`
 * may use a key that the command `a` writes. */
static bool is_being_read(const struct redis_client *c,
                          const struct redis_command *what,
                          const struct redis_args *a, unsigned bucket)
{
    unsigned left = c->reading[bucket];
    const struct redis_cmd *cmd;

    if (what->last != 1 || redis_keys_move(what))
        return true;
    TAILQ_FOREACH(cmd, &c->cmds, next) {
        if (!cmd->counted.reading || !(cmd->buckets >> bucket & 1))
            continue;
        if (!redis_has_one_key(cmd) ||
            slice_equal(cmd->op.key, redis_arg(a, 1)))
            return true;
        if (!--left)
            break;
    }
    return false;
}

/* A transaction of reads runs at its place in the log. Returns true if an
 * earlier read outside the log could run later, and so see a newer value. */
static bool may_overtake_read(const struct redis_client *c, uint64_t buckets)
{
    const struct redis_cmd *cmd;

    TAILQ_FOREACH(cmd, &c->cmds, next)
        if (cmd->counted.reading && cmd->buckets & buckets &&
            cmd->op.op != OP_EXEC)
            return !PLANTED(EXEC_OVERTAKES_READ);
    return false;
}

static bool waits_for_reads(const struct redis_client *c,
                            const struct redis_command *what,
                            const struct redis_args *a, struct redis_plan plan)
{
    if (!(what->flags & REDIS_WRITE))
        return plan.logged && may_overtake_read(c, plan.buckets);
    for (uint64_t left = plan.buckets; left; left &= left - 1)
        if (c->reading[__builtin_ctzll(left)] &&
            is_being_read(c, what, a, (unsigned)__builtin_ctzll(left)))
            return true;
    return false;
}

/* Returns true if the command must wait for all earlier ones because its
 * connection is strictly ordered. Pub/sub commands are exempt, because
 * redis_pubsub_first() orders them. */
static bool waits_for_order(const struct redis_client *c,
                            const struct redis_command *what)
{
    return c->pipeline.ordered && !c->pipeline.batch &&
           !(what->flags & REDIS_PUBSUB);
}

static bool waits_for_chains(const struct redis_client *c,
                             const struct redis_command *what)
{
    const struct shard *shard = c->door->l->shard;

    return c->chains.in_flight && what->flags & REDIS_WRITE && shard &&
           write_chains_are_draining(&c->chains, shard_map(shard)->epoch);
}

/* Returns true if the command may start now; otherwise stalls the client. */
static bool may_start(struct redis_client *c, const struct redis_command *what,
                      const struct redis_args *a, struct redis_plan plan)
{
    if (c->alone || c->retrying || c->kept >= REDIS_KEEP_BYTES ||
        (c->count >= REDIS_CMDS_MIN &&
         c->count >= redis_cmds_allowed(c->door))) {
        redis_stall(c, REDIS_STALL_ROOM);
        return false;
    }
    if (c->count && redis_is_full(c)) {
        redis_stall(c, REDIS_STALL_ROOM);
        return false;
    }
    if (c->count && (plan.alone || c->rerouted || waits_for_order(c, what) ||
                     waits_for_chains(c, what) ||
                     plan.crosses != TAILQ_FIRST(&c->cmds)->crosses)) {
        redis_stall(c, REDIS_STALL_EMPTY);
        return false;
    }
    if (c->reads && waits_for_reads(c, what, a, plan)) {
        c->stalled_for = plan.buckets;
        redis_stall(c, REDIS_STALL_BUCKETS);
        return false;
    }
    return true;
}

/* Stalls the client while its loop has no memory for another command. */
static bool wait_for_memory(struct redis_client *c)
{
    redis_stall(c, c->count ? REDIS_STALL_ROOM : REDIS_STALL_TICK);
    c->door->awaits_tick |= !c->count;
    return false;
}

/* Returns true if the loop has had too many commands for too long. Blocked
 * clients may hold them forever. */
static bool gives_up(struct redis_client *c)
{
    if (!c->short_since.ms)
        c->short_since = node_now();
    return !c->count &&
           instant_since(node_now(), c->short_since).ms >= REDIS_GIVE_UP_MS;
}

/* Returns the messages that the command will cause, unless they are sent. */
static struct message_claim claim_of(const struct redis_client *c,
                                     const struct redis_command *what,
                                     const struct redis_args *a)
{
    if (redis_multi_is_open(c) && c->multi->writes)
        return c->multi->claim;
    return what->flags & REDIS_PUBLISHES && !a->guard &&
                   !(c->multi && c->multi->published)
               ? redis_publish_claim(a)
               : (struct message_claim){0};
}

/* Returns true if there is memory for the command; otherwise stalls the client.
 * A small command waits only for its own client's earlier ones. */
static bool has_memory(struct redis_client *c, const struct redis_command *what,
                       const struct redis_args *a, bool is_large)
{
    const struct message_claim claim = claim_of(c, what, a);
    struct message_window *window = redis_publish_window(c->door);
    const instant now = claim.bytes ? node_now() : (instant){0};

    if (c->count && (c->door->kept > budget(BUDGET_REDIS_ARGUMENTS) ||
                     (is_large && redis_memory_is_pinned(c->door))))
        return wait_for_memory(c);
    if (claim.bytes && !message_window_is_light(window, claim, now) &&
        !redis_memory_admits(c, REDIS_MEMORY_MESSAGES))
        return false;
    if (is_large && !(what->flags & REDIS_PUBLISHES) &&
        !redis_memory_admits(c, REDIS_MEMORY_ARGUMENTS))
        return false;
    message_window_admit(window, claim, now);
    return true;
}

/* Answers BUSY to a client that has no commands in progress. */
static bool refuse_busy(struct redis_client *c,
                        const struct redis_command *what)
{
    struct buf *out = redis_is_muted(c) ? NULL : conn_begin_bytes(c->conn);

    redis_order_failed(c, what, STATUS_BUSY);
    if (out) {
        size_t at = out->size;
        redis_outage_error(c, what, out, STATUS_BUSY);
        redis_stats_rejected(c->door, c->last, redis_written_since(out, at));
        redis_outcome_now(c, redis_written_since(out, at));
        conn_end_bytes(c->conn);
    }
    return true;
}

/* Makes a refused WATCH abort the EXEC that follows it. */
static bool refused(struct redis_client *c, const struct redis_command *what)
{
    if (what->start == redis_watch)
        redis_multi_of(c)->watches.broken = true;
    return true;
}

/* Returns true if the command must be sent to its group unparsed (call.h),
 * because its key is empty or too long. Only multi-key and blocking handlers
 * cope with those. */
static bool runs_as_call(const struct redis_command *what,
                         const struct redis_args *a)
{
    uint32_t first = (uint8_t)what->first;

    return what->call && first < a->n && !name_is_key(redis_arg(a, first)) &&
           (what->last > 0 || a->n == 2) && !(what->flags & REDIS_BLOCKING);
}

/* Replies to a command from the results of its batch. It has already been
 * executed, so it may be delayed but never refused. */
static bool replay(struct redis_client *c, const struct redis_command *what,
                   const struct redis_args *a)
{
    struct redis_cmd *cmd;

    if (!may_start(c, what, a, (struct redis_plan){0}))
        return false;
    cmd = redis_cmd_new(c, what);
    if (!cmd)
        return wait_for_memory(c);
    cmd->muted = redis_is_muted(c);
    redis_stats_start(cmd, a);
    redis_batch_replay(cmd, a);
    if (c->tracker)
        redis_tracking_launched(c, what, a);
    return true;
}

/* Returns true for a write or message, unless its EXEC has committed. */
static bool has_effect(const struct redis_client *c,
                       const struct redis_command *what)
{
    if (redis_multi_is_replying(c) && c->multi->writes)
        return false;
    return what->flags & (REDIS_WRITE | REDIS_PUBLISHES);
}

/* Like redis_order_is_broken(), but a transaction arrives with its MULTI. */
static bool follows_failure(const struct redis_client *c)
{
    if (c->multi && c->multi->phase != REDIS_CLOSED)
        return c->multi->offset < c->pipeline.refuse_until;
    return redis_order_is_broken(c);
}

bool redis_launch(struct redis_client *c, const struct redis_command *what,
                  const struct redis_args *a, struct redis_plan plan)
{
    const bool is_large = !redis_multi_is_small(c) &&
                          !redis_multi_is_replying(c);
    struct redis_cmd *cmd;

    if (c->pipeline.batch && redis_batch_covers(c))
        return replay(c, what, a);
    if (redis_refuses(c->door))
        return redis_outage_refuse(c, "this node is stopping: not executed");
    if (!may_start(c, what, a, plan))
        return false;
    if (follows_failure(c) && has_effect(c, what))
        return redis_outage_refuse(c, "not executed: an earlier write of this "
                                      "pipeline failed");
    if (c->pipeline.unsettled.size &&
        what->flags & (REDIS_READONLY | REDIS_WRITE | REDIS_PUBSUB)) {
        enum redis_order order = redis_order_settle(c);
        if (order == REDIS_ORDER_WAIT)
            return false;
        if (order == REDIS_ORDER_REFUSE) {
            redis_order_failed(c, what, STATUS_UNAVAILABLE);
            return redis_outage_refuse(c, "not executed: the outcome of an "
                                          "earlier write is still unknown");
        }
    }
    if (c->door->stopping.ms && plan.alone && what->flags & REDIS_BLOCKING) {
        /* The node is stopping: disconnect, do not block. */
        redis_farewell(c, NULL);
        return true;
    }
    if (!has_memory(c, what, a, is_large))
        return false;
    if (is_large && redis_memory_is_pinned(c->door))
        return refuse_busy(c, what) && refused(c, what);
    cmd = redis_cmd_new(c, what);
    if (!cmd && !gives_up(c))
        return wait_for_memory(c);
    if (!cmd)
        return refuse_busy(c, what) && refused(c, what);
    c->short_since = (instant){0};
    cmd->muted = redis_is_muted(c);
    redis_stats_start(cmd, a);
    cmd->buckets = plan.buckets;
    cmd->crosses = plan.crosses;
    c->alone = plan.alone;
    if (!(what->flags & REDIS_WRITE) && what->start != redis_get && !a->guard)
        redis_count_read(cmd); /* redis_go() counts a GET if necessary */
    if (a->guard)
        redis_guard_start(cmd, a);
    else if (runs_as_call(what, a))
        redis_call(cmd, a);
    else
        what->start(cmd, a);
    if (c->tracker)
        redis_tracking_launched(c, what, a);
    return true;
}
