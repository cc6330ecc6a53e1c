/* abandoned.c - see abandoned.h. */
#include "node/front/redis/commands/abandoned.h"

#include "node/front/redis/commands/multi.h"

static bool close_if_gone(struct redis_client *c)
{
    /* Close the connection only if the client has hung up. Exempt a client with
     * replies turned off: it cannot have timed out waiting for one. */
    if (c->over_http || c->muted || !conn_peer_has_ended(c->conn))
        return false;
    conn_close(c->conn, STATUS_CLOSED, "it left while this node was frozen");
    return true;
}

void redis_abandoned_tick(struct redis *d)
{
    instant before = d->last_ran;

    d->last_ran = node_now();
    if (!before.ms || instant_since(d->last_ran, before).ms < REDIS_FREEZE_MS)
        return;
    d->stale_input_until = instant_add(d->last_ran, MS(REDIS_FREEZE_MS));
    for (uint32_t i = 0; i < d->n_clients; i++)
        if (d->clients[i]->conn && redis_has_unfinished(d->clients[i]))
            (void)close_if_gone(d->clients[i]);
}

bool redis_abandoned_input(struct redis_client *c)
{
    struct redis *d = c->door;

    redis_abandoned_tick(d); /* detect a freeze even before the next tick */
    return !instant_reached(d->last_ran, d->stale_input_until) &&
           (conn_closing(c->conn) || close_if_gone(c));
}
