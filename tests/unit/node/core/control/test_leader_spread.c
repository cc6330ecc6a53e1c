/* test_leader_spread.c - leaders per loop, in new and changed clusters. */
#include "node/core/control/leader_spread.h"

#include <stdlib.h>

#include "proto/base/rng.h"
#include "proto/map/founding.h"
#include "tests/unit/node/core/core_test.h"
#include "tests/unit/proto/map_sample.h"

enum { NOW = 50000, NODES = 12, LOOPS = 8, STEPS_MAX = 1000 };

struct context {
    struct cluster_map *map;
    struct node_facts nodes[NODES];
};

static void set_loops(struct context *c, unsigned loops)
{
    for (unsigned i = 0; i < NODES; i++)
        c->nodes[i] = (struct node_facts){.node = i + 1, .heard_ms = NOW,
                                          .free_bytes = UINT64_MAX,
                                          .loops = loops};
}

static struct context found(unsigned nodes, unsigned loops, unsigned groups)
{
    const struct map_plan plan = {.cluster = {1}, .data_groups = groups};
    struct founder v[NODES];
    struct context c;
    const char *why;

    for (unsigned i = 0; i < nodes; i++)
        v[i] = (struct founder){.row = sample_node(i + 1), .threads = loops,
                                .level = FEATURE_LEVEL};
    assert_int_equal(founding_map(v, nodes, plan, &c.map, &why), STATUS_OK);
    assert_int_equal(map_check(c.map, &why), STATUS_OK);
    map_activate(c.map);
    set_loops(&c, loops);
    return c;
}

/* Runs the planner to completion and returns the number of leader changes. */
static unsigned settle(struct context *c)
{
    const struct facts facts = {.nodes = c->nodes, .n_nodes = c->map->n_nodes};
    static struct plan steps[STEPS_MAX];
    struct cluster_map *before = c->map;
    unsigned n = planner_run(before, &facts, NOW, steps, STEPS_MAX, &c->map);
    unsigned changes = 0;

    assert_true(n < STEPS_MAX);
    while (n--)
        changes += steps[n].why == PLAN_LEADERS;
    map_free(before);
    return changes;
}

/* Returns the highest number of data groups that any event loop leads. */
static unsigned busiest(const struct context *c)
{
    unsigned leads[NODES][LOOPS] = {0}, most = 0;

    for (unsigned i = 1; i < c->map->n_groups; i++) {
        const struct map_group *g = &c->map->groups[i];
        unsigned at = g->replicas[0].node - 1;
        unsigned n = ++leads[at][g->id % c->nodes[at].loops];
        most = MAX_OF(most, n);
    }
    return most;
}

TEST(a_new_cluster_is_even_and_stays_as_it_is)
{
    struct context c;

    for (unsigned nodes = 1; nodes <= NODES; nodes++) {
        for (unsigned loops = 1; loops <= LOOPS; loops++) {
            c = found(nodes, loops, 0);
            assert_int_equal(c.map->n_groups - 1, nodes * MAX_OF(loops, 2u));
            assert_int_equal(busiest(&c), loops == 1 ? 2 : 1);
            assert_int_equal(settle(&c), 0);
            map_free(c.map);
        }
    }
    c = found(3, UINT32_MAX, 0);
    assert_int_equal(c.map->n_groups - 1, GROUP_COUNT_MAX);
    map_free(c.map);
}

static void restart_with(unsigned nodes, unsigned loops, unsigned groups)
{
    struct context c = found(nodes, 1, groups);
    unsigned share = (groups + nodes * loops - 1) / (nodes * loops);
    unsigned changes = 0;

    for (unsigned i = 0; i < nodes; i++) {
        c.nodes[i].loops = loops;
        changes += settle(&c);
    }
    /* With more than three nodes, each has replicas of only some groups, so a
     * loop may lead one group more than its even share. */
    assert_in_range(busiest(&c), share, share + (nodes > 3));
    assert_in_range(changes, 0, 2 * groups);
    map_free(c.map);
}

TEST(a_rolling_restart_with_more_loops_ends_even)
{
    for (unsigned loops = 2; loops <= LOOPS; loops++) {
        for (unsigned groups = 1; groups <= 3 * loops + 2; groups++)
            restart_with(3, loops, groups);
        for (unsigned nodes = 4; nodes <= NODES; nodes++) {
            restart_with(nodes, loops, 2 * nodes);
            restart_with(nodes, loops, loops * nodes);
        }
    }
}

TEST(a_growing_cluster_stays_even)
{
    for (unsigned loops = 2; loops <= LOOPS; loops++) {
        struct context c = found(3, loops, 6 * loops);
        for (unsigned n = 4; n <= NODES; n++) {
            struct map_change add = {.kind = MAP_NODE_ADD,
                                     .row = sample_node(n)};
            assert_int_equal(map_change_apply(c.map, &add, NULL, NULL), 0);
            settle(&c);
            /* Six nodes would suffice for one leader per event loop, but the
             * test demands that only from nine nodes on. */
            assert_in_range(busiest(&c), 1, n < 9 ? 2 : 1);
        }
        map_free(c.map);
    }
}

/* Would break: leaders move back and forth, or at each restart of a node. */
TEST(unequal_nodes_settle_and_a_restart_moves_none)
{
    struct rng rng;

    rng_init(&rng, 1);
    for (unsigned trial = 0; trial < 80; trial++) {
        unsigned nodes = 3 + (unsigned)rng_below(&rng, NODES - 2);
        struct context c = found(nodes, 1, 1 + (unsigned)rng_below(&rng, 40));
        for (unsigned i = 0; i < nodes; i++) {
            c.nodes[i].loops = 1 + (unsigned)rng_below(&rng, LOOPS);
            if (trial % 2)
                c.map->nodes[i].weight = 50 + 50 * (unsigned)rng_below(&rng, 6);
        }
        settle(&c);
        for (unsigned i = 0; i < nodes; i++) {
            unsigned loops = c.nodes[i].loops;
            c.nodes[i].loops = 0;
            assert_int_equal(settle(&c), 0);
            c.nodes[i].loops = loops;
        }
        map_free(c.map);
    }
}
