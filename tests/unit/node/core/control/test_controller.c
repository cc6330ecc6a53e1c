/* test_controller.c - the meta group's leader tracks which nodes are alive and
 * updates the map; a new leader continues the work. */
#include "tests/unit/node/core/asking.h"

#include "node/core/control/controller.h"
#include "node/core/vitals.h"
#include "proto/codec/plan_reply.h"
#include "proto/map/map_change.h"
#include "tests/sim/clients/skew.h"

static struct trial t;

static void start(unsigned nodes)
{
    struct cluster_options o = trial_three();

    o.nodes = nodes;
    o.groups = 2;
    trial_start(&t, &o);
    trial_run(&t, 3000);
    asking_begin(&t);
}

static void end(void)
{
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

static const struct cluster_map *newest(void)
{
    return trial_replica(trial_leader(&t, 0), 0)->machine.map;
}

static uint64_t silent_since(uint32_t node)
{
    return map_node_find(newest(), node)->silent_since;
}

static struct plan_reply ask(void)
{
    struct plan_reply m;
    struct sim_node *n = trial_other(&t, trial_leader(&t, 0));

    assert_int_equal(ask_op(n, "", (struct operation){.op = OP_PLAN,
                                                      .key = slice_str("-")},
                            NULL)->status,
                     STATUS_OK);
    assert_int_equal(plan_reply_decode(buf_slice(&asking.value), &m),
                     STATUS_OK);
    return m;
}

/* Would break: a dead node is never replaced, or a recovered node is
 * replaced. */
TEST(a_silent_node_is_written_down_until_it_answers)
{
    struct sim_node *gone;
    struct plan_reply m;

    start(3);
    gone = trial_other(&t, trial_leader(&t, 0));
    trial_run(&t, 40000);
    assert_int_equal(silent_since(gone->id), 0);
    start_crash(&t.c, gone);
    trial_run(&t, 20000);
    assert_int_equal(silent_since(gone->id), 0);
    trial_run(&t, 20000);
    assert_int_not_equal(silent_since(gone->id), 0);
    m = ask();
    assert_int_equal(m.lines[0].node, gone->id);
    assert_int_equal(m.lines[0].kind, PLAN_LINE_WAITING);
    plan_reply_release(&m);
    start_node(&t.c, gone);
    trial_run(&t, 5000);
    assert_int_equal(silent_since(gone->id), 0);
    end();
}

/* Would break: each leader change restarts the replacement timer. */
TEST(a_silence_outlives_the_leader_that_noticed_it)
{
    struct sim_node *gone, *leader;
    uint64_t since;

    start(5);
    leader = trial_leader(&t, 0);
    gone = trial_other(&t, leader);
    start_crash(&t.c, gone);
    trial_run(&t, 40000);
    since = silent_since(gone->id);
    assert_int_not_equal(since, 0);
    start_crash(&t.c, leader);
    trial_run(&t, 10000);
    start_node(&t.c, leader);
    trial_run(&t, 30000);
    assert_int_equal(silent_since(gone->id), since);
    start_node(&t.c, gone);
    trial_run(&t, 5000);
    end();
}

static void change_map(struct map_change c)
{
    struct operation o = {.op = OP_MAP, .key = slice_str("-")};
    struct buf value = {0};

    map_change_encode(&c, &value);
    o.value = buf_slice(&value);
    assert_int_equal(ask_op(trial_leader(&t, 0), "", o, NULL)->status,
                     STATUS_OK);
    buf_release(&value);
}

/* Would break: a node counts as silent, since the leader's election, between
 * its join and its first report, so `node replace --with` refuses it. */
TEST(a_new_node_has_time_for_its_first_report)
{
    start(3);
    trial_run(&t, 40000);
    change_map((struct map_change){.kind = MAP_NODE_ADD,
                                   .row = {.directory = {0xee},
                                           .client_address = "new:1",
                                           .peer_address = "new:2"}});
    trial_run(&t, 25000);
    assert_int_equal(silent_since(4), 0);
    trial_run(&t, 10000);
    assert_int_not_equal(silent_since(4), 0);
    end();
}

static void replace_after(uint64_t ms)
{
    change_map((struct map_change){.kind = MAP_REPLACE_AFTER, .value = ms});
}

/* Returns true if every group has three active replicas, none on node
 * `gone`. */
static bool is_replaced(struct trial *of UNUSED, void *gone)
{
    const struct sim_node *leader = trial_leader(&t, 0);
    const struct cluster_map *map = leader ? newest() : NULL;

    for (unsigned i = 0; map && i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        if (g->n_replicas != 3 ||
            map_replica_on(g, ((struct sim_node *)gone)->id))
            return false;
        for (unsigned k = 0; k < 3; k++)
            if (g->replicas[k].state != REPLICA_ACTIVE)
                return false;
    }
    return map;
}

/* Would break: a group with a dead node never regains fault tolerance; or the
 * node returns and acts for replicas that it no longer has. */
TEST(a_dead_node_is_replaced_also_by_the_next_leader)
{
    struct sim_node *gone, *leader;

    start(4);
    replace_after(5000);
    leader = trial_leader(&t, 0);
    gone = trial_other(&t, leader);
    start_crash(&t.c, gone);
    trial_run(&t, 36000);
    start_crash(&t.c, leader); /* possibly during the replacement */
    trial_run(&t, 3000);
    start_node(&t.c, leader);
    trial_wait(&t, 120000, is_replaced, gone, "the node is replaced");
    start_node(&t.c, gone);
    trial_run(&t, 20000);
    end();
}

static bool has_left(struct trial *of UNUSED, void *node)
{
    return trial_leader(&t, 0) &&
           !map_node_find(newest(), ((struct sim_node *)node)->id);
}

/* Returns true if the plan has a waiting line about `node` that contains
 * `text`. */
static bool says(uint32_t node, const char *text)
{
    struct plan_reply m = ask();
    bool found = false;

    for (unsigned i = 0; i < m.n; i++)
        found |= m.lines[i].node == node && strstr(m.lines[i].text, text) &&
                 m.lines[i].kind == PLAN_LINE_WAITING;
    plan_reply_release(&m);
    return found;
}

/* Would break: the plan does not explain a stalled removal; or the removal
 * waits forever for a dead node that is never replaced. */
TEST(a_removal_reports_waiting_for_a_dead_node)
{
    struct sim_node *gone, *leaves;

    start(5);
    replace_after(60000);
    gone = trial_other(&t, trial_leader(&t, 0));
    leaves = trial_other(&t, gone);
    start_crash(&t.c, gone);
    trial_run(&t, 3000);
    change_map((struct map_change){.kind = MAP_NODE_STATE, .node = leaves->id,
                                   .value = NODE_LEAVING});
    trial_run(&t, 20000);
    assert_true(says(gone->id, "the meta group: waits for node "));
    assert_false(has_left(&t, leaves));
    trial_wait(&t, 120000, has_left, leaves, "the node leaves");
    start_node(&t.c, gone);
    trial_run(&t, 5000);
    end();
}

/* Would break: a node that most others cannot reach gets new replicas, which
 * then stall. */
TEST(a_mostly_unreachable_node_is_reported)
{
    static const char why[] = "most nodes cannot reach it";
    struct sim_node *leader, *n;

    start(5);
    leader = trial_leader(&t, 0);
    n = trial_other(&t, leader);
    assert_false(says(n->id, why));
    for (unsigned i = 0; i < 5; i++) {
        if (&t.c.nodes[i] == n || &t.c.nodes[i] == leader)
            continue;
        network_block(&t.c, n->place, i, true, true);
        network_block(&t.c, i, n->place, true, true);
    }
    trial_run(&t, 10000);
    assert_true(says(n->id, why));
    trial_isolate(&t, n, false);
    trial_run(&t, 10000);
    assert_false(says(n->id, why));
    end();
}

/* Would break: a dead node is reported as a network fault until it counts as
 * silent. */
TEST(a_dead_node_is_not_a_network_fault)
{
    struct sim_node *n;

    start(5);
    n = trial_other(&t, trial_leader(&t, 0));
    start_crash(&t.c, n);
    for (unsigned i = 0; i < 50; i++) {
        trial_run(&t, 500);
        assert_false(says(n->id, "most nodes cannot reach it"));
        if (i == 20)
            assert_true(says(n->id, "has been unreachable for "));
    }
    trial_run(&t, 20000);
    assert_true(says(n->id, "has been silent for "));
    start_node(&t.c, n);
    trial_run(&t, 5000);
    end();
}

/* ---- random failures ---- */

/* Asserts that every Raft member is in the map. Otherwise its peers could not
 * reply to it. */
static void assert_lists_have_rows(void)
{
    struct sim_node *meta = trial_leader(&t, 0);
    const struct cluster_map *map =
        meta && trial_replica(meta, 0) ? newest() : NULL;

    for (unsigned i = 0; map && i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        struct sim_node *n = trial_leader(&t, g->id);
        const struct replica *r = n ? trial_replica(n, g->id) : NULL;
        const struct members *list = r && r->raft ? group_members(r->raft)
                                                  : NULL;
        /* Skip the group if its leader has a newer map than `map`, which then
         * comes from a deposed leader of the meta group. */
        if (!list || shard_map(n->loops[0].shard)->epoch > map->epoch)
            continue;
        for (unsigned k = 0; k < list->n; k++)
            assert_non_null(map_replica_find(g, list->v[k].replica));
    }
}

static bool is_complete(struct trial *of UNUSED, void *arg UNUSED)
{
    const struct sim_node *leader = trial_leader(&t, 0);
    const struct cluster_map *map = leader ? newest() : NULL;

    for (unsigned i = 0; map && i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        if (g->n_replicas != (g->id ? 3 : 5))
            return false;
        for (unsigned k = 0; k < g->n_replicas; k++)
            if (g->replicas[k].state != REPLICA_ACTIVE)
                return false;
    }
    return map;
}

/* Crashes random nodes, including the controller's, but never a majority. Some
 * stay down long enough to be replaced. */
static void storm(uint64_t seed)
{
    struct cluster_options o = trial_three();
    struct rng rng;
    uint64_t back[5] = {0};

    rng_init(&rng, seed);
    o.nodes = 5;
    o.groups = 4;
    o.seed = seed;
    trial_start(&t, &o);
    trial_run(&t, 3000);
    asking_begin(&t);
    replace_after(1000 + rng_below(&rng, 5000));
    for (unsigned i = 0; i < 200; i++) {
        unsigned down = 0, at = (unsigned)rng_below(&rng, 5);
        struct sim_node *n = &t.c.nodes[at];
        for (unsigned k = 0; k < 5; k++) {
            if (!t.c.nodes[k].up && t.c.now >= back[k])
                start_node(&t.c, &t.c.nodes[k]);
            down += !t.c.nodes[k].up;
        }
        if (!down && n->up && !rng_below(&rng, 6)) {
            start_crash(&t.c, n);
            back[at] = t.c.now + (rng_below(&rng, 3) ? 4000 : 60000);
        }
        trial_run(&t, 1000);
        assert_lists_have_rows();
    }
    for (unsigned k = 0; k < 5; k++)
        if (!t.c.nodes[k].up)
            start_node(&t.c, &t.c.nodes[k]);
    trial_wait(&t, 120000, is_complete, NULL, "all groups are complete");
    trial_run(&t, 5000);
    end();
}

/* Would break: a badly timed crash leaves a replica half created, or a Raft
 * member that is not in the map. */
TEST(the_map_is_reached_from_anywhere)
{
    for (uint64_t seed = 1; seed <= 2; seed++)
        storm(seed);
}

/* Would break: a wall clock jump marks healthy nodes as silent. */
TEST(a_clock_that_jumps_silences_nobody)
{
    uint64_t epoch;

    start(3);
    epoch = newest()->epoch;
    for (unsigned i = 0; i < 3; i++)
        cluster_skew(&t.c.nodes[i], INT64_C(3) * 3600 * 1000);
    trial_run(&t, 10000);
    assert_int_equal(newest()->epoch, epoch);
    end();
}

/* Would break: a plan request is routed to a group that cannot answer it. */
TEST(a_plan_for_a_change_that_is_refused_tells_why)
{
    struct map_change c = {.kind = MAP_NODE_STATE, .node = 1,
                           .value = NODE_LEAVING};
    struct operation o = {.op = OP_PLAN, .key = slice_str("-")};
    struct buf value = {0};

    start(3);
    map_change_encode(&c, &value);
    o.value = buf_slice(&value);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(ask_op(&t.c.nodes[i], "", o, NULL)->status,
                         STATUS_DENIED);
        assert_non_null(memmem(asking.value.data, asking.value.size,
                               "add a node", 10));
    }
    buf_release(&value);
    end();
}

