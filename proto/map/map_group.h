/* map_group.h - the life cycle of data groups in the cluster map.
 *
 *      ADD            SERVES              LEAVE             REMOVE
 *   --------> BORN ----------> SERVING <----------> LEAVING -------->
 *                                        KEEP
 *
 * A new group has a single voter and no slots. Once its other replicas are
 * voters too, it starts serving and receives its share of the slots. A leaving
 * group gives away all its slots, then lingers for some minutes so that clients
 * learn the new owners. Then it is removed from the map and its data is
 * deleted. Ids are never reused, and no two live ids are equal modulo
 * GROUP_COUNT_MAX.
 *
 * While `placing` is set, the controller moves slots to or from a group until
 * it has its share (node/core/control/plan/planner_groups.h). Pure. */
#ifndef PROTO_MAP_MAP_GROUP_H
#define PROTO_MAP_MAP_GROUP_H

#include "proto/map/map_change.h"

/* Default delay before a group without slots is removed. */
#define GROUP_LINGER_MS UINT64_C(300000)
#define GROUP_LINGER_MAX_MS UINT64_C(86400000)

/* The MAP_GROUP_* part of map_change_apply(). Sets `*id` to the group's id, and
 * `*same` if nothing changed.
 *
 * ADD     creates a group with weight `value` (0: default) on `node` (0: the
 *         least loaded). It replaces a nonzero `group`, whose creation failed;
 *         INVALID unless that is BORN. TOO_LARGE at GROUP_COUNT_MAX
 * SERVES  `group` has all its replicas. INVALID if it has none yet
 * WEIGHT  sets the weight of `group` to `value`, which rebalances slots
 * LEAVE   schedules the removal of `group`, `value` ms after its last slot
 *         has left. INVALID if no other group is serving
 * MERGE   LEAVE for the newest groups, until `value` stay; they linger for
 *         `replica` ms. Sets `on_demand`, or they would be added again
 * KEEP    cancels LEAVE; the group gets its share of slots back
 * PLACED  no more slots need to move for `group`, as of time `value` on the
 *         meta group's clock
 * REMOVE  removes `group`. BUSY if it owns slots or is part of a move */
enum status map_group_change(struct cluster_map *map,
                             const struct map_change *c, uint64_t *id,
                             bool *same, const char **why);

/* Counts the data groups that are not being removed. */
unsigned map_groups_staying(const struct cluster_map *map);

/* Returns true once the group's first replica exists and can take requests. */
bool map_group_is_created(const struct map_group *g);

/* Returns true if `g` is being removed and has given away all its slots. */
static inline bool map_group_is_emptied(const struct map_group *g)
{
    return g->state == GROUP_LEAVING && !g->placing;
}

/* Returns the keyspace whose stream keeps an emptied group longest, or NULL if
 * none outlasts `linger_ms`. With a `linger_ms` of 0, streams are ignored. */
const struct map_keyspace *map_stream_outlasting(const struct cluster_map *map,
                                                 uint64_t linger_ms);

/* Computes the owner of each slot after all pending moves. */
void map_owners_after_moves(const struct cluster_map *map, uint32_t *owner);
/* The same once all groups that are being added, removed or reweighted have
 * their shares. The planner may pair the groups differently. */
void map_place_groups(const struct cluster_map *map, uint32_t *wanted);

#endif
