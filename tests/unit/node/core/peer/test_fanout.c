/* test_fanout.c - gossip between three nodes with three event loops each. */
#include "tests/unit/node/core/peer/traffic.h"

enum { PAIRS = 3 * 2, ROUNDS = 10 };

static struct trial t;

static int end(void **state UNUSED)
{
    trial_release(&t);
    return 0;
}

static struct shard *shard_at(unsigned i)
{
    return t.c.nodes[i / 3].loops[i % 3].shard;
}

/* Checks that all shards hear each other, except `silent`. */
static void assert_heard(const struct shard *silent)
{
    for (unsigned i = 0; i < 9 * 9; i++) {
        struct shard *s = shard_at(i / 9), *from = shard_at(i % 9);
        const struct peer *p = peers_find(s, from->o.node, from->o.shard);
        if (s != from)
            assert_int_equal(instant_since(s->now, p->heard).ms > 600,
                             from == silent);
    }
}

#define FIXTURE_TEST(f) TEST_WITH(f, NULL, end)

FIXTURE_TEST(gossip_travels_per_pair_of_nodes)
{
    traffic_start(&t, 3);
    t.c.mail_max = 0;
    trial_run(&t, (uint64_t)ROUNDS * GOSSIP_EVERY_MS);
    assert_int_equal(traffic.items[ITEM_GOSSIP], 0);
    assert_int_equal(traffic.items[ITEM_FITNESS], 0);
    /* One has the gossip, and one the fitness report. */
    assert_in_range(traffic.items[ITEM_FANOUT], 1, 2 * PAIRS * (ROUNDS + 1));
    assert_heard(NULL);
    /* A shard without groups must not take itself or its peers for cut off. */
    assert_int_equal(traffic.items[ITEM_READ_ROUND], 0);
    assert_true(shard_at(2)->rejoin.heard.ms + 600 > shard_at(2)->now.ms);
}

/* Would break: a stalled loop seems alive, or silences its siblings. */
FIXTURE_TEST(only_a_stalled_shard_falls_silent)
{
    traffic_start(&t, 3);
    shard_at(1)->next_gossip = INSTANT_NEVER;
    trial_run(&t, 2000);
    assert_heard(shard_at(1));
}

FIXTURE_TEST(malformed_broadcasts_end_the_connections)
{
    static const struct {
        unsigned loop, size;
        uint8_t body[30];
    } cases[] = {
        {0, 30, {2, 0, 0, 0, 1, ITEM_GOSSIP, 20}}, /* the only valid one */
        {1, 30, {2, 0, 0, 0, 1, ITEM_GOSSIP, 20}},
        {0, 30, {3, 0, 0, 0, 1, ITEM_GOSSIP, 20}},
        {0, 30, {2, 0, 0, 0, 3, ITEM_GOSSIP, 20}},
        {0, 30, {2, 0, 0, 0, 1, ITEM_FANOUT, 20}},
        {0, 29, {2, 0, 0, 0, 1, ITEM_GOSSIP, 20}},
        {0, 29, {2, 0, 0, 0, 1, ITEM_GOSSIP, 19}},
        {0, 3, {2}},
    };

    traffic_start(&t, 3);
    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        unsigned broken = t.c.count.broken;
        traffic_deliver(&t.c.nodes[0].loops[cases[i].loop], 2, 0,
                        ITEM_FANOUT, slice_of(cases[i].body, cases[i].size));
        trial_run(&t, 2000);
        assert_int_equal(t.c.count.broken - broken, i ? 2 : 0);
    }
}
