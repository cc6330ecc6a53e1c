/* routes.h - how each operation is checked, routed and served.
 *
 * The default: a request goes to the group that owns its key, in order with the
 * other requests of its connection. If another shard leads that group, it is
 * forwarded there. The leader proposes a write (propose.h), and confirms a read
 * (readpath.h). An operation that differs has a row in the table of routes.c.
 *
 * Two properties override a row's `locate`. KIND_META selects the meta group.
 * OPERATION_ANY_GROUP selects the keyspace's coordinator (txn/coordinator.h),
 * which then also serves the request. */
#ifndef NODE_CORE_REQUEST_ROUTES_H
#define NODE_CORE_REQUEST_ROUTES_H

#include "node/core/request/requests.h"

enum route_trait {
    /* Its keyspace field names its subject, which need not exist. */
    ROUTE_NO_KEYSPACE = 1 << 0,
    /* It does not wait for its connection's scripts (wait_script.h). */
    ROUTE_PASSES_SCRIPTS = 1 << 1,
    /* It does not wait for its connection's large writes (large_write.h). */
    ROUTE_PASSES_PARTS = 1 << 2,
    ROUTE_UNQUEUED = ROUTE_PASSES_SCRIPTS | ROUTE_PASSES_PARTS,
    /* It waits at the leader for an event, so it has no order with other
     * requests, and can be sent again at any time. */
    ROUTE_LONG_POLL = 1 << 3,
    /* It has many replies, and a forwarded request gets only one. Frontends
     * therefore submit it to the group's own shard. Its connection may belong
     * to another shard, so it has no order with other requests. */
    ROUTE_STREAM = 1 << 4,
    /* It only frees memory early, and is not worth sending to another node. */
    ROUTE_BEST_EFFORT = 1 << 5,
    /* It is forwarded in one frame at any size, never in parts. */
    ROUTE_WHOLE = 1 << 6,
    /* It may wait for slot locks until its deadline. */
    ROUTE_WAITS_FOR_LOCKS = 1 << 7,
    /* Its reply says nothing about the owner of a slot. */
    ROUTE_NO_SLOT = 1 << 8,
};

/* Serves `q` on the leader `r`. Returns false to use the default path. */
typedef bool route_serve(struct shard *s, struct replica *r,
                         const struct routed *q, struct effects *fx);

/* A NULL callback selects the default. ROUTE_LONG_POLL and ROUTE_BEST_EFFORT
 * require `serve`. */
struct route {
    /* Validates a request from a peer, instead of operation_check(). */
    enum status (*check)(const struct operation *o);
    /* Sets `q->group`, and `q->slot` if it has one. Fails if it is invalid. */
    enum status (*locate)(const struct shard *s, struct routed *q);
    /* Returns true if too many such requests are forwarded already. */
    bool (*is_crowded)(const struct shard *s, const struct operation *o);
    route_serve *serve;
    unsigned traits; /* enum route_trait */
};

extern const struct route operation_routes[UINT8_MAX + 1];

static inline const struct route *route_of(enum op op)
{
    return &operation_routes[(uint8_t)op];
}

static inline bool route_is(enum op op, enum route_trait trait)
{
    return route_of(op)->traits & trait;
}

/* Finds the group and slot of a valid request. */
enum status route_locate(const struct shard *s, struct routed *q);

#endif
