/* map_group.c - see map_group.h. */
#include "proto/map/map_group.h"

#include <stdlib.h>
#include <string.h>

#include "proto/map/map_move.h"
#include "proto/map/slot_balance.h"
#include "proto/op/keyspace.h"

static enum status refuse(enum status status, const char *text,
                          const char **why)
{
    *why = text;
    return status;
}

bool map_group_is_created(const struct map_group *g)
{
    if (g->state != GROUP_BORN)
        return true;
    for (unsigned i = 0; i < g->n_replicas; i++)
        if (g->replicas[i].state != REPLICA_CREATING)
            return true;
    return false;
}

unsigned map_groups_staying(const struct cluster_map *map)
{
    unsigned n = 0;

    for (unsigned i = 1; i < map->n_groups; i++)
        n += map->groups[i].state != GROUP_LEAVING;
    return n;
}

void map_owners_after_moves(const struct cluster_map *map, uint32_t *owner)
{
    memcpy(owner, map->owner, sizeof map->owner);
    for (unsigned i = 0; i < map->n_moves; i++) {
        const struct map_move *m = &map->moves[i];
        unsigned s = 0, last;

        while (!m->cancelled && slot_set_run(&m->slots, s, &s, &last))
            while (s <= last)
                owner[s++] = m->to;
    }
}

void map_place_groups(const struct cluster_map *map, uint32_t *wanted)
{
    struct slot_balance *b = slot_balance_new(map);

    slot_balance_settle(b);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        wanted[s] = b->groups[b->holder[s]].group;
    free(b);
}

/* ---- adding a group ---- */

/* Returns the responsive serving node with the fewest replicas per weight. */
static const struct map_node *least_loaded(const struct cluster_map *map)
{
    const struct map_node *best = NULL;
    uint64_t least = 0;

    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *n = &map->nodes[i];
        uint64_t has = 1;
        if (n->state != NODE_SERVING || n->silent_since)
            continue;
        for (unsigned k = 0; k < map->n_groups; k++)
            has += map_replica_on(&map->groups[k], n->id) != NULL;
        if (!best || has * best->weight < least * n->weight) {
            best = n;
            least = has;
        }
    }
    return best;
}

static bool is_free(const struct cluster_map *map, uint32_t id)
{
    for (unsigned i = 1; i < map->n_groups; i++)
        if (map->groups[i].id % GROUP_COUNT_MAX == id % GROUP_COUNT_MAX)
            return false;
    return true;
}

static void remove_row(struct cluster_map *map, struct map_group *g)
{
    uint32_t group = g->id;
    unsigned left = 0;

    for (unsigned i = 0; i < map->n_purged; i++)
        if (map->purged[i].group != group)
            map->purged[left++] = map->purged[i];
    map->n_purged = left;
    memmove(g, g + 1,
            (size_t)(map->groups + map->n_groups - (g + 1)) * sizeof *g);
    map->n_groups--;
    keyspace_group_gone(map);
}

static enum status add(struct cluster_map *map, const struct map_change *c,
                       struct map_group *failed, uint64_t *id,
                       const char **why)
{
    const struct map_node *n =
        c->node ? map_node_find(map, c->node) : least_loaded(map);
    struct map_group g = {.weight = failed     ? failed->weight
                                    : c->value ? (uint32_t)c->value
                                               : MAP_WEIGHT_USUAL,
                          .wanted = failed ? failed->wanted
                                           : map->groups[1].wanted,
                          .state = GROUP_BORN,
                          .n_replicas = 1};

    if (failed && failed->state != GROUP_BORN)
        return refuse(STATUS_INVALID, "the group may already have slots", why);
    if (!n)
        return refuse(STATUS_NOT_FOUND,
                      "there is no such node, or no node is serving", why);
    if (c->value > MAP_WEIGHT_MAX)
        return refuse(STATUS_INVALID, "the weight must be 1 to 1000", why);
    if (failed)
        remove_row(map, failed);
    else if (map->n_groups > GROUP_COUNT_MAX)
        return refuse(STATUS_TOO_LARGE, "the cluster already has 1024 groups",
                      why);
    while (!is_free(map, map->next_group))
        map->next_group++;
    *id = g.id = map->next_group++;
    g.replicas[0] = (struct map_replica){.id = map->next_replica++,
                                         .node = n->id};
    memcpy(g.replicas[0].directory, n->directory, ID_BYTES);
    map->groups =
        xrealloc(map->groups, (map->n_groups + 1) * sizeof *map->groups);
    map->groups[map->n_groups++] = g;
    return STATUS_OK;
}

/* ---- other changes ---- */

static enum status serves(struct map_group *g, bool *same, const char **why)
{
    if (!map_group_is_created(g))
        return refuse(STATUS_INVALID, "the group has no replica yet", why);
    *same = g->state != GROUP_BORN;
    if (*same)
        return STATUS_OK;
    g->state = GROUP_SERVING;
    g->placing = true;
    return STATUS_OK;
}

static enum status weigh(struct map_group *g, uint64_t weight, bool *same,
                         const char **why)
{
    if (!weight || weight > MAP_WEIGHT_MAX)
        return refuse(STATUS_INVALID, "the weight must be 1 to 1000", why);
    *same = g->weight == weight;
    g->weight = (uint32_t)weight;
    g->placing |= !*same && g->state == GROUP_SERVING;
    return STATUS_OK;
}

