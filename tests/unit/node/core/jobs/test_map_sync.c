/* test_map_sync.c - how a new map spreads among nodes with several loops. */
#include "tests/unit/node/core/peer/traffic.h"

enum { NODES = 5 };

static struct trial t;
static uint64_t epoch;

static int start(void **state UNUSED)
{
    traffic_start(&t, NODES);
    epoch = t.c.nodes[0].map->epoch + 100;
    return 0;
}

static int end(void **state UNUSED)
{
    trial_release(&t);
    return 0;
}

/* Bypasses the meta group, so that all other nodes have to fetch the map. */
static void give_map(unsigned place)
{
    struct cluster_map *map = map_copy(t.c.nodes[place].map);

    map->epoch = epoch;
    effects_map(&t.c, &t.c.nodes[place], map);
    map_free(map);
}

static void assert_spread_in(uint64_t ms)
{
    trial_run(&t, ms);
    for (unsigned i = 3; i < 3 * NODES; i++)
        assert_int_equal(t.c.nodes[i / 3].loops[i % 3].shard->map->epoch,
                         epoch);
}

#define FIXTURE_TEST(f) TEST_WITH(f, start, end)

FIXTURE_TEST(a_node_receives_one_copy_per_change)
{
    for (unsigned i = 1; i <= 5; i++, epoch++) {
        give_map(0);
        give_map(1);
        assert_spread_in(40);
        assert_int_equal(traffic.items[ITEM_MAP_DATA], i * (NODES - 2));
    }
}

FIXTURE_TEST(a_change_during_a_fetch_is_not_missed)
{
    for (unsigned i = 0; i < 30; i++) {
        epoch++;
        give_map(0);
        trial_run(&t, 1);
    }
    assert_spread_in(40);
}

/* Leaves all requests on their way to the first node. */
static void ask_first_node(void)
{
    for (unsigned i = 1; i < NODES; i++)
        network_lag(&t.c, i, 0, 50);
    give_map(0);
    trial_run(&t, 20);
    assert_int_equal(traffic.items[ITEM_MAP_ASK], NODES - 1);
    give_map(1);
}

FIXTURE_TEST(a_paused_source_is_replaced)
{
    ask_first_node();
    t.c.nodes[0].paused_until = t.c.now + 5000;
    assert_spread_in(140);
    assert_int_equal(traffic.items[ITEM_MAP_DATA], NODES - 2);
}

FIXTURE_TEST(a_dead_source_is_replaced_at_once)
{
    ask_first_node();
    start_crash(&t.c, &t.c.nodes[0]);
    assert_spread_in(70);
    assert_int_equal(traffic.items[ITEM_MAP_DATA], NODES - 2);
}

FIXTURE_TEST(the_timeout_adapts_to_a_slow_link)
{
    for (unsigned i = 1; i < NODES; i++)
        network_lag(&t.c, i, 0, 150);
    for (unsigned i = 0; i < 5; i++, epoch++) {
        traffic_count(&t);
        give_map(0);
        assert_spread_in(400);
    }
    assert_int_equal(traffic.items[ITEM_MAP_DATA], NODES - 1);
}