/* Would break: after a forward clock jump, a node that was down for only a
 * minute is replaced. */
TEST(a_clock_that_jumps_has_nobody_replaced_early)
{
    for (unsigned anew = 0; anew < 2; anew++) {
        struct sim_node *gone, *leader;
        start(4);
        replace_after(120000);
        leader = trial_leader(&t, 0);
        gone = trial_other(&t, leader);
        start_crash(&t.c, gone);
        trial_run(&t, 35000);
        /* After these restarts, no node has ever heard from `gone`. */
        for (unsigned i = 0; anew && i < 4; i++) {
            if (!t.c.nodes[i].up)
                continue;
            start_crash(&t.c, &t.c.nodes[i]);
            start_node(&t.c, &t.c.nodes[i]);
        }
        trial_run(&t, 35000);
        for (unsigned i = 0; i < 4; i++)
            cluster_skew(&t.c.nodes[i], INT64_C(3) * 3600 * 1000);
        trial_run(&t, 30000);
        assert_false(is_replaced(&t, gone));
        trial_wait(&t, 60000, is_replaced, gone, "the node is replaced");
        start_node(&t.c, gone);
        trial_run(&t, 20000);
        end();
    }
}

static bool has_left_three_voters(struct trial *of, void *node)
{
    struct sim_node *n = trial_leader(&t, 1);

    if (n)
        assert_int_equal(
            members_voters(group_members(trial_replica(n, 1)->raft)), 3);
    return has_left(of, node);
}

