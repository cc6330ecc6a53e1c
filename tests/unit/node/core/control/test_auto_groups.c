/* test_auto_groups.c - when the planner adds groups, and how many. */
#include "node/core/control/plan_text.h"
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
    s->map->level = 7;
    assert_true(plan_says(s, "run `coatcheck upgrade` and `coatcheck auto-"));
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
    s->map->level = 7;
    assert_int_equal(map_copies(s->map), 2);
    assert_int_equal(map_change_apply(s->map, &c, NULL, NULL), STATUS_INVALID);
    release(s);
}
