/* test_auto_groups.c - when the planner adds groups, and how many. */
#include "node/core/control/auto_groups.h"
#include "node/core/control/demand_meter.h"
#include "node/core/control/plan/plan_text.h"
#include "proto/map/map_group.h"
#include "tests/unit/node/core/control/planner_rig.h"

#define GIB (UINT64_C(1) << 30)

static struct group_facts reports[GROUP_COUNT_MAX + 1];

/* Three nodes with six groups of `bytes` each, joined by more up to `nodes`. */
static struct context *grown(unsigned nodes, uint64_t bytes)
{
    struct context *s = context(3, 6);

    s->map->group_bytes = GROUP_BYTES_USUAL;
    for (unsigned id = 4; id <= nodes; id++)
        join(s, id, "");
    for (uint32_t g = 0; g <= 6; g++)
        reports[g] = (struct group_facts){.group = g, .reported_ms = NOW,
                                          .bytes = g ? bytes : 0};
    s->facts.groups = reports;
    s->facts.n_groups = 7;
    return s;
}

/* Releases `s`. */
static unsigned final_groups(struct context *s)
{
    unsigned groups;

    run(s);
    groups = s->map->n_groups - 1;
    release(s);
    return groups;
}

static bool plan_says(const struct context *s, const char *text)
{
    struct plan_reply m = {0};
    bool found;

    plan_text(s->map, &s->facts, NOW, NULL, &m);
    found = strstr(m.advice, text);
    for (unsigned i = 0; i < m.n; i++)
        found |= strstr(m.lines[i].text, text) != NULL;
    plan_reply_release(&m);
    return found;
}

TEST(groups_follow_nodes_and_threads)
{
    struct context *s = grown(4, GIB);

    for (unsigned nodes = 3; nodes <= 12; nodes++)
        assert_int_equal(final_groups(grown(nodes, GIB)), 2 * nodes);
    for (unsigned i = 0; i < 4; i++)
        s->nodes[i].loops = 4;
    assert_true(plan_says(s, "4 nodes with 16 threads can use 16 groups"));
    assert_int_equal(final_groups(s), 16);
}

/* Breaks if a full replica is copied and then gives most of its slots away. */
TEST(new_groups_fill_new_nodes)
{
    struct context *s = grown(9, GIB);
    unsigned added = 0, moved = 0;

    run(s);
    for (unsigned i = 0; i < s->n; i++) {
        const struct map_change *c = &s->steps[i].change;

        added += c->kind == MAP_GROUP_ADD;
        moved += c->kind == MAP_REPLICA_LEAVE && c->group && c->group <= 6;
        if (c->kind == MAP_MOVE_BEGIN || c->kind == MAP_REPLICA_LEAVE)
            assert_int_equal(added, 12);
    }
    assert_in_range(moved, 0, 4); /* balancing first would move 12 */
    release(s);
}

TEST(nothing_moves_while_nodes_join)
{
    struct context *s = grown(4, GIB);

    s->facts.joined_ms = NOW - 3000;
    assert_int_equal(planner_next(s->map, &s->facts, NOW).why, PLAN_JOINING);
    assert_true(plan_says(s, "they are added in 7 s"));
    assert_true(plan_says(s, "add a group (the nodes can use more groups)"));
    release(s);
}

TEST(groups_follow_the_data)
{
    struct context *s = grown(3, 26 * GIB);

    assert_true(plan_says(s, "the data needs 12 groups, not 6 of about 26624"));
    assert_int_equal(final_groups(s), 12);
    assert_int_equal(final_groups(grown(3, 25 * GIB)), 6);
    assert_int_equal(final_groups(grown(3, 90 * GIB)), 30);
    assert_int_equal(final_groups(grown(5, 26 * GIB)), 15);

    s = grown(3, GIB); /* three huge hash tags, or sources of finished moves */
    reports[1].bytes = reports[2].bytes = reports[3].bytes = 900 * GIB;
    assert_int_equal(final_groups(s), 6);
}

/* Breaks if full nodes get more data, or keep their replicas for that. */
TEST(a_full_node_is_relieved_first)
{
    struct context *s = grown(4, 10 * GIB);

    s->nodes[1].free_bytes = GIB;
    assert_true(plan_says(s, "while node 2 is short of disk space"));
    run(s);
    assert_true(replicas_on(s, 4) >= 5);
    assert_int_equal(final_groups(s), 6);
}

