/* map_change.c - see map_change.h. */
#include "proto/map/map_change.h"

#include <stdio.h>
#include <string.h>

#include "proto/map/map_group.h"
#include "proto/map/map_move.h"
#include "proto/map/map_recover.h"
#include "proto/old_levels.h"
#include "proto/op/keyspace.h"

/* The result of a change, apart from its status. */
struct outcome {
    uint64_t id;
    const char *why;
    bool same;    /* the change was a no-op */
};

static enum status refuse(struct outcome *o, enum status status,
                          const char *why)
{
    o->why = why;
    return status;
}

/* ---- nodes ---- */

static struct map_node *node_of(struct cluster_map *map, uint32_t node)
{
    const struct map_node *n = map_node_find(map, node);

    return n ? &map->nodes[n - map->nodes] : NULL;
}

static enum status update_known(struct cluster_map *map,
                                const struct map_node *known,
                                const struct map_node *row, struct outcome *o)
{
    struct map_node n = *row;
    uint64_t epoch = map->epoch;
    enum status rv;

    o->id = n.id = known->id;
    rv = map_node_update(map, &n);
    o->same = map->epoch == epoch;
    map->epoch = epoch;
    return rv == STATUS_INVALID
               ? refuse(o, STATUS_EXISTS, "another node has that address")
               : rv;
}

static bool share_an_address(const struct map_node *a, const struct map_node *b)
{
    return !strcmp(a->client_address, b->client_address) ||
           !strcmp(a->peer_address, b->peer_address);
}

/* Makes `heir` replace a node that has lost its data. If they share an address,
 * the old node gets an invalid placeholder so that no peer dials it. */
static void replace_node(struct map_node *gone, const struct map_node *heir)
{
    gone->state = NODE_LEAVING;
    gone->heir = heir->id;
    if (!share_an_address(gone, heir))
        return;
    snprintf(gone->client_address, sizeof gone->client_address, "gone/%u",
             gone->id);
    memcpy(gone->peer_address, gone->client_address,
           sizeof gone->peer_address);
    gone->redis_address[0] = gone->redis_cluster_address[0] = 0;
}

static enum status node_add(struct cluster_map *map, const struct map_change *c,
                            struct outcome *o)
{
    const struct map_node *row = &c->row;
    const struct map_node *known = map_node_of_directory(map, row->directory);
    struct map_node n = *row;

    if (known)
        return update_known(map, known, row, o);
    if (map->n_nodes == NODE_COUNT_MAX)
        return refuse(o, STATUS_TOO_LARGE, "the cluster already has 256 nodes");
    if (!row->client_address[0] || !row->peer_address[0])
        return refuse(o, STATUS_INVALID, "the node has no address");
    if (row->weight > 1000)
        return refuse(o, STATUS_INVALID, "the weight must be 1 to 1000");
    if (c->node && !node_of(map, c->node))
        return refuse(o, STATUS_NOT_FOUND, "there is no such node");
    for (unsigned i = 0; i < map->n_nodes; i++)
        if (map->nodes[i].id != c->node &&
            share_an_address(&map->nodes[i], row))
            return refuse(o, STATUS_EXISTS, "another node has that address");
    o->id = n.id = map->next_node++;
    n.weight = row->weight ? row->weight : MAP_WEIGHT_USUAL;
    n.state = NODE_SERVING;
    n.silent_since = 0;
    n.heir = 0;
    map_node_fit_level(map, &n);
    if (c->node)
        replace_node(node_of(map, c->node), &n);
    map->nodes = xrealloc(map->nodes, (map->n_nodes + 1) * sizeof *map->nodes);
    map->nodes[map->n_nodes++] = n;
    return STATUS_OK;
}

