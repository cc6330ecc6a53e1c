/* test_planner_capacity.c - whether the other nodes can take over a node's
 * replicas. */
#include "tests/unit/node/core/control/planner_rig.h"

TEST(a_node_that_is_needed_cannot_be_spared)
{
    struct context *s = context(3, 4);

    assert_int_equal(can_spare(s, 2), STATUS_DENIED);
    assert_int_equal(why.group, 0);
    assert_int_equal(why.groups, 5);
    assert_int_equal(why.wanted, 3);
    assert_int_equal(why.nodes, 2);
    node(s, 2)->state = NODE_LEAVING;
    run(s);
    assert_int_equal(copies(s), 0); /* no replica is moved */
    release(s);
}

/* Would break: a node removal relies on a node that is down, and never
 * finishes. */
TEST(a_silent_node_is_no_replacement)
{
    struct context *s = context(4, 4);
    const struct map_group *meta = &s->map->groups[0];
    uint32_t needed = meta->replicas[1].node, free_one = node_without(meta);

    assert_int_equal(can_spare(s, needed), STATUS_OK);
    node(s, free_one)->silent_since = NOW - 60000;
    assert_int_equal(can_spare(s, needed), STATUS_DENIED);
    assert_int_equal(why.nodes, 2);
    assert_int_equal(why.silent, 1);
    assert_int_equal(can_spare(s, free_one), STATUS_OK);
    node(s, needed)->state = NODE_LEAVING; /* the removal has already started */
    assert_int_equal(can_spare(s, needed), STATUS_OK);
    release(s);
}

/* Would break: a node removal never finishes because the other disks are too
 * small for its replicas. */
TEST(a_full_node_is_no_replacement)
{
    enum { GIB = 1 << 30, GROUPS = 9 };
    struct context *s = context(4, GROUPS - 1);
    struct group_facts f[GROUPS] = {{0}};
    unsigned had = 0;

    for (unsigned i = 1; i < GROUPS; i++) {
        f[i] = (struct group_facts){.group = i, .reported_ms = NOW,
                                    .bytes = 80ull * GIB};
        had += map_replica_on(&s->map->groups[i], 2) != NULL;
    }
    s->facts.groups = f;
    s->facts.n_groups = GROUPS;
    /* Free space is not yet limited. */
    assert_int_equal(can_spare(s, 2), STATUS_OK);
    for (unsigned i = 0; i < 4; i++)
        s->nodes[i].free_bytes = 1000ull * GIB;
    assert_int_equal(can_spare(s, 2), STATUS_OK);
    for (unsigned i = 0; i < 4; i++)
        s->nodes[i].free_bytes = 159ull * GIB;
    assert_int_equal(can_spare(s, 2), STATUS_DENIED);
    assert_int_equal(why.groups, had);
    assert_int_equal(why.bytes, 80ull * GIB);
    for (unsigned i = 0; i < 4; i++) /* room for one replica, not two */
        s->nodes[i].free_bytes = 161ull * GIB;
    assert_int_equal(can_spare(s, 2), STATUS_DENIED);
    assert_in_range(why.groups, 1, had - 1);
    release(s);
}

/* Would break: a removal is refused for lack of a target for a replica that is
 * already moving to another node. */
TEST(a_moving_replica_needs_no_new_target)
{
    struct context *s = context(4, 4);
    const struct map_group *meta = &s->map->groups[0];
    struct map_change c = {.kind = MAP_REPLICA_LEAVE,
                           .replica = meta->replicas[1].id,
                           .node = node_without(meta)};
    uint32_t from = meta->replicas[1].node;

    assert_int_equal(map_change_apply(s->map, &c, NULL, NULL), STATUS_OK);
    assert_int_equal(map_replica_find(meta, c.replica)->state,
                     REPLICA_LEAVING);
    assert_non_null(map_replica_on(meta, c.node));
    assert_int_equal(can_spare(s, from), STATUS_OK);
    assert_int_equal(can_spare(s, meta->replicas[0].node), STATUS_OK);
    release(s);
}

/* Would break: a node removal crashes the meta group's leader if all other
 * disks are full and a group has not reported its size. */
TEST(a_full_disk_is_no_place_for_a_group_of_unknown_size)
{
    struct context *s = context(4, 8);

    for (unsigned i = 0; i < 4; i++)
        s->nodes[i].free_bytes = 0;
    assert_int_equal(can_spare(s, 2), STATUS_DENIED);
    assert_true(why.bytes); /* the reason given is lack of space */
    release(s);
}
