/* map_zones.c - see map_zones.h. */
#include "proto/map/map_zones.h"

#include <string.h>

static unsigned occurrences(const char *const *zones, unsigned n,
                            const char *zone)
{
    unsigned count = 0;

    for (unsigned i = 0; i < n; i++)
        count += !strcmp(zones[i], zone);
    return count;
}

unsigned map_meta_voters(const struct cluster_map *map)
{
    const char *voters[5] = {0}; /* each voter's zone; at most two per zone */
    unsigned n = 0, nodes = 0, zones = 0;

    for (unsigned i = 0; i < map->n_nodes && n < 5; i++) {
        unsigned there = occurrences(voters, n, map->nodes[i].zone);
        if (map->nodes[i].state == NODE_LEAVING)
            continue;
        nodes++;
        zones += !there;
        if (there < 2)
            voters[n++] = map->nodes[i].zone;
    }
    if (n < 5 && zones >= 3)
        return 3;
    return nodes >= 5 ? 5 : 3;
}

bool map_has_zones(const struct cluster_map *map)
{
    for (unsigned i = 1; i < map->n_nodes; i++)
        if (strcmp(map->nodes[i].zone, map->nodes[0].zone) != 0)
            return true;
    return false;
}

const char *map_critical_zone(const struct cluster_map *map,
                              const struct map_group *g)
{
    const char *voters[REPLICA_ROWS_MAX];
    enum replica_state ignored = REPLICA_LEAVING;
    unsigned n = 0;

    if (g->state == GROUP_BORN || !map_has_zones(map))
        return NULL;
    /* Count a moving replica in its old zone until its replacement is a
     * voter. */
    for (unsigned i = 0; i < g->n_replicas; i++)
        if (g->replicas[i].state == REPLICA_CREATING)
            ignored = REPLICA_CREATING;
    for (unsigned i = 0; i < g->n_replicas; i++)
        if (g->replicas[i].state != ignored)
            voters[n++] = map_node_find(map, g->replicas[i].node)->zone;
    for (unsigned i = 0; i < n; i++)
        if (2 * occurrences(voters, n, voters[i]) >= n)
            return voters[i];
    return NULL;
}