static enum status node_remove(struct cluster_map *map, struct map_node *n,
                               struct outcome *o)
{
    for (unsigned i = 0; i < map->n_groups; i++)
        if (map_replica_on(&map->groups[i], n->id))
            return refuse(o, STATUS_BUSY, "the node still has replicas");
    if (map->n_nodes == 1)
        return refuse(o, STATUS_INVALID, "it is the last node");
    memmove(n, n + 1,
            (size_t)(map->nodes + map->n_nodes - (n + 1)) * sizeof *n);
    map->n_nodes--;
    return STATUS_OK;
}

static enum status node_keep(struct map_node *n, struct outcome *o)
{
    o->same = n->state != NODE_LEAVING;
    if (o->same)
        return STATUS_OK;
    if (n->lost)
        return refuse(o, STATUS_INVALID, "the node was declared lost, and can "
                      "join again only with an empty data directory");
    if (n->heir || !strncmp(n->client_address, "gone/", strlen("gone/")))
        return refuse(o, STATUS_INVALID, "another node is replacing it, and a "
                      "replacement cannot be cancelled");
    n->state = NODE_SERVING;
    return STATUS_OK;
}

static enum status node_change(struct cluster_map *map,
                               const struct map_change *c, struct outcome *o)
{
    struct map_node *n = node_of(map, c->node);

    if (c->kind == MAP_NODE_ADD)
        return node_add(map, c, o);
    if (!n)
        return refuse(o, STATUS_NOT_FOUND, "there is no such node");
    o->id = n->id;
    switch (c->kind) {
    case MAP_NODE_PLACE:
        if (!c->row.weight || c->row.weight > 1000)
            return refuse(o, STATUS_INVALID, "the weight must be 1 to 1000");
        o->same = n->weight == c->row.weight && !strcmp(n->zone, c->row.zone);
        n->weight = c->row.weight;
        memcpy(n->zone, c->row.zone, sizeof n->zone);
        return STATUS_OK;
    case MAP_NODE_STATE:
        if (c->value > NODE_LEAVING)
            return refuse(o, STATUS_INVALID, "unknown node state");
        if (c->heir && (c->heir == n->id || !node_of(map, c->heir) ||
                        c->value != NODE_LEAVING))
            return refuse(o, STATUS_INVALID,
                          "that node cannot be its replacement");
        o->same = n->state == (enum node_state)c->value && n->heir == c->heir;
        n->state = (enum node_state)c->value;
        n->heir = c->heir;
        return STATUS_OK;
    case MAP_NODE_KEEP:
        return node_keep(n, o);
    case MAP_NODE_SILENT:
        o->same = n->silent_since == c->value;
        n->silent_since = c->value;
        return STATUS_OK;
    default:
        return node_remove(map, n, o);
    }
}

/* ---- replicas ---- */

static unsigned staying(const struct map_group *g)
{
    unsigned n = 0;

    for (unsigned i = 0; i < g->n_replicas; i++)
        n += g->replicas[i].state != REPLICA_LEAVING;
    return n;
}

static enum status replica_add(struct cluster_map *map, struct map_group *g,
                               uint32_t node, struct outcome *o)
{
    const struct map_node *n = map_node_find(map, node);
    struct map_replica *r = &g->replicas[g->n_replicas];

    if (!n)
        return refuse(o, STATUS_NOT_FOUND, "there is no such node");
    if (map_replica_on(g, node))
        return refuse(o, STATUS_EXISTS,
                      "the group already has a replica on that node");
    if (g->n_replicas == REPLICA_ROWS_MAX)
        return refuse(o, STATUS_TOO_LARGE,
                      "the group has too many replica changes in progress");
    *r = (struct map_replica){.id = map->next_replica++, .node = node};
    memcpy(r->directory, n->directory, ID_BYTES);
    o->id = r->id;
    g->n_replicas++;
    return STATUS_OK;
}

static void stop_following(struct map_group *g)
{
    if (g->leader_reason == LEADER_FOR_CLIENTS)
        g->leader_reason = LEADER_FOR_BALANCE;
}

