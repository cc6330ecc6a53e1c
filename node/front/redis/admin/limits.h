/* limits.h - applies a user's limits to Redis commands.
 *
 * Redis clients do not repeat part of a pipeline, and the commands after a
 * refused MULTI, WATCH or SELECT would change their meaning. So a rate refuses
 * only a command that has no input after it and is not part of a transaction.
 * All others wait. The connection limit closes the connection. */
#ifndef NODE_FRONT_REDIS_ADMIN_LIMITS_H
#define NODE_FRONT_REDIS_ADMIN_LIMITS_H

#include "node/front/redis/redis.h"

/* Like redis_run(), for a client that has a limiter. */
bool redis_run_limited(struct redis_client *c, const struct redis_args *a);

#endif
