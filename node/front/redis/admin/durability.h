/* durability.h - the commands that programs send to make sure that their writes
 * last: WAIT, WAITAOF, SAVE, BGSAVE, LASTSAVE, and ROLE.
 *
 * A write is on a majority of its group's disks before it is answered. So these
 * only wait for their client's earlier commands, as rows with REDIS_ALONE, and
 * then report what is already true. */
#ifndef NODE_FRONT_REDIS_ADMIN_DURABILITY_H
#define NODE_FRONT_REDIS_ADMIN_DURABILITY_H

#include "node/front/redis/redis.h"

redis_start redis_wait, redis_waitaof, redis_save, redis_bgsave;
redis_now redis_lastsave, redis_role;

#endif
