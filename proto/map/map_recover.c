/* map_recover.c - see map_recover.h. */
#include "proto/map/map_recover.h"

#include <string.h>

#include "proto/map/map_group.h"
#include "proto/old_levels.h"

enum {
    NUMBERS = 1 << 20,     /* replica and move ids that a recovery skips */
    NODES = 16,            /* node ids skipped */
    GROUPS = 64,           /* group ids skipped, unless they are automatic */
    KEYSPACES = 64,        /* ids skipped in each range of keyspace ids */
};

static enum status refuse(enum status status, const char *text,
                          const char **why)
{
    *why = text;
    return status;
}

static enum status mark_lost(struct cluster_map *map, uint32_t node, bool *same,
                             const char **why)
{
    const struct map_node *found = map_node_find(map, node);
    struct map_node *n = found ? &map->nodes[found - map->nodes] : NULL;

    if (!n)
        return refuse(STATUS_NOT_FOUND, "there is no such node", why);
    *same = n->lost;
    n->lost = true;
    n->state = NODE_LEAVING;
    return STATUS_OK;
}

bool map_is_recovering(const struct cluster_map *map)
{
    for (unsigned i = 1; i < map->n_groups; i++)
        if (map->groups[i].sealed || map->groups[i].settle == UINT64_MAX)
            return true;
    return false;
}

static enum status drop(struct cluster_map *map, struct map_group *g,
                        uint64_t *id, bool *same, const char **why)
{
    const struct map_change remove = {.kind = MAP_GROUP_REMOVE, .group = g->id};

    if (!g->sealed || map_slots_of(map, g->id))
        return refuse(STATUS_INVALID, "the group is not sealed, or has slots",
                      why);
    g->state = GROUP_LEAVING;
    return map_group_change(map, &remove, id, same, why);
}

static void assign_slots(struct cluster_map *map, struct map_group *g,
                         const struct slot_set *slots, bool *same)
{
    *same = true;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        if (!slot_set_has(slots, s) || map->owner[s] == g->id)
            continue;
        map->owner[s] = g->id;
        *same = false;
    }
    if (*same || g->state == GROUP_SERVING)
        return;
    /* A new or leaving group turns out to own slots, because the map was
     * outdated. Have its slots rebalanced, and let a new group serve. */
    g->placing = true;
    if (g->state == GROUP_BORN)
        g->state = GROUP_SERVING;
}

static enum status continue_alone(struct cluster_map *map, struct map_group *g,
                                  uint64_t replica, uint64_t *id, bool *same,
                                  const char **why)
{
    const struct map_replica *row = map_replica_find(g, replica);

    *same = g->n_replicas == 1 && g->replicas[0].was == replica;
    if (*same) {
        *id = g->replicas[0].id;
        return STATUS_OK;
    }
    if (!g->sealed)
        return refuse(STATUS_INVALID, "the group is not sealed", why);
    if (!row)
        return refuse(STATUS_NOT_FOUND, "the group has no such replica", why);
    g->replicas[0] = *row;
    g->replicas[0].was = replica;
    g->replicas[0].id = *id = map->next_replica++;
    g->replicas[0].state = REPLICA_ACTIVE;
    g->n_replicas = 1;
    g->sealed = false;
    g->settle = g->id ? UINT64_MAX : 0;
    return STATUS_OK;
}

enum status map_recover_change(struct cluster_map *map,
                               const struct map_change *c, uint64_t *id,
                               bool *same, const char **why)
{
    const struct map_group *found = map_group_find(map, c->group);
    struct map_group *g = found ? &map->groups[found - map->groups] : NULL;
    unsigned kind = c->kind;
    enum status rv = STATUS_OK;

    if (kind == MAP_NODE_LOST)
        return mark_lost(map, c->node, same, why);
    if (!g)
        return refuse(STATUS_NOT_FOUND, "there is no such group", why);
    if (!g->id && kind > MAP_GROUP_ALONE)
        return refuse(STATUS_INVALID, "the meta group has no slots", why);
    if (kind == MAP_GROUP_DROP)
        return drop(map, g, id, same, why);
    if (kind == MAP_GROUP_SEAL) {
        *same = g->sealed;
        g->sealed = true;
        if (!*same)
            map->recovered = map->epoch + 1;
        if (g->id)
            map->n_moves = 0;
    } else if (kind == MAP_GROUP_SLOTS) {
        assign_slots(map, g, &c->slots, same);
        return STATUS_OK; /* same replicas, so leave g->changed alone */
    } else if (kind == MAP_GROUP_SETTLE) {
        g->settle = map->next_move++;
        g->floor = c->value;
        return STATUS_OK;
    } else {
        rv = continue_alone(map, g, c->replica, id, same, why);
        if (!rv && !*same)
            g->floor = c->value;
    }
    if (!rv && !*same)
        g->changed = map->epoch + 1;
    return rv;
}

uint64_t map_recover_floor(const struct cluster_map *map)
{
    uint64_t floor = 0;

    for (unsigned i = 1; i < map->n_groups; i++)
        if (map->groups[i].settle && map->groups[i].settle != UINT64_MAX)
            floor = MAX_OF(floor, map->groups[i].floor + VERSION_LEAP);
    return floor;
}

void map_recover_leap(struct cluster_map *map)
{
    map->epoch += MAP_LEAP;
    map->next_replica += NUMBERS;
    map->next_move += NUMBERS;
    map->next_node += NODES;
    map->next_group += map->group_bytes ? GROUP_COUNT_MAX : GROUPS;
    map->next_keyspace += KEYSPACES + KEYSPACE_CHOICES; /* see spread_id() */
    if (map->next_together)
        map->next_together += KEYSPACES;
    map->level = MAX_OF(map->level, (uint32_t)LEVEL_OF_RECOVERY);
}
