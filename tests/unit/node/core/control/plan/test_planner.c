/* test_planner.c - the planner turns any map into a balanced one, in finitely
 * many steps and without needless ones. */
#include "node/core/control/plan/planner.h"

#include <string.h>

#include "node/core/control/plan/balance.h"
#include "proto/base/rng.h"
#include "tests/unit/node/core/control/planner_rig.h"

/* The planner leaves a healthy new cluster alone, except that it may move one
 * replica to even out the initial map. */
TEST(a_cluster_that_is_well_is_left_alone)
{
    for (unsigned nodes = 1; nodes <= 9; nodes++) {
        struct context *s = context(nodes, 12);
        run(s);
        assert_in_range(copies(s), 0, 1);
        run(s);
        assert_int_equal(s->n, 0);
        release(s);
    }
}

/* Would break: concurrent snapshots saturate disks and links; or an operator
 * cannot speed up rebalancing. */
TEST(the_map_limits_concurrent_copies)
{
    for (unsigned most = 1; most <= 4; most++) {
        struct context *s = context(3, 12);
        struct group_facts groups[13] = {0};
        unsigned creating = 0;
        for (unsigned i = 0; i < s->map->n_groups; i++) {
            const struct map_group *g = &s->map->groups[i];
            groups[i] = (struct group_facts){.group = g->id, .reported_ms = NOW,
                                             .epoch = NOW};
            for (unsigned k = 0; k < g->n_replicas; k++)
                groups[i].replicas[groups[i].n++] = (struct replica_facts){
                    g->replicas[k].id, true, true, true, false};
        }
        for (unsigned id = 4; id <= 8; id++)
            join(s, id, "");
        s->facts.groups = groups;
        s->facts.n_groups = s->map->n_groups;
        s->map->copies = most;
        for (unsigned i = 0; i < 20; i++) {
            struct plan p = planner_next(s->map, &s->facts, NOW);
            if (p.verdict != PLAN_CHANGE)
                break;
            assert_int_equal(
                map_change_apply(s->map, &p.change, NULL, NULL), STATUS_OK);
        }
        for (unsigned id = 4; id <= 8; id++)
            creating += replicas_on(s, id);
        assert_int_equal(creating, most);
        release(s);
    }
}

TEST(a_new_node_gets_its_share_and_no_more_is_moved)
{
    struct context *s = context(3, 12);

    join(s, 4, "");
    run(s);
    assert_in_range(replicas_on(s, 4), 9, 10); /* of 39 replicas */
    assert_int_equal(copies(s), replicas_on(s, 4));
    release(s);
}

/* Would break: a second node becomes a voter, so the failure of either node
 * stops the cluster. */
TEST(a_single_node_becomes_three)
{
    struct context *s = context(1, 4);
    struct plan p;

    join(s, 2, "");
    run(s);
    assert_int_equal(s->n, 0);
    for (unsigned i = 0; i < 5; i++)
        s->groups[i] = (struct group_facts){.group = i, .reported_ms = NOW};
    s->facts.groups = s->groups;
    s->facts.n_groups = 5;
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.verdict, PLAN_WAIT);
    assert_int_equal(p.why, PLAN_THIRD_NODE);
    join(s, 3, "");
    s->facts.groups = s->groups;
    s->facts.n_groups = 5;
    for (unsigned i = 0; i < 2; i++) { /* both replicas are added together */
        p = planner_next(s->map, &s->facts, NOW);
        assert_int_equal(p.change.kind, MAP_REPLICA_ADD);
        assert_int_equal(p.group, 0);
        assert_int_equal(map_change_apply(s->map, &p.change, NULL, NULL),
                         STATUS_OK);
    }
    assert_int_equal(planner_next(s->map, &s->facts, NOW).verdict, PLAN_WAIT);
    run(s);
    for (unsigned i = 0; i < s->map->n_groups; i++)
        assert_int_equal(s->map->groups[i].n_replicas, 3);
    release(s);
}

/* Would break: the third node is lost during the copy, and the group is left
 * with two voters, so it stops when either fails. */
