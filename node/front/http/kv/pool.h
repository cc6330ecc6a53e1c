/* pool.h - a loop's pool of in-process instances of the client library.
 *
 * Requests share a client if they have the same login, keyspace and source
 * host. Scans, watches and deletes of ranges have separate clients, so they
 * never delay a single-key request. A client always reads its connection: a
 * slow HTTP reader pauses only its own stream.
 *
 * Each client has its own queue for the requests beyond its limit, so a burst
 * from one login does not make another wait. A further queue holds the requests
 * that need a new client while the pool is full. */
#ifndef NODE_FRONT_HTTP_KV_POOL_H
#define NODE_FRONT_HTTP_KV_POOL_H

#include "client/embedded.h"
#include "node/front/http/exchange.h"
#include "node/front/http/kv/query.h"

struct kv_client {
    struct coat_client *library;
    unsigned last_lane;
    unsigned scans;    /* number of running scans */
    unsigned lock_waits;
    struct buf fields; /* scratch space for a response's headers */
};

/* Returns a client with the login of `x`, for the request `r` that was parsed
 * into `q`. Returns NULL if an error was sent, or if the request must wait: its
 * handler is then called again (backlog.h). The wait is deducted from the
 * timeout in `q`, except for a scan, whose timeout applies to each page.
 *
 * The default timeout counts from the last progress of what the request waits
 * for, its group or the node: a report (node/core/txn/progress.h), or an answer
 * to a request that had to wait. */
struct kv_client *kv_pool_acquire(struct exchange *x,
                                  const struct http_request *r,
                                  enum kv_operation operation,
                                  struct kv_query *q);
/* Returns how much of the default timeout that progress has left a watch. */
duration kv_pool_time_left(const struct kv_client *client,
                           const struct coat_watch *watch);
void kv_pool_release(struct kv_client *client);

#endif
