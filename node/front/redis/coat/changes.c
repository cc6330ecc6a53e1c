/* changes.c - COAT.CHANGES and COAT.SCAN. */
#include "node/front/redis/redis.h"

void redis_changes(struct redis_cmd *cmd, const struct redis_args *a UNUSED)
{
    redis_fail(cmd, "ERR not available");
}

void redis_mirror_scan(struct redis_cmd *cmd, const struct redis_args *a UNUSED)
{
    redis_fail(cmd, "ERR not available");
}
