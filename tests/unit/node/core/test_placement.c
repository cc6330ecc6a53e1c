/* test_placement.c - which replicas a node must create, keep or delete. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/placement.h"
#include "node/core/shard.h"
#include "tests/unit/proto/map_sample.h"

enum { NODE = 1, GROUP = 1 };

/* Returns a map of epoch 9 in which node 1's replica of group 1 has this state,
 * or is absent if `state` is negative. */
static struct cluster_map *map_with(int state)
{
    struct cluster_map *map = sample_map(3, 1, 3);
    struct map_group *g = &map->groups[1];
    unsigned kept = 0;

    map->epoch = 9;
    for (unsigned i = 0; i < g->n_replicas; i++) {
        if (g->replicas[i].node == NODE && state < 0)
            continue;
        g->replicas[kept] = g->replicas[i];
        if (g->replicas[i].node == NODE) {
            g->replicas[kept].id = 70;
            g->replicas[kept].state = (enum replica_state)state;
        }
        kept++;
    }
    g->n_replicas = kept;
    return map;
}

struct row {
    int state; /* the replica's state in the map; -1: absent */
    struct placed have;
    enum placement want;
};

static void ask_all(const struct row *rows, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct cluster_map *map = map_with(rows[i].state);
        struct placed have = rows[i].have;
        have.group = GROUP;
        if (placement_of(map, NODE, &have) != rows[i].want)
            print_error("row %zu\n", i);
        assert_int_equal(placement_of(map, NODE, &have), rows[i].want);
        map_free(map);
    }
}

/* Would break: a damaged replica's files are deleted before the group has a
 * replacement, or never. */
TEST(a_group_is_incomplete_until_all_vote)
{
    struct cluster_map *map = map_with(-1);
    struct map_group *g = &map->groups[1];

    for (unsigned i = 0; i < g->n_replicas; i++)
        g->replicas[i].state = REPLICA_ACTIVE;
    assert_true(placement_lacks(map, GROUP));
    /* No node is left for a third replica. */
    map->nodes[0].state = NODE_LEAVING;
    assert_false(placement_lacks(map, GROUP));
    map_free(map);
    map = map_with(REPLICA_CREATING);
    g = &map->groups[1];
    assert_true(placement_lacks(map, GROUP));
    for (unsigned i = 0; i < g->n_replicas; i++)
        g->replicas[i].state = REPLICA_ACTIVE;
    assert_false(placement_lacks(map, GROUP));
    assert_false(placement_lacks(map, 77));
    map_free(map);
}

/* Would break: a node does not create a newly assigned replica; or a replica
 * that lost its data is recreated empty and votes. */
TEST(a_replica_begins_empty_once)
{
    static const struct row rows[] = {
        {REPLICA_CREATING, {0}, PLACEMENT_EMPTY},
        /* The node crashed before the replica was added to the log. */
        {REPLICA_CREATING, {.replica = 70, .epoch = 9}, PLACEMENT_EMPTY},
        {REPLICA_CREATING,
         {.replica = 70, .epoch = 9, .log = PLACED_LOG_EMPTY},
         PLACEMENT_EMPTY},
        {REPLICA_LEAVING,
         {.replica = 70, .epoch = 9, .log = PLACED_LOG_EMPTY},
         PLACEMENT_EMPTY},
        {REPLICA_CREATING,
         {.replica = 70, .epoch = 9, .log = PLACED_LOG_FILLED},
         PLACEMENT_LOST},
        /* With a damaged log, the replica may already have voted. */
        {REPLICA_CREATING,
         {.replica = 70, .epoch = 9, .log = PLACED_LOG_DAMAGED},
         PLACEMENT_LOST},
        {REPLICA_ACTIVE, {0}, PLACEMENT_LOST},
        {REPLICA_LEAVING, {0}, PLACEMENT_LOST},
        {-1, {0}, PLACEMENT_NONE},
    };

    ask_all(rows, ARRAY_LEN(rows));
}

/* Would break: an earlier replica's data is used under a new ID, or data is
 * deleted because of a map that predates it. */
TEST(an_earlier_replicas_data_goes)
{
    static const struct row rows[] = {
        {REPLICA_ACTIVE,
         {.replica = 70, .epoch = 3, .store = true, .log = PLACED_LOG_FILLED},
         PLACEMENT_READY},
        {REPLICA_CREATING,
         {.replica = 69, .epoch = 3, .store = true, .log = PLACED_LOG_FILLED},
         PLACEMENT_OLD},
        {REPLICA_ACTIVE, {.replica = 69, .epoch = 3}, PLACEMENT_OLD},
        {-1,
         {.replica = 70, .epoch = 3, .store = true, .log = PLACED_LOG_FILLED},
         PLACEMENT_OLD},
        {-1,
         {.replica = 70, .epoch = 9, .store = true, .log = PLACED_LOG_FILLED},
         PLACEMENT_LATER},
        {REPLICA_ACTIVE, {.replica = 71, .epoch = 12, .store = true},
         PLACEMENT_LATER},
    };

    ask_all(rows, ARRAY_LEN(rows));
}

/* Would break: a group's last copy is deleted as outdated, because recoveries
 * changed its replica ID twice and its node missed the first change. */
TEST(data_stays_where_a_replica_goes_on_alone)
{
    struct cluster_map *map = map_with(REPLICA_ACTIVE);
    struct map_group *g = &map->groups[1];
    struct placed have = {.group = GROUP, .replica = 68, .epoch = 3,
                          .store = true, .log = PLACED_LOG_FILLED};
    struct map_replica *other = &g->replicas[g->replicas[0].node == NODE];

    for (unsigned i = 0; i < g->n_replicas; i++)
        if (g->replicas[i].node == NODE)
            g->replicas[i].was = 69;
        else
            g->replicas[i].state = REPLICA_CREATING;
    assert_int_equal(placement_of(map, NODE, &have), PLACEMENT_LATER);
    other->state = REPLICA_ACTIVE;
    assert_int_equal(placement_of(map, NODE, &have), PLACEMENT_OLD);
    have.replica = 69;
    assert_int_equal(placement_of(map, NODE, &have), PLACEMENT_READY);
    map_free(map);
}

/* Earlier releases stored no replica ID. Their data belongs to a replica that
 * already existed then, never to a joining one. */
TEST(data_without_an_id_is_that_of_an_old_row)
{
    static const struct row rows[] = {
        {REPLICA_ACTIVE, {.store = true, .log = PLACED_LOG_FILLED},
         PLACEMENT_READY},
        {REPLICA_CREATING, {.store = true, .log = PLACED_LOG_FILLED},
         PLACEMENT_LOST},
        {-1, {.store = true, .log = PLACED_LOG_FILLED}, PLACEMENT_LATER},
    };

    ask_all(rows, ARRAY_LEN(rows));
}

/* Would break: a replica that voted before it had any data votes twice in one
 * term. */
TEST(an_empty_replica_keeps_term_and_vote)
{
    struct replica_restore r;

    placement_restore(&r, GROUP, 70, 5, 68);
    assert_true(r.empty);
    assert_int_equal(r.replica, 70);
    assert_int_equal(r.raft.term, 5);
    assert_int_equal(r.raft.vote, 68);
    assert_int_equal(r.raft.snapshot.index, 0);
}