/* Would break: a replacement is abandoned, but the healthy replica that it was
 * to replace is still removed, leaving two voters. */
TEST(a_voter_stays_if_its_replacement_fails)
{
    struct map_change c = {.kind = MAP_REPLICA_LEAVE, .group = 1, .node = 1};
    const struct map_group *g;
    struct sim_node *heir;

    start(4);
    trial_run(&t, 10000);
    g = map_group_find(newest(), 1);
    c.replica = g->replicas[1].id;
    while (map_replica_on(g, c.node))
        c.node++;
    heir = &t.c.nodes[c.node - 1];
    change_map(c);
    start_crash(&t.c, heir);
    trial_run(&t, 5000);
    change_map((struct map_change){.kind = MAP_NODE_STATE, .node = heir->id,
                                   .value = NODE_LEAVING});
    trial_wait(&t, 120000, has_left_three_voters, heir, "the heir leaves");
    assert_true(is_replaced(&t, heir));
    assert_non_null(map_replica_find(map_group_find(newest(), 1), c.replica));
    start_node(&t.c, heir);
    trial_run(&t, 5000);
    end();
}

static bool has_epoch(struct trial *of UNUSED, void *epoch)
{
    return trial_leader(&t, 0) && newest()->epoch >= *(uint64_t *)epoch;
}

