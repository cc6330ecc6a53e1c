/* event_order.h - orders the key events of transactions across groups.
 *
 * A keyspace with such transactions has a merge (proto/merge/txn_merge.h), and
 * a queue for each group's events that must wait. Keyspaces do not wait for
 * each other, since groups may apply their transactions in different orders.
 *
 * A part may never come, because its group is silent or the feed began after
 * it. So events wait for two ticks at most, and within EVENT_ORDER_BYTES_MAX.
 *
 * Zeroed, it is empty. Pure. */
#ifndef NODE_FRONT_REDIS_FEED_EVENT_ORDER_H
#define NODE_FRONT_REDIS_FEED_EVENT_ORDER_H

#include "proto/op/await.h"

enum { EVENT_ORDER_TICK_MS = 2000, EVENT_ORDER_BYTES_MAX = 32 << 20 };

struct event_order {
    struct order_space *v; /* sorted by keyspace */
    unsigned n;
    size_t bytes;          /* of all waiting rows */
};

void event_order_release(struct event_order *o);
/* Both append the rows that are due to `out`, without steps. */
void event_order_add(struct event_order *o, uint32_t group, struct slice rows,
                     struct buf *out);
void event_order_tick(struct event_order *o, struct buf *out);
/* Returns true if events of `group` up to `version` may still be waiting. */
bool event_order_holds(const struct event_order *o, uint32_t group,
                       uint64_t version);

#endif
