/* listen.h - the ports of the Redis frontend: the ordinary one (redis-listen),
 * and the cluster port and the Sentinel port, which both require it.
 *
 * All share TLS and one connection limit. The first two accept the same
 * commands, and differ in how much of the cluster they report: admin/cluster.h.
 * The third has its own commands: sentinel/sentinel.h.
 *
 * Clients give an address one role, but a node is a master and a replica at
 * once. So each of the first two has a REPLICA PORT, which reports that role
 * and otherwise serves as they do. */
#ifndef NODE_FRONT_REDIS_LISTEN_H
#define NODE_FRONT_REDIS_LISTEN_H

#include "node/front/redis/redis.h"

/* Returns the client's index in `listeners`. */
static inline unsigned redis_listener_of(const struct redis_client *c)
{
    return c->port + (c->replica ? REDIS_PORTS : 0);
}

/* Returns the configured address, whose host is empty if the port is off. */
struct address redis_listen_address(const struct loop *l, unsigned listener);

/* The `listen`, `files_changed` and `usage` callbacks of `struct frontend`. */
bool redis_listen(struct loop *l, char *error);
void redis_listen_limit(struct loop *l);
void redis_listen_usage(const struct loop *l, struct frontend_usage *sum);

/* Accept no more clients; those that are connected stay. */
void redis_listen_stop(struct redis *d);

#endif