TEST(a_sole_voter_waits_for_two_more)
{
    struct context *s = context(1, 1);
    struct plan p;

    join(s, 2, "");
    join(s, 3, "");
    for (unsigned i = 0; i < 2; i++)
        s->groups[i] = (struct group_facts){.group = i, .reported_ms = NOW};
    s->facts.groups = s->groups;
    s->facts.n_groups = 2;
    for (unsigned i = 0; i < 2; i++) {
        p = planner_next(s->map, &s->facts, NOW);
        assert_int_equal(map_change_apply(s->map, &p.change, NULL, NULL),
                         STATUS_OK);
    }
    assert_int_equal(s->map->groups[0].n_replicas, 3);
    node(s, 3)->silent_since = NOW - REPLACE_AFTER_MS;
    s->nodes[2].heard_ms = 1;
    assert_int_equal(planner_next(s->map, &s->facts, NOW).verdict, PLAN_WAIT);
    join(s, 4, "");
    s->nodes[2].heard_ms = 1;
    all_told(s);
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.change.kind, MAP_REPLICA_LEAVE);
    assert_int_equal(p.change.node, 4);
    release(s);
}

/* Would break: the group is left with two voters and needs both, so the node is
 * never removed, and stopping it prevents elections. */
TEST(a_lone_replica_gets_others_before_it_goes)
{
    struct context *s = context(1, 1);
    struct map_change c = {.kind = MAP_REPLICA_LEAVE, .group = 1, .node = 2,
                           .replica = s->map->groups[1].replicas[0].id};
    struct group_facts f = {.group = 1, .reported_ms = NOW, .n = 2,
                            .replicas = {{c.replica, true, true, true, false}}};
    struct plan p;

    join(s, 2, "");
    assert_int_equal(can_spare(s, 1), STATUS_DENIED);
    join(s, 3, "");
    assert_int_equal(can_spare(s, 1), STATUS_OK);
    node(s, 1)->state = NODE_LEAVING;
    run(s);
    assert_int_equal(s->steps[0].change.kind, MAP_REPLICA_ADD);
    assert_null(map_node_find(s->map, 1));
    release(s);

    s = context(1, 1); /* now an operator moves the replica */
    join(s, 2, "");
    join(s, 3, "");
    assert_int_equal(
        map_change_apply(s->map, &c, &f.replicas[1].replica, NULL), STATUS_OK);
    s->map->groups[1].replicas[1].state = REPLICA_ACTIVE;
    f.replicas[1].listed = f.replicas[1].voter = true;
    f.epoch = s->map->epoch;
    s->facts.groups = &f;
    s->facts.n_groups = 1;
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.change.kind, MAP_REPLICA_ADD);
    assert_int_equal(p.change.group, 1);
    assert_int_equal(p.change.node, 3);
    release(s);
}

/* Would break: rebalancing moves a group's only replica and leaves the group
 * stuck with two voters. */
TEST(single_replica_groups_are_not_rebalanced)
{
    struct context *s = context(1, 6);

    for (unsigned i = 1; i < s->map->n_groups; i++)
        s->map->groups[i].wanted = 1;
    join(s, 2, "");
    join(s, 3, "");
    run(s);
    for (unsigned i = 1; i < s->map->n_groups; i++)
        assert_non_null(map_replica_on(&s->map->groups[i], 1));
    assert_int_equal(can_spare(s, 1), STATUS_DENIED);
    release(s);
}

TEST(a_node_that_leaves_is_emptied_and_goes)
{
    struct context *s = context(5, 12);
    unsigned had = replicas_on(s, 2);

    assert_int_equal(can_spare(s, 2), STATUS_OK);
    node(s, 2)->state = NODE_LEAVING;
    run(s);
    assert_null(map_node_find(s->map, 2));
    assert_true(copies(s) <= 2 * had);
    release(s);
}

/* Would break: a group drops from three voters back to two, and stops
 * permanently if one of them has just failed. */
TEST(two_replicas_get_a_third_before_one_goes)
{
    struct context *s = context(3, 1);
    struct map_group *g;
    unsigned first = 0;

    join(s, 4, "");
    g = &s->map->groups[1];
    g->n_replicas = 2;
    node(s, g->replicas[0].node)->state = NODE_LEAVING;
    run(s);
    while (s->steps[first].change.group != 1)
        first++;
    assert_int_equal(s->steps[first].change.kind, MAP_REPLICA_ADD);
    assert_int_equal(s->map->n_nodes, 3);
    release(s);

    /* The third replica must not take a node that a replacement needs. */
    s = context(2, 1);
    join(s, 3, "");
    join(s, 4, "");
    node(s, 1)->state = node(s, 2)->state = NODE_LEAVING;
    run(s);
    assert_int_equal(s->map->n_nodes, 2);
    release(s);
}

