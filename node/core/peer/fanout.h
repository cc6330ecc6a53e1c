/* fanout.h - items for all shards cross the network once per pair of nodes.
 *
 * A shard hands such an item to its node's first shard. That one collects the
 * items until every shard has contributed, or for FANOUT_WAIT_MS. It then
 * sends one FANOUT to each other node's first shard. Both pass it on to
 * their siblings. Each item is sent once and names its shard, so a stalled
 * shard falls silent, as it would without the relay.
 *
 * A shard's broadcasts stay in order, but its other items may overtake them.
 *
 *   FANOUT  u32 node | any number of {u8 shard | u8 type | u32 size | body}
 *
 * The types are GOSSIP, USE and FITNESS. */
#ifndef NODE_CORE_PEER_FANOUT_H
#define NODE_CORE_PEER_FANOUT_H

#include "node/core/peer/peer_item.h"

struct peer;
struct shard;

enum { FANOUT_WAIT_MS = 2 };

/* The items that a node's first shard has collected. */
struct fanout {
    struct buf body;
    uint64_t shards; /* a bit for each shard that has contributed */
    instant due;     /* only if `body` is not empty */
};

/* Sends an item to all other shards of all connected nodes. Copies `body`. */
void fanout_to_all(struct shard *s, enum item_type type, struct slice body);
/* Sends an item to all shards of a node, without waiting for other items. Call
 * it for each of them; the body for the first may serve the others. */
void fanout_to(struct shard *s, struct peer *p, enum item_type type,
               struct slice body);
/* Returns true if fanout_to_all() merges the items of several shards. */
bool fanout_merges(const struct shard *s);
/* Returns when to send the next item of a periodic series. Shards whose items
 * are merged get the same time, which may be earlier than `every` from now. */
instant fanout_next(const struct shard *s, duration every);

/* Handles an item of the shard `from`. Returns false if it is malformed. */
typedef bool fanout_fn(struct shard *s, struct peer *from,
                       enum item_type type, struct slice body);
/* Delivers the items of a FANOUT and passes them on. Returns false if it is
 * malformed. */
bool fanout_receive(struct shard *s, const struct peer *p, struct slice body,
                    fanout_fn *deliver);

/* Sends the collected items if they are due. Call before peers_flush(). */
void fanout_turn(struct shard *s);
instant fanout_wake_at(const struct shard *s);

#endif
