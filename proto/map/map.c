/* map.c - the cluster map as a value: copy, check, look up, small changes. */
#include "proto/map/map.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/sorted.h"
#include "proto/codec/codec.h"
#include "proto/levels.h"
#include "proto/map/map_move.h"
#include "proto/old_levels.h"
#include "proto/slot.h"

static void *copy_of(const void *data, size_t n, size_t size)
{
    void *p = xcalloc(n, size);

    if (n)
        memcpy(p, data, n * size);
    return p;
}

/* ---- keyspaces by name ---- */

struct named {
    const char *name;
    uint32_t place;
};

static int by_name(const void *x, const void *y)
{
    const struct named *a = x, *b = y;

    return strcmp(a->name, b->name);
}

static void sort_names(struct cluster_map *m)
{
    struct named *v = xcalloc(m->n_keyspaces + 1, sizeof *v);
    unsigned n = 0;

    for (unsigned i = 0; i < m->n_keyspaces; i++)
        if (m->keyspaces[i].state == KEYSPACE_ACTIVE)
            v[n++] = (struct named){m->keyspaces[i].name, i};
    qsort(v, n, sizeof *v, by_name);
    m->names = xmalloc((n + 1) * sizeof *m->names);
    m->n_names = n;
    for (unsigned i = 0; i < n; i++)
        m->names[i] = v[i].place;
    free(v);
}

void map_names_forget(struct cluster_map *map)
{
    free(map->names);
    map->names = NULL;
}

static const struct map_keyspace *find_name(const struct cluster_map *map,
                                            struct slice name)
{
    unsigned lo = 0, hi = map->n_names;

