/* flush.h - FLUSHDB and FLUSHALL as transactions across groups
 * (proto/op/flushdb.h).
 *
 * A transaction has one database. So FLUSHALL first locks all databases, and
 * then sends a transaction to each. Inside a MULTI or script it empties that
 * transaction's database, which stays locked until the others are. */
#ifndef NODE_FRONT_REDIS_COMMANDS_FLUSH_H
#define NODE_FRONT_REDIS_COMMANDS_FLUSH_H

#include "node/front/redis/redis.h"

/* Returns true if the arguments of FLUSHDB or FLUSHALL are valid. */
bool redis_flush_fits(const struct redis_args *a);
/* Returns the step of a MULTI for FLUSHDB or FLUSHALL. */
struct operation redis_flush_step(const struct redis_command *what);

/* Returns true if the parts of `cmd` are flushes. They create no database. */
bool redis_is_flushing(const struct redis_cmd *cmd);
/* Returns true if they only lock or unlock, and so need no session. */
bool redis_flush_is_locking(const struct redis_cmd *cmd);

/* Returns true if a script or MULTI that `cmd` sends may run FLUSHALL. */
bool redis_may_flush_all(const struct redis_cmd *cmd);
/* Takes the final result of a script or MULTI, and audits its flush, if any.
 * Returns true if other databases must follow; it then replies later. */
bool redis_flush_follows(struct redis_cmd *cmd,
                         const struct operation_reply *r);

#endif
