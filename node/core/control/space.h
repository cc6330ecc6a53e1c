/* space.h - checks that nodes have room for the slots that a change would move.
 *
 * This is an estimate. Large slots have their reported sizes, and the rest of a
 * group's data is spread evenly over its slots. Data that leaves a node is not
 * subtracted, because it is freed only later. Running moves count in full. A
 * node to which the change adds nothing never causes a refusal. Pure. */
#ifndef NODE_CORE_CONTROL_SPACE_H
#define NODE_CORE_CONTROL_SPACE_H

#include "node/core/control/plan/planner.h"
#include "proto/map/slot_balance.h"

struct space_shortage {
    uint32_t node;  /* 0 if all nodes have room */
    uint64_t bytes; /* how much `node` would receive */
};

/* Returns the first node without room for `c`, which must be legal for
 * `map`. */
struct space_shortage space_for(const struct map_change *c,
                                const struct cluster_map *map,
                                const struct facts *facts);

/* Like slot_balance_new(), with the reported sizes of large slots. */
struct slot_balance *space_slots(const struct cluster_map *map,
                                 const struct facts *facts);

/* Returns the size of a group without its large slots. */
uint64_t space_spread_bytes(const struct group_facts *f);

/* Returns a node without room for `move` and the moves in the map. `b` is from
 * space_slots(). Nodes that report no space at all count only if `strict`. */
struct space_shortage space_for_move(const struct map_change *move,
                                     const struct slot_balance *b,
                                     const struct cluster_map *map,
                                     const struct facts *facts, bool strict);

#endif
