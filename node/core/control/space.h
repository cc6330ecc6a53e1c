/* space.h - do the nodes have room for the slots that a change would move?
 *
 * An estimate: a group's data is taken to be spread evenly over its slots, and
 * what a node gives away is not counted, because it is freed only later. Moves
 * that are under way count in full. A change that adds nothing to a node is
 * never refused for that node. Pure. */
#ifndef NODE_CORE_CONTROL_SPACE_H
#define NODE_CORE_CONTROL_SPACE_H

#include "node/core/control/planner.h"

struct space_shortage {
    uint32_t node;  /* 0: there is room */
    uint64_t bytes; /* that this node would get */
};

/* `c` is legal for `map`. */
struct space_shortage space_for(const struct map_change *c,
                                const struct cluster_map *map,
                                const struct facts *facts);

#endif