TEST(a_named_replacement_takes_over)
{
    struct context *s = context(4, 12);
    unsigned had = replicas_on(s, 2);

    join(s, 5, "");
    node(s, 2)->state = NODE_LEAVING;
    node(s, 2)->heir = 5;
    run(s);
    assert_null(map_node_find(s->map, 2));
    assert_true(replicas_on(s, 5) >= had - 1);
    release(s);
}

TEST(a_silent_node_is_replaced_when_its_time_is_over)
{
    struct context *s = context(4, 12);
    struct plan p;

    s->nodes[1].heard_ms = NOW - SILENT_AFTER_MS - 1;
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.change.kind, MAP_NODE_SILENT);
    assert_int_equal(p.change.value, NOW - SILENT_AFTER_MS - 1);
    run(s);
    assert_int_equal(copies(s), 0);
    s->nodes[1].heard_ms = node(s, 2)->silent_since = NOW - REPLACE_AFTER_MS;
    s->facts.since_ms = NOW - 1000; /* a newly elected controller waits */
    run(s);
    assert_int_equal(copies(s), 0);
    s->facts.since_ms = NOW - SILENT_AFTER_MS;
    run(s);
    assert_int_equal(replicas_on(s, 2), 0);
    /* The silent node stays in the map, so that it can return. */
    assert_non_null(map_node_find(s->map, 2));
    /* Once the node responds again, it gets its share of replicas. */
    all_well(s);
    run(s);
    assert_int_equal(node(s, 2)->silent_since, 0);
    assert_true(replicas_on(s, 2) > 5);
    release(s);
}

TEST(silence_of_many_replaces_nobody)
{
    struct context *s = context(6, 12);

    for (uint32_t id = 1; id <= 2; id++) {
        node(s, id)->silent_since = 1;
        s->nodes[id - 1].heard_ms = 1;
    }
    run(s);
    assert_int_equal(copies(s), 0);
    release(s);
}

static void die(struct context *s, uint32_t id)
{
    node(s, id)->silent_since = NOW - REPLACE_AFTER_MS;
    s->nodes[id - 1].heard_ms = 1;
}

/* Would break: a long dead, already replaced node blocks the replacement of the
 * next one, so a third failure stops the groups. */
TEST(one_after_the_other_is_replaced)
{
    struct context *s = context(5, 12);

    die(s, 2);
    run(s);
    assert_int_equal(replicas_on(s, 2), 0);
    /* The meta group shrinks from five replicas to the four live nodes. */
    assert_int_equal(s->map->groups[0].n_replicas, 4);
    die(s, 4);
    run(s);
    assert_int_equal(replicas_on(s, 4), 0);
    for (unsigned i = 0; i < s->map->n_groups; i++)
        assert_int_equal(s->map->groups[i].n_replicas, 3);
    die(s, 5); /* with two nodes left, an operator must act */
    run(s);
    assert_int_equal(s->n, 0);
    assert_true(replicas_on(s, 5) > 0);
    all_well(s);
    run(s);
    assert_int_equal(s->map->groups[0].n_replicas, 5);
    release(s);
}

/* Would break: in a three-node cluster, a damaged replica is never rebuilt. */
TEST(a_damaged_replica_is_rebuilt_in_place)
{
    struct context *s = context(3, 1);
    uint64_t id = s->map->groups[1].replicas[1].id;
    struct group_facts f = {.group = 1, .reported_ms = NOW, .n = 1,
                            .replicas = {{.replica = id, .broken = true}}};
    uint32_t on = s->map->groups[1].replicas[1].node;

    s->facts.groups = &f;
    s->facts.n_groups = 1;
    run(s);
    assert_int_equal(s->steps[0].change.kind, MAP_REPLICA_LEAVE);
    assert_int_equal(s->steps[0].why, PLAN_BROKEN);
    assert_null(map_replica_find(&s->map->groups[1], id));
    assert_non_null(map_replica_on(&s->map->groups[1], on));
    release(s);
}

/* Would break: the old replica is removed although its replacement failed, so
 * the group tolerates no failure until another copy is made. */
