/* dial_queue.h - limits the number of simultaneous dials to one address.
 *
 * A TLS handshake costs both ends far more than a request. If hundreds start at
 * once, they share the processors until all of them time out, and the work is
 * wasted. So the queue has a few places for running attempts. A dialer that
 * finds none waits in order of arrival, and its timeout does not run meanwhile.
 * The number of places grows while attempts succeed quickly, which a link with
 * high latency needs, and shrinks when they are slow or fail.
 *
 * Pure. Invariant: once the owner has called dial_queue_next() until it returns
 * NULL, no dialer waits unless another one has a place. */
#ifndef RPC_DIAL_QUEUE_H
#define RPC_DIAL_QUEUE_H

#include <stdbool.h>
#include <sys/queue.h>

#include "proto/base/time.h"

enum { DIAL_PLACES_MIN = 8, DIAL_PLACES_MAX = 64 };

enum dial_stage { DIAL_OUTSIDE, DIAL_WAITS, DIAL_PLACED };

/* Zeroed: outside. */
struct dial_ticket {
    TAILQ_ENTRY(dial_ticket) link;
    enum dial_stage stage;
};

/* Does not move; needs no release once all have left. */
struct dial_queue {
    TAILQ_HEAD(, dial_ticket) waiting;
    unsigned placed, places;
};

void dial_queue_init(struct dial_queue *l);

/* Does `t` have a place? If not, it waits at the end of the queue. */
bool dial_queue_enter(struct dial_queue *l, struct dial_ticket *t);
/* Wherever it is. */
void dial_queue_leave(struct dial_queue *l, struct dial_ticket *t);
/* Give a place to the ticket that has waited longest, and return it. NULL: no
 * ticket waits, or no place is free. */
struct dial_ticket *dial_queue_next(struct dial_queue *l);

/* How a try has ended, told before it leaves; it was given `limit`. */
void dial_queue_succeeded(struct dial_queue *l, duration took, duration limit);
void dial_queue_failed(struct dial_queue *l);

#endif
