/* deliveries.h - what a loop has to do for those who listen, in its order and
 * only so much in one turn.
 *
 * Messages times patterns times listeners can be minutes of work, and the loop
 * has heartbeats to send. So work is counted in STEPS, of which one compares a
 * byte (proto/base/glob.h), and goes on in the next turn when they are used up.
 * One delivery is at work at a time: the walk over the channels is its own.
 *
 * Who adds one bounds how many: broadcast.c by their bytes, notify.c to one
 * for each group. */
#ifndef NODE_FRONT_REDIS_PUBSUB_DELIVERIES_H
#define NODE_FRONT_REDIS_PUBSUB_DELIVERIES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "proto/base/time.h"

struct redis;

/* Part of whatever is to be done; zeroed but for its functions. */
struct delivery {
    STAILQ_ENTRY(delivery) next;
    /* Work, and take that off the door's steps. False: there is more. */
    bool (*go_on)(struct redis *d, struct delivery *x);
    /* It has left the line, and is its owner's again. May add others. */
    void (*done)(struct redis *d, struct delivery *x);
    bool walks; /* it has begun a walk over the channels, and not ended it */

    /* Of the message at hand: push.c. */
    size_t lacks; /* it waits for room for so many bytes; 0: it does not */
    instant until;
    bool in_vain; /* it has, and does no more */
};

struct deliveries {
    STAILQ_HEAD(, delivery) line;
    int64_t steps; /* left for this turn */
    bool working;
};

void redis_deliveries_init(struct deliveries *all);
/* Borrows `x` until it is done, which may be before return. Not while a reply
 * is being written. */
void redis_deliver(struct redis *d, struct delivery *x);
void redis_deliveries_turn(struct redis *d);
bool redis_deliveries_want_turn(const struct redis *d);

#endif
