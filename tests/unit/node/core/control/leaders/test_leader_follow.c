/* test_leader_follow.c - simulated clusters whose clients use chosen nodes. */
#include "node/core/control/leaders/leader_follow.h"

#include "node/core/control/leaders/leader_holds.h"
#include "proto/call/exec.h"
#include "proto/old_levels.h"
#include "proto/op/round.h"
#include "tests/sim/clients/skew.h"
#include "tests/unit/node/core/asking.h"

enum { SOON_S = 26 };

static struct trial t;
static struct skew load;

static const struct cluster_map *map(void)
{
    return trial_replica(trial_elect(&t, 0), 0)->machine.map;
}

static void start_with(struct cluster_options o)
{
    trial_start(&t, &o);
    trial_run(&t, 10000);
    asking_begin(&t);
    load = (struct skew){.burst = 1};
    skew_add(&load, map(), 0);
}

static void start(unsigned groups, unsigned loops)
{
    struct cluster_options o = trial_three();

    o.groups = groups;
    o.loops = loops;
    o.level = FEATURE_LEVEL;
    o.across = true;
    start_with(o);
}

static int end(void **state UNUSED)
{
    trial_release(&t);
    asking_end();
    return 0;
}

#define FOLLOW_TEST(name) TEST_WITH(name, NULL, end)

/* Each group gets 10 requests a second. See skew.entries. */
static void run(unsigned seconds, const char *entries)
{
    for (unsigned g = 0; entries && g < CLUSTER_GROUPS_MAX; g++)
        load.entries[g] = entries;
    skew_run(&load, &t, seconds * UINT64_C(1000));
}

static unsigned led_by(uint32_t node)
{
    unsigned n = 0;

    for (uint32_t g = 1; g < map()->n_groups; g++)
        n += trial_elect(&t, g)->id == node;
    return n;
}

static void assert_still(unsigned seconds, const char *entries)
{
    const uint64_t epoch = map()->epoch;

    run(seconds, entries);
    assert_int_equal(map()->epoch, epoch);
}

static void change(struct map_change c)
{
    struct operation o = {.op = OP_MAP, .key = slice_str("-")};
    struct buf value = {0};

    map_change_encode(&c, &value);
    o.value = buf_slice(&value);
    assert_int_equal(ask_op(trial_elect(&t, 0), "", o, NULL)->status,
                     STATUS_OK);
    buf_release(&value);
    trial_run(&t, 500);
}

static void transfer(uint32_t group, uint32_t node)
{
    change((struct map_change){
        .kind = MAP_REPLICA_FIRST, .group = group,
        .replica = map_replica_on(&map()->groups[group], node)->id});
}

static void assert_plan_says(const char *text)
{
    const struct operation o = {.op = OP_PLAN, .key = slice_str("-")};
    struct plan_reply m;

    ask_op(trial_elect(&t, 0), "", o, NULL);
    assert_int_equal(plan_reply_decode(buf_slice(&asking.value), &m),
                     STATUS_OK);
    if (!strstr(m.leaders, text))
        fail_msg("the plan says: %s", m.leaders);
    plan_reply_release(&m);
}

/* Would break: idleness, the next controller or a lower share undoes it. */
FOLLOW_TEST(leaders_gather_and_stay_until_clients_spread)
{
    start(6, 3);
    run(SOON_S, "2");
    assert_int_equal(led_by(2), 6);
    assert_plan_says("6 of 6 leaders follow");
    transfer(0, 3);
    assert_still(60, "");
    assert_still(40, "2222221");
    run(40, "123");
    assert_int_equal(led_by(2), 2);
    assert_still(40, "2222221");
}

FOLLOW_TEST(clients_that_route_to_leaders_hold_none)
{
    start(6, 1);
    assert_still(30, "0");
    for (uint32_t g = 1; g <= 6; g++) /* as unrecognized cluster clients */
        load.entries[g] = (const char *[]){"1", "2", "3"}
            [trial_leader(&t, g)->place];
    assert_still(30, NULL);
    run(SOON_S, "3");
    assert_int_equal(led_by(3), 6);
    run(30, "0");
    assert_int_equal(led_by(3), 2);
}

