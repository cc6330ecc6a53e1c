/* auto_groups.h - adds groups as a cluster gains nodes, data or load.
 *
 * A cluster should have at least the groups that its nodes would be founded
 * with. It also multiplies its groups when the median one exceeds
 * cluster_map.group_bytes. The median ignores a few groups that are large
 * because of one hash tag or database, which more groups would not divide.
 *
 * With cluster_map.on_demand, nodes are no reason. Instead, the groups double
 * while that would relieve a leader (demand_meter.h), up to one per thread.
 * They also spread to unused nodes before the data fills the others' disks.
 *
 * All missing groups are added before any slot moves, and before replicas are
 * balanced: empty replicas fill the new nodes, so most data is copied only
 * once. Groups are never removed automatically. Pure. */
#ifndef NODE_CORE_CONTROL_AUTO_GROUPS_H
#define NODE_CORE_CONTROL_AUTO_GROUPS_H

#include "node/core/control/plan/balance.h"
#include "proto/codec/plan_reply.h"

/* Returns a MAP_GROUP_ADD or a reason to wait. Sets `*fills` if new groups are
 * about to fill the emptiest nodes, so no replica should be moved there. */
struct plan auto_groups_next(const struct balance *p, bool *fills);

/* Explains why groups are missing: as a line, or as advice if automatic groups
 * are off. With groups on demand, the advice also says why none are. */
void auto_groups_describe(const struct balance *p, struct plan_reply *out);

/* Returns true if the data or the measured load would soon undo a merge into
 * `groups` groups. */
bool auto_groups_would_split(const struct cluster_map *map,
                             const struct facts *facts, uint64_t groups);

#endif