TEST(a_failed_replacement_is_replaced)
{
    struct context *s = context(5, 1);
    struct map_group *g = &s->map->groups[1];
    struct map_change c = {.kind = MAP_REPLICA_LEAVE, .group = 1,
                           .replica = g->replicas[0].id,
                           .node = node_without(g)};
    uint32_t other;
    uint64_t id;
    struct plan p;

    assert_int_equal(map_change_apply(s->map, &c, &id, NULL), STATUS_OK);
    node(s, c.node)->silent_since = NOW - REPLACE_AFTER_MS;
    s->nodes[c.node - 1].heard_ms = 1;
    other = node_without(g);
    all_told(s);
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.change.kind, MAP_REPLICA_LEAVE);
    assert_int_equal(p.change.replica, id);
    assert_int_equal(p.change.node, other);
    /* The only eligible node is busy creating another replica. */
    for (unsigned i = 0; i < s->map->groups[0].n_replicas; i++)
        if (s->map->groups[0].replicas[i].node == other)
            s->map->groups[0].replicas[i].state = REPLICA_CREATING;
    all_told(s);
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.verdict, PLAN_WAIT);
    /* With no eligible node, the old replica stays unless it is damaged. */
    node(s, other)->state = NODE_DRAINING;
    s->facts.groups = &s->groups[1];
    s->facts.n_groups = 1;
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.change.replica, id);
    assert_int_equal(p.change.node, 0);
    assert_int_equal(p.change.value, c.replica);
    s->groups[1].replicas[0].broken = true;
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.change.replica, id);
    assert_int_equal(p.change.value, 0);
    release(s);
}

/* Would break: the group never grows, and the target node is never removed. */
TEST(a_failed_move_of_the_only_replica_is_cancelled)
{
    for (unsigned dead = 0; dead < 2; dead++) {
        struct context *s = context(1, 1);
        struct map_change c = {.kind = MAP_REPLICA_LEAVE, .group = 1, .node = 2,
                               .replica = s->map->groups[1].replicas[0].id};
        uint64_t heir;
        struct plan p;
        for (unsigned id = 2; id <= 4; id++)
            join(s, id, "");
        assert_int_equal(map_change_apply(s->map, &c, &heir, NULL), STATUS_OK);
        if (dead) {
            node(s, 2)->silent_since = NOW - REPLACE_AFTER_MS;
            s->nodes[1].heard_ms = 1;
        } else {
            node(s, 2)->state = NODE_LEAVING;
        }
        all_told(s);
        p = planner_next(s->map, &s->facts, NOW);
        assert_int_equal(p.change.replica, heir);
        assert_int_equal(p.change.value, c.replica);
        assert_int_equal(map_change_apply(s->map, &p.change, NULL, NULL),
                         STATUS_OK);
        run(s);
        assert_int_equal(s->map->groups[1].n_replicas, 3);
        assert_int_equal(replicas_on(s, 2), 0);
        release(s);
    }
}

/* Would break: a replica's removal waits for a dead replica, whose replacement
 * in turn waits for the removal. */
TEST(a_replica_that_blocks_a_change_is_replaced)
{
    struct context *s = context(5, 1);
    struct map_group *meta = &s->map->groups[0];
    struct group_facts f = {.reported_ms = NOW, .epoch = NOW};
    struct plan p;

    assert_int_equal(meta->n_replicas, 5);
    for (unsigned i = 0; i < 5; i++)
        f.replicas[f.n++] = (struct replica_facts){
            meta->replicas[i].id, true, true, true, false};
    meta->replicas[4].state = REPLICA_LEAVING;
    node(s, meta->replicas[4].node)->state = NODE_LEAVING;
    node(s, meta->replicas[2].node)->silent_since = NOW - REPLACE_AFTER_MS;
    s->nodes[meta->replicas[2].node - 1].heard_ms = 1;
    s->facts.groups = &f;
    s->facts.n_groups = 1;
    p = planner_next(s->map, &s->facts, NOW);
    assert_true(p.verdict != PLAN_CHANGE || p.group);
    f.why = MEMBERS_NEXT_SILENT;
    f.awaited = meta->replicas[2].id;
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.change.kind, MAP_REPLICA_LEAVE);
    assert_int_equal(p.change.replica, f.awaited);
    assert_int_equal(p.why, PLAN_DEAD);
    f.why = MEMBERS_NEXT_ABSENT;
    f.replicas[2].voter = false;
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.change.replica, f.awaited);
    release(s);
}

/* Would break: a replica is moved away from the only node that could replace a
 * lost one, and cannot leave until that one is replaced. */
