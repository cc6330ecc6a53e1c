/* map_recover.h - groups that have lost their majority for ever, as the cluster
 * map has them.
 *
 * A change each, so that whoever stops in between goes on with the same:
 *   MAP_NODE_LOST    nobody lets the node in any more; it is LEAVING
 *   MAP_GROUP_SEAL   the group's replicas take no part from now on: what they
 *                    have does not change any more
 *   MAP_GROUP_ALONE  one of them goes on: under a new id, as the only one. Its
 *                    row names what it was, so that its node knows whose data
 *                    it takes over. The others are no part of the group
 *
 *   MAP_GROUP_SLOTS  the slots that are the group's, when all groups have said
 *                    what they have (claims.h)
 *   MAP_GROUP_SETTLE it may serve them; said when all slots have their group
 *   MAP_GROUP_DROP   a sealed group of which nothing is left leaves the map,
 *                    when others have its slots
 *
 * It serves when its log has the number `settle`: behind that entry versions
 * are beyond all that were ever given, and its slots are those of the map.
 * All moves of slots are over when a data group is sealed, and none begins
 * until all have settled: any group may get or lose slots, and who settles
 * forgets its half of a move. What comes of them is decided with the others.
 *
 * While the meta group itself has lost its majority there is no log that such a
 * change could stand in. Then a map is made of the youngest that is left, and
 * given to all nodes. Its epoch, and the numbers that it gives, are beyond all
 * that the lost ones may have seen (map_recover_leap()). Pure. */
#ifndef PROTO_MAP_MAP_RECOVER_H
#define PROTO_MAP_MAP_RECOVER_H

#include "proto/map/map_change.h"

#define MAP_LEAP (UINT64_C(1) << 32) /* of the epoch */

/* MAP_NODE_LOST to MAP_RECOVER_LAST: a part of map_change_apply().
 * `*same`: it was so already. */
MUST_CHECK enum status map_recover_change(struct cluster_map *map,
                                          const struct map_change *c,
                                          uint64_t *id, bool *same,
                                          const char **why);

/* Is it not known of some data group which slots are its own? */
bool map_is_recovering(const struct cluster_map *map);

/* This map shall be younger than any that was made. */
void map_recover_leap(struct cluster_map *map);

#endif
