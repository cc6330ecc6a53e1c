/* stranded.h - disconnects subscribers whose messages this node would miss
 * (node/core/peer/reach.h), so that they turn to another node.
 *
 * They get no error: client libraries reconnect after a closed connection, but
 * many never repeat a SUBSCRIBE that failed. Blocked commands stay, because
 * they miss nothing by waiting. */
#ifndef NODE_FRONT_REDIS_FEED_STRANDED_H
#define NODE_FRONT_REDIS_FEED_STRANDED_H

#include "node/front/redis/pubsub/notify_flags.h"
#include "node/front/redis/pubsub/pubsub_private.h"

/* Returns true if subscribers are disconnected. `of_keys` means those of
 * keyspace notifications, which need every group. */
static inline bool redis_strands_subscribers(const struct redis *d,
                                             bool of_keys)
{
    return d->reach.lost_all ||
           (d->reach.lost_any && of_keys &&
            notify_flags_are_on(redis_notify_setting(d->l)));
}

bool redis_gets_notifications(const struct redis_client *c);
/* Disconnects this loop's subscribers, or only those of notifications. */
void redis_stranded_close(struct redis *d, bool of_keys);
void redis_stranded_tick(struct redis *d);

#endif
