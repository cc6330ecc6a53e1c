/* role.c - see role.h. */
#include "node/front/redis/role.h"

#include "node/core/vitals.h"
#include "node/front/redis/sentinel/sentinel.h"
#include "proto/base/log.h"

/* How long writes wait at least, after the cluster was last the primary. */
enum { GRACE_MS = 2000 };

/* Some clients compare the whole text with that of Redis. */
const char redis_read_only[] =
    "READONLY You can't write against a read only replica.";

static enum cluster_role role_of(const struct loop *l)
{
    return l->shard ? shard_map(l->shard)->role.kind : CLUSTER_PRIMARY;
}

static bool stays_read_only(enum cluster_role role)
{
    return role == CLUSTER_STANDBY || role == CLUSTER_DEPOSED;
}

bool redis_is_primary(const struct loop *l)
{
    return role_of(l) == CLUSTER_PRIMARY;
}

bool redis_role_is_loading(struct redis *d)
{
    const struct loop *l = d->l;

    if (!d->has_served && l->shard && !l->rights_unknown) {
        const struct cluster_map *map = shard_map(l->shard);
        d->has_served = !map->restoring && !map->role.catching_up &&
                        vitals_reaches_majority(l->shard);
    }
    return !d->has_served;
}

bool redis_role_is_master(const struct loop *l)
{
    return redis_is_primary(l) &&
           !redis_sentinel_out_of_service(redis_of(l)->sentinel);
}

bool redis_role_greets_as_master(const struct loop *l)
{
    return redis_has_sentinel_port(l) ? redis_role_is_master(l)
                                      : redis_is_primary(l);
}

bool redis_role_is_changing(const struct redis_client *c)
{
    instant last = c->door->last_primary;

    /* A client that has left will resend its write, so it must not execute if
     * the switch is canceled. HTTP clients get a status that they can retry. */
    if (c->over_http || !stays_read_only(role_of(c->door->l)))
        return !c->over_http && !c->ending;
    return last.ms && instant_since(node_now(), last).ms < GRACE_MS;
}

bool redis_role_refuses(const struct redis_client *c,
                        const struct redis_command *what)
{
    /* Scripts and the hidden subcommands of SCRIPT and FUNCTION may only read.
     * A request with an idempotency key may have a cached reply. */
    return (what->flags & (REDIS_WRITE | REDIS_SCRIPT | REDIS_HIDDEN)) ==
               REDIS_WRITE &&
           stays_read_only(role_of(c->door->l)) &&
           !(c->over_http &&
             (c->gateway.session.sequence || c->gateway.has_id)) &&
           !redis_role_is_changing(c);
}

bool redis_role_stops_pop(const struct redis_cmd *cmd)
{
    /* A retry may have a cached reply. */
    return role_of(cmd->client->door->l) == CLUSTER_DEMOTING &&
           !cmd->retry.lost && !cmd->client->over_http;
}

/* Commands in progress are answered first. */
static void disconnect_all(struct redis *d)
{
    if (d->open)
        log_info("redis_clients_disconnected", "clients=%u why=\"the cluster "
                 "is no longer the primary\"", d->open);
    for (uint32_t i = 0; i < d->n_clients; i++) {
        struct redis_client *c = d->clients[i];
        if (c->conn && (!c->over_http || c->subscriber.all))
            redis_pipeline_close(c);
    }
    redis_hurry(d);
}

void redis_role_tick(struct redis *d)
{
    enum cluster_role role = role_of(d->l);

    if (!d->l->shard)
        return;
    (void)redis_role_is_loading(d); /* also if no client asks */
    if (role == CLUSTER_PRIMARY)
        d->last_primary = node_now();
    if (d->was_primary && stays_read_only(role))
        disconnect_all(d);
    d->was_primary = role == CLUSTER_PRIMARY || role == CLUSTER_DEMOTING;
}
