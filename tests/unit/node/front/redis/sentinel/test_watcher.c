/* test_watcher.c - three sentinels on a simulated network. */
#include "tests/unit/test.h"

#include "node/front/redis/sentinel/watcher.h"

#include <stdio.h>

#include "node/front/redis/sentinel/assignments.h"

enum { NODES = 3, TICK_MS = 100 };

struct member {
    struct sentinel_watcher w;
    struct sentinel_assignments assigned;
    bool dead, paused, hung, slow, no_port;
    bool cut[NODES];
    instant contact[NODES];
    char named[20]; /* the masters that it reported, in order */
    unsigned evictions;
};

static struct member members[NODES];
static struct map_node rows[NODES];
static struct map_group meta;
static struct cluster_map map;
static struct map_group with_data[2]; /* the meta group, and the only other */
static uint32_t leader;
static instant now;

/* Returns the node that sentinel `i` names as the master of "app9". That name
 * maps to node 1 if possible, and otherwise to node 2. */
static const struct sentinel_node *master_at(unsigned i)
{
    return sentinel_assignments_master(&members[i].assigned, &members[i].w.view,
                                       slice_str("app9"));
}

static void step(unsigned i)
{
    struct member *m = &members[i];
    struct peer_vitals peers[NODES];
    struct sentinel_input in = {.now = now, .map = &map, .self = i + 1,
                                .serving = !m->hung, .slow = m->slow,
                                .leader = leader, .peers = peers};
    size_t n = strlen(m->named);
    char id;

    for (unsigned k = 0; k < NODES; k++)
        if (k != i)
            peers[in.n_peers++] = (struct peer_vitals){
                .node = k + 1,
                .up = !members[k].dead &&
                      instant_since(now, m->contact[k]).ms <= VITALS_SILENT_MS};
    m->evictions += sentinel_watcher_step(&m->w, &in);
    if (m->w.attracts)
        sentinel_assignments_rebalance(&m->assigned, &m->w.view,
                                       slice_str("app9"));
    sentinel_assignments_update(&m->assigned, &m->w.view, slice_str("app9"));
    if (!master_at(i))
        return;
    id = (char)('0' + master_at(i)->id);
    assert_true(n + 1 < sizeof m->named);
    if (!n || m->named[n - 1] != id)
        m->named[n] = id;
}

static bool runs(unsigned i)
{
    return !members[i].dead && !members[i].paused;
}

static void send_reports(unsigned i)
{
    struct sentinel_report r = {.address = {"sentinel", 5}};
    struct buf assigned = {0};

    sentinel_assignments_encode(&members[i].assigned, &assigned);
    sentinel_watcher_report(&members[i].w, &r);
    for (unsigned k = 0; k < NODES; k++) {
        if (k == i || !runs(k) || members[i].cut[k] || members[k].cut[i])
            continue;
        members[k].contact[i] = now;
        if (!members[i].no_port)
            sentinel_watcher_receive(&members[k].w, i + 1, &r, now);
        sentinel_assignments_merge(&members[k].assigned, buf_slice(&assigned));
    }
    buf_release(&assigned);
}

static void run(unsigned ms)
{
    for (; ms; ms -= TICK_MS) {
        now = instant_add(now, MS(TICK_MS));
        for (unsigned i = 0; i < NODES; i++)
            if (runs(i)) {
                step(i);
                send_reports(i);
            }
    }
}

static void restart(unsigned i)
{
    sentinel_watcher_release(&members[i].w);
    members[i] = (struct member){0};
}

static int release(void **state UNUSED)
{
    for (unsigned i = 0; i < NODES; i++)
        restart(i);
    return 0;
}

#define assert_named(first, second, third)                                     \
    do {                                                                       \
        assert_string_equal(members[0].named, first);                          \
        assert_string_equal(members[1].named, second);                         \
        assert_string_equal(members[2].named, third);                          \
    } while (0)

static void start(void)
{
    release(NULL);
    for (unsigned i = 0; i < NODES; i++) {
        rows[i] = (struct map_node){.id = i + 1, .weight = MAP_WEIGHT_USUAL};
        snprintf(rows[i].redis_address, ADDRESS_MAX, "n%u:2", i + 1);
        meta.replicas[i].node = i + 1;
    }
    meta.n_replicas = NODES;
    map = (struct cluster_map){.nodes = rows, .n_nodes = NODES,
                               .groups = &meta, .n_groups = 1};
    leader = 0;
    now = (instant){1000000};
    run(10000);
    assert_named("1", "1", "1");
}

