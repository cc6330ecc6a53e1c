/* info.h - the key counts of INFO, which every event loop contributes to. */
#ifndef NODE_FRONT_REDIS_ADMIN_INFO_H
#define NODE_FRONT_REDIS_ADMIN_INFO_H

#include "node/front/redis/redis.h"
#include "node/script/versions.h"

/* Adds this loop's estimate of its keys to the reply to a KEY_COUNTS query. To
 * avoid counting a group twice, the node `asker` counts it if it has a replica
 * of it. Otherwise, or if `asker` is 0, the group's leader counts it. */
void redis_info_count_keys(struct loop *l, uint32_t asker, struct buf *tally);

/* Append the lines of the section "Server". */
void redis_info_server(struct redis_client *c, struct buf *b);

/* Appends the list of modules for HELLO and MODULE LIST. */
void redis_info_modules(const struct redis_client *c, struct buf *out);

#endif