    while (lo < hi) {
        unsigned mid = lo + (hi - lo) / 2;
        int order = slice_compare(
            slice_str(map->keyspaces[map->names[mid]].name), name);
        if (!order)
            return &map->keyspaces[map->names[mid]];
        if (order < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    return NULL;
}

/* ---- life ---- */

struct cluster_map *map_copy(const struct cluster_map *map)
{
    struct cluster_map *m = xmalloc(sizeof *m);

    *m = *map;
    m->nodes = copy_of(map->nodes, map->n_nodes, sizeof *m->nodes);
    m->groups = copy_of(map->groups, map->n_groups, sizeof *m->groups);
    m->keyspaces =
        copy_of(map->keyspaces, map->n_keyspaces, sizeof *m->keyspaces);
    m->purged = copy_of(map->purged, map->n_purged, sizeof *m->purged);
    m->moves = copy_of(map->moves, map->n_moves, sizeof *m->moves);
    sort_names(m);
    return m;
}

void map_free(struct cluster_map *map)
{
    if (!map)
        return;
    free(map->nodes);
    free(map->groups);
    free(map->keyspaces);
    free(map->purged);
    free(map->moves);
    free(map->names);
    free(map);
}

/* ---- check: each part gives NULL or what is wrong ---- */

static const char *check_nodes(const struct cluster_map *m)
{
    if (!m->n_nodes || m->n_nodes > NODE_COUNT_MAX)
        return "the number of nodes is out of range";
    for (unsigned i = 0; i < m->n_nodes; i++) {
        const struct map_node *a = &m->nodes[i];
        if (!a->id || (i && a->id <= m->nodes[i - 1].id))
            return "node ids are zero, duplicated or not sorted";
        if (a->id >= m->next_node)
            return "a node id is out of range";
        if (a->weight < 1 || a->weight > 1000 || a->state > NODE_LEAVING)
            return "a node's weight or state is out of range";
        if (!a->client_address[0] || !a->peer_address[0])
            return "a node has no address";
        for (unsigned j = 0; j < i; j++) {
            const struct map_node *b = &m->nodes[j];
            if (!memcmp(a->directory, b->directory, ID_BYTES))
                return "two nodes have the same data directory";
            if (!strcmp(a->client_address, b->client_address) ||
                !strcmp(a->peer_address, b->peer_address))
                return "two nodes have the same address";
        }
    }
    return NULL;
}

static const char *check_group(const struct cluster_map *m,
                               const struct map_group *g)
{
    unsigned stay = 0;

    if (!g->n_replicas || g->n_replicas > REPLICA_ROWS_MAX || !g->wanted ||
        g->wanted > REPLICA_COUNT_MAX)
        return "a group's number of replicas is out of range";
    if (g->weight < 1 || g->weight > 1000)
        return "a group's weight is out of range";
    if (g->state > GROUP_LEAVING || g->id >= m->next_group)
        return "a group's state or id is out of range";
    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct map_replica *r = &g->replicas[i];
        if (!r->id || r->id >= m->next_replica)
            return "a replica id is out of range";
        if (r->state > REPLICA_LEAVING)
            return "a replica's state is unknown";
        stay += r->state != REPLICA_LEAVING;
        if (!map_node_find(m, r->node))
            return "a replica's node is not in the map";
        for (unsigned j = 0; j < i; j++)
            if (g->replicas[j].node == r->node)
                return "two replicas of a group are on the same node";
    }
    return stay ? NULL : "all replicas of a group are leaving";
}

static int compare_u64(const void *x, const void *y)
{
    const uint64_t *a = x, *b = y;

    return *a < *b ? -1 : *a > *b;
}

static const char *check_replica_ids(const struct cluster_map *m)
{
    uint64_t *ids =
        xmalloc((size_t)m->n_groups * REPLICA_ROWS_MAX * sizeof *ids);
    const char *why = NULL;
    size_t n = 0;

    for (unsigned i = 0; i < m->n_groups; i++)
        for (unsigned j = 0; j < m->groups[i].n_replicas; j++)
            ids[n++] = m->groups[i].replicas[j].id;
    qsort(ids, n, sizeof *ids, compare_u64);
    for (size_t i = 1; i < n; i++)
        if (ids[i] == ids[i - 1])
            why = "two replicas have the same id";
    free(ids);
    return why;
}

static const char *check_groups(const struct cluster_map *m)
{
    if (m->n_groups < 2 || m->n_groups > GROUP_COUNT_MAX + 1)
        return "the number of groups is out of range";
    if (m->groups[0].id)
        return "there is no meta group";
    for (unsigned i = 0; i < m->n_groups; i++) {
        const char *why = check_group(m, &m->groups[i]);
        if (why)
            return why;
        if (i && m->groups[i].id <= m->groups[i - 1].id)
            return "group ids are duplicated or not sorted";
    }
    return check_replica_ids(m);
}

static bool names_differ(const struct cluster_map *m)
{
    struct cluster_map *sorted = xmalloc(sizeof *sorted); /* over 64 KiB */
    bool differ = true;

    sorted->keyspaces = m->keyspaces;
    sorted->n_keyspaces = m->n_keyspaces;
    sort_names(sorted);
    for (unsigned i = 1; i < sorted->n_names; i++)
        differ &= strcmp(m->keyspaces[sorted->names[i - 1]].name,
                         m->keyspaces[sorted->names[i]].name) != 0;
    free(sorted->names);
    free(sorted);
    return differ;
}

static const char *check_keyspaces(const struct cluster_map *m)
{
    if (!m->n_keyspaces || m->n_keyspaces > KEYSPACE_COUNT_MAX)
        return "the number of keyspaces is out of range";
    if (m->keyspaces[0].id || strcmp(m->keyspaces[0].name, "default"))
        return "keyspace 0 is not \"default\"";
    for (unsigned i = 0; i < m->n_keyspaces; i++) {
        struct slice name = slice_str(m->keyspaces[i].name);
        if (!name.size || keyspace_check(name))
            return "a keyspace's name is not allowed";
        if (i && m->keyspaces[i].id <= m->keyspaces[i - 1].id)
            return "keyspace ids are duplicated or not sorted";
        if (!map_keyspace_given(m, m->keyspaces[i].id))
            return "a keyspace id is out of range";
    }
    if (!names_differ(m))
        return "two keyspaces have the same name";
    for (unsigned i = 0; i < m->n_purged; i++) {
        const struct map_keyspace *k =
            map_keyspace_find(m, m->purged[i].keyspace);
        if (!k || k->state != KEYSPACE_DROPPING ||
            !map_group_find(m, m->purged[i].group))
            return "a group purged a keyspace that is not being dropped";
    }
    return NULL;
}

static const char *check_slots(const struct cluster_map *m)
{
    uint32_t known = 0; /* neighbours mostly have the same owner */
    const struct map_group *g;

    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        if (m->owner[s] == known && known)
            continue;
        known = m->owner[s];
        g = known ? map_group_find(m, known) : NULL;
        if (!g || g->state == GROUP_BORN)
            return "a slot belongs to no data group";
    }
    return NULL;
}

