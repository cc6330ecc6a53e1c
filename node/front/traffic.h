/* traffic.h - records a client's sampled request or reply for `top --by`. */
#ifndef NODE_FRONT_TRAFFIC_H
#define NODE_FRONT_TRAFFIC_H

#include "node/front/authorize.h"

/* Ends a sample of l->top (top_meter.h). `keyspace` may be NULL. A client that
 * has not logged in adds no key names. */
static inline void traffic_record(struct loop *l, const struct login_context *p,
                                  const struct slice *keyspace)
{
    top_meter_record(&l->top, l->shard && p->who ? shard_map(l->shard) : NULL,
                     login_context_name(p), keyspace);
}

#endif
