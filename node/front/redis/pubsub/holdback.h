/* holdback.h - delays a batch of pub/sub messages until the messages of earlier
 * commits, which another shard has published, have arrived (causal delivery).
 *
 * The batches of one source stay in order. Messages can be lost, so a batch
 * waits for at most HOLDBACK_TICKS. Unlike a clock, ticks do not advance while
 * this node is paused.
 *
 * Pure. The caller bounds the batches, and idle sources are forgotten. */
#ifndef NODE_FRONT_REDIS_PUBSUB_HOLDBACK_H
#define NODE_FRONT_REDIS_PUBSUB_HOLDBACK_H

#include <sys/queue.h>

#include "proto/op/handover.h"

/* Less than SLOW_PEERS_ANSWER_MS, so that waiting makes no node late. */
enum { HOLDBACK_TICKS = 8 };

/* A batch, embedded in its owner. Set the two marks. */
struct holdback_item {
    struct message_mark mark;  /* the source's position after this batch */
    struct message_mark after; /* must be delivered first; may be zeroed */
    uint64_t arrived;
    STAILQ_ENTRY(holdback_item) next;
};

/* Zeroed, it is empty. */
struct holdback {
    struct holdback_source *sources;
    uint64_t ticks;
};

/* Borrows `x` until holdback_next() returns it. */
void holdback_add(struct holdback *h, struct holdback_item *x);
/* Removes and returns the next batch to deliver, or NULL. */
struct holdback_item *holdback_next(struct holdback *h);
/* Call every 100 ms, and then call holdback_next(). */
void holdback_tick(struct holdback *h);

#endif
