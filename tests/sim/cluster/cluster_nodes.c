/* cluster_nodes.c - adds machines to the simulated cluster and removes them.
 *
 * This mirrors node/shell/peer/join.c and removed.c. steward.c sends the join
 * request for an empty machine. The machine gets its node id once the map lists
 * its directory, and starts without replicas. A node that learns of its removal
 * stops and keeps its data. */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/cluster/cluster.h"

void node_wipe(struct sim_node *n)
{
    disk_wipe(&n->disk);
    for (unsigned i = 0; i < n->n_replicas; i++) {
        mem_store_free(n->replicas[i].current);
        snapshot_wipe(&n->replicas[i]);
        wal_salvage_free(n->replicas[i].salvage);
        n->replicas[i] = (struct sim_replica){0};
    }
    n->n_replicas = 0;
    map_free(n->map);
    n->map = NULL;
    buf_release(&n->access);
}

void node_empty(struct cluster *c, struct sim_node *n)
{
    node_wipe(n);
    boots_release(&n->boots);
    n->boots = (struct boots){0};
    n->lineage = (struct lineage){0};
    n->id = 0;
    n->outside = true;
    n->damaged = false;
    n->level = 0;
    memset(n->directory, 0, ID_BYTES);
    put_u32(n->directory, 1000 + ++c->directories);
    if (c->judge.forgot)
        c->judge.forgot(c->judge.arg, n);
}

void node_join(struct cluster *c, struct sim_node *n,
               const struct cluster_map *map)
{
    n->id = map_node_of_directory(map, n->directory)->id;
    n->map = map_copy(map);
    n->wal_options = disk_options(c->o.segment_bytes, n->id);
    journal_init(&n->journal, wal_new(&n->wal_options, NULL));
    disk_settle(c, n);
    journal_release(&n->journal);
    n->outside = false;
    cluster_say(c, "machine %u is node %u", n->place + 1, n->id);
    start_node(c, n);
}

bool node_is_removed(const struct sim_node *n, const struct cluster_map *map)
{
    return map && n->id && n->id < map->next_node &&
           !map_node_find(map, n->id);
}

void node_removed(struct cluster *c, struct sim_node *n)
{
    if (!n->outside)
        cluster_say(c, "node %u was removed", n->id);
    n->outside = true;
    if (n->up && !n->stopping)
        start_stop(c, n);
}
