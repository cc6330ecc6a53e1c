/* test_resizing.c - planned changes in a simulated cluster keep the zones, fit
 * the disks, report a stall, and yield to the operator. */
#include "tests/unit/node/core/asking.h"

#include "node/core/control/controller.h"
#include "node/core/control/reports.h"
#include "node/core/control/stalls.h"
#include "node/core/vitals.h"
#include "proto/codec/plan_reply.h"
#include "proto/map/map_zones.h"
#include "tests/sim/faults/steward.h"

static struct trial t;

static const struct cluster_map *newest(void)
{
    return trial_replica(trial_elect(&t, 0), 0)->machine.map;
}

static void settle(void)
{
    for (unsigned i = 0; !i || steward_waits(&t.c); i++) {
        assert_true(i < 300);
        trial_run(&t, 1000);
    }
}

static void start(unsigned nodes, unsigned groups)
{
    struct cluster_options o = trial_three();

    o.nodes = nodes;
    o.groups = groups;
    o.zones = 3;
    o.copy_bytes = 8000;
    o.moves = o.contiguous = true;
    trial_start(&t, &o);
    asking_begin(&t);
    trial_run(&t, 3000);
    settle();
}

static int end(void **state UNUSED)
{
    trial_release(&t);
    asking_end();
    return 0;
}

static enum status request(enum op op, struct map_change c)
{
    struct operation o = {.op = op, .key = slice_str("-")};
    struct buf value = {0};
    enum status st;

    map_change_encode(&c, &value);
    o.value = buf_slice(&value);
    st = ask_op(trial_elect(&t, 0), "", o, NULL)->status;
    buf_release(&value);
    return st;
}

#define CHANGE(...) \
    assert_int_equal(request(OP_MAP, (struct map_change){__VA_ARGS__}), 0)

/* Checks the start of the alarm's text; NULL expects no alarm. */
static void expect_stall(const char *text)
{
    struct shard_vitals v = {0};

    vitals_add(trial_elect(&t, 0)->loops[0].shard, &v);
    v.stall[text ? strlen(text) : 1] = 0;
    assert_string_equal(v.stall, text ? text : "");
}

static void expect_removed(void)
{
    settle();
    assert_null(map_node_find(newest(), 1));
    for (unsigned i = 0; i < newest()->n_groups; i++)
        assert_null(map_critical_zone(newest(), &newest()->groups[i]));
}

#define FIXTURE_TEST(f) TEST_WITH(f, NULL, end)

/* Breaks J9 if a copy avoids the busy neighbor in its zone. */
FIXTURE_TEST(a_removal_keeps_the_zones)
{
    start(6, 8);
    t.c.nodes[3].disk.lag_ms = 400; /* a copy outlasts a planner's turn */
    CHANGE(MAP_NODE_STATE, .node = 1, .value = NODE_LEAVING);
    expect_removed();
}

FIXTURE_TEST(a_removal_waits_for_its_neighbor)
{
    start(6, 4);
    start_crash(&t.c, cluster_node(&t.c, 4));
    trial_run(&t, 8000);
    CHANGE(MAP_NODE_STATE, .node = 1, .value = NODE_LEAVING, .forced = true);
    trial_run(&t, STALL_MS + 15000);
    expect_stall("the removal of node 1 has made no progress");
    start_node(&t.c, &t.c.nodes[3]);
    expect_removed();
    expect_stall(NULL);
}

/* Breaks if the sizes do not reach the planner, or it ignores them. */
FIXTURE_TEST(a_large_slot_stays)
{
    const struct large_slots large = {1, {{SLOT_COUNT - 9, 90}}};

    start(3, 1);
    for (unsigned i = 0; i < 3; i++) {
        struct shard *s = loop_of(&t.c.nodes[i], 1)->shard;

        assert_true(node_report_wants_sizes(s, 1, 100 << 20));
        node_report_set_sizes(s, 1, 100 << 20, &large);
        assert_false(node_report_wants_sizes(s, 1, 101 << 20));
    }
    CHANGE(MAP_GROUP_ADD);
    settle();
    assert_int_equal(map_slots_of(newest(), 2), SLOT_COUNT / 2);
    assert_int_equal(newest()->owner[SLOT_COUNT - 9], 1);
    assert_int_equal(newest()->owner[SLOT_COUNT - 10], 2);
}