static enum status replica_leave(struct cluster_map *map, struct map_group *g,
                                 struct map_replica *r,
                                 const struct map_change *c, struct outcome *o)
{
    const struct map_replica *stays = map_replica_find(g, c->value);
    uint32_t heir = c->node;
    enum status rv;

    if (r->state == REPLICA_LEAVING) {
        o->same = true;
        return STATUS_OK;
    }
    if (c->value && (!stays || stays->state != REPLICA_LEAVING))
        return refuse(o, STATUS_INVALID,
                      "the replica to keep is not being removed");
    if (!heir && !stays && staying(g) == 1)
        return refuse(o, STATUS_INVALID, "it is the group's last replica");
    if (heir) {
        rv = replica_add(map, g, heir, o);
        if (rv)
            return rv;
    }
    if (stays)
        g->replicas[stays - g->replicas].state = REPLICA_ACTIVE;
    if (r == g->replicas)
        stop_following(g);
    r->state = REPLICA_LEAVING;
    return STATUS_OK;
}

static void remove_row(struct map_group *g, unsigned place)
{
    memmove(&g->replicas[place], &g->replicas[place + 1],
            (g->n_replicas - place - 1) * sizeof *g->replicas);
    g->n_replicas--;
}

static void put_first(struct map_group *g, unsigned place)
{
    struct map_replica r = g->replicas[place];

    memmove(&g->replicas[1], &g->replicas[0], place * sizeof *g->replicas);
    g->replicas[0] = r;
}

static enum status replica_change(struct cluster_map *map, struct map_group *g,
                                  const struct map_change *c,
                                  struct outcome *o)
{
    const struct map_replica *found = map_replica_find(g, c->replica);
    unsigned place = found ? (unsigned)(found - g->replicas) : 0;
    struct map_replica *r = &g->replicas[place];

    if (!found)
        return refuse(o, STATUS_NOT_FOUND, "the group has no such replica");
    o->id = r->id;
    switch (c->kind) {
    case MAP_REPLICA_LEAVE:
        return replica_leave(map, g, r, c, o);
    case MAP_REPLICA_ACTIVE:
        o->same = r->state != REPLICA_CREATING;
        if (r->state == REPLICA_CREATING)
            r->state = REPLICA_ACTIVE;
        return STATUS_OK;
    case MAP_REPLICA_REMOVE:
        if (r->state != REPLICA_LEAVING)
            return refuse(o, STATUS_INVALID,
                          "the replica is not being removed");
        remove_row(g, place);
        return STATUS_OK;
    default:
        if (r->state == REPLICA_LEAVING)
            return refuse(o, STATUS_INVALID, "the replica is being removed");
        o->same = !place;
        if (map->level >= LEVEL_OF_FOLLOWING && (place || c->value)) {
            if (c->value > LEADER_FOR_CLIENTS)
                return refuse(o, STATUS_INVALID, "unknown reason to lead");
            o->same &= g->leader_reason == c->value;
            g->leader_reason = (enum leader_reason)c->value;
        }
        put_first(g, place);
        return STATUS_OK;
    }
}

static enum status group_change_wanted(struct map_group *g, uint64_t wanted,
                                       struct outcome *o)
{
    if (wanted < 3 || wanted > REPLICA_COUNT_MAX)
        return refuse(o, STATUS_INVALID, "a group must have 3 to 7 replicas");
    o->same = g->wanted == wanted;
    g->wanted = (uint32_t)wanted;
    return STATUS_OK;
}

/* ---- settings ---- */

/* Sets the target replica counts when upgrading from feature level 1, which had
 * none. A group with fewer than three replicas, one on every node, was limited
 * by the cluster's size and should have three. */
static void want_three(struct cluster_map *map)
{
    for (unsigned i = 0; i < map->n_groups; i++)
        if (map->groups[i].wanted < 3 &&
            map->groups[i].n_replicas == map->n_nodes)
            map->groups[i].wanted = 3;
}

