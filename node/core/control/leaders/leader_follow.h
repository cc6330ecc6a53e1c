/* leader_follow.h - puts leaders on the node that their clients use.
 *
 * Placements of leaders are compared by four terms, in this order: the groups
 * that are led away from their clients, the counts by node, the counts by event
 * loop (leader_spread.h), and the load (leader_chain.h). No step worsens an
 * earlier term, so none is undone by another.
 *
 * The first term is kept in the map, as LEADER_FOR_CLIENTS, so it outlasts idle
 * times and elections. A group gets that mark when nine tenths of its requests
 * enter at one voter (client_meter.h), and loses it below two thirds. A quiet
 * group is judged by the requests of the whole cluster. A node with less than
 * three quarters of another voter's weight gets no mark. Pure. */
#ifndef NODE_CORE_CONTROL_LEADERS_LEADER_FOLLOW_H
#define NODE_CORE_CONTROL_LEADERS_LEADER_FOLLOW_H

#include "node/core/control/plan/balance.h"
#include "proto/codec/plan_reply.h"

/* Returns a chain that sets or clears the marks of some groups, or
 * PLAN_DONE. */
struct plan leader_follow_next(const struct balance *p);

/* Returns true if the group's clients use its leader's node, which would gain
 * nothing by forwarding their requests. */
bool leader_follow_binds(const struct group_facts *f);

/* Sets `out->leaders` if leaders follow their clients, or are kept from it. */
void leader_follow_describe(const struct balance *p, struct plan_reply *out);

#endif
