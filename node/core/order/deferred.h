/* deferred.h - queues of requests that wait in the shard.
 *
 * A deferred request owns its operation. A reply may borrow from it until the
 * reply is carried out, so a finished request goes into a second queue, which
 * its owner clears in the next loop iteration. Limits are the owner's. */
#ifndef NODE_CORE_ORDER_DEFERRED_H
#define NODE_CORE_ORDER_DEFERRED_H

#include "node/core/request/requests.h"

struct deferred_request {
    struct deferred_request *next;
    struct routed q;
    struct operation operation;
    struct session session;
    struct blob *memory; /* holds the operation's bytes */
    size_t bytes;        /* of the operation */
    instant until;       /* for the owner's use */
};

/* First in, first out. Zero-initialized is empty; it may be moved by value. */
struct deferred_queue {
    struct deferred_request *head, *last;
    unsigned n;
    size_t bytes;
};

/* Copies the operation, unless its memory can be shared. `size` is that of a
 * struct that begins with a deferred_request; the rest of it is zeroed. */
void *deferred_new_in(size_t size, const struct routed *q);
static inline struct deferred_request *deferred_new(const struct routed *q)
{
    return deferred_new_in(sizeof(struct deferred_request), q);
}
void deferred_free(struct deferred_request *x);

/* Was it forwarded by a connection that has closed since? Then so were its
 * sender's later requests, and no reply can reach any of them. */
bool deferred_is_disconnected(struct shard *s,
                              const struct deferred_request *x);
/* That, or it is a blocking pop whose node has fallen silent. Refuse an orphan:
 * if it ran, it could take an element that nobody receives. */
bool deferred_is_orphan(struct shard *s, const struct deferred_request *x);

void deferred_push(struct deferred_queue *queue, struct deferred_request *x);
/* NULL: it is empty. */
struct deferred_request *deferred_pop(struct deferred_queue *queue);
/* Free all its requests. */
void deferred_clear(struct deferred_queue *queue);

#endif