/* Breaks if a crash loop moves clients back and forth, or the restarted
 * sentinel disagrees with the others. */
TEST(a_restarted_node_waits_out_the_hold)
{
    start();
    for (unsigned i = 0; i < 3; i++) {
        members[0].dead = true;
        run(2 * TICK_MS);
        assert_string_equal(members[1].named, "12");
        restart(0);
        run(SENTINEL_HOLD_MS - 1000);
        assert_named("2", "12", "12");
        assert_int_equal(members[0].w.state, SENTINEL_RETURNING);
    }
    run(2000);
    assert_int_equal(members[0].w.state, SENTINEL_NEW);
    assert_named("2", "12", "12");
}

/* Breaks if a failover sends clients to a node that can lead no group. */
TEST(a_name_moves_to_a_node_with_data)
{
    static struct map_group groups[2];

    start();
    groups[0] = meta;
    groups[1] = (struct map_group){.id = 1, .n_replicas = 2,
                                   .replicas = {{.node = 1}, {.node = 3}}};
    map.groups = groups;
    map.n_groups = 2;
    map.on_demand = true;
    run(2000);
    members[0].dead = true;
    run(5000);
    assert_named("1", "13", "13");
}

/* Breaks if a node resumes after a pause and claims master names that have
 * moved. */
TEST(a_paused_node_knows_that_it_was_away)
{
    start();
    members[0].paused = true;
    run(1000);
    members[0].paused = false;
    run(1000);
    assert_named("1", "1", "1");
    members[0].paused = true;
    run(SENTINEL_SILENT_MS + TICK_MS);
    assert_named("1", "12", "12");
    members[0].paused = false;
    run(10000);
    assert_named("12", "12", "12");
    assert_int_equal(members[0].evictions, 0);
}

/* Breaks if a partitioned sentinel considers the others dead and reports itself
 * as master. */
TEST(a_cut_off_sentinel_names_nobody)
{
    start();
    members[2].cut[0] = true;
    run(400);
    members[2].cut[1] = true;
    run(SENTINEL_SILENT_MS);
    assert_null(master_at(2));
    run(20000);
    assert_null(master_at(2));
    assert_true(members[2].w.cut_off && members[2].w.out_of_service);
    members[2].cut[0] = members[2].cut[1] = false;
    run(1000);
    assert_non_null(master_at(2));
    assert_false(members[2].w.cut_off || members[2].w.out_of_service);
    assert_named("1", "1", "1");
    assert_int_equal(members[2].evictions, 1);
    assert_int_equal(members[0].evictions, 0);
}

/* Breaks if the sentinels at the two ends of a broken link report different
 * masters. */
TEST(one_broken_link_moves_no_name)
{
    start();
    members[0].cut[1] = true;
    run(20000);
    assert_named("1", "1", "1");
    members[0].hung = true;
    run(3 * TICK_MS);
    assert_named("12", "12", "12");
}

/* Breaks if clients stay on an unfit node, or are disconnected from a node that
 * still serves. */
TEST(an_unfit_node_gives_up_its_names)
{
    for (unsigned fault = 0; fault < 3; fault++) {
        start();
        members[0].hung = fault == 0;
        members[0].slow = fault == 1;
        rows[0].state = fault == 2 ? NODE_DRAINING : NODE_SERVING;
        run(5000);
        assert_named("12", "12", "12");
        assert_int_equal(members[0].evictions, members[0].hung);
    }
}

/* Breaks if a stall of shared storage needlessly disconnects every client. */
TEST(clients_stay_while_no_node_serves)
{
    start();
    members[0].hung = members[1].hung = members[2].hung = true;
    run(10000);
    members[2].hung = false;
    run(SENTINEL_REPORT_MS);
    members[1].hung = false;
    run(5000);
    assert_int_equal(members[0].evictions, 1);
    assert_int_equal(members[1].evictions, 0);
    assert_int_equal(members[2].evictions, 0);
}

/* Breaks if, after a quick rolling restart, a master name moves again each time
 * a restarted node becomes eligible. */
TEST(a_rolling_restart_leaves_names_settled)
{
    start();
    for (unsigned i = NODES; i-- > 0;) {
        members[i].dead = true;
        run(5000);
        restart(i);
        run(5000);
    }
    run(2 * SENTINEL_HOLD_MS);
    assert_named("2", "12", "12");
}

/* Breaks if the first node to get a Sentinel port considers itself
 * partitioned. */
TEST(nodes_without_the_port_count_as_reached)
{
    start();
    release(NULL);
    members[0].no_port = members[1].no_port = true;
    run(10000);
    assert_string_equal(members[2].named, "3");
}

