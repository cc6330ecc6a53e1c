/* script_order.h - keeps the TIME and the pub/sub messages of scripts in commit
 * order, although a key's scripts run both at its group's leader and at the
 * transaction coordinator (proto/op/handover.h).
 *
 * Invariant: an entry's timestamp is not before the millisecond of any TIME
 * that its scripts have read. A new leader or slot owner can therefore continue
 * with the next millisecond, and no microseconds are logged. */
#ifndef NODE_CORE_ORDER_SCRIPT_ORDER_H
#define NODE_CORE_ORDER_SCRIPT_ORDER_H

#include "proto/base/time.h"
#include "proto/op/handover.h"

struct effects;
struct replica;
struct shard;

/* A shard's state. Zeroed, it has published nothing. */
struct script_order {
    struct message_mark published;
    struct buf others; /* the latest known mark of each other shard */
};

/* Returns the TIME of the first script of a run at `clock_ms`. */
uint64_t script_order_time(uint64_t clock_ms, uint64_t earliest_us);
/* Records that scripts on the keys of `r` have read times below `next_us`. */
void script_order_time_used(struct replica *r, instant now, uint64_t next_us);

/* Orders this shard's further messages after those up to `mark`. */
void script_order_follow(struct shard *s, struct message_mark mark);
/* Emits EFFECT_PUBLISH for the messages of a commit in `group`, if there are
 * any. The effect borrows them. */
void script_order_publish(struct shard *s, uint32_t group, uint32_t keyspace,
                          struct slice messages, struct effects *fx);

#endif
