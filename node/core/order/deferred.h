/* deferred.h - a request that waits in the shard: a copy that needs nobody. */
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
/* Free it and all behind it. A reply may borrow from it until it has been
 * carried out: not in the same turn. */
void deferred_free(struct deferred_request *x);

#endif