unsigned map_copies(const struct cluster_map *map)
{
    const unsigned third = MIN_OF(map->n_nodes / 3, (unsigned)COPIES_MAX);

    if (map->level < LEVEL_OF_AUTO_GROUPS || map->copies_fixed ||
        map->copies != COPIES_USUAL)
        return map->copies;
    return MAX_OF(third, (unsigned)COPIES_USUAL);
}

/* The level is in the same log, so all replicas decide alike. */
static enum status set_copies(struct cluster_map *map, uint64_t n,
                              struct outcome *o)
{
    const bool scales = map->level >= LEVEL_OF_AUTO_GROUPS;
    const uint32_t copies = n ? (uint32_t)n : COPIES_USUAL;

    if ((!n && !scales) || n > COPIES_MAX)
        return refuse(o, STATUS_INVALID,
                      "the number of replicas created at a time must be 1 to "
                      "64, or auto after `coatcheck upgrade`");
    o->same = map->copies == copies && map->copies_fixed == (n && scales);
    map->copies = copies;
    map->copies_fixed = n && scales;
    return STATUS_OK;
}

static enum status set_value_limit(struct value_limit *l, uint64_t bytes,
                                   struct outcome *o)
{
    if (!bytes || bytes % VALUE_BYTES_MAX || bytes > LARGE_VALUE_BYTES_MAX)
        return refuse(o, STATUS_INVALID, "the value limit must be a multiple "
                                         "of 16 MiB, up to 128 MiB");
    o->same = value_limit_bytes(*l) == bytes;
    l->steps = (uint8_t)(bytes / VALUE_BYTES_MAX - 1);
    l->peak_steps = MAX_OF(l->peak_steps, l->steps);
    return STATUS_OK;
}

static enum status set_level(struct cluster_map *map, uint64_t level,
                             struct outcome *o)
{
    if (level < map->level || level > FEATURE_LEVEL)
        return refuse(o, STATUS_INVALID,
                      "the feature level can only be raised, up to that of "
                      "this release");
    o->same = map->level == level;
    if (map->level < LEVEL_OF_MEMBERS && !o->same)
        want_three(map);
    /* Leaders stay spread until the owner asks. A step to exactly level 9 has
     * to do what it did in that release. */
    if (map->level < LEVEL_OF_FOLLOWING && level > LEVEL_OF_FOLLOWING)
        map->ignores_clients = true;
    map->level = (uint32_t)level;
    return STATUS_OK;
}

