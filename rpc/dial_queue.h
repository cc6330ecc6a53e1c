/* dial_queue.h - dialers to one address that take turns.
 *
 * A TLS handshake costs both ends far more than a request. Begun all at once,
 * hundreds share the processors until the time of each is over, and all that
 * was spent on them is lost. So a line has a few places, and who finds none
 * waits, in the order of coming and without his time running. There are more
 * places while tries succeed quickly, which a long way needs, and fewer when
 * they are slow or fail.
 *
 * Pure. Invariant: nobody waits unless somebody has a place, once the owner has
 * asked dial_queue_next() until it gives NULL. */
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

/* Has `t` a place? If not it waits, behind those who did before. */
bool dial_queue_enter(struct dial_queue *l, struct dial_ticket *t);
/* Wherever it is. */
void dial_queue_leave(struct dial_queue *l, struct dial_ticket *t);
/* Who has waited longest, and has a place now; NULL: nobody, or there is
 * none. */
struct dial_ticket *dial_queue_next(struct dial_queue *l);

/* How a try has ended, told before it leaves; it was given `limit`. */
void dial_queue_succeeded(struct dial_queue *l, duration took, duration limit);
void dial_queue_failed(struct dial_queue *l);

#endif
