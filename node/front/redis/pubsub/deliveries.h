/* deliveries.h - an event loop's queue of pub/sub work, processed in order and
 * in limited amounts per iteration.
 *
 * Messages times patterns times subscribers can take minutes, and the loop must
 * keep sending heartbeats. Work is therefore counted in STEPS, each about one
 * byte comparison (proto/base/glob.h), and resumes in the next iteration when
 * the budget is used up. Only one delivery is active at a time, and it owns the
 * walk over the channels.
 *
 * The producers bound the queue: broadcast.c by bytes, and notify.c to one
 * delivery per group. */
#ifndef NODE_FRONT_REDIS_PUBSUB_DELIVERIES_H
#define NODE_FRONT_REDIS_PUBSUB_DELIVERIES_H

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "proto/base/time.h"

struct redis;
struct redis_client;

/* A work item, embedded in its owner. Zero it, and set the two callbacks. */
struct delivery {
    STAILQ_ENTRY(delivery) next;
    /* Does some work, and deducts it from the loop's budget for this iteration.
     * Returns false if work remains. */
    bool (*work)(struct redis *d, struct delivery *x);
    /* Called after `x` has left the queue. May free `x` and add deliveries. */
    void (*done)(struct redis *d, struct delivery *x);
    bool walks; /* a walk over the channels is in progress */

    /* The current message's wait for output memory (push.c). */
    size_t lacks; /* bytes waited for, or 0 */
    instant until;
    bool timed_out; /* the wait timed out, and is not repeated */

    /* Until then, this delivery and earlier ones may wait for a subscriber that
     * is reading. The owner sets it if its producer can wait. */
    instant patience;
    const struct redis_client *reader; /* the one waited for, or NULL */
    /* The current message's receiver with the most output pending, if any is
     * behind. It is waited for after the walk, while the delivery `rests`. */
    struct redis_client *laggard;
    bool rests;
    bool has_events; /* notifications: they pass a delivery that rests */
};

struct deliveries {
    STAILQ_HEAD(, delivery) line;
    int64_t steps; /* work budget left in this loop iteration */
    bool working;
};

void redis_deliveries_init(struct deliveries *all);
/* Queues `x`, and borrows it until its `done` callback, which may run before
 * this returns. Do not call this while a reply is being written. */
void redis_deliver(struct redis *d, struct delivery *x);
void redis_deliveries_turn(struct redis *d);
bool redis_deliveries_want_turn(const struct redis *d);

#endif
