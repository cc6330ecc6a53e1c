/* info.h - the key counts of INFO, which every event loop contributes to. */
#ifndef NODE_FRONT_REDIS_ADMIN_INFO_H
#define NODE_FRONT_REDIS_ADMIN_INFO_H

#include "node/front/redis/redis.h"

/* Add this loop's estimate to the reply to a KEY_COUNTS query. The node `asker`
 * counts the groups of which it has a replica. Any other node counts those of
 * the remaining groups that it leads: all that it leads, if `asker` is 0. */
void redis_info_count_keys(struct loop *l, uint32_t asker, struct buf *tally);

/* Append the lines of the section "Server". */
void redis_info_server(struct redis_client *c, struct buf *b);

#endif
