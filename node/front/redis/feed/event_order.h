/* event_order.h - orders the key events of transactions across groups.
 *
 * A keyspace with such transactions has a queue for each group's events that
 * must wait. Where a group took over slots, it waits for the former one's.
 * A transaction opens when nothing waits that preceded its locks, and nothing
 * else is released until it ends. The one that was decided first can always
 * open, so queues never wait for each other. Besides steps, it needs BOUNDS:
 *
 *   u64 round | u32 0   the round has locked slots
 *   u64 round           a chunk of its COMMIT begins without a step
 *   u64 0               a chunk ends, and more follow
 *
 * Events wait for a missing part without a time limit. Parts from before the
 * feed are not missed, because each group first reports its finished rounds.
 *
 * Zeroed, it is empty. Pure. */
#ifndef NODE_FRONT_REDIS_FEED_EVENT_ORDER_H
#define NODE_FRONT_REDIS_FEED_EVENT_ORDER_H

#include "proto/map/map.h"
#include "proto/op/await.h"

enum { EVENT_ORDER_BYTES_MAX = 32 << 20 }; /* beyond it, the owner gives up */

struct event_order {
    struct order_space *v; /* sorted by keyspace */
    unsigned n;
    size_t bytes;          /* of all waiting rows */
    uint64_t arrivals;
};

void event_order_release(struct event_order *o);
/* Both append the rows that are due to `out`, without steps. The second forgets
 * the keyspaces and groups that have left the map. */
void event_order_add(struct event_order *o, uint32_t group, struct slice rows,
                     struct buf *out);
void event_order_prune(struct event_order *o, const struct cluster_map *map,
                       struct buf *out);
/* Notes that `group` took over slots at `version`. All rows of `former` up to
 * `until` must have been added. */
void event_order_mark(struct event_order *o, uint32_t group, uint64_t version,
                      uint32_t former, uint64_t until);

#endif
