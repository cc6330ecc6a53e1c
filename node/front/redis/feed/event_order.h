/* event_order.h - orders the key events of transactions across groups.
 *
 * A keyspace with such transactions has a merge (proto/merge/txn_merge.h), and
 * a queue for each group's events that must wait. Keyspaces do not wait for
 * each other, since groups may apply their transactions in different orders.
 *
 * Events wait for a missing part without a time limit. Parts from before the
 * feed are not missed, because each group first reports its finished rounds.
 *
 * Where a group took over slots, its queue has a MARK, and waits for the former
 * group's earlier events. Those may wait for a part that follows the mark. That
 * part then moves ahead: its keys were locked before the mark, so it passes no
 * other change to them. Large parts are not moved; the merge opens them early.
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
