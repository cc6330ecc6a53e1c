/* safety_check.h - what speaks against an operator's change of a node or of a
 * replica, by who is alive and who has room.
 *
 *   a node is removed  each of its groups has a majority: only a leader can
 *                      take a replica out. A named heir can take what it has
 *   a node is drained  each of its groups has a majority without it
 *   a replica moves    its group has a majority, other replicas and no change
 *                      under way, and the node that gets it can take it
 *
 * A change that is `forced` meets no objection; nor does a removal or a move
 * that the map has already. Pure. */
#ifndef NODE_CORE_CONTROL_SAFETY_CHECK_H
#define NODE_CORE_CONTROL_SAFETY_CHECK_H

#include "node/core/control/planner.h"

struct safety_check {
    enum status status; /* OK: none. DENIED; BUSY: it may pass in a moment */
    char text[320];     /* the cause, and what would help */
};

/* `c` is legal for `map` (map_change_apply()). */
struct safety_check safety_check_to(const struct map_change *c,
                              const struct cluster_map *map,
                              const struct facts *facts, uint64_t clock_ms);

/* Why `g` cannot change just now: it has no majority, or no leader. */
struct safety_check safety_check_leaderless(const struct map_group *g,
                                      const struct cluster_map *map,
                                      const struct facts *facts,
                                      uint64_t clock_ms);

#endif
