/* safety_check.h - rejects an operator's change to a node or replica if the
 * live nodes and their free space cannot support it.
 *
 *   remove a node   Each of its groups must have a majority, because only a
 *                   leader can remove a replica. A named replacement must be
 *                   able to take the node's replicas.
 *   drain a node    Each of its groups must have a majority without it.
 *   auto-replace    The same, and no node has heard from it for FACTS_OLD_MS.
 *   move a replica  Its group must have a majority, other replicas and no
 *                   change in progress. The target must be able to take it.
 *
 * A `forced` change always passes, as does a removal or move that is already in
 * the map. Pure. */
#ifndef NODE_CORE_CONTROL_SAFETY_CHECK_H
#define NODE_CORE_CONTROL_SAFETY_CHECK_H

#include "node/core/control/plan/planner.h"

struct safety_check {
    enum status status; /* OK, DENIED, or BUSY if a retry may succeed */
    char text[320];     /* the cause and a remedy */
};

/* Checks `c`, which must be legal for `map` (map_change_apply()). */
struct safety_check safety_check_change(const struct map_change *c,
                                        const struct cluster_map *map,
                                        const struct facts *facts,
                                        uint64_t clock_ms);

/* Fails, with an explanation, if `g` has no majority or no leader. */
struct safety_check safety_check_leaderless(const struct map_group *g,
                                            const struct cluster_map *map,
                                            const struct facts *facts,
                                            uint64_t clock_ms);

#endif
