/* test_leader_chain.c - where the planner puts leaders, by counts and load. */
#include "node/core/control/leaders/leader_chain.h"

#include "node/core/control/leaders/leader_holds.h"
#include "node/core/control/leaders/load_meter.h"
#include "proto/base/rng.h"
#include "proto/map/founding.h"
#include "tests/unit/node/core/core_test.h"
#include "tests/unit/proto/map_sample.h"

enum { NODES = 32, GROUPS = 128, STEPS_MAX = 2000, TURN_S = 2, HOT = 5000 };

/* A cluster in which every change takes effect at once. */
static struct {
    struct cluster_map *map;
    struct node_facts nodes[NODES];
    struct group_facts groups[GROUPS + 1];
    struct load_meter meters[GROUPS + 1];
    unsigned rates[GROUPS + 1], noise_percent;
    struct leader_holds holds;
    struct rng rng;
    uint64_t now_ms;
    unsigned for_counts; /* transfers so far */
} w;

static int teardown(void **state UNUSED)
{
    map_free(w.map);
    leader_holds_release(&w.holds);
    memset(&w, 0, sizeof w);
    return 0;
}

static void found(unsigned nodes, unsigned loops, unsigned groups)
{
    const struct map_plan plan = {.cluster = {1}, .data_groups = groups};
    struct founder v[NODES];
    const char *why;

    teardown(NULL);
    w.now_ms = 50000;
    rng_init(&w.rng, nodes);
    for (unsigned i = 0; i < NODES; i++) {
        v[i] = (struct founder){.row = sample_node(i + 1), .threads = loops,
                                .level = FEATURE_LEVEL};
        w.nodes[i] = (struct node_facts){i + 1, w.now_ms, UINT64_MAX,
                                         .loops = loops};
    }
    assert_int_equal(founding_map(v, nodes, plan, &w.map, &why), STATUS_OK);
    map_activate(w.map);
    leader_holds_observe(&w.holds, w.map, w.now_ms);
}

static void apply(struct map_change c)
{
    assert_int_equal(map_change_apply(w.map, &c, NULL, NULL), STATUS_OK);
}

static uint32_t leader(uint32_t group)
{
    return w.map->groups[group].replicas[0].node;
}

static void transfer(uint32_t group, uint32_t node)
{
    apply((struct map_change){
        .kind = MAP_REPLICA_FIRST, .group = group,
        .replica = map_replica_on(&w.map->groups[group], node)->id});
}

static void report(const struct map_group *g)
{
    struct group_facts *f = &w.groups[g->id];
    uint64_t percent =
        100 - w.noise_percent + rng_below(&w.rng, 2 * w.noise_percent + 1);
    uint64_t term = f->term + (f->leader != leader(g->id));

    w.meters[g->id].requests += percent * w.rates[g->id] * TURN_S / 100;
    *f = (struct group_facts){
        .group = g->id, .term = term, .reported_ms = w.now_ms,
        .leader = leader(g->id), .n = g->n_replicas,
        .load = load_meter_read(&w.meters[g->id], term, w.now_ms),
        .held = leader_holds_has(&w.holds, g->id, w.now_ms)};
    for (unsigned k = 0; k < f->n; k++)
        f->replicas[k] =
            (struct replica_facts){g->replicas[k].id, true, true, true, false};
}

/* Returns the number of leader transfers. Unlike the controller, it does not
 * wait for LOAD_NOTICE_MS. */
static unsigned run(unsigned seconds)
{
    const struct facts facts = {w.nodes, w.groups, w.map->n_nodes,
                                w.map->n_groups};
    unsigned n = 0;

    for (unsigned turn = 0; turn < seconds / TURN_S; turn++) {
        struct plan p;
        w.now_ms += UINT64_C(1000) * TURN_S;
        leader_holds_observe(&w.holds, w.map, w.now_ms);
        for (unsigned i = 0; i < NODES; i++)
            w.nodes[i].heard_ms = w.now_ms;
        for (unsigned i = 0; i < w.map->n_groups; i++)
            report(&w.map->groups[i]);
        p = planner_next(w.map, &facts, w.now_ms);
        for (bool go = p.verdict == PLAN_CHANGE; go; go = plan_advance(&p)) {
            assert_int_equal(p.change.kind, MAP_REPLICA_FIRST);
            if (p.why == PLAN_LEADERS)
                leader_holds_exempt(&w.holds, p.group, p.replica);
            w.for_counts += p.why == PLAN_LEADERS;
            apply(p.change);
            n++;
        }
    }
    return n;
}

