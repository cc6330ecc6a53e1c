/* role.h - how the cluster's role affects Redis clients.
 *
 * A standby acts like a Redis replica. When a primary becomes one, it closes
 * its connections, because idle subscribers and readers would never notice.
 *
 * Some workers exit on READONLY, but all survive a closed connection. So writes
 * wait during a change of role, which gives load balancers time to notice. */
#ifndef NODE_FRONT_REDIS_ROLE_H
#define NODE_FRONT_REDIS_ROLE_H

#include "node/front/redis/redis.h"

extern const char redis_read_only[]; /* the error reply */

/* Also true for a node without a cluster. */
bool redis_is_primary(const struct loop *l);
/* Returns true until the node can serve for the first time since its start.
 * Later outages do not count: probes that PING would restart every node. */
bool redis_role_is_loading(struct redis *d);
/* Returns true if ROLE reports a master: the cluster is the primary, and this
 * node can serve. Sentinel clients look for another node otherwise. */
bool redis_role_is_master(const struct loop *l);
/* The same for INFO and HELLO, which some Sentinel clients check instead. Other
 * clients may cache them beyond an outage, so without a Sentinel port only the
 * cluster's role counts. */
bool redis_role_greets_as_master(const struct loop *l);
/* Returns true if a write that got READONLY should wait and be retried. */
bool redis_role_is_changing(const struct redis_client *c);
/* Returns true if the command gets READONLY without asking its group. */
bool redis_role_refuses(const struct redis_client *c,
                        const struct redis_command *what);
/* Returns true if this blocking command must take nothing, because its client's
 * next write would fail (ROLE_DRAIN_MS). */
bool redis_role_stops_pop(const struct redis_cmd *cmd);
void redis_role_tick(struct redis *d);

#endif