static bool has_replicas(uint32_t node)
{
    for (unsigned i = 0; i < newest()->n_groups; i++)
        if (map_replica_on(&newest()->groups[i], node))
            return true;
    return false;
}

/* Would break: a cancelled removal continues or leaves a group half changed,
 * for example if the meta group's leader then fails. */
TEST(a_removal_is_cancelled_after_each_step)
{
    bool last = false;

    for (unsigned steps = 0; !last; steps++) {
        struct sim_node *leader;
        uint64_t epoch;
        start(5);
        assert_int_equal(trial_answer(&t, t.c.nodes, OP_SET, 1)->status,
                         STATUS_OK);
        change_map((struct map_change){.kind = MAP_NODE_STATE, .node = 2,
                                       .value = NODE_LEAVING});
        epoch = newest()->epoch + steps;
        trial_wait(&t, 60000, has_epoch, &epoch, "the removal goes on");
        last = !has_replicas(2);
        leader = trial_elect(&t, 0);
        change_map((struct map_change){.kind = MAP_NODE_KEEP, .node = 2});
        if (steps % 2) {
            start_crash(&t.c, leader);
            trial_run(&t, 3000);
            start_node(&t.c, leader);
        }
        trial_run(&t, 40000);
        assert_int_equal(map_node_find(newest(), 2)->state, NODE_SERVING);
        for (unsigned i = 0; i < newest()->n_groups; i++) {
            const struct map_group *g = &newest()->groups[i];
            assert_int_equal(g->n_replicas, i ? 3 : 5);
            for (unsigned k = 0; k < g->n_replicas; k++)
                assert_int_equal(g->replicas[k].state, REPLICA_ACTIVE);
        }
        assert_int_equal(trial_answer(&t, &t.c.nodes[1], OP_GET, 1)->status,
                         STATUS_OK);
        end();
    }
}

