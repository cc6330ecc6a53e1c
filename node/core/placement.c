/* placement.c - see placement.h. */
#include "node/core/placement.h"

#include "node/core/control/plan/balance.h"
#include "node/core/shard.h"
#include "proto/base/planted.h"

static bool nothing(const struct placed *have)
{
    return !have->replica && !have->store && have->log == PLACED_LOG_NONE;
}

enum placed_log placement_log(uint64_t last)
{
    return last > 1 ? PLACED_LOG_FILLED
           : last   ? PLACED_LOG_BEGUN
                    : PLACED_LOG_EMPTY;
}

/* Decides for data that may belong to `row`, the map's replica on this node. */
static enum placement of_row(const struct map_group *g,
                             const struct map_replica *row,
                             const struct placed *have)
{
    bool creating = row->state == REPLICA_CREATING;
    bool first = g->state == GROUP_BORN && g->n_replicas == 1 && creating;

    /* Use an existing store, unless it has no replica ID while `row` is still
     * being created. Such a store is from a release that could not add
     * replicas, so it cannot be this replica's. */
    if (have->store)
        return have->replica || !creating ? PLACEMENT_READY : PLACEMENT_LOST;
    if (first && have->log <= PLACED_LOG_BEGUN)
        return PLACEMENT_BORN;
    if (have->log == PLACED_LOG_EMPTY)
        return PLACEMENT_EMPTY;
    return have->log == PLACED_LOG_NONE && creating ? PLACEMENT_EMPTY
                                                    : PLACEMENT_LOST;
}

/* Returns true if `row` is a recovery's survivor and the only complete copy. */
static bool is_last(const struct map_group *g, const struct map_replica *row)
{
    for (unsigned i = 0; i < g->n_replicas; i++)
        if (&g->replicas[i] != row && g->replicas[i].state != REPLICA_CREATING)
            return false;
    return row->was != 0;
}

enum placement placement_of(const struct cluster_map *map, uint32_t node,
                            const struct placed *have)
{
    const struct map_group *g = map_group_find(map, have->group);
    const struct map_replica *row = g ? map_replica_on(g, node) : NULL;

    if (!row && nothing(have))
        return PLACEMENT_NONE;
    if (row && (!have->replica || have->replica == row->id ||
                have->replica == row->was || /* its ID before a recovery */
                PLANTED(OLD_DATA_NEW_ID)))
        return of_row(g, row, have);
    if (row && is_last(g, row))
        return PLACEMENT_LATER;
    /* Delete the data only if the map is provably newer than the replica. The
     * map may be older, if it was damaged or replaced by an older copy. Data
     * without an ID cannot be dated at all. */
    return have->replica && have->epoch < map->epoch ? PLACEMENT_OLD
                                                     : PLACEMENT_LATER;
}

bool placement_lacks(const struct cluster_map *map, uint32_t group)
{
    const struct map_group *g = map_group_find(map, group);
    unsigned nodes = 0, active = 0;

    if (!g)
        return false;
    for (unsigned i = 0; i < map->n_nodes; i++)
        nodes += map->nodes[i].state != NODE_LEAVING;
    for (unsigned i = 0; i < g->n_replicas; i++)
        active += g->replicas[i].state == REPLICA_ACTIVE;
    return active < MIN_OF(balance_wanted(map, g), nodes);
}

bool placement_was_discarded(const struct cluster_map *map,
                             const struct placed *have)
{
    const struct map_group *g = map_group_find(map, have->group);

    for (unsigned i = 0; g && i < g->n_replicas; i++)
        if (g->replicas[i].was && g->replicas[i].id > have->replica)
            return true;
    return !g && map->recovered > have->epoch;
}

void placement_restore(struct replica_restore *out, uint32_t group,
                       uint64_t replica, uint64_t term, uint64_t vote)
{
    bool forgets = PLANTED(EMPTY_FORGETS_VOTE);

    *out = (struct replica_restore){.group = group, .replica = replica,
                                    .empty = true};
    out->raft.first_index = 1;
    out->raft.term = forgets ? 0 : term;
    out->raft.vote = forgets ? 0 : vote;
}
