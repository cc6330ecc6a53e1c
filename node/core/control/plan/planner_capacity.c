/* planner_capacity.c - checks whether the other nodes can hold the replicas of
 * one node. */
#include "node/core/control/plan/balance.h"
#include "node/core/control/plan/planner.h"
#include "proto/base/sorted.h"

/* The cluster without the node, and each other node's remaining space as
 * replicas are assigned to it. */
struct others {
    const struct cluster_map *map;
    const struct facts *facts;
    uint64_t free_bytes[NODE_COUNT_MAX]; /* UINT64_MAX: unknown */
};

static void load_free_space(struct others *o)
{
    for (unsigned i = 0; i < o->map->n_nodes; i++) {
        const struct node_facts *f =
            SORTED_FIND(o->facts->nodes, o->facts->n_nodes, node,
                        o->map->nodes[i].id);
        o->free_bytes[i] = f ? f->free_bytes : UINT64_MAX;
    }
}

/* Returns the `free_bytes` element of the reachable node with the most space
 * that could take a replica of `g`, or NULL if there is none. */
static uint64_t *roomiest(struct others *o, const struct map_group *g)
{
    uint64_t *best = NULL;

    for (unsigned i = 0; i < o->map->n_nodes; i++) {
        const struct map_node *n = &o->map->nodes[i];
        const struct map_replica *r = map_replica_on(g, n->id);
        if (n->state != NODE_LEAVING && !n->silent_since &&
            (!r || r->state == REPLICA_LEAVING) &&
            (!best || o->free_bytes[i] > *best))
            best = &o->free_bytes[i];
    }
    return best;
}

/* Returns the group's size, or 0 if its leader has not reported it. */
static uint64_t bytes_of(const struct others *o, const struct map_group *g)
{
    const struct group_facts *f =
        SORTED_FIND(o->facts->groups, o->facts->n_groups, group, g->id);

    return f ? f->bytes : 0;
}

enum fit { FITS, NO_NODE, NO_SPACE };

/* Assigns a replica of `g` to another node, unless the group has a surplus. */
static enum fit hand_over(struct others *o, const struct map_group *g)
{
    uint64_t bytes = bytes_of(o, g);
    uint64_t *room;

    if (balance_staying(g) > balance_wanted(o->map, g))
        return FITS;
    room = roomiest(o, g);
    if (!room)
        return NO_NODE;
    if (!balance_suffices(*room, bytes))
        return NO_SPACE;
    if (*room != UINT64_MAX)
        *room -= bytes;
    return FITS;
}

/* Reserves space for the replicas of nodes that are already leaving. */
static void hand_over_others(struct others *o, uint32_t node)
{
    for (unsigned i = 0; i < o->map->n_groups; i++) {
        const struct map_group *g = &o->map->groups[i];
        for (unsigned k = 0; k < g->n_replicas; k++) {
            const struct map_replica *r = &g->replicas[k];
            if (r->node != node && r->state != REPLICA_LEAVING &&
                map_node_find(o->map, r->node)->state == NODE_LEAVING)
                hand_over(o, g);
        }
    }
}

/* Returns true if `node` has a replica of `g` that is not leaving yet. */
static bool has_staying_replica(const struct map_group *g, uint32_t node)
{
    for (unsigned i = 0; i < g->n_replicas; i++)
        if (g->replicas[i].node == node &&
            g->replicas[i].state != REPLICA_LEAVING)
            return true;
    return false;
}

static void find_shortage(struct others *o, uint32_t node,
                          struct plan_shortage *out)
{
    for (unsigned i = 0; i < o->map->n_groups; i++) {
        const struct map_group *g = &o->map->groups[i];
        unsigned wanted = balance_wanted(o->map, g);
        unsigned need = MAX_OF(MIN_OF(wanted, balance_staying(g)), 2u);
        enum fit fit = FITS;
        if (!has_staying_replica(g, node))
            continue;
        if (wanted < 2 || out->nodes + out->silent < need)
            fit = NO_NODE;
        else
            fit = hand_over(o, g);
        if (fit == FITS || out->groups++)
            continue;
        out->group = g->id;
        out->wanted = need;
        if (fit == NO_SPACE)
            /* At least 1 even for an empty group, because 0 would mean that
             * space is not the problem. */
            out->bytes = MAX_OF(bytes_of(o, g), 1u);
    }
}

enum status planner_can_spare(const struct cluster_map *map,
                              const struct facts *facts, uint32_t node,
                              struct plan_shortage *out)
{
    const struct map_node *self = map_node_find(map, node);
    struct cluster_map *after;
    struct others o = {.facts = facts};

    *out = (struct plan_shortage){0};
    if (self && self->state == NODE_LEAVING)
        return STATUS_OK; /* a repeated request succeeds again */
    o.map = after = map_copy(map);
    for (unsigned i = 0; i < after->n_nodes; i++) {
        struct map_node *n = &after->nodes[i];
        if (n->id == node)
            n->state = NODE_LEAVING;
        out->nodes += n->state != NODE_LEAVING && !n->silent_since;
        out->silent += n->state != NODE_LEAVING && n->silent_since;
    }
    load_free_space(&o);
    hand_over_others(&o, node);
    find_shortage(&o, node, out);
    map_free(after);
    return out->groups ? STATUS_DENIED : STATUS_OK;
}
