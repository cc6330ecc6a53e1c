/* durability.h - WAIT, WAITAOF, SAVE, BGSAVE, LASTSAVE and ROLE, which programs
 * use to check that their writes are durable.
 *
 * A write is on a majority of its group's disks before it is acknowledged.
 * WAIT and WAITAOF therefore only wait for the client's earlier commands
 * (REDIS_ALONE). SAVE and BGSAVE fail, because their callers expect a file. */
#ifndef NODE_FRONT_REDIS_ADMIN_DURABILITY_H
#define NODE_FRONT_REDIS_ADMIN_DURABILITY_H

#include "node/front/redis/redis.h"

redis_start redis_wait, redis_waitaof;
redis_now redis_no_save, redis_lastsave, redis_role;

#endif
