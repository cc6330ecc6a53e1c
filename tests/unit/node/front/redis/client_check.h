/* client_check.h - recomputes a Redis client's counters from its commands. */
#ifndef TESTS_UNIT_NODE_FRONT_REDIS_CLIENT_CHECK_H
#define TESTS_UNIT_NODE_FRONT_REDIS_CLIENT_CHECK_H

#include "node/front/redis/redis.h"

struct client_counters {
    unsigned count, reads, telling, retrying, replying, chained;
    size_t kept, early;
    uint16_t reading[64];
};

static inline void client_count(struct client_counters *n,
                                const struct redis_cmd *cmd)
{
    const bool done = cmd->state == CMD_DONE;

    n->count++;
    n->reads += cmd->counted.reading;
    n->telling += cmd->counted.telling && !done;
    n->retrying += cmd->state == CMD_RETRYING;
    n->replying += cmd->state == CMD_REPLYING;
    n->kept += cmd->counted.kept;
    n->early += done ? cmd->reply.size : 0;
    n->chained += cmd->write.chain != NULL;
    for (uint32_t i = 0; i < cmd->n_writes; i++)
        n->chained += cmd->writes[i].chain != NULL;
    for (uint64_t b = cmd->counted.reading ? cmd->buckets : 0; b; b &= b - 1)
        n->reading[__builtin_ctzll(b)]++;
}

/* Returns the name of a wrong counter, or NULL. Call it between turns. */
static inline const char *redis_client_check(const struct redis_client *c)
{
    struct client_counters n = {.early = c->pushes.size};
    const struct redis_cmd *cmd;

    TAILQ_FOREACH(cmd, &c->cmds, next)
        client_count(&n, cmd);
    if (memcmp(n.reading, c->reading, sizeof n.reading) != 0)
        return "reading";
    return n.count != c->count                ? "count"
           : n.reads != c->reads              ? "reads"
           : n.telling != c->telling          ? "telling"
           : n.retrying != c->retrying        ? "retrying"
           : n.kept != c->kept                ? "kept"
           : n.early != c->early              ? "early"
           : n.chained != c->chains.in_flight ? "chains.in_flight"
           : n.replying                       ? "state"
                                              : NULL;
}

#endif