FOLLOW_TEST(idle_groups_join_a_load_with_pauses)
{
    start(6, 1);
    load.burst = 5;
    run(0, "");
    load.entries[2] = "3";
    for (unsigned i = 0; i < 4; i++) {
        run(3, NULL);
        trial_run(&t, 4000);
    }
    assert_int_equal(led_by(3), 6);
}

FOLLOW_TEST(a_small_application_keeps_its_own_leader)
{
    start(12, 1);
    load.burst = 2;
    run(0, "1");
    load.entries[2] = "3";
    run(SOON_S, NULL);
    assert_int_equal(led_by(1), 11);
    assert_int_equal(trial_leader(&t, 2)->id, 3);
    assert_still(50, NULL);
}

FOLLOW_TEST(a_coordinator_and_its_participants_move_together)
{
    struct buf calls = {0}, value = {0};

    start(6, 2);
    for (uint32_t g = 1; g <= 6; g++)
        asker_add_call(&calls, "hdel %s field", load.keys[g]);
    exec_encode(&(struct exec){.n_calls = 6, .calls = buf_slice(&calls)},
                &value);
    load.operation = (struct operation){.op = OP_EXEC,
                                        .flags = OPERATION_ANY_GROUP,
                                        .value = buf_slice(&value)};
    run(0, "");
    load.entries[1] =
        trial_leader(&t, map()->owner[round_slot(0)])->id == 2 ? "3" : "2";
    run(SOON_S, NULL);
    assert_int_equal(led_by((uint32_t)(*load.entries[1] - '0')), 6);
    buf_release(&calls);
    buf_release(&value);
}

/* The clients move like Sentinel's master, each time to the next victim. */
FOLLOW_TEST(leaders_find_their_clients_after_each_restart)
{
    static const char *const next[] = {"2", "3", "1"};

    start(6, 1);
    run(SOON_S, "1");
    for (unsigned i = 0; i < 3; i++) {
        start_crash(&t.c, &t.c.nodes[i]);
        run(i ? 3 : SOON_S, next[i]);
        assert_true(i || led_by(2) == 6);
        start_node(&t.c, &t.c.nodes[i]);
        run(30, NULL);
        assert_int_equal(led_by((i + 1) % 3 + 1), 6);
    }
}

FOLLOW_TEST(restless_clients_are_followed_less_and_less)
{
    start(1, 1);
    load.burst = 2;
    run(SOON_S, "2");
    assert_int_equal(led_by(2), 1);
    for (unsigned i = 0; i < 24; i++)
        run(30, i % 2 ? "2" : "3");
    for (unsigned i = 0; i < 20; i++)
        assert_still(30, i % 2 ? "2" : "3");
}

FOLLOW_TEST(pause_drain_fitness_and_the_setting_come_first)
{
    struct map_change drain = {.kind = MAP_NODE_STATE, .node = 2,
                               .value = NODE_DRAINING};

    start(3, 1);
    change((struct map_change){.kind = MAP_PAUSE, .value = 1});
    assert_still(30, "2");
    change(drain);
    change((struct map_change){.kind = MAP_PAUSE});
    assert_still(30, "2");
    assert_plan_says("drained");
    t.c.nodes[1].disk.lag_ms = 200;
    run(30, "2");
    drain.value = NODE_SERVING;
    change(drain);
    assert_still(10, "2");
    t.c.nodes[1].disk.lag_ms = 0;
    run(120, "2");
    assert_int_equal(led_by(2), 3);
    change((struct map_change){.kind = MAP_FOLLOW_CLIENTS});
    run(40, "2");
    assert_int_equal(led_by(2), 1);
    change((struct map_change){.kind = MAP_FOLLOW_CLIENTS, .value = 1});
    run(5, "2");
    assert_int_equal(led_by(2), 3);
    drain.value = NODE_DRAINING;
    change(drain);
    run(3, "2");
    assert_int_equal(led_by(2), 0);
    assert_plan_says("0 of 3 leaders follow");
    assert_plan_says("drained");
}