static struct shard_vitals all_vitals(void)
{
    struct shard_vitals v = {0};

    for (unsigned i = 0; i < t.c.o.nodes; i++)
        vitals_add(t.c.nodes[i].loops[0].shard, &v);
    return v;
}

/* Would break: with zones a, a, a, b and c, the meta group loses its majority
 * when zone a fails. */
TEST(all_groups_survive_the_largest_zone)
{
    start(5);
    change_map((struct map_change){.kind = MAP_PAUSE, .value = 1});
    assert_int_equal(all_vitals().zone_risk.n, 0);
    for (uint32_t i = 0; i < 5; i++)
        change_map((struct map_change){
            .kind = MAP_NODE_PLACE, .node = i + 1,
            .row = {.zone = {"aaabc"[i]}, .weight = MAP_WEIGHT_USUAL}});
    trial_run(&t, 3000);
    assert_int_equal(all_vitals().zone_risk.n, 3);
    change_map((struct map_change){.kind = MAP_PAUSE});
    trial_run(&t, 60000);
    assert_int_equal(all_vitals().zone_risk.n, 0);
    for (unsigned i = 0; i < 3; i++)
        start_crash(&t.c, &t.c.nodes[i]);
    for (uint32_t group = 0; group < 3; group++)
        trial_elect(&t, group);
    replace_after(500000);
    assert_true(vitals_reaches_majority(t.c.nodes[3].loops[0].shard));
    for (unsigned i = 0; i < 3; i++)
        start_node(&t.c, &t.c.nodes[i]);
    trial_run(&t, 5000);
    end();
}

/* Would break: a rolling restart continues while a replacement is still
 * empty. */
TEST(a_replacement_is_ready_with_its_replicas)
{
    start(4);
    change_map((struct map_change){.kind = MAP_PAUSE, .value = 1});
    assert_null(map_replica_on(&newest()->groups[1], 4));
    change_map((struct map_change){.kind = MAP_NODE_STATE, .node = 1, .heir = 4,
                                   .value = NODE_LEAVING});
    trial_run(&t, 5000);
    /* `unready` counts the replicas that node 4 has yet to take over. */
    assert_int_equal(all_vitals().unready.n, 2);
    assert_non_null(strstr(all_vitals().unready_why, "the replaced node"));
    end();
}

static uint32_t preferred(uint32_t group)
{
    return newest()->groups[group].replicas[0].node;
}

/* Would break: reads are not measured, `plan` gives no reason, or the next meta
 * leader forgets the holds or moves the leaders back. */
TEST(leaders_follow_load_and_stay)
{
    struct cluster_options o = trial_three();
    struct map_change next = {.kind = MAP_REPLICA_FIRST};
    struct skew skew = {0};
    struct buf value = {0};
    struct plan_reply m;
    struct facts facts;
    uint64_t epoch;

    o.groups = 6;
    trial_start(&t, &o);
    trial_run(&t, 5000);
    asking_begin(&t);
    skew_add(&skew, newest(), 2); /* groups 2 and 5 */
    skew_run(&skew, &t, 24000);
    epoch = newest()->epoch;
    m = ask();
    assert_int_equal(m.n, 2);
    assert_non_null(strstr(m.lines[0].text, "becomes leader (node 2 has "));
    plan_reply_release(&m);
    skew_run(&skew, &t, 12000);
    assert_int_equal(newest()->epoch, epoch + 2);
    assert_ptr_not_equal(trial_leader(&t, 2), trial_leader(&t, 5));

    next.replica = map_replica_on(&newest()->groups[0], 3)->id;
    map_change_encode(&next, &value);
    ask_op(trial_leader(&t, 0), "",
           (struct operation){.op = OP_MAP, .key = slice_str("-"),
                              .value = buf_slice(&value)}, NULL);
    buf_release(&value);
    trial_run(&t, 40000);
    assert_int_equal(trial_leader(&t, 0)->id, 3);
    assert_int_equal(newest()->epoch, epoch + 3);
    facts = controller_facts(trial_leader(&t, 0)->loops[0].shard, t.c.now);
    assert_true(facts.groups[preferred(2) == 2 ? 5 : 2].held);
    controller_facts_free(&facts);
    end();
}