/* Breaks if a name leaves a healthy node: clients would repeat writes. */
TEST(a_name_stays_after_any_fault)
{
    struct member *m = &members[0];

    for (unsigned fault = 0; fault < 5; fault++) {
        start();
        m->dead = fault == 0;
        m->paused = fault == 1;
        m->hung = fault == 2;
        m->slow = fault == 3;
        m->cut[1] = m->cut[2] = fault == 4;
        run(fault ? 10000 : TICK_MS);
        if (m->dead)
            restart(0);
        m->paused = m->hung = m->slow = m->cut[1] = m->cut[2] = false;
        run(2 * SENTINEL_HOLD_MS);
        restart(2);
        run(2 * SENTINEL_HOLD_MS);
        assert_named(fault ? "12" : "2", "12", "2");
    }
}

/* Breaks if the nodes of a minority, which lose the others one by one, record
 * moves. */
TEST(a_view_is_unconfirmed_before_reports_expire)
{
    start();
    members[2].cut[0] = members[2].cut[1] = true;
    run(SENTINEL_SILENT_MS - SENTINEL_REPORT_MS - TICK_MS);
    assert_non_null(master_at(2));
    assert_false(members[2].w.view.confirmed);
    assert_true(members[0].w.view.confirmed);
}

/* Breaks if a stall of the whole cluster moves names or sends clients away. */
TEST(a_common_pause_changes_nothing)
{
    start();
    now = instant_add(now, MS(3000));
    for (unsigned i = 0; i < 50; i++) {
        run(TICK_MS);
        assert_false(members[0].w.cut_off || members[0].w.out_of_service);
    }
    assert_named("1", "1", "1");
}

/* The name and the only group begin at node 1. Node 3 has the second row. */
static void start_with_one_group(void)
{
    start();
    with_data[0] = meta;
    with_data[1] = (struct map_group){
        .id = 1, .n_replicas = 3,
        .replicas = {{.node = 1}, {.node = 3}, {.node = 2}}};
    map.groups = with_data;
    map.n_groups = 2;
    leader = 1;
}

/* Breaks if clients are forwarded for good, or if a leader that would have
 * followed them cuts their connections first. */
TEST(a_name_goes_to_a_leader_that_stays_away)
{
    start_with_one_group();
    for (leader = 3; leader; leader--)
        run(SENTINEL_HOLD_MS - 1000);
    leader = 2;
    run(SENTINEL_HOLD_MS - 1000);
    assert_named("1", "1", "1");
    run(2 * SENTINEL_HOLD_MS);
    assert_named("12", "12", "12");
}

/* Breaks if the name and the readers of its replica chase each other. */
TEST(a_leader_that_has_followed_clients_attracts_no_name)
{
    start_with_one_group();
    with_data[1].leader_reason = LEADER_FOR_CLIENTS;
    with_data[1].replicas[1].node = 1;
    leader = with_data[1].replicas[0].node = 3;
    run(3 * SENTINEL_HOLD_MS);
    assert_named("1", "1", "1");
    map.ignores_clients = true;
    run(SENTINEL_HOLD_MS + 1000);
    assert_named("13", "13", "13");
}

/* Breaks if a failover scatters the names, which no leader could follow, or
 * prefers a light node. */
TEST(names_fail_over_to_the_leader_or_to_one_replica)
{
    static const struct {
        uint32_t leader, third_weight;
        const char *named;
    } cases[] = {{0, 100, "13"}, {2, 100, "12"}, {0, 1, "12"}, {3, 1, "13"}};

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        start_with_one_group();
        rows[2].weight = cases[i].third_weight;
        leader = cases[i].leader;
        members[0].dead = true;
        run(5000);
        assert_named("1", cases[i].named, cases[i].named);
    }
}

/* Breaks if a new name goes to a leader that is about to hand over. */
TEST(a_new_name_goes_to_the_preferred_leader)
{
    start_with_one_group();
    with_data[1].replicas[0].state = REPLICA_ACTIVE;
    leader = 2;
    run(TICK_MS);
    assert_int_equal(
        sentinel_view_choose(&members[2].w.view, slice_str("app0"))->id, 1);
}

/* Breaks if a rebalance takes a name from the leader. */
TEST(a_rebalance_looks_at_the_leader)
{
    start_with_one_group();
    leader = 3;
    run(1000);
    assert_true(sentinel_assignments_rebalance(
        &members[0].assigned, &members[0].w.view, slice_str("app9")));
    run(1000);
    assert_named("13", "13", "13");
}

TEST_GROUP(NULL, release)
