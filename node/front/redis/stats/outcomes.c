/* outcomes.c - counts each command once, as its client experienced it.
 *
 * Unlike the duration in INFO and the slow log, the latency includes the wait
 * behind earlier commands of a pipeline, both to start and to reply. */
#include "node/front/redis/stats/stats.h"

#include "node/front/redis/admin/durability.h"
#include "node/front/redis/commands/multi.h"

/* ---- classifying ---- */

static enum meter_outcome outcome_of_error(struct slice reply)
{
    static const struct {
        const char *prefix;
        enum meter_outcome outcome;
    } errors[] = {
        {"-MOVED ", METER_REDIRECTED},
        {"-ASK ", METER_REDIRECTED},
        {"-REDIRECT ", METER_REDIRECTED},
        {"-CLUSTERDOWN ", METER_FAILED},
        {"-LOADING ", METER_FAILED},
        {"-TRYAGAIN not executed: the user", METER_REJECTED}, /* a limit */
        {"-TRYAGAIN ", METER_FAILED},
        {"-UNKNOWN ", METER_FAILED},
        {"-OOM command not allowed: the disk", METER_FAILED},
        {"-ERR damaged data", METER_FAILED},
        {"-ERR out of memory", METER_FAILED},
    };

    for (unsigned i = 0; i < ARRAY_LEN(errors); i++) {
        size_t n = strlen(errors[i].prefix);
        if (reply.size >= n && !memcmp(reply.data, errors[i].prefix, n))
            return errors[i].outcome;
    }
    return METER_REJECTED;
}

static enum meter_outcome outcome_of(struct slice reply)
{
    return reply.size && reply.data[0] == '-' ? outcome_of_error(reply)
                                              : METER_OK;
}

static enum meter_kind kind_of(const struct redis_command *what)
{
    if (what->flags & REDIS_WRITE || what->now == redis_exec)
        return METER_WRITE;
    if (what->flags & REDIS_SCANS)
        return METER_SCAN;
    return what->flags & REDIS_READONLY ? METER_READ : METER_OTHER;
}

/* Returns false for a command that a script or an EXEC runs. */
static bool is_from_client(const struct redis_client *c)
{
    return !redis_multi_is_replying(c) && (!c->over_http || c->gateway.client);
}

static inline void count(struct redis_client *c, enum meter_kind kind,
                         enum meter_outcome outcome, uint32_t us)
{
    if (outcome != METER_REDIRECTED)
        meter_client(&c->door->l->meter,
                     c->over_http ? FRONTEND_HTTP : FRONTEND_REDIS, kind,
                     outcome, us);
}

/* ---- input that waits ---- */

void redis_outcome_stalled(struct redis_client *c)
{
    struct redis_arrival *older = &c->arrivals[0], *newer = &c->arrivals[1];

    if (newer->until == c->seen)
        return;
    if (c->taken >= older->until) {
        *older = *newer;
        newer->us = (uint32_t)node_now_us().us;
    }
    newer->until = c->seen;
}

/* Returns the arrival of the current command if all of it had to wait, or
 * NULL. */
static const struct redis_arrival *arrival_of(const struct redis_client *c)
{
    return c->taken < c->arrivals[1].until && c->ends <= c->arrivals[1].until
               ? &c->arrivals[c->ends > c->arrivals[0].until]
               : NULL;
}

/* ---- commands ---- */

void redis_outcome_now(struct redis_client *c, struct slice reply)
{
    enum meter_outcome outcome = outcome_of(reply);
    const struct redis_arrival *arrival = arrival_of(c);

    if (!is_from_client(c))
        return;
    if (outcome == METER_OK || !c->last)
        count(c, METER_OTHER, outcome, METER_UNTIMED);
    else
        count(c, kind_of(c->last), outcome,
              arrival ? node_last_us() - arrival->us : METER_UNTIMED);
}

void redis_outcome_begin(struct redis_cmd *cmd)
{
    const struct redis_arrival *arrival = arrival_of(cmd->client);

    cmd->timing.from_client = is_from_client(cmd->client);
    cmd->timing.client_us = arrival ? arrival->us : cmd->timing.us;
}

void redis_outcome_error(struct redis_cmd *cmd, struct slice reply)
{
    cmd->timing.outcome = outcome_of(reply);
}

static __attribute__((noinline)) void end_unusual(struct redis_cmd *cmd)
{
    const struct redis_timing *t = &cmd->timing;
    struct redis_client *c = cmd->client;
    struct loop *l = c->door->l;
    uint32_t now =
        cmd->state == CMD_DONE ? node_last_us() : (uint32_t)node_now_us().us;
    uint32_t us = t->paused ? t->client_us : now - t->client_us;
    enum meter_kind kind = kind_of(cmd->what);
    char name[REDIS_KEYSPACE_SIZE];

    /* redis_submit() counts the others. */
    if (cmd->batching == CMD_REPLAYED && l->shard)
        keyspace_meter_count(&l->keyspace_meter, shard_map(l->shard),
                             cmd->database
                                 ? redis_keyspace_in(l, cmd->database, name)
                                 : slice_str(""));
    /* The client meant the commands after a blocked one to wait, too. */
    if (t->blocked || cmd->what->start == redis_wait)
        c->arrivals[0].us = c->arrivals[1].us = now;
    if (cmd->state == CMD_DONE)
        count(c, kind, t->outcome, us);
    else if (!t->paused && kind != METER_OTHER && us >= METER_ABANDONED_US)
        count(c, kind, METER_FAILED, us);
}

void redis_outcome_end(struct redis_cmd *cmd)
{
    const struct redis_timing *t = &cmd->timing;

    if (cmd->state == CMD_DONE && cmd->batching != CMD_REPLAYED &&
        !t->blocked && cmd->what->start != redis_wait)
        count(cmd->client, kind_of(cmd->what), t->outcome,
              node_last_us() - t->client_us);
    else
        end_unusual(cmd);
}
