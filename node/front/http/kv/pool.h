/* pool.h - gives requests the clients of node/front/pool.h.
 *
 * Each client has its own queue for the requests beyond its limit, so a burst
 * from one login does not make another wait. A further queue holds the requests
 * that need a new client while the pool is full. */
#ifndef NODE_FRONT_HTTP_KV_POOL_H
#define NODE_FRONT_HTTP_KV_POOL_H

#include "node/front/http/exchange.h"
#include "node/front/http/kv/query.h"
#include "node/front/pool.h"

/* Returns a client with the login of `x`, for the request `r` that was parsed
 * into `q`. Returns NULL if an error was sent, or if the request must wait: its
 * handler is then called again (backlog.h). The wait is deducted from the
 * timeout in `q`, except for a scan, whose timeout applies to each page. */
struct kv_client *kv_pool_acquire(struct exchange *x,
                                  const struct http_request *r,
                                  enum kv_operation operation,
                                  struct kv_query *q);
void kv_pool_release(struct kv_client *client);

#endif