static enum status leave(struct cluster_map *map, struct map_group *g,
                         uint64_t linger, bool *same, const char **why)
{
    unsigned others = 0;

    if (linger > GROUP_LINGER_MAX_MS)
        return refuse(STATUS_INVALID,
                      "a removed group can linger for at most one day", why);
    for (unsigned i = 1; i < map->n_groups; i++)
        others += map->groups[i].state == GROUP_SERVING && &map->groups[i] != g;
    if (!others)
        return refuse(STATUS_INVALID, "it is the last serving group", why);
    *same = g->state == GROUP_LEAVING && g->linger_ms == linger;
    g->linger_ms = linger;
    if (g->state == GROUP_LEAVING)
        return STATUS_OK;
    if (!map_group_is_created(g)) {
        remove_row(map, g); /* the group never had data: remove it now */
        return STATUS_OK;
    }
    g->state = GROUP_LEAVING;
    g->placing = true;
    g->empty_since = 0;
    map_moves_cancel(map, 0, g->id);
    return STATUS_OK;
}

/* Returns the newest group that is BORN, or else the newest that serves. */
static struct map_group *next_to_merge(struct cluster_map *map)
{
    struct map_group *found = map->groups;

    for (struct map_group *g = found + 1; g < map->groups + map->n_groups; g++)
        if (g->state == GROUP_BORN || g->state == found->state)
            found = g;
    return found;
}

static enum status merge(struct cluster_map *map, const struct map_change *c,
                         bool *same, const char **why)
{
    enum status st = STATUS_OK;

    if (!c->value || c->value > map_groups_staying(map))
        return refuse(STATUS_INVALID, "the number of groups to keep must be "
                      "from 1 to the number that the cluster has", why);
    *same = map->on_demand;
    /* Only the first call can fail, so a refusal changes nothing. */
    while (!st && map_groups_staying(map) > c->value)
        st = leave(map, next_to_merge(map), c->replica, same, why);
    map->on_demand |= !st;
    return st;
}

static bool is_used(const struct cluster_map *map, uint32_t group)
{
    for (unsigned i = 0; i < map->n_moves; i++)
        if (map->moves[i].from == group || map->moves[i].to == group)
            return true;
    return map_slots_of(map, group) > 0;
}

static enum status keep(struct cluster_map *map, struct map_group *g,
                        bool *same)
{
    *same = g->state != GROUP_LEAVING;
    if (*same)
        return STATUS_OK;
    /* Cancel the removal. A group without slots or moves may never have been
     * ready, so it counts as new (BORN) again. A group in a slot move must
     * serve, because canceling the move may come too late. */
    g->state = is_used(map, g->id) ? GROUP_SERVING : GROUP_BORN;
    g->placing = g->state == GROUP_SERVING;
    g->empty_since = g->linger_ms = 0;
    map_moves_cancel(map, g->id, 0);
    return STATUS_OK;
}

static enum status placed(const struct cluster_map *map, struct map_group *g,
                          uint64_t clock_ms, bool *same, const char **why)
{
    if (g->state == GROUP_LEAVING && is_used(map, g->id))
        return refuse(STATUS_BUSY, "the group still has slots", why);
    *same = !g->placing;
    g->placing = false;
    if (g->state == GROUP_LEAVING && !*same)
        g->empty_since = clock_ms;
    return STATUS_OK;
}

enum status map_group_change(struct cluster_map *map,
                             const struct map_change *c, uint64_t *id,
                             bool *same, const char **why)
{
    const struct map_group *found = map_group_find(map, c->group);
    struct map_group *g =
        found && c->group ? &map->groups[found - map->groups] : NULL;

    if (c->kind == MAP_GROUP_MERGE)
        return merge(map, c, same, why);
    if (c->kind == MAP_GROUP_ADD && !c->group)
        return add(map, c, NULL, id, why);
    if (found && !g)
        return refuse(STATUS_INVALID,
                      "the meta group has no slots and cannot be removed", why);
    if (!g)
        return refuse(STATUS_NOT_FOUND, "there is no such group", why);
    *id = g->id;
    switch (c->kind) {
    case MAP_GROUP_ADD:
        return add(map, c, g, id, why);
    case MAP_GROUP_SERVES:
        return serves(g, same, why);
    case MAP_GROUP_WEIGHT:
        return weigh(g, c->value, same, why);
    case MAP_GROUP_LEAVE:
        return leave(map, g, c->value, same, why);
    case MAP_GROUP_KEEP:
        return keep(map, g, same);
    case MAP_GROUP_PLACED:
        return placed(map, g, c->value, same, why);
    default:
        if (g->state != GROUP_LEAVING || is_used(map, g->id))
            return refuse(STATUS_BUSY, "the group still has slots", why);
        remove_row(map, g);
        return STATUS_OK;
    }
}

const struct map_keyspace *map_stream_outlasting(const struct cluster_map *map,
                                                 uint64_t linger_ms)
{
    const struct map_keyspace *longest = NULL;

    for (unsigned i = 0; linger_ms && i < map->n_keyspaces; i++) {
        const struct map_keyspace *k = &map->keyspaces[i];

        if (k->state == KEYSPACE_ACTIVE &&
            k->stream_ms > (longest ? longest->stream_ms : linger_ms))
            longest = k;
    }
    return longest;
}
