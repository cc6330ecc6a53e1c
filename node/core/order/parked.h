/* parked.h - requests for a keyspace that this node's map does not have. */
#ifndef NODE_CORE_ORDER_PARKED_H
#define NODE_CORE_ORDER_PARKED_H

#include "node/core/event.h"

struct parked;
struct shard;

struct parked *parked_new(void);
void parked_free(struct parked *k);

/* Its keyspace is not in our map: copy it. It is handed back by parked_next().
 * BUSY: too many wait, refuse it now. */
MUST_CHECK enum status parked_take(struct shard *s, const struct request *q);

/* The next one that need not wait any longer, or NULL; then go on until it is
 * NULL. `*why` is OK: either our map has its keyspace by now, or it is certain
 * that there is none. UNAVAILABLE: nobody knew in time, refuse it. Replies may
 * borrow from it, until the next turn ends. */
const struct request *parked_next(struct shard *s, enum status *why);

/* The turn ends. True: it is time for parked_next() and parked_asks(). */
bool parked_turn(struct shard *s);
/* Does the meta group have to be asked which epoch its map has? Then ask, and
 * give the answer to parked_told(). */
bool parked_asks(struct shard *s);
/* `version` is the epoch, if there was an answer. */
void parked_told(struct shard *s, const struct reply *r);

/* When it wants a turn. */
instant parked_wake_at(const struct shard *s);

#endif
