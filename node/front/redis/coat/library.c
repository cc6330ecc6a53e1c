/* library.c - see library.h. */
#include "node/front/redis/coat/library.h"

#include <stdio.h>

struct kv_client *redis_library(struct redis_cmd *cmd, bool streams)
{
    struct redis *d = cmd->client->door;
    /* A watch takes one request per group, and groups may be added. */
    const unsigned each = streams ? 2 * shard_map(d->l->shard)->n_groups : 2;
    char name[REDIS_KEYSPACE_SIZE] = "default";
    struct pool_need need = {.login = &cmd->client->pass,
                             .keyspace = streams ? "" : name,
                             .patient = true,
                             .users_max = POOL_REQUESTS_MAX / 2 / each + 1};
    struct kv_client *c;

    if (cmd->database)
        redis_keyspace_in(d->l, cmd->database, name);
    if (!d->pool) {
        d->pool = xmalloc(sizeof *d->pool);
        pool_init(d->pool, d->l);
    }
    c = pool_acquire(d->pool, pool_find(d->pool, &need), &need);
    c->login.rules_applied = true; /* it connects with its first request */
    return c;
}

void redis_library_fail(struct redis_cmd *cmd, enum coat_status st,
                        const char *detail)
{
    struct buf *out = redis_begin(cmd);
    char text[COAT_ERROR_MAX + 8];

    snprintf(text, sizeof text, "ERR %s", detail);
    if (st == COAT_INVALID && detail[0])
        redis_error(out, text);
    else
        redis_command_error(cmd, out,
                            st == COAT_CONNECTION ? STATUS_UNAVAILABLE
                                                  : (enum status)st);
    redis_end(cmd);
}

void redis_library_tick(struct redis *d)
{
    if (!d->pool)
        return;
    /* A node that stops would await the long polls that locks have left. */
    d->pool->stopping = d->stopping.ms;
    pool_tick(d->pool);
}
