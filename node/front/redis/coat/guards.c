/* guards.c - COAT.ONCE and COAT.FENCE. */
#include "node/front/redis/redis.h"

void redis_once(struct redis_client *c UNUSED,
                const struct redis_args *a UNUSED, struct buf *out)
{
    redis_error(out, "ERR not available");
}

void redis_fence(struct redis_client *c UNUSED,
                const struct redis_args *a UNUSED, struct buf *out)
{
    redis_error(out, "ERR not available");
}
