/* client_meter.h - at which node a group's requests enter the cluster.
 *
 * A request has an ENTRY NODE if its client is STATIONARY: it keeps using one
 * node, whichever leads. Clients that route to the leader have none, or every
 * leader would seem to be next to its clients.
 *
 * Each interval of two seconds finds its main entry node in constant space
 * (Boyer and Moore's majority vote). It can only undercount that node. Pure. */
#ifndef NODE_CORE_CONTROL_LEADERS_CLIENT_METER_H
#define NODE_CORE_CONTROL_LEADERS_CLIENT_METER_H

#include "node/core/control/plan/planner.h"
#include "proto/op/operation.h"

enum { CLIENT_INTERVALS = 10 };

/* Zero-initialised is empty. */
struct client_meter {
    uint64_t term, began_ms;
    struct client_interval {
        uint32_t node, votes, at_node, all, costly;
    } current, past[CLIENT_INTERVALS]; /* newest first */
};

void client_meter_count(struct client_meter *m, enum op op,
                        uint32_t entry_node);

/* Returns the requests of the last twenty seconds of this term. Call it twice a
 * second while leading. `now_ms` is on a monotonic clock. */
struct group_clients client_meter_read(struct client_meter *m, uint64_t term,
                                       uint64_t now_ms);

/* Returns true if the intervals, a bit for each, are more than a burst: they
 * include the oldest and a recent one. There may be pauses between them. */
static inline bool client_meter_lasts(unsigned intervals)
{
    return intervals >> (CLIENT_INTERVALS - 1) && intervals & 7 &&
           __builtin_popcount(intervals) >= 4;
}

#endif
