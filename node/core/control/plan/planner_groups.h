/* planner_groups.h - plans the next step for groups that are being added,
 * removed or reweighted.
 *
 * This is part of planner_next(). The meta group's leader drives each group
 * until it matches the map:
 *
 *   1. A new group is recreated under another ID if its first replica cannot
 *      be created, or if it loses its majority before it serves. It held no
 *      data.
 *   2. A group SERVES once it has as many voters as the cluster has room for.
 *   3. Slots move to or from a group while its `placing` is set.
 *      slot_balance.h selects them. No slots move between two groups without
 *      that flag. Few moves are started in advance, because a group takes part
 *      in one at a time. Serving groups wait for groups that are being
 *      created, so that no slot moves twice. No move begins unless its
 *      target's nodes have room for it (space.h).
 *   4. A leaving group that is empty is removed when its waiting time ends, or
 *      when it has lost its majority.
 *   5. While the map is `compacting`, slots move until each group has one arc.
 *      No moves are queued, and none fills a group beyond slot_balance_room().
 *
 * This terminates: each move brings a group closer to its share, which is zero
 * for a leaving group. Pure. */
#ifndef NODE_CORE_CONTROL_PLAN_PLANNER_GROUPS_H
#define NODE_CORE_CONTROL_PLAN_PLANNER_GROUPS_H

#include "node/core/control/plan/balance.h"
#include "proto/codec/plan_reply.h"

/* Returns the next step. PLAN_WAIT does not block the planner's other work. */
struct plan planner_groups_next(const struct balance *p);

/* Adds a line about a compaction, if one is under way. */
void planner_groups_describe(const struct cluster_map *map,
                             struct plan_reply *out);

#endif