static bool wants_groups(void)
{
    struct plan_reply m;
    bool found = false;

    ask_op(trial_elect(&t, 0), "",
           (struct operation){.op = OP_PLAN, .key = slice_str("-")}, NULL);
    assert_int_equal(plan_reply_decode(buf_slice(&asking.value), &m),
                     STATUS_OK);
    for (unsigned i = 0; i < m.n; i++)
        found |= strstr(m.lines[i].text, "the data needs") != NULL;
    plan_reply_release(&m);
    return found || newest()->n_groups > 2;
}

/* Breaks if a restarted leader's size is judged before its slots are measured:
 * a cluster with one huge database would be divided. */
FIXTURE_TEST(growth_on_demand_waits_for_the_slot_sizes)
{
    const uint64_t bytes = UINT64_C(26) << 30;
    struct cluster_options o = trial_three();
    struct sim_node *n;

    o.groups = 1;
    o.level = FEATURE_LEVEL;
    trial_start(&t, &o);
    asking_begin(&t);
    trial_run(&t, 15000);
    CHANGE(MAP_ON_DEMAND, .value = 1);
    n = trial_elect(&t, 1);
    trial_replica(n, 1)->store_bytes = bytes;
    trial_run(&t, 2000);
    assert_false(wants_groups());
    node_report_set_sizes(loop_of(n, 1)->shard, 1, bytes,
                          &(struct large_slots){0});
    trial_run(&t, 2000);
    assert_true(wants_groups());
}

FIXTURE_TEST(a_stalled_move_can_be_cancelled)
{
    start(3, 2);
    t.c.nodes[2].nearly_full = true;
    CHANGE(MAP_GROUP_LEAVE, .group = 1);
    trial_run(&t, STALL_MS - 5000);
    expect_stall(NULL);
    trial_run(&t, 20000);
    expect_stall("move 1 has made no progress");
    CHANGE(MAP_MOVE_CANCEL, .value = 1);
    settle();
    trial_run(&t, 2000);
    expect_stall(NULL);
    assert_int_equal(newest()->next_move, 2);
}

FIXTURE_TEST(a_slow_move_raises_no_alarm)
{
    static const uint8_t value[8000];

    start(3, 1);
    for (uint32_t key = 0; key < 1400; key++) {
        const struct operation o = {.op = OP_SET,
                                    .key = slice_of(&key, sizeof key),
                                    .value = slice_of(value, sizeof value)};

        assert_int_equal(ask_op(t.c.nodes, "", o, NULL)->status, STATUS_OK);
    }
    CHANGE(MAP_MOVE_RATE, .value = MOVE_RATE_MIN);
    CHANGE(MAP_GROUP_ADD);
    trial_run(&t, STALL_MS + 15000);
    assert_int_equal(newest()->n_moves, 1);
    expect_stall(NULL);
}

/* Sends a change 1.5 s after reading the map. */
static enum status pause_slowly(enum op op)
{
    const struct map_change c = {MAP_PAUSE, newest()->epoch, .value = 1};

    trial_run(&t, 1500);
    return request(op, c);
}

FIXTURE_TEST(a_slow_operator_wins_the_retry)
{
    start(3, 1);
    for (unsigned i = 0; i < 5; i++)
        CHANGE(MAP_GROUP_ADD);
    assert_int_equal(pause_slowly(OP_PLAN), STATUS_OK);
    assert_int_equal(pause_slowly(OP_MAP), STATUS_BUSY);
    trial_run(&t, 100);
    assert_int_equal(pause_slowly(OP_MAP), STATUS_OK);
    assert_false(controller_yields(trial_elect(&t, 0)->loops[0].shard));
}

FIXTURE_TEST(stale_requests_stop_no_change)
{
    const struct map_change stale = {MAP_PAUSE, .epoch = 1};

    start(3, 1);
    CHANGE(MAP_GROUP_ADD);
    for (unsigned i = 0; !map_slots_of(newest(), 2) || newest()->n_moves; i++) {
        assert_true(i < 600);
        assert_int_not_equal(request(OP_MAP, stale), STATUS_OK);
        trial_run(&t, 100);
    }
}

/* Breaks if balancing reverts `leader transfer` before the command sees it. */
FIXTURE_TEST(a_requested_leader_leads_before_it_is_moved_again)
{
    start(3, 4);
    for (unsigned i = 0; i < 12; i++) {
        const uint32_t group = 4 - i % 4; /* balancing prefers low IDs */
        const struct map_replica to =
            *map_replica_on(map_group_find(newest(), group), 1 + i / 4);

        CHANGE(MAP_REPLICA_FIRST, .group = group, .replica = to.id);
        trial_run(&t, CONTROLLER_YIELD_MS - 500);
        assert_int_equal(trial_elect(&t, group)->id, to.node);
        settle();
    }
}
