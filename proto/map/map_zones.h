/* map_zones.h - what the nodes' zones mean for a group's majority.
 *
 * Nodes without a zone count as one zone, whose name is empty. Pure. */
#ifndef PROTO_MAP_MAP_ZONES_H
#define PROTO_MAP_MAP_ZONES_H

#include "proto/map/map.h"

/* Returns the meta group's target number of voters: 5 if at least five nodes
 * stay, otherwise 3. It is also 3 if three voters can survive the loss of any
 * zone and five cannot. */
unsigned map_meta_voters(const struct cluster_map *map);

/* A zone whose loss would leave the group without a majority; borrowed from
 * the map. NULL if there is none, if the group is still being created, or if
 * all nodes are in one zone. */
const char *map_critical_zone(const struct cluster_map *map,
                              const struct map_group *g);

/* Returns true if the nodes span more than one zone. */
bool map_has_zones(const struct cluster_map *map);

#endif
