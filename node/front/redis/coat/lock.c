/* lock.c - COAT.LOCK, COAT.RENEW and COAT.UNLOCK. */
#include "node/front/redis/redis.h"

void redis_lock(struct redis_cmd *cmd, const struct redis_args *a UNUSED)
{
    redis_fail(cmd, "ERR not available");
}

void redis_renew(struct redis_cmd *cmd, const struct redis_args *a UNUSED)
{
    redis_fail(cmd, "ERR not available");
}

void redis_unlock(struct redis_cmd *cmd, const struct redis_args *a UNUSED)
{
    redis_fail(cmd, "ERR not available");
}