/* Gives `n` of the groups that `node` leads this rate, and all others none. */
static void heat(uint32_t node, unsigned n, unsigned rate)
{
    for (uint32_t g = 1; g < w.map->n_groups; g++) {
        w.rates[g] = n && leader(g) == node ? rate : 0;
        n -= w.rates[g] > 0;
    }
}

/* Counts the data groups that `node` leads and that have at least this rate. */
static unsigned leads(uint32_t node, unsigned rate)
{
    unsigned n = 0;

    for (uint32_t g = 1; g < w.map->n_groups; g++)
        n += leader(g) == node && w.rates[g] >= rate;
    return n;
}

/* ---- load ---- */

/* Would also break if counts undo it when the load and the holds are gone. */
TEST(busy_groups_are_spread_and_stay_so)
{
    static const unsigned sizes[][3] = {{3, 1, 12}, {3, 4, 12}, {3, 2, 7},
                                        {9, 1, 18}, {9, 4, 36}, {24, 1, 48}};

    for (unsigned i = 0; i < ARRAY_LEN(sizes); i++) {
        found(sizes[i][0], sizes[i][1], sizes[i][2]);
        w.noise_percent = 20;
        heat(1, 3, HOT);
        assert_int_equal(run(20), 0);
        run(100);
        for (uint32_t node = 1; node <= w.map->n_nodes; node++)
            assert_in_range(leads(node, HOT), 0, 1);
        leader_holds_release(&w.holds);
        assert_int_equal(run(60), 0);
        heat(1, 0, 0);
        assert_int_equal(run(60), 0);
        assert_int_equal(w.for_counts, 0);
    }
}

TEST(even_load_and_one_hot_group_move_nothing)
{
    static const unsigned sizes[][2] = {{3, 4}, {3, 6}, {3, 48}, {9, 18}};

    for (unsigned i = 0; i < ARRAY_LEN(sizes); i++) {
        found(sizes[i][0], 1, sizes[i][1]);
        w.noise_percent = 50;
        for (uint32_t g = 1; g <= GROUPS; g++)
            w.rates[g] = HOT;
        assert_int_equal(run(600), 0);
        w.rates[2] = 10 * HOT;
        assert_int_equal(run(600), 0);
        heat(1, 1, HOT);
        assert_int_equal(run(600), 0);
    }
}

TEST(light_load_and_bursts_move_nothing)
{
    found(3, 1, 12);
    heat(1, 4, LOAD_LIGHT / 4 - 1);
    assert_int_equal(run(600), 0);
    for (unsigned i = 0; i < 30; i++) {
        heat(1 + i % 3, 4, HOT);
        assert_int_equal(run(14), 0);
    }
}

/* No placement separates every pair of four groups on three nodes. */
TEST(a_periodic_load_is_chased_less_and_less)
{
    static const unsigned pairs[][2] = {{1, 2}, {3, 4}, {1, 3},
                                        {2, 4}, {1, 4}, {2, 3}};
    unsigned per_hour[8] = {0};

    found(3, 1, 6);
    for (unsigned minute = 0; minute < 8 * 60; minute++) {
        heat(1, 0, 0);
        w.rates[pairs[minute % 6][0]] = w.rates[pairs[minute % 6][1]] = HOT;
        per_hour[minute / 60] += run(60);
    }
    assert_in_range(per_hour[0], 2, 18);
    assert_in_range(per_hour[6] + per_hour[7], 0, 6);
    assert_int_equal(w.for_counts, 0);
}

TEST(load_waits_for_a_resume)
{
    found(3, 1, 12);
    heat(2, 3, HOT);
    w.map->paused = true;
    assert_int_equal(run(60), 0);
    w.map->paused = false;
    assert_int_equal(run(TURN_S), 2);
}

TEST(an_unfit_node_gets_no_load)
{
    for (unsigned fault = 0; fault < 6; fault++) {
        found(3, 1, 12);
        heat(1, 4, HOT);
        w.map->nodes[1].state = fault ? NODE_SERVING : NODE_DRAINING;
        w.nodes[1].slow = fault == 1;
        w.nodes[1].hung = fault == 2;
        w.nodes[1].hidden = fault == 3;
        w.nodes[1].loops = fault != 4;
        w.nodes[1].free_bytes = fault == 5 ? 0 : UINT64_MAX;
        assert_int_equal(run(200), 4);
        assert_int_equal(leads(2, HOT), 0);
        assert_int_equal(leads(3, HOT), 2);
    }
}