TEST(a_leaving_replica_stays_in_place_of_a_lost_one)
{
    struct context *s = context(5, 1);
    struct map_group *meta = &s->map->groups[0];
    struct group_facts f = {.reported_ms = NOW, .epoch = NOW,
                            .why = MEMBERS_NEXT_SILENT,
                            .awaited = meta->replicas[2].id};
    struct plan p;

    for (unsigned i = 0; i < 5; i++)
        f.replicas[f.n++] = (struct replica_facts){
            meta->replicas[i].id, true, true, true, false};
    meta->replicas[3].state = meta->replicas[4].state = REPLICA_LEAVING;
    node(s, meta->replicas[2].node)->state = NODE_LEAVING;
    node(s, meta->replicas[3].node)->state = NODE_LEAVING;
    s->facts.groups = &f;
    s->facts.n_groups = 1;
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.change.kind, MAP_REPLICA_LEAVE);
    assert_int_equal(p.change.replica, f.awaited);
    assert_int_equal(p.change.value, meta->replicas[4].id);
    release(s);
}

TEST(zones_share_the_replicas_of_a_group)
{
    struct context *s = context(3, 9);

    for (uint32_t id = 1; id <= 3; id++)
        memcpy(node(s, id)->zone, "a", 2);
    join(s, 4, "b");
    join(s, 5, "c");
    run(s);
    for (unsigned i = 1; i < s->map->n_groups; i++) {
        assert_non_null(map_replica_on(&s->map->groups[i], 4));
        assert_non_null(map_replica_on(&s->map->groups[i], 5));
    }
    release(s);
}

/* Would break: one disk is full while others are empty, as groups of unequal
 * size are counted alike. */
TEST(bytes_are_evened_out)
{
    enum { GIB = 1 << 30, NODES = 8, GROUPS = 25 };
    struct context *s = context(NODES, GROUPS - 1);
    struct group_facts f[GROUPS];
    uint32_t full = 1;
    unsigned had = 0, has = 0;

    run(s);
    for (uint32_t id = 2; id <= NODES; id++)
        if (replicas_on(s, id) > replicas_on(s, full))
            full = id;
    for (unsigned i = 0; i < GROUPS; i++) {
        bool large = map_replica_on(&s->map->groups[i], full);
        f[i] = (struct group_facts){.group = i, .reported_ms = NOW,
                                    .bytes = (large ? 50ull : 1ull) * GIB};
        had += large;
    }
    s->facts.groups = f;
    s->facts.n_groups = GROUPS;
    run(s);
    for (unsigned i = 0; i < GROUPS; i++)
        has += f[i].bytes > GIB && map_replica_on(&s->map->groups[i], full);
    assert_true(has < had);
    assert_in_range(copies(s), 1, 5);
    run(s);
    assert_int_equal(s->n, 0);
    release(s);
}

TEST(paused_it_only_finishes)
{
    struct context *s = context(3, 12);

    join(s, 4, "");
    s->map->paused = true;
    run(s);
    assert_int_equal(s->n, 0);
    release(s);
}

/* The planner terminates from any map, and a second run changes nothing
 * (invariant J6). */
TEST(from_any_map_it_comes_to_an_end)
{
    struct rng g;

    rng_init(&g, 5);
    for (unsigned i = 0; i < 60; i++) {
        struct context *s = context(1 + (unsigned)rng_below(&g, 12),
                               1 + (unsigned)rng_below(&g, 20));
        unsigned more = (unsigned)rng_below(&g, 4), gone = 0;
        struct group_facts f[21];
        for (unsigned k = 0; k < more; k++)
            join(s, 100 + k, rng_below(&g, 2) ? "a" : "b");
        for (unsigned k = 0; k < s->map->n_nodes; k++) {
            struct map_node *n = &s->map->nodes[k];
                    n->weight = 50 + (uint32_t)rng_below(&g, 200);
            if (!gone && !rng_below(&g, 4) &&
                !can_spare(s, n->id)) {
                n->state = NODE_LEAVING;
                gone = n->id;
            }
        }
        for (unsigned k = 0; k < s->map->n_groups; k++)
            f[k] = (struct group_facts){
                .group = k, .bytes = rng_below(&g, UINT64_C(1) << 36)};
        s->facts.groups = f;
        s->facts.n_groups = s->map->n_groups;
        run(s);
        assert_true(!gone || !map_node_find(s->map, gone));
        run(s);
        assert_int_equal(s->n, 0);
        release(s);
    }
}