static enum status setting(struct cluster_map *map, const struct map_change *c,
                           struct outcome *o)
{
    switch (c->kind) {
    case MAP_PAUSE:
        o->same = map->paused == (c->value != 0);
        map->paused = c->value != 0;
        return STATUS_OK;
    case MAP_REPLACE_AFTER:
        if (c->value < REPLACE_AFTER_MIN_MS || c->value > REPLACE_AFTER_MAX_MS)
            return refuse(o, STATUS_INVALID,
                          "the delay before a node is replaced must be 1 "
                          "second to 1 year");
        o->same = map->replace_after_ms == c->value;
        map->replace_after_ms = c->value;
        return STATUS_OK;
    case MAP_COPIES:
        return set_copies(map, c->value, o);
    case MAP_VALUE_LIMIT:
        return set_value_limit(&map->value_limit, c->value, o);
    case MAP_AUTO_GROUPS:
        if (c->value && c->value < GROUP_BYTES_MIN)
            return refuse(o, STATUS_INVALID,
                          "the size of a group must be at least 1 MiB");
        o->same = map->group_bytes == c->value;
        map->group_bytes = c->value;
        return STATUS_OK;
    case MAP_ON_DEMAND:
        o->same = map->group_bytes && map->on_demand == (c->value != 0);
        map->group_bytes = map->group_bytes ?: GROUP_BYTES_USUAL;
        map->on_demand = c->value != 0;
        return STATUS_OK;
    case MAP_MOVE_RATE:
        if (c->value < MOVE_RATE_MIN || c->value > MOVE_RATE_MAX)
            return refuse(o, STATUS_INVALID,
                          "the move rate must be 64 KiB to 16 GiB per second");
        o->same = map->move_rate == c->value;
        map->move_rate = c->value;
        return STATUS_OK;
    case MAP_READ_LEASES:
        if (c->value > 1)
            return refuse(o, STATUS_INVALID, "read leases must be on or off");
        o->same = map->read_leases == c->value;
        map->read_leases = c->value;
        return STATUS_OK;
    case MAP_FOLLOW_CLIENTS:
        o->same = map->ignores_clients == !c->value;
        map->ignores_clients = !c->value;
        for (unsigned i = 0; !o->same && i < map->n_groups; i++)
            stop_following(&map->groups[i]);
        return STATUS_OK;
    case MAP_COMPACT:
        if (c->value && map->role.kind != CLUSTER_PRIMARY)
            return refuse(o, STATUS_READONLY, "only a primary can move slots");
        if (c->value && map->restoring)
            return refuse(o, STATUS_INVALID, "a restore has not finished");
        o->same = map->compacting == (c->value != 0);
        map->compacting = c->value != 0;
        return STATUS_OK;
    case MAP_BACKUP_DONE:
        o->same = map->last_backup_ms == c->value;
        map->last_backup_ms = c->value;
        return STATUS_OK;
    case MAP_NOTIFY:
        if (c->value > UINT32_MAX)
            return refuse(o, STATUS_INVALID, "unknown notification flags");
        o->same = map->notify == c->value;
        map->notify = (uint32_t)c->value;
        return STATUS_OK;
    default:
        return set_level(map, c->value, o);
    }
}

/* ---- restoring a backup ---- */

/* Gives the groups that were added their shares. No slot has to move, because
 * no group takes over its slots before the restore has begun. */
static void place_empty_groups(struct cluster_map *map)
{
    map_place_groups(map, map->owner);
    for (unsigned i = 1; i < map->n_groups; i++)
        map->groups[i].placing = false;
}

static enum status restore(struct cluster_map *map, const struct map_change *c,
                           struct outcome *o)
{
    enum status rv = STATUS_OK;

    if (!map->restoring)
        return refuse(o, STATUS_INVALID,
                      "the cluster was not created with `cluster init "
                      "--for-restore`, or has already been restored");
    if (c->kind == MAP_RESTORE_BEGIN) {
        if (map->backup && map->backup != c->value)
            return refuse(o, STATUS_EXISTS, "a restore of another backup has "
                          "begun: finish it, or create a new cluster");
        o->same = map->backup == c->value;
        map->backup = c->value;
        if (!o->same && map->level >= LEVEL_OF_BACKUP_FORMATS)
            place_empty_groups(map);
        return STATUS_OK;
    }
    if (c->kind == MAP_RESTORE_KEYSPACE) {
        rv = keyspace_restore(map, &c->keyspace, &o->same);
        return rv ? refuse(o, rv, rv == STATUS_EXISTS
                                      ? "another keyspace has that name"
                                  : rv == STATUS_WRONG_VERSION
                                      ? "the keyspace needs feature level 6"
                                      : "there are too many keyspaces")
                  : rv;
    }
    /* Never reuse an id, even that of a keyspace dropped before the backup. */
    map->next_keyspace = MAX_OF(map->next_keyspace, (uint32_t)c->value);
    map->next_together = MAX_OF(map->next_together, (uint32_t)c->replica);
    map->restoring = false;
    return STATUS_OK;
}

static bool changes_groups(enum map_change_kind kind)
{
    return kind == MAP_GROUP_MERGE ||
           (kind >= MAP_GROUP_ADD && kind <= MAP_GROUP_REMOVE);
}

