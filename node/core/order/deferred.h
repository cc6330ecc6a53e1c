/* deferred.h - queues of requests that wait in the shard.
 *
 * A deferred request owns its operation. A reply may borrow from it until the
 * reply is sent, so a finished request moves to a second queue, which its owner
 * clears in the next loop iteration. The owner also enforces any limits. */
#ifndef NODE_CORE_ORDER_DEFERRED_H
#define NODE_CORE_ORDER_DEFERRED_H

#include "node/core/request/requests.h"

struct deferred_request {
    struct deferred_request *next;
    struct routed q;
    struct operation operation;
    struct session session;
    struct blob *memory; /* holds the operation's bytes */
    size_t bytes;        /* encoded size of the operation */
    instant until;       /* a timeout, for use by the queue's owner */
};

/* A FIFO queue. A zeroed struct is empty, and it may be moved by value. */
struct deferred_queue {
    struct deferred_request *head, *last;
    unsigned n;
    size_t bytes;
};

/* Allocates a copy of `q` that can wait in a queue. The operation's bytes are
 * shared if possible. `size` is that of a struct that begins with a
 * deferred_request; the rest of it is zeroed. */
void *deferred_new_in(size_t size, const struct routed *q);
static inline struct deferred_request *deferred_new(const struct routed *q)
{
    return deferred_new_in(sizeof(struct deferred_request), q);
}
void deferred_free(struct deferred_request *x);

/* Returns true if `x` was forwarded over a connection that has since closed. No
 * reply can then reach it or its sender's later requests. */
bool deferred_is_disconnected(struct shard *s,
                              const struct deferred_request *x);
/* Returns true if `x` is disconnected, or is a blocking pop from a node that
 * has gone silent. It must be refused, or it could pop an element that no
 * client receives. */
bool deferred_is_orphan(struct shard *s, const struct deferred_request *x);

/* `after` is in the queue, or NULL to make `x` the first. */
void deferred_insert(struct deferred_queue *queue,
                     struct deferred_request *after,
                     struct deferred_request *x);
void deferred_push(struct deferred_queue *queue, struct deferred_request *x);
/* Returns NULL if the queue is empty. */
struct deferred_request *deferred_pop(struct deferred_queue *queue);
/* Frees all requests in the queue. */
void deferred_clear(struct deferred_queue *queue);

#endif