enum status map_check(const struct cluster_map *map, const char **why)
{
    static const uint8_t none[ID_BYTES];
    const char *text = NULL;

    if (!map->epoch || !memcmp(map->cluster, none, ID_BYTES))
        text = "the cluster id or the epoch is zero";
    if (!text)
        text = check_nodes(map);
    if (!text)
        text = check_groups(map);
    if (!text)
        text = check_keyspaces(map);
    if (!text)
        text = check_slots(map);
    if (!text)
        text = map_moves_check(map);
    if (why)
        *why = text;
    return text ? STATUS_INVALID : STATUS_OK;
}

/* ---- lookups ---- */

const struct map_node *map_node_find(const struct cluster_map *map,
                                     uint32_t node)
{
    return SORTED_FIND(map->nodes, map->n_nodes, id, node);
}

const struct map_node *map_node_of_directory(const struct cluster_map *map,
                                             const uint8_t *directory)
{
    for (unsigned i = 0; i < map->n_nodes; i++)
        if (!memcmp(map->nodes[i].directory, directory, ID_BYTES))
            return &map->nodes[i];
    return NULL;
}

const struct map_group *map_group_find(const struct cluster_map *map,
                                       uint32_t group)
{
    /* As long as none has gone its id is its place. */
    if (group < map->n_groups && map->groups[group].id == group)
        return &map->groups[group];
    return SORTED_FIND(map->groups, map->n_groups, id, group);
}

const struct map_replica *map_replica_on(const struct map_group *group,
                                         uint32_t node)
{
    for (unsigned i = 0; i < group->n_replicas; i++)
        if (group->replicas[i].node == node)
            return &group->replicas[i];
    return NULL;
}

const struct map_replica *map_replica_find(const struct map_group *group,
                                           uint64_t replica)
{
    for (unsigned i = 0; i < group->n_replicas; i++)
        if (group->replicas[i].id == replica)
            return &group->replicas[i];
    return NULL;
}

const struct map_keyspace *map_keyspace_named(const struct cluster_map *map,
                                              struct slice name)
{
    if (!name.size)
        return map->n_keyspaces ? &map->keyspaces[0] : NULL;
    if (map->names)
        return find_name(map, name);
    for (unsigned i = 0; i < map->n_keyspaces; i++)
        if (map->keyspaces[i].state == KEYSPACE_ACTIVE &&
            slice_equal(slice_str(map->keyspaces[i].name), name))
            return &map->keyspaces[i];
    return NULL;
}

const struct map_keyspace *map_keyspace_find(const struct cluster_map *map,
                                             uint32_t keyspace)
{
    return SORTED_FIND(map->keyspaces, map->n_keyspaces, id, keyspace);
}

bool map_keyspace_given(const struct cluster_map *map, uint32_t keyspace)
{
    if (!keyspace_is_together(keyspace))
        return keyspace < map->next_keyspace;
    return (keyspace & ~KEYSPACE_TOGETHER) / KEYSPACE_CHOICES <
           map->next_together;
}

unsigned map_slots_of(const struct cluster_map *map, uint32_t group)
{
    unsigned n = 0;

    for (unsigned s = 0; s < SLOT_COUNT; s++)
        n += map->owner[s] == group;
    return n;
}

/* ---- changes ---- */

