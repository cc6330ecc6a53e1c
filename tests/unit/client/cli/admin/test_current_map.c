/* test_current_map.c - a cluster map is accepted only from a node that has
 * confirmed it with the meta group. */
#include "tests/unit/client/cli/run_cli.h"

#include "client/cli/admin/current_map.h"

/* Makes the node reply with `status` to requests for an unknown keyspace. */
static void says(struct fake_node *n, enum status status)
{
    n->mode = FAKE_REFUSE;
    n->refusal = status;
    n->refusals = UINT_MAX;
}

/* Returns the epoch of the map that current_map() finds, or 0 if it finds none.
 * Stops the nodes. */
static uint64_t epoch_found(struct nodes *t, const struct cluster_map *known,
                            uint64_t ms)
{
    struct cli cli = {.endpoints = t->f.endpoints, .out = stdout,
                      .err = stderr};
    struct cluster_map *map;
    uint64_t epoch;

    fake_thread_start(&t->f);
    map = current_map(&cli, known, ms);
    epoch = map ? map->epoch : 0;
    map_free(map);
    nodes_stop(t);
    return epoch;
}

/* Breaks if a partitioned node decides which keyspaces exist, or a hung node
 * blocks the lookup. */
TEST(only_a_confirmed_map_is_accepted)
{
    struct nodes *t = nodes_prepare(3);
    struct cluster_map *old = map_copy(t->f.map);

    t->f.map->epoch++;
    t->f.nodes[0].map = old;
    says(&t->f.nodes[0], STATUS_UNAVAILABLE);
    t->f.nodes[1].mode = FAKE_SILENT;
    says(&t->f.nodes[2], STATUS_NO_KEYSPACE);
    assert_int_equal(epoch_found(t, old, 60000), old->epoch + 1);
    map_free(old);
}

/* Breaks if an unconfirmed map is accepted when there is no leader, or another
 * cluster's map is accepted. */
TEST(other_maps_are_rejected)
{
    struct nodes *t = nodes_prepare(2);
    struct cluster_map *other = map_copy(t->f.map), *ours = map_copy(other);

    other->cluster[0] ^= 1;
    says(&t->f.nodes[0], STATUS_UNAVAILABLE);
    t->f.nodes[1].map = other;
    says(&t->f.nodes[1], STATUS_NO_KEYSPACE);
    assert_int_equal(epoch_found(t, ours, 300), 0);
    map_free(other);
    map_free(ours);
}
