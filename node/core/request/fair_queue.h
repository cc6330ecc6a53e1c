/* fair_queue.h - chooses the scripts or transactions of the next batch.
 *
 * A batch runs as a whole, and its cost is known only afterward. So it is
 * filled by what earlier requests have cost, up to FAIR_QUEUE_BATCH_US:
 *
 * 1. Each kind of request (a script, a command, a set of them) gets equal time.
 * 2. Within a kind, senders take turns.
 * 3. Once requests wait long, the newest senders get every other turn.
 *
 * A sender's requests keep their order, whatever their kinds. A request keeps
 * its place until it is removed, because a batch may leave it unfinished.
 *
 * Pure. The owner bounds the queue. */
#ifndef NODE_CORE_REQUEST_FAIR_QUEUE_H
#define NODE_CORE_REQUEST_FAIR_QUEUE_H

#include <sys/queue.h>

#include "proto/base/time.h"
#include "proto/op/operation.h"

enum { FAIR_QUEUE_BATCH_US = 20000 };

struct fair_queue;

/* Part of its owner's request. */
struct fair_item {
    TAILQ_ENTRY(fair_item) link; /* among its sender's requests */
    struct fair_flow *flow;
    struct fair_kind *kind;
    bool has_run;
};
TAILQ_HEAD(fair_items, fair_item);

struct fair_queue *fair_queue_new(void);
/* Leaves the items to their owner. */
void fair_queue_free(struct fair_queue *q);

/* Borrows `x` until it is removed, and `o` until return. */
void fair_queue_add(struct fair_queue *q, struct fair_item *x, uint64_t conn,
                    uint32_t sender, const struct operation *o);
/* During a pass, only the latest result of fair_queue_next() may be removed. */
void fair_queue_remove(struct fair_queue *q, struct fair_item *x);
/* Call before removing `x` at its deadline. Its sender keeps its place in line
 * for a retry, until fair_queue_expire() finds it absent for too long. */
void fair_queue_keep_place(struct fair_item *x, instant now);
void fair_queue_expire(struct fair_queue *q, instant now);
/* Returns the sender's oldest request, or NULL. */
struct fair_item *fair_queue_find(const struct fair_queue *q, uint64_t conn,
                                  uint32_t sender);

/* Begins a pass over the queue, whose oldest request has `waited`. */
void fair_queue_begin(struct fair_queue *q, duration waited);
/* Begins a pass that ignores rule 3 and promotions. */
void fair_queue_rewind(struct fair_queue *q);
/* Returns the next request, or NULL. Unless it is taken, the pass skips its
 * sender's later ones. */
struct fair_item *fair_queue_next(struct fair_queue *q);
/* Counts `x` toward the batch. Returns true if that is now full. */
bool fair_queue_take(struct fair_queue *q, struct fair_item *x);

/* Returns true if the sender of `a` joined the line before that of `b`. */
bool fair_queue_is_ahead(const struct fair_item *a, const struct fair_item *b);
/* Call if `x` is overdue, or may be able to run only first in a batch. The
 * oldest such request begins the next pass, unless one has begun this pass. */
void fair_queue_promote(struct fair_queue *q, const struct fair_item *x);
/* Call after each run of `x`, even one that is discarded. It pays at least its
 * share of a commit, among the `done` requests that its batch had room for. */
void fair_queue_charge(struct fair_item *x, uint64_t ms, unsigned done);

#endif
