/* leader_chain.h - finds leader transfers that help only together.
 *
 * In a chain, each node that receives a leadership passes on another one. Only
 * the first and the last node change their number of leaders, and none does if
 * they are the same. The controller proposes a whole chain at once.
 *
 * A chain for load never makes the counts of leaders less even, by node or by
 * event loop (leader_spread.h). Balancing by counts thus has nothing to undo,
 * even after the load has ended or the meta group has a new leader.
 *
 * Pure. */
#ifndef NODE_CORE_CONTROL_LEADERS_LEADER_CHAIN_H
#define NODE_CORE_CONTROL_LEADERS_LEADER_CHAIN_H

#include "node/core/control/plan/balance.h"

enum {
    LOAD_LIGHT = 500, /* a node with fewer requests a second is never busy */
    LOAD_NOTICE_MS = 10000, /* PLAN_LOAD must persist before it is proposed */
};

/* Returns a chain that lowers the cost of leader_spread.h. If `any` is set, it
 * may include held groups (leader_holds.h), but only to even out the nodes. */
struct plan leader_chain_for_counts(const struct balance *p, bool any);

/* Returns a chain that relieves a node whose load is 25% above its share. Every
 * node in the chain ends clearly below that node's present load per weight. */
struct plan leader_chain_for_load(const struct balance *p);

#endif
