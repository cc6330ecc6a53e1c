/* pool.h - a loop's embedded clients.
 *
 * Requests share a client if they have the same login, keyspace and source
 * host. Scans and watches have clients of their own, so their pages never
 * delay a single key. A client always reads its connection: a slow HTTP reader
 * pauses only its own stream. */
#ifndef NODE_FRONT_HTTP_KV_POOL_H
#define NODE_FRONT_HTTP_KV_POOL_H

#include "client/embedded.h"
#include "node/front/http/exchange.h"

struct kv_client {
    struct coat_client *library;
    unsigned last_lane;
    unsigned scans;    /* running */
    struct buf fields; /* scratch space for a response's headers */
};

/* A client with the login of `x`. `keyspace` is a valid name, or "" for scans
 * and watches. The timeouts of a `patient` client do not run while a long
 * transaction in that keyspace makes progress (node/core/txn/progress.h).
 * NULL: `x` was answered with an error. */
struct kv_client *kv_pool_acquire(struct exchange *x, const char *keyspace,
                                  bool patient);
void kv_pool_release(struct kv_client *client);

#endif
