/* dial_queue.h - limits the number of simultaneous dials to one address.
 *
 * A TLS handshake costs both ends far more than a request. If hundreds run
 * concurrently, they share the processors until all of them time out. So only a
 * few attempts may run. Other dialers wait in order of arrival, with their
 * timeouts suspended. The limit grows while attempts succeed quickly, which a
 * link with high latency needs, and shrinks when they are slow or fail.
 *
 * Pure. Invariant: once the owner has called dial_queue_next() until it returns
 * NULL, no dialer waits unless another is running. */
#ifndef RPC_DIAL_QUEUE_H
#define RPC_DIAL_QUEUE_H

#include <sys/queue.h>

#include "proto/base/time.h"

enum { DIAL_PLACES_MIN = 8, DIAL_PLACES_MAX = 64 };

enum dial_stage { DIAL_OUTSIDE, DIAL_WAITS, DIAL_PLACED };

/* A dialer's queue entry. A zeroed ticket is not in the queue. */
struct dial_ticket {
    TAILQ_ENTRY(dial_ticket) link;
    enum dial_stage stage;
};

/* The queue must not move in memory. It needs no cleanup once it is empty. */
struct dial_queue {
    TAILQ_HEAD(, dial_ticket) waiting;
    unsigned placed, places;
};

void dial_queue_init(struct dial_queue *l);

/* Returns true if `t` may dial now. Otherwise `t` waits in the queue. */
bool dial_queue_enter(struct dial_queue *l, struct dial_ticket *t);
/* Removes `t` from the queue; valid in any stage. */
void dial_queue_leave(struct dial_queue *l, struct dial_ticket *t);
/* Admits and returns the ticket that has waited longest. Returns NULL if none
 * is waiting or the limit is reached. */
struct dial_ticket *dial_queue_next(struct dial_queue *l);

/* Report an attempt's result before dial_queue_leave(). `limit` is its
 * timeout. */
void dial_queue_succeeded(struct dial_queue *l, duration took, duration limit);
void dial_queue_failed(struct dial_queue *l);

#endif