FOLLOW_TEST(a_requested_transfer_is_held)
{
    start(2, 1);
    run(SOON_S, "3");
    transfer(1, 2);
    assert_still(40, "3");
    assert_plan_says("recently transferred");
    trial_run(&t, LEADER_HOLD_MS - 50000);
    run(SOON_S, "3");
    assert_int_equal(led_by(3), 2);
}

static void run_scans(unsigned seconds, unsigned cpu_of_2, unsigned cpu)
{
    for (unsigned i = 0; i < 3; i++)
        t.c.nodes[i].tick_cpu_ms = i == 1 ? cpu_of_2 : cpu;
    load.operation.op = OP_SCAN;
    run(seconds, "2");
}

FOLLOW_TEST(only_costly_requests_keep_leaders_from_a_busy_node)
{
    start(3, 1);
    run_scans(40, 60, 20);
    assert_int_equal(led_by(2), 1);
    assert_plan_says("saturate");
    run_scans(SOON_S, 40, 10);
    assert_int_equal(led_by(2), 3);
    run_scans(SOON_S, 85, 5);
    assert_int_equal(led_by(2), 3);
    run_scans(SOON_S, 100, 5);
    assert_int_equal(led_by(2), 1);
    load.operation = (struct operation){0};
    run(SOON_S, "2");
    assert_int_equal(led_by(2), 3);
}

FOLLOW_TEST(no_replica_moves_among_nine_nodes_in_zones)
{
    struct cluster_options o = trial_three();
    unsigned held = 0;
    uint64_t next_replica;

    o.nodes = o.groups = 9;
    o.zones = o.replicas = 3;
    o.level = FEATURE_LEVEL;
    start_with(o);
    next_replica = map()->next_replica;
    run(30, "5");
    for (uint32_t g = 1; g <= o.groups; g++)
        held += map_replica_on(&map()->groups[g], 5) != NULL;
    assert_in_range(held, 2, 4);
    assert_int_equal(led_by(5), held);
    assert_still(30, "5");
    assert_int_equal(map()->next_replica, next_replica);
}

static void set_weight(uint32_t node, uint32_t weight)
{
    struct map_change c = {.kind = MAP_NODE_PLACE, .node = node,
                           .row = *map_node_find(map(), node)};

    c.row.weight = weight;
    change(c);
}

/* Would break: a small machine leads everything, or keeps doing so; or a
 * slight difference turns following off. */
FOLLOW_TEST(leaders_follow_only_to_a_node_of_enough_weight)
{
    start(6, 1);
    set_weight(2, 80);
    run(SOON_S, "2");
    assert_int_equal(led_by(2), 6);
    set_weight(2, 50);
    run(40, "2");
    assert_int_equal(led_by(2), 1);
    assert_plan_says("weight is too low");
    assert_still(40, "2");
    run(SOON_S + 10, "3");
    assert_int_equal(led_by(3), 6);
}

static void start_at(unsigned level)
{
    struct cluster_options o = trial_three();

    o.groups = 3;
    o.level = level;
    start_with(o);
}

FOLLOW_TEST(an_upgrade_does_not_make_leaders_follow)
{
    start_at(LEVEL_OF_FOLLOWING - 1);
    assert_int_equal(map()->level, SERVING_LEVEL_MIN);
    assert_still(30, "2");
    change((struct map_change){.kind = MAP_FOLLOW_CLIENTS, .value = 1});
    run(5, "2");
    assert_int_equal(led_by(2), 3);
}

FOLLOW_TEST(an_upgrade_does_not_end_following)
{
    start_at(LEVEL_OF_FOLLOWING);
    change((struct map_change){.kind = MAP_LEVEL, .value = FEATURE_LEVEL});
    run(SOON_S, "2");
    assert_int_equal(led_by(2), 3);
}
