/* succession.c - see succession.h. */
#include "node/core/control/succession.h"

#include "node/core/control/plan/balance.h"

/* Returns the last node in the chain of replacements for `n`, or 0 if there is
 * none. That node may have been removed from the map. */
static uint32_t last_replacement(const struct cluster_map *map,
                                 const struct map_node *n)
{
    uint32_t heir = 0;

    /* The loop is bounded because forced replacements can form a cycle. */
    for (unsigned i = 0; n && n->heir && i < map->n_nodes; i++) {
        heir = n->heir;
        n = map_node_find(map, heir);
    }
    return heir;
}

bool succession_shorten(const struct cluster_map *map, struct map_change *out)
{
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *n = &map->nodes[i];
        const struct map_node *last =
            map_node_find(map, last_replacement(map, n));
        if (!last || last->heir || last->id == n->heir)
            continue;
        *out = (struct map_change){.kind = MAP_NODE_STATE, .node = n->id,
                                   .value = NODE_LEAVING, .heir = last->id,
                                   .epoch = map->epoch};
        return true;
    }
    return false;
}

static bool replaces(const struct cluster_map *map, uint32_t node,
                     const struct map_node *former)
{
    uint32_t heir = last_replacement(map, former);

    /* If the chain of replacements ends at a node that is no longer in the map,
     * accept any node that joined after it. An earlier release may have removed
     * that node from the middle of the chain. */
    return heir == node || (heir && heir < node && !map_node_find(map, heir));
}

/* Returns true if `g` is so short of replicas that every node must hold one. */
static bool needs_every_node(const struct cluster_map *map,
                             const struct map_group *g)
{
    unsigned holders = 0, others = 0, wanted = balance_wanted(map, g);

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct map_node *n = map_node_find(map, g->replicas[i].node);
        holders += g->replicas[i].state != REPLICA_LEAVING &&
                   !(n->state == NODE_LEAVING && n->silent_since);
    }
    if (g->state != GROUP_SERVING || holders >= wanted)
        return false;
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *n = &map->nodes[i];
        others += n->state == NODE_SERVING && !n->silent_since &&
                  !map_replica_on(g, n->id);
    }
    /* Three nodes are needed, because a group of one never grows to just
     * two. */
    return holders + others >= 3 && holders + others <= wanted;
}

const char *succession_pending(const struct cluster_map *map,
                               const struct map_group *g, uint32_t node)
{
    const struct map_node *self = map_node_find(map, node);
    bool holds = map_replica_on(g, node) != NULL;

    /* The node is not ready while the node that it replaces has a replica. That
     * includes a leaving replica, which may still vote. */
    for (unsigned i = 0; i < g->n_replicas; i++)
        if (replaces(map, node, map_node_find(map, g->replicas[i].node)))
            return holds ? "still has a replica on the replaced node"
                         : "has not moved here from the replaced node yet";
    /* Wait for a replica that the group must place here. */
    if (!holds && self && self->state == NODE_SERVING &&
        needs_every_node(map, g))
        return "has too few replicas, and none here yet";
    return NULL;
}
