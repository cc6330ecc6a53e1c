/* outage.c - see outage.h. */
#include "node/front/redis/reply/outage.h"

#include <stdio.h>

#include "node/core/standby/startup_wait.h"
#include "node/front/redis/commands/multi.h"

enum { TEXT_SIZE = 200 };

/* Cluster clients need CLUSTERDOWN to try another node. Inside the reply of an
 * EXEC, LOADING would make a client repeat the executed transaction. */
bool redis_outage_is_loading(const struct redis_client *c)
{
    return c->door->l->node->o.redis_loading && !c->over_http &&
           c->port == REDIS_PORT_ORDINARY && !redis_multi_is_replying(c);
}

static const char *code_for(const struct redis_client *c)
{
    return redis_outage_is_loading(c) ? "LOADING" : "CLUSTERDOWN";
}

bool redis_is_outage(enum status why)
{
    return redis_was_not_executed(why) || why == STATUS_NOT_INITIALISED ||
           why == STATUS_CLOSED || why == STATUS_CANCELLED ||
           status_retry(why) == RETRY_UNSAFE;
}

/* Returns true if writes fail because of the startup wait alone. */
static bool waits_for_agent(const struct shard *s)
{
    const struct cluster_map *map = s ? shard_map(s) : NULL;

    if (!map || !map_startup_wait(map) || !startup_wait_blocks(s, node_now()))
        return false;
    for (unsigned i = 0; i < map->n_groups; i++)
        if (!shard_leader_node(s, map->groups[i].id))
            return false;
    return true;
}

void redis_outage_error(const struct redis_client *c,
                        const struct redis_command *what, struct buf *out,
                        enum status why)
{
    char text[TEXT_SIZE];
    const char *reason;

    if (why == STATUS_UNAVAILABLE && what->flags & REDIS_WRITE &&
        waits_for_agent(c->door->l->shard)) {
        reason = "the cluster is back from an outage, and its agent has yet "
                 "to look for a promotion in the archive";
    } else if (redis_is_outage(why) && status_retry(why) == RETRY_SAFE &&
               redis_outage_is_loading(c)) {
        reason = why == STATUS_CANCELLED ? "this node is stopping"
                                         : status_text(why);
    } else {
        redis_status_error(out, why);
        return;
    }
    snprintf(text, sizeof text, "%s not executed: %s", code_for(c), reason);
    redis_error(out, text);
}

bool redis_outage_refuse(struct redis_client *c, const char *reason)
{
    char text[TEXT_SIZE];

    snprintf(text, sizeof text, "%s %s", code_for(c), reason);
    return redis_say_error(c, text);
}
