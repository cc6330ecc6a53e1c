/* test_succession.c - a node is ready once it has the replicas meant for it. */
#include "node/core/control/succession.h"

#include "tests/unit/node/core/control/planner_rig.h"

static void apply(struct context *s, struct map_change c)
{
    assert_int_equal(map_change_apply(s->map, &c, NULL, NULL), STATUS_OK);
    all_well(s);
}

static uint32_t replace(struct context *s, uint32_t former)
{
    uint32_t id = s->map->next_node;

    apply(s, (struct map_change){.kind = MAP_NODE_ADD, .node = former,
                                 .row = sample_node(id)});
    return id;
}

static bool step(struct context *s)
{
    if (!planner_run(s->map, &s->facts, NOW, s->steps, 1, NULL))
        return false;
    apply(s, s->steps[0].change);
    return true;
}

static unsigned pending(const struct context *s, uint32_t id)
{
    unsigned n = 0;

    for (unsigned i = 0; i < s->map->n_groups; i++)
        n += succession_pending(s->map, &s->map->groups[i], id) != NULL;
    return n;
}

static void replace_three_times(unsigned nodes, unsigned steps_between)
{
    struct context *s = context(nodes, 4);
    uint32_t id = replace(s, 3);

    for (unsigned again = 0; again < 2; again++) {
        for (unsigned i = 0; i < steps_between; i++)
            step(s);
        id = replace(s, id);
    }
    do {
        const struct map_node *first = map_node_find(s->map, 3);
        assert_true(!first || map_node_find(s->map, first->heir));
        assert_true(pending(s, id) >= replicas_on(s, 3));
        if (nodes == 3 && !pending(s, id))
            assert_int_equal(replicas_on(s, id), 5);
        assert_int_equal(pending(s, 1), 0);
    } while (step(s));
    assert_int_equal(s->map->n_nodes, nodes);
    assert_int_equal(pending(s, id), 0);
    release(s);
}

/* A replacement node is itself replaced before it has all its replicas. Would
 * break: the last replacement reports ready while it is empty, so a rolling
 * restart stops the next node. */
TEST(the_last_replacement_waits_for_the_chain)
{
    for (unsigned steps = 0; steps < 20; steps++) {
        replace_three_times(3, steps);
        replace_three_times(5, steps);
    }
}

/* Would break: under a leader of an earlier release, a rollout stops the next
 * node while a replacement is still empty. */
TEST(a_broken_chain_holds_up_later_nodes)
{
    struct context *s = context(3, 2);

    replace(s, replace(s, 3));
    apply(s, (struct map_change){.kind = MAP_NODE_REMOVE, .node = 4});
    assert_int_equal(pending(s, 5), 3);
    assert_int_equal(pending(s, 2), 0);
    run(s);
    assert_int_equal(pending(s, 5), 0);
    release(s);
}

/* Would break: a node reports ready between losing a replica and getting it
 * back; or a node that gets no replicas (a spare, or the second of two) never
 * reports ready. */
TEST(a_node_waits_only_for_groups_that_need_it)
{
    struct context *s = context(3, 1);
    struct map_group *g = &s->map->groups[1];

    g->n_replicas = 2;
    assert_int_equal(pending(s, g->replicas[2].node), 1);
    g->n_replicas = 3;
    join(s, 4, "");
    assert_int_equal(pending(s, 4), 0);
    assert_int_equal(pending(s, replace(s, replace(s, 4))), 0);
    release(s);
    s = context(1, 1);
    s->map->groups[1].wanted = 3;
    join(s, 2, "");
    assert_int_equal(pending(s, 2), 0);
    join(s, 3, "");
    assert_int_equal(pending(s, 2), 2);
    release(s);
}

/* Would break: two nodes name each other as their replacement, and the planner
 * repeats a map change forever. */
TEST(a_cycle_is_left_alone)
{
    struct context *s = context(4, 1);
    struct map_change c;

    node(s, 1)->heir = 2;
    node(s, 2)->heir = 1;
    assert_false(succession_shorten(s->map, &c));
    release(s);
}
