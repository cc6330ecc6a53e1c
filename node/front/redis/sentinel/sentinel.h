/* sentinel.h - the Sentinel port, for the rest of the Redis frontend.
 *
 * Its clients are ordinary Redis clients with a command table and channels of
 * their own. README.md has the design. */
#ifndef NODE_FRONT_REDIS_SENTINEL_SENTINEL_H
#define NODE_FRONT_REDIS_SENTINEL_SENTINEL_H

#include "node/front/redis/redis.h"

static inline bool redis_is_sentinel(const struct redis_client *c)
{
    return c->port == REDIS_PORT_SENTINEL;
}

static inline bool redis_has_sentinel_port(const struct loop *l)
{
    return l->node->o.redis_sentinel_listen.host[0];
}

/* Returns true if this client may use the Sentinel port without a login. */
static inline bool redis_sentinel_is_open(const struct redis_client *c)
{
    return redis_is_sentinel(c) && c->door->l->node->o.redis_sentinel_open;
}

/* ---- sentinel.c ---- */

/* Creates a loop's Sentinel state; loop 0's must be created first.
 * Without a Sentinel port, it only watches this node's health. Returns NULL
 * without a Redis port, which the next five functions accept. */
struct sentinel *redis_sentinel_new(struct loop *l);
void redis_sentinel_free(struct sentinel *s);
void redis_sentinel_tick(struct sentinel *s);
/* Announce that this node stops, before its clients are disconnected. */
void redis_sentinel_stop(struct sentinel *s);
/* Handles another node's report on loop 0. Returns false if the report
 * is malformed. */
bool redis_sentinel_on_message(struct sentinel *s, uint32_t node,
                               struct slice bytes);
/* Returns true if this node is known to be unable to serve. */
bool redis_sentinel_out_of_service(struct sentinel *s);

/* Returns true if new connections to the Sentinel port must be closed. Some
 * clients ask only the first sentinel that answers at all. */
bool redis_sentinel_turns_away(struct sentinel *s);
/* The subscriptions of this loop's Sentinel clients. */
struct channels *redis_sentinel_channels(struct sentinel *s);

/* ---- commands.c ---- */

/* As redis_command_of(), for a client of the Sentinel port. */
const struct redis_command *redis_sentinel_command(const struct redis_args *a);
/* Returns a static error if the port does not serve the command, else NULL. */
const char *redis_sentinel_refusal(const struct redis_client *c,
                                   const struct redis_command *what,
                                   const struct redis_args *a);

#endif
