/* demand_meter.h - measures whether more groups would relieve an event loop.
 *
 * They would if the loop is saturated, and the requests that it serves as a
 * leader each use one slot, but not mostly the same one. A request on several
 * slots would become a transaction across groups, and cost more than before.
 *
 * Requests are sampled, and weighted by their keys. The meter runs only in a
 * cluster with groups on demand, and starts over when slots move. Pure. */
#ifndef NODE_CORE_CONTROL_DEMAND_METER_H
#define NODE_CORE_CONTROL_DEMAND_METER_H

#include "node/core/control/plan/planner.h"
#include "proto/op/operation.h"

enum {
    DEMAND_WINDOW_MS = 20000,
    DEMAND_SECONDS = 300, /* groups are added after this long */
    DEMAND_CPU_PERCENT = 80,
    DEMAND_MULTI_SLOT_PERCENT = 10,
    DEMAND_HOT_SLOT_PERCENT = 33,
    DEMAND_STRIDE = 17, /* a prime, as clients repeat short sequences */
    DEMAND_BUCKETS = 64,
};

/* Zero-initialised is off. */
struct demand_meter {
    unsigned groups, requests;
    struct demand result; /* of the last complete window */
    struct demand_window {
        uint64_t began_ms, cpu_ms;
        uint64_t all, multi_slot, by_slot[DEMAND_BUCKETS];
    } window;
};

/* Returns true if the next request is to be sampled. */
static inline bool demand_meter_is_due(struct demand_meter *m)
{
    return m->groups && ++m->requests % DEMAND_STRIDE == 0;
}

/* Ignores a script within one group. Pass the EXEC that it produces, which also
 * names its undeclared keys. */
void demand_meter_sample(struct demand_meter *m, uint32_t keyspace,
                         const struct operation *o);

/* `cpu_ms` is the loop's CPU time since the last call. */
void demand_meter_tick(struct demand_meter *m, const struct cluster_map *map,
                       uint64_t cpu_ms, uint64_t now_ms);

#endif