void map_activate(struct cluster_map *map)
{
    bool changed = false;

    for (unsigned i = 0; i < map->n_groups; i++) {
        struct map_group *g = &map->groups[i];
        for (unsigned j = 0; j < g->n_replicas; j++) {
            changed |= g->replicas[j].state != REPLICA_ACTIVE;
            g->replicas[j].state = REPLICA_ACTIVE;
        }
    }
    map->epoch += changed;
}

void map_node_fit_level(const struct cluster_map *map, struct map_node *node)
{
    if (map->level < LEVEL_OF_NAMES)
        memset(node->name, 0, sizeof node->name);
    if (map->level < LEVEL_OF_CLUSTER_PORT)
        memset(node->redis_cluster_address, 0,
               sizeof node->redis_cluster_address);
    if (map->level < LEVEL_OF_REPLICA_PORTS)
        node->redis_replica_port = 0;
}

static bool is_renamed(const struct cluster_map *map,
                       const struct map_node *known,
                       const struct map_node *told)
{
    return map->level >= LEVEL_OF_NAMES && told->name[0] &&
           strcmp(known->name, told->name) != 0;
}

bool map_node_is_outdated(const struct cluster_map *map,
                          const struct map_node *known,
                          const struct map_node *told)
{
    return is_renamed(map, known, told) ||
           strcmp(known->client_address, told->client_address) ||
           strcmp(known->peer_address, told->peer_address) ||
           strcmp(known->redis_address, told->redis_address) ||
           (map->level >= LEVEL_OF_REPLICA_PORTS &&
            known->redis_replica_port != told->redis_replica_port) ||
           (map->level >= LEVEL_OF_CLUSTER_PORT &&
            strcmp(known->redis_cluster_address, told->redis_cluster_address));
}

const struct map_node *map_address_holder(const struct cluster_map *map,
                                          const struct map_node *node)
{
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *o = &map->nodes[i];
        if (o->id != node->id &&
            (!strcmp(o->client_address, node->client_address) ||
             !strcmp(o->peer_address, node->peer_address)))
            return o;
    }
    return NULL;
}

void map_node_vacate(struct map_node *node)
{
    snprintf(node->client_address, sizeof node->client_address, "moved/%u",
             node->id);
    memcpy(node->peer_address, node->client_address, sizeof node->peer_address);
    node->redis_address[0] = node->redis_cluster_address[0] = 0;
}

static bool is_dialable(const char *address)
{
    return address[0] && !strchr(address, '/');
}

enum status map_node_move(struct cluster_map *map, const struct map_node *node)
{
    const struct map_node *holder;
    enum status st = map_node_update(map, node);

    if (st != STATUS_INVALID || map->level < LEVEL_OF_TAKEOVER ||
        !is_dialable(node->client_address) || !is_dialable(node->peer_address))
        return st;
    while ((holder = map_address_holder(map, node)))
        map_node_vacate(&map->nodes[holder - map->nodes]);
    return map_node_update(map, node);
}

enum status map_node_update(struct cluster_map *map,
                            const struct map_node *node)
{
    const struct map_node *found = map_node_find(map, node->id);
    struct map_node *own;

    if (!found)
        return STATUS_NOT_FOUND;
    own = &map->nodes[found - map->nodes];
    if (memcmp(own->directory, node->directory, ID_BYTES))
        return STATUS_WRONG_NODE;
    if (!node->client_address[0] || !node->peer_address[0] ||
        map_address_holder(map, node))
        return STATUS_INVALID;
    if (map_node_is_outdated(map, own, node)) {
        memcpy(own->client_address, node->client_address,
               sizeof own->client_address);
        memcpy(own->peer_address, node->peer_address,
               sizeof own->peer_address);
        memcpy(own->redis_address, node->redis_address,
               sizeof own->redis_address);
        if (map->level >= LEVEL_OF_CLUSTER_PORT)
            memcpy(own->redis_cluster_address, node->redis_cluster_address,
                   sizeof own->redis_cluster_address);
        if (map->level >= LEVEL_OF_REPLICA_PORTS)
            own->redis_replica_port = node->redis_replica_port;
        if (is_renamed(map, own, node))
            memcpy(own->name, node->name, sizeof own->name);
        map->epoch++;
    }
    return STATUS_OK;
}
