/* planner_groups.h - what groups that come, go or weigh something else want
 * next.
 *
 * A part of planner_next(): the leader of the meta group looks after each group
 * until it is as the map says.
 *   1. A new group whose first replica cannot be made, or that loses its
 *      majority before it serves, is created again under another id: nothing
 *      was in it.
 *   2. Who has as many voters as the cluster has room for SERVES.
 *   3. Slots go to or from a group while `placing` is set: slot_balance() says
 *      which, and those between two groups of which that is not said stay. Few
 *      moves are begun ahead, as a group takes part in one at a time. Who
 *      serves waits for those that are being born: no slot moves twice.
 *   4. A leaving one that is empty goes when its time is over, or when it has
 *      lost its majority.
 *
 * It ends: each move brings a group nearer to its share, or a leaving one
 * nearer to none. Pure. */
#ifndef NODE_CORE_CONTROL_PLANNER_GROUPS_H
#define NODE_CORE_CONTROL_PLANNER_GROUPS_H

#include "node/core/control/balance.h"

/* CHANGE, or WAIT for what is under way (others need not), or DONE. */
struct plan planner_groups_next(const struct balance *p);

#endif
