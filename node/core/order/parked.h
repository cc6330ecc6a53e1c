/* parked.h - requests for a keyspace that this node's map does not have. */
#ifndef NODE_CORE_ORDER_PARKED_H
#define NODE_CORE_ORDER_PARKED_H

#include "node/core/event.h"

struct parked;
struct shard;

struct parked *parked_new(void);
void parked_free(struct parked *k);

/* Parks a copy of `q`, whose keyspace is not in our map, until parked_next()
 * returns it. Returns BUSY if the queue is full; the caller then refuses
 * `q`. */
enum status parked_take(struct shard *s, const struct request *q);

/* Returns the next request that is done waiting. Call it until it returns NULL.
 * `*why` is OK if our map now has the keyspace or the keyspace certainly does
 * not exist. It is UNAVAILABLE after a timeout; then refuse the request.
 * Replies may borrow from the request until the next loop iteration ends. */
const struct request *parked_next(struct shard *s, enum status *why);

/* Call at the end of each loop iteration. Returns true if parked_next() and
 * parked_asks() are due. */
bool parked_turn(struct shard *s);
/* Returns true if the caller must request the map's epoch from the meta group
 * and pass the reply to parked_told(). */
bool parked_asks(struct shard *s);
/* Handles the meta group's reply. On success, `r->version` is the epoch. */
void parked_told(struct shard *s, const struct reply *r);

/* Returns the time at which parked_turn() must be called next. */
instant parked_wake_at(const struct shard *s);

#endif