TEST(load_follows_weights)
{
    found(3, 1, 24);
    w.map->nodes[2].weight = 400;
    run(60);
    heat(3, 6, HOT);
    run(200);
    assert_in_range(leads(3, HOT), 4, 5);
}

TEST(a_manual_transfer_is_held)
{
    found(3, 1, 12);
    transfer(2, 1);
    transfer(3, 1);
    w.rates[2] = w.rates[3] = HOT;
    assert_int_equal(run(LEADER_HOLD_MS / 1000), 2); /* others make room */
    assert_int_equal(leads(1, HOT), 2);
    assert_int_equal(leads(1, 0), 4);
    run(60);
    assert_int_equal(leads(1, HOT), 1);
}

/* ---- counts ---- */

/* Runs the planner to its end, but moves no slots. */
static void settle(void)
{
    const struct facts facts = {.nodes = w.nodes, .n_nodes = w.map->n_nodes};
    struct plan p;

    for (unsigned n = 0; planner_run(w.map, &facts, w.now_ms, &p, 1, NULL);) {
        assert_true(++n < STEPS_MAX);
        do
            apply(p.change);
        while (plan_advance(&p));
        w.map->groups[p.group].placing = false;
    }
}

/* Groups have equal shares of the slots, so one leader more or less than two
 * would miss a node's share by half. */
static void assert_even(void)
{
    for (uint32_t node = 1; node <= w.map->n_nodes; node++)
        if (leads(node, 0) != MAX_OF(w.nodes[0].loops, 2u))
            fail_msg("node %u of %u leads %u groups of %u replicas", node,
                     w.map->n_nodes, leads(node, 0), w.map->groups[1].wanted);
}

static void grow(unsigned to, unsigned zones, bool groups_first)
{
    for (unsigned n = w.map->n_nodes + 1; n <= to; n++)
        apply((struct map_change){.kind = MAP_NODE_ADD, .row = sample_node(n)});
    for (unsigned i = 0; i < to; i++)
        w.map->nodes[i].zone[0] = (char)('a' + i % zones);
    w.map->group_bytes = 0;
    if (!groups_first)
        settle();
    w.map->group_bytes = GROUP_BYTES_USUAL;
    settle();
    assert_even();
}

TEST(after_growth_every_node_leads_its_share)
{
    static const unsigned sizes[] = {4, 5, 6, 7, 8, 9, 10, 12, 16, NODES};

    for (unsigned kind = 0; kind < 6; kind++) {
        for (unsigned i = 0; i < ARRAY_LEN(sizes); i++) {
            found(3, sizes[i] == 8 + kind ? 4 : 1, 0);
            grow(sizes[i], 1 + kind / 2, kind % 2);
        }
        found(1, 1, 0);
        for (unsigned n = 3; n <= 16; n++)
            grow(n, 1 + kind / 2, kind % 2);
    }
}

TEST(growth_is_even_with_any_number_of_replicas)
{
    for (unsigned replicas = 1; replicas <= 5; replicas += 2) {
        for (unsigned step = 1; step <= 7; step += 2) {
            unsigned n = MAX_OF(replicas, 3u);
            found(n, 1, 0);
            map_free(w.map);
            w.map = sample_map(n, 2 * n, replicas);
            map_activate(w.map);
            while ((n += step) <= 12)
                grow(n, 1, true);
        }
    }
}

/* Nodes 1 to 3 share five groups and the meta group. The replica counts are
 * even, but no transfer gives these nodes a sixth leader. */
TEST(a_replica_moves_if_no_transfer_helps)
{
    found(9, 1, 18);
    for (unsigned g = 0, dealt = 0; g <= 18; g++) {
        for (unsigned k = 0; k < w.map->groups[g].n_replicas; k++) {
            struct map_replica *r = &w.map->groups[g].replicas[k];
            r->node = g <= 5 ? k + 1 : 9 - dealt++ % 6;
            memcpy(r->directory, w.map->nodes[r->node - 1].directory, ID_BYTES);
        }
    }
    settle();
    assert_even();
}

TEST_GROUP(NULL, teardown)

TEST(leading_the_meta_group_does_not_count)
{
    found(3, 1, 3);
    transfer(1, 2); /* node 1 now leads only the meta group */
    assert_int_equal(run(10), 1);
    assert_int_equal(leads(1, 0), 1);
}
