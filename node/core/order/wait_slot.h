/* wait_slot.h - holds requests for keys whose slot is moving to another group,
 * writes to keys that a transaction has locked (txn/participant.h), writes to
 * a keyspace whose eviction is behind (jobs/eviction/evictor.h) or whose limit
 * is near (recount.h), writes above their group's rate
 * (jobs/fitness/slowdown.h), and expensive writes for which the log has no room
 * (admission.h).
 *
 * No group owns a frozen slot (node/machine/move/move.h). Requests for it wait
 * at the leader, usually for a few milliseconds, and then go to the slot's next
 * owner. Clients see a pause instead of a rejection, which they would have to
 * retry after the requests that they have sent in the meantime.
 *
 * A request for the new group also waits if it would overtake one that its
 * connection still has outstanding at the former group (slot_hints.h).
 *
 * Order is preserved: no write or linearizable read of a key passes a waiting
 * request of its connection, whatever its slot. If a request times out here, so
 * do those that wait after it (large_write.c may restart its own). The queue
 * is bounded in count, bytes and time; beyond a bound, the reply is BUSY.
 *
 * A connection whose first request waits for admission leaves that queue for
 * its group's LINE. There, connections take turns, and each is charged what its
 * writes cost. A write waits in line until its deadline, and then gets TIMEOUT.
 * Its connection keeps its place for the retry.
 *
 * A client that has stopped sending may have left. While a line has more than
 * four of those, they go last, and lose their place after waiting two seconds.
 * The first request of such a connection then gets CANCELLED. */
#ifndef NODE_CORE_ORDER_WAIT_SLOT_H
#define NODE_CORE_ORDER_WAIT_SLOT_H

#include "node/core/vitals.h"
#include "proto/base/time.h"

struct effects;
struct origin;
struct routed;
struct shard;
struct wait_slot;

struct wait_slot *wait_slot_new(void);
void wait_slot_free(struct wait_slot *w);

/* Sets `q->group` to the current owner of the key's slot. Returns true if the
 * request must wait; it has then been queued or refused. */
bool wait_slot_intercept(struct shard *s, struct routed *q, struct effects *fx);

/* Queues a read whose slot was frozen after the leader had accepted it, ahead
 * of the requests that have arrived since. Returns false if those may have gone
 * on already; the read must then be refused. */
bool wait_slot_follow(struct shard *s, const struct routed *q);

/* Returns true if a request for this group and keyspace is waiting. */
bool wait_slot_has(const struct shard *s, uint32_t group, uint32_t keyspace);

/* Records the cost of an applied write of the connection `from`. */
void wait_slot_charge(struct shard *s, struct origin from, uint32_t group,
                      uint64_t cost_us);
/* Notes that a client may have left, also where its writes were forwarded.
 * `sender` is 0 for a frontend's connection. To avoid a gap, do not call this
 * if a later write may run elsewhere, and send none after CANCELLED. */
void wait_slot_forget(struct shard *s, uint64_t conn, uint32_t sender);
struct queue_waits wait_slot_counts(const struct shard *s);

/* Schedules a recheck of the waiting requests. */
void wait_slot_wake(struct shard *s);
/* Releases the requests that are done waiting. Call once per loop iteration. */
void wait_slot_turn(struct shard *s, struct effects *fx);
instant wait_slot_wake_at(const struct shard *s);

#endif
