/* map_recover.h - map changes that recover a group after the permanent loss of
 * its majority.
 *
 * Each step is a separate change, so an interrupted recovery can be resumed:
 *   MAP_NODE_LOST    the node is LEAVING, and its peers reject it
 *   MAP_GROUP_SEAL   the group's replicas stop, which freezes their state
 *   MAP_GROUP_ALONE  one replica continues as the only member, under a new id.
 *                    Its row keeps the old id, so that its node finds the data
 *   MAP_GROUP_SLOTS  assigns slots to the group, after all groups have reported
 *                    their claims (claims.h)
 *   MAP_GROUP_SETTLE lets the group serve, once every slot has an owner
 *   MAP_GROUP_DROP   removes a sealed group without surviving data, once other
 *                    groups own its slots
 *
 * A group serves again when its log contains the number `settle`. After that
 * entry, its versions exceed all earlier ones and its slots match the map.
 * Sealing a data group ends all slot moves, and none begins until all groups
 * have settled: any group may gain or lose slots, and settling discards a
 * group's move state. The claims decide the owners of the slots that were
 * moving.
 *
 * If the meta group itself has lost its majority, no log can record these
 * changes. A new map is then derived from the newest surviving map and sent to
 * all nodes. Its epoch and id counters exceed any that the lost nodes may have
 * seen (map_recover_leap()). Pure. */
#ifndef PROTO_MAP_MAP_RECOVER_H
#define PROTO_MAP_MAP_RECOVER_H

#include "proto/map/map_change.h"

#define MAP_LEAP (UINT64_C(1) << 32) /* epochs skipped by a recovery */
#define VERSION_LEAP (UINT64_C(1) << 40) /* versions skipped by one */

/* The part of map_change_apply() for MAP_NODE_LOST to MAP_RECOVER_LAST. Sets
 * `*same` if nothing changed. */
enum status map_recover_change(struct cluster_map *map,
                               const struct map_change *c, uint64_t *id,
                               bool *same, const char **why);

/* Returns true while the slot ownership of any data group is unresolved. */
bool map_is_recovering(const struct cluster_map *map);

/* Returns the highest version to which a finished recovery has made a group
 * jump, or 0. A survivor may have lost the entry with that jump. */
uint64_t map_recover_floor(const struct cluster_map *map);

/* Advances the epoch and id counters past those of any map that was lost. */
void map_recover_leap(struct cluster_map *map);

#endif