TEST(only_a_healthy_primary_grows)
{
    for (unsigned i = 0; i < 8; i++) {
        struct context *s = grown(5, GIB);

        s->map->paused = i == 0;
        s->map->restoring = i == 1;
        s->map->role.kind = i == 2 ? CLUSTER_STANDBY : CLUSTER_PRIMARY;
        s->facts.switching = i == 3;
        s->nodes[4].hidden = i == 4;
        s->nodes[0].heard_ms -= i == 5 ? 2 * FACTS_OLD_MS : 0;
        node(s, 2)->state = i == 6 ? NODE_DRAINING : NODE_SERVING;
        s->n = planner_run(s->map, &s->facts, NOW, s->steps, STEPS_MAX, NULL);
        while (s->n && s->steps[s->n - 1].change.kind != MAP_GROUP_ADD)
            s->n--;
        assert_int_equal(s->n > 0, i == 7);
        release(s);
    }
}

/* Breaks if new groups wait forever for a fifth voter. */
TEST(a_replaced_node_is_not_awaited)
{
    struct context *s = grown(5, GIB);

    for (unsigned i = 1; i <= 6; i++)
        s->map->groups[i].wanted = 5;
    node(s, 5)->silent_since = s->nodes[4].heard_ms = s->facts.since_ms;
    run(s);
    assert_int_equal(s->map->n_groups, 1 + 8);
    assert_int_equal(s->map->groups[8].state, GROUP_SERVING);
    release(s);
}

TEST(a_removed_group_stays_removed)
{
    const struct map_change leave = {.kind = MAP_GROUP_LEAVE, .group = 6};
    struct context *s = grown(3, GIB);

    assert_false(plan_says(s, "auto-groups"));
    assert_int_equal(map_change_apply(s->map, &leave, NULL, NULL), STATUS_OK);
    assert_true(plan_says(s, "not just 5: to add them, run `coatcheck auto-"));
    assert_false(plan_says(s, "add a group"));
    release(s);
}

TEST(copies_follow_the_nodes)
{
    struct map_change c = {.kind = MAP_COPIES, .value = 2};
    struct context *s = context(12, 24);

    assert_int_equal(map_copies(s->map), 4);
    assert_int_equal(map_change_apply(s->map, &c, NULL, NULL), STATUS_OK);
    assert_int_equal(map_copies(s->map), 2);
    c.value = 0;
    assert_int_equal(map_change_apply(s->map, &c, NULL, NULL), STATUS_OK);
    assert_int_equal(map_copies(s->map), 4);
    release(s);
}

static struct context *on_demand(unsigned nodes, unsigned groups,
                                 uint64_t bytes)
{
    struct context *s = context(nodes, groups);

    s->map->group_bytes = GROUP_BYTES_USUAL;
    s->map->on_demand = true;
    all_told(s);
    for (unsigned g = 1; g <= groups; g++)
        s->groups[g].bytes = bytes;
    return s;
}

TEST(on_demand_data_is_a_reason_and_nodes_are_none)
{
    struct context *s = on_demand(9, 1, GIB);

    s->nodes[0].loops = 16;
    assert_true(plan_says(s, "keep 1 group: 1024 of 25600 MiB per group"));
    assert_int_equal(final_groups(s), 1);
    assert_int_equal(final_groups(on_demand(3, 1, 26 * GIB)), 3);

    s = on_demand(3, 1, 90 * GIB); /* nearly all in one database */
    s->groups[1].large = (struct large_slots){1, {{7, 80 << 10}}};
    assert_int_equal(final_groups(s), 1);

    for (unsigned nodes = 3; nodes <= 6; nodes++) { /* small disks */
        s = on_demand(nodes, 1, 5 * GIB);
        s->nodes[0].free_bytes = 9 * GIB;
        assert_int_equal(final_groups(s), nodes == 3 ? 1 : nodes);
    }
}

/* Would break: an LMOVE of an element above 16 MiB starts to fail. */
TEST(a_raised_value_limit_keeps_a_single_group)
{
    for (unsigned groups = 1; groups <= 2; groups++) {
        struct context *s = on_demand(3, groups, 26 * GIB);

        s->map->value_limit.peak_steps = 1;
        assert_int_equal(plan_says(s, "above 16 MiB; run `coatcheck group "
                                      "add`"), groups == 1);
        assert_int_equal(auto_groups_would_split(s->map, &s->facts, groups),
                         groups == 2);
        assert_int_equal(final_groups(s), groups == 1 ? 1 : 6);
    }
}