/* Returns true for changes that a restore forbids, because it distributes
 * records by the slot owners in the map. */
static bool moves_slots(enum map_change_kind kind)
{
    return kind == MAP_MOVE_BEGIN || changes_groups(kind);
}

static bool adds_group(const struct cluster_map *map, enum map_change_kind kind)
{
    return map->level >= LEVEL_OF_BACKUP_FORMATS &&
           (kind == MAP_GROUP_ADD || kind == MAP_GROUP_SERVES);
}

/* A standby's agent splits files by the slot owners, and its catalog is the
 * primary's. A deposed cluster finishes the moves that it had planned. */
static const char *role_refusal(const struct cluster_map *map,
                                enum map_change_kind kind)
{
    if (map->role.kind == CLUSTER_PRIMARY)
        return NULL;
    if (kind == MAP_NOTIFY)
        return "change this setting on the primary";
    if (kind == MAP_RESTORED)
        return "a standby is loaded by `coatcheck archive run`";
    if (moves_slots(kind) && kind != MAP_GROUP_REMOVE &&
        map->role.kind != CLUSTER_DEPOSED)
        return "only a primary can move slots or change its groups";
    return NULL;
}

enum status map_change_apply(struct cluster_map *map,
                             const struct map_change *c, uint64_t *id,
                             const char **why)
{
    const struct map_group *found = map_group_find(map, c->group);
    struct map_group *g = found ? &map->groups[found - map->groups] : NULL;
    struct outcome o = {0};
    enum status rv;

    if (c->epoch && c->epoch != map->epoch)
        rv = refuse(&o, STATUS_BUSY, "the map has changed in the meantime");
    else if ((unsigned)c->kind >= MAP_NODE_LOST)
        rv = map_recover_change(map, c, &o.id, &o.same, &o.why);
    else if (role_refusal(map, c->kind))
        rv = refuse(&o, STATUS_READONLY, role_refusal(map, c->kind));
    else if (map->restoring && moves_slots(c->kind) &&
             !adds_group(map, c->kind))
        rv = refuse(&o, STATUS_INVALID,
                    "this new cluster is waiting for `coatcheck restore`");
    else if (c->kind <= MAP_NODE_REMOVE || c->kind == MAP_NODE_KEEP)
        rv = node_change(map, c, &o);
    else if (c->kind >= MAP_MOVE_BEGIN && c->kind <= MAP_MOVE_END)
        rv = map_move_change(map, c, &o.id, &o.same, &o.why);
    else if (c->kind >= MAP_RESTORE_BEGIN && c->kind <= MAP_RESTORED)
        rv = restore(map, c, &o);
    else if (changes_groups(c->kind))
        rv = map_group_change(map, c, &o.id, &o.same, &o.why);
    else if (c->kind >= MAP_PAUSE)
        rv = setting(map, c, &o);
    else if (!g)
        rv = refuse(&o, STATUS_NOT_FOUND, "there is no such group");
    else if (!map_group_is_created(g) &&
             (c->kind == MAP_REPLICA_ADD || c->kind == MAP_REPLICA_LEAVE))
        rv = refuse(&o, STATUS_INVALID, "the group has no replica yet");
    else if (c->kind == MAP_REPLICA_ADD)
        rv = replica_add(map, g, c->node, &o);
    else if (c->kind == MAP_GROUP_WANTED)
        rv = group_change_wanted(g, c->value, &o);
    else
        rv = replica_change(map, g, c, &o);
    if (!rv && !o.same) {
        map->epoch++;
        if (c->kind == MAP_GROUP_LEAVE) /* or the group would come back */
            map->group_bytes = 0;
        if (g && c->kind >= MAP_REPLICA_ADD && c->kind <= MAP_GROUP_WANTED)
            g->changed = map->epoch;
    }
    if (id)
        *id = o.id;
    if (why)
        *why = o.why;
    return rv;
}
