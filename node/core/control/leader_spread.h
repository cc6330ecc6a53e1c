/* leader_spread.h - spreads preferred leaders over the nodes' event loops.
 *
 * Group G runs on loop G modulo the node's number of loops, so it matters which
 * groups a node leads. Placements are compared by the sum of leaders^2 / weight
 * over the nodes, as in balance.h, and then by the sum of leaders^2 over the
 * loops. The second sum leaves out the meta group, which has little work.
 *
 * The next step is the transfer that lowers this cost most. If none does, it is
 * the first of two transfers that lower it together, such as a swap. The step
 * after that is at least as good as the second of the two. So the cost falls at
 * least every other step, and spreading terminates without any state. Pure. */
#ifndef NODE_CORE_CONTROL_LEADER_SPREAD_H
#define NODE_CORE_CONTROL_LEADER_SPREAD_H

#include "node/core/control/plan/balance.h"

/* Returns the replica that should become the preferred leader of `*group`, or
 * NULL if no step helps or no node has several loops. Considers only healthy
 * nodes whose loop count is known, and settled groups that are not held. */
const struct map_replica *leader_spread_next(const struct balance *p,
                                             uint32_t *group);

#endif
