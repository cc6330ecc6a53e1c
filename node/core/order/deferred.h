/* deferred.h - a self-contained copy of a request that waits in the shard. */
#ifndef NODE_CORE_ORDER_DEFERRED_H
#define NODE_CORE_ORDER_DEFERRED_H

#include "node/core/request/requests.h"
#include "proto/base/blob.h"

struct deferred_request {
    struct deferred_request *next;
    struct routed q;
    struct operation operation;
    struct session session;
    struct blob *memory; /* what the operation lies in */
    size_t bytes;        /* of the operation */
    instant until;       /* the holder's own */
};

/* Copies the operation, unless its memory can be shared. */
struct deferred_request *deferred_new(const struct routed *q);
/* Free it and all that follow. A reply may borrow from it until the reply has
 * been sent, so not in the same loop iteration. */
void deferred_free(struct deferred_request *x);

#endif