TEST(a_saturated_leader_doubles_the_groups_up_to_the_threads)
{
    static const struct {
        unsigned groups;
        struct demand demand;
        const char *text;
    } cases[] = {
        {1, {1, DEMAND_SECONDS, 95}, "needs 2 groups, not 1: adding them"},
        {2, {2, DEMAND_SECONDS, 95}, "needs 3 groups, not 2: adding them"},
        {3, {3, DEMAND_SECONDS, 95}, "95% of a core: add nodes or threads"},
        {2, {1, DEMAND_SECONDS, 95}, "the load is being measured"},
        {1, {1, 100, 95}, "if that lasts another 200 s"},
        {1, {1, 0, 95, 40}, "40% of its load spans several slots"},
        {1, {1, 0, 95, 0, 70}, "70% of its load is on one slot"},
        {1, {1, 0, 95}, "serves few keys"},
    };

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        struct context *s = on_demand(3, cases[i].groups, GIB);

        s->groups[1].demand = cases[i].demand;
        assert_true(plan_says(s, cases[i].text));
        assert_int_equal(
            planner_next(s->map, &s->facts, NOW).why == PLAN_MORE_LOAD, i < 2);
        release(s);
    }
}

/* Breaks if groups are added whose leaders would return to the same thread. */
TEST(clients_at_one_node_can_use_only_its_threads)
{
    struct context *s = on_demand(3, 1, GIB);

    s->groups[1].leader = 1;
    s->groups[1].demand = (struct demand){1, DEMAND_SECONDS, 95};
    s->groups[1].clients = (struct group_clients){true, 1, 9500, 10000};
    s->nodes[0].loops = 1;
    assert_true(plan_says(s, "spread its clients over the nodes"));
    s->nodes[0].loops = 2;
    assert_true(plan_says(s, "needs 2 groups"));
    s->nodes[0].loops = 1;
    s->groups[1].clients.costly = 9000;
    assert_true(plan_says(s, "needs 2 groups"));
    release(s);

    s = on_demand(3, 3, GIB); /* more nodes would lead none of them */
    s->groups[1].leader = 1;
    s->groups[1].demand = (struct demand){3, DEMAND_SECONDS, 95};
    s->groups[1].clients = (struct group_clients){true, 1, 9500, 10000};
    s->nodes[0].loops = 1;
    assert_true(plan_says(s, "spread its clients over the nodes"));
    release(s);
}

TEST(a_merge_is_not_undone)
{
    const struct map_change merge = {.kind = MAP_GROUP_MERGE, .value = 2};
    struct context *s = grown(6, 5 * GIB);

    assert_true(auto_groups_would_split(s->map, &s->facts, 1));
    assert_false(auto_groups_would_split(s->map, &s->facts, 2));
    assert_int_equal(map_change_apply(s->map, &merge, NULL, NULL), STATUS_OK);
    run(s);
    assert_int_equal(map_groups_staying(s->map), 2);
    assert_int_equal(s->map->group_bytes, GROUP_BYTES_USUAL);
    s->map->group_bytes = 0;
    assert_false(auto_groups_would_split(s->map, &s->facts, 1));
    release(s);
}

/* Breaks if a merge removes groups that the planner adds again at once. */
TEST(a_merge_does_not_race_with_growth_for_load)
{
    const struct map_change add = {.kind = MAP_GROUP_ADD};
    struct context *s = on_demand(3, 1, GIB);

    assert_int_equal(map_change_apply(s->map, &add, NULL, NULL), STATUS_OK);
    assert_false(auto_groups_would_split(s->map, &s->facts, 1));
    s->groups[1].demand = (struct demand){1, DEMAND_SECONDS, 95};
    assert_true(auto_groups_would_split(s->map, &s->facts, 1));
    s->groups[1].leader = 1; /* its clients can use only this one thread */
    s->groups[1].clients = (struct group_clients){true, 1, 9500, 10000};
    s->nodes[0].loops = 1;
    assert_false(auto_groups_would_split(s->map, &s->facts, 1));
    release(s);
}