/* Would break: one lost node triggers days of copying in a large cluster. */
TEST(one_lost_node_of_many_costs_few_copies)
{
    static struct group_facts told[GROUP_COUNT_MAX + 1];
    struct context *s = context(NODE_COUNT_MAX, GROUP_COUNT_MAX);
    unsigned had;

    for (unsigned i = 0; i < s->map->n_groups; i++) /* 1 to 16 GiB */
        told[i] = (struct group_facts){
            .group = i, .bytes = (UINT64_C(1) + i * 7 % 16) << 30};
    s->facts.groups = told;
    s->facts.n_groups = s->map->n_groups;
    run(s);
    had = replicas_on(s, 7);
    assert_true(had > 0);
    node(s, 7)->silent_since = NOW - REPLACE_AFTER_MS;
    s->nodes[6].heard_ms = 1;
    run(s);
    assert_int_equal(replicas_on(s, 7), 0);
    assert_in_range(copies(s), had, 2 * had);
    release(s);
}

/* Would break: a new controller reports "nothing to do" before it has heard
 * from a new node, so a wait for rebalancing ends early. */
TEST(the_planner_waits_for_all_reports)
{
    struct context *s = context(3, 4);
    struct plan p;

    run(s);
    join(s, 4, "");
    s->facts.n_nodes = 3;
    s->facts.since_ms = NOW - 1000;
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.verdict, PLAN_WAIT);
    assert_int_equal(p.why, PLAN_FACTS);
    assert_int_equal(p.node, 4);
    s->facts.n_nodes = 4;
    /* The groups have not reported yet. */
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.verdict, PLAN_WAIT);
    assert_int_equal(p.why, PLAN_FACTS);
    assert_int_equal(p.node, 0);
    release(s);
}

/* Would break: groups without a majority use up the limit on concurrent copies,
 * so other groups are not repaired. */
TEST(a_group_without_a_leader_holds_up_no_other)
{
    struct context *s = context(3, 2);
    struct map_change c = {.kind = MAP_REPLICA_ADD, .group = 1, .node = 4};
    struct plan p;

    join(s, 4, "");
    node(s, 3)->state = NODE_LEAVING;
    node(s, 3)->heir = 4;
    s->map->copies = 1;
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.verdict, PLAN_WAIT);
    assert_int_equal(p.why, PLAN_FACTS);
    /* The copy started before the group lost its leader. */
    assert_int_equal(map_change_apply(s->map, &c, NULL, NULL), STATUS_OK);
    s->groups[0] = (struct group_facts){.group = 1, .reported_ms = NOW - 1000};
    s->groups[1] = (struct group_facts){.group = 2, .reported_ms = NOW};
    s->facts.groups = s->groups;
    s->facts.n_groups = 2;
    assert_int_equal(planner_next(s->map, &s->facts, NOW).verdict, PLAN_WAIT);
    s->groups[0].reported_ms = NOW - 60000;
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.change.kind, MAP_REPLICA_LEAVE);
    assert_int_equal(p.change.group, 2);
    assert_int_equal(p.change.node, 4);
    release(s);
}

/* Would break: a replica is created on a disk that cannot hold it. */
TEST(a_named_replacement_needs_space_too)
{
    struct context *s = context(3, 1);

    join(s, 4, "");
    join(s, 5, "");
    node(s, 3)->state = NODE_LEAVING;
    node(s, 3)->heir = 4;
    s->nodes[3].free_bytes = 0;
    run(s);
    assert_null(map_node_find(s->map, 3));
    assert_int_equal(replicas_on(s, 4), 0);
    release(s);
}

TEST(a_transfer_names_its_reason)
{
    struct context *s = context(3, 3);
    struct map_change c = {.kind = MAP_REPLICA_FIRST};
    struct plan p;

    for (c.group = 1; c.group <= 3; c.group++) {
        c.replica = map_replica_on(&s->map->groups[c.group], 1)->id;
        assert_int_equal(map_change_apply(s->map, &c, NULL, NULL), STATUS_OK);
    }
    all_told(s);
    p = planner_next(s->map, &s->facts, NOW);
    assert_int_equal(p.change.kind, MAP_REPLICA_FIRST);
    assert_int_equal(p.change.value, LEADER_FOR_BALANCE);
    release(s);
}
