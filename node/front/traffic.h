/* traffic.h - records a client's traffic for `top --by`, and for alarms. */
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

/* Counts an EFFECT_REPLY for the alarm `overloaded`, if its operation was slow.
 * Blocked commands and watches are not timed. A name that was given while there
 * were no users was never checked, and is not used. */
static inline void traffic_reply(struct loop *l, const struct login_context *p,
                                 const struct effect *e)
{
    const uint32_t us = node_last_us() - e->reply.to.at;

    if (us >= OVERLOAD_SLOW_US && e->reply.to.at)
        overload_count(&l->overload,
                       p->who && p->who->user ? p->who->user->name
                                              : slice_str(""),
                       p->from, us);
}

#endif
