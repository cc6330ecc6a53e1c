/* test_safety_check.c - a map change that cannot succeed is refused with a
 * reason. */
#include "node/core/control/safety_check.h"

#include "tests/unit/node/core/control/planner_rig.h"

/* Nodes 1 to 3 hold the meta group and group 1, both reported healthy. Nodes 4
 * and 5 are empty. */
static struct context *five(void)
{
    struct context *s = context(3, 1);

    join(s, 4, "");
    join(s, 5, "");
    all_told(s);
    return s;
}

static void expect(const struct context *s, struct map_change c,
                   enum status status, const char *words)
{
    struct safety_check o = safety_check_change(&c, s->map, &s->facts, NOW);

    if (o.status != status || !strstr(o.text, words))
        fail_msg("%s: '%s', not '%s'", status_name(o.status), o.text, words);
    c.forced = true;
    assert_int_equal(safety_check_change(&c, s->map, &s->facts, NOW).status,
                     STATUS_OK);
}

static struct map_change state_of(uint32_t id, enum node_state to,
                                  uint32_t heir)
{
    return (struct map_change){.kind = MAP_NODE_STATE, .node = id, .value = to,
                               .heir = heir};
}

static struct map_change move(const struct context *s, uint32_t from,
                              uint32_t to)
{
    return (struct map_change){
        .kind = MAP_REPLICA_LEAVE, .group = 1, .node = to,
        .replica = map_replica_on(&s->map->groups[1], from)->id};
}

/* Marks the node as having died a second ago. */
static void kill_node(struct context *s, uint32_t id)
{
    s->nodes[id - 1].heard_ms = NOW - 1000;
    s->nodes[id - 1].alone = s->nodes[id - 1].hidden = true;
}

/* Would break: a removal never finishes; or a mere election causes a permanent
 * refusal. */
TEST(only_a_majority_lets_a_replica_go)
{
    struct context *s = five();
    const struct map_change c = state_of(1, NODE_LEAVING, 0);

    s->groups[1].reported_ms = NOW - 60000;
    expect(s, c, STATUS_BUSY, "group 1 has no leader");
    s->groups[1].reported_ms = NOW;
    kill_node(s, 2);
    expect(s, c, STATUS_OK, "");
    kill_node(s, 3);
    expect(s, c, STATUS_BUSY, "the meta group has no majority: 1 of its 3");
    s->groups[0].reported_ms = s->groups[1].reported_ms = NOW - 3000;
    expect(s, c, STATUS_DENIED, "`coatcheck recover`");
    expect(s, move(s, 1, 4), STATUS_DENIED, "group 1 has no majority");
    expect(s, state_of(4, NODE_LEAVING, 0), STATUS_OK, "");
    node(s, 1)->state = NODE_LEAVING; /* a repeated request still succeeds */
    expect(s, c, STATUS_OK, "");
    release(s);
}

TEST(auto_replace_needs_silence_and_majorities)
{
    struct context *s = five();
    const struct map_replica *r = s->map->groups[1].replicas;
    const struct map_change c = {.kind = MAP_NODE_ADD, .node = r[0].node,
                                 .value = 1};

    s->facts.since_ms = NOW - 60000;
    kill_node(s, c.node);
    expect(s, c, STATUS_DENIED, "may still be running");
    s->nodes[c.node - 1].heard_ms = NOW - 6000;
    expect(s, c, STATUS_OK, "");
    s->groups[1].replicas[1].broken = true;
    expect(s, c, STATUS_DENIED, "group 1 has no majority");
    s->groups[1].replicas[1].voter = s->groups[1].replicas[2].voter = false;
    expect(s, c, STATUS_DENIED, "group 1 has no majority");
    /* A meta leader that was elected a second ago has not watched the node long
     * enough to declare it dead. */
    s->facts.since_ms = NOW - 1000;
    expect(s, c, STATUS_DENIED, "may still be running");
    /* A node that has just joined may not have reported yet. */
    s->facts.since_ms = NOW - 60000;
    s->facts.joined_ms = NOW - 1000;
    s->facts.n_nodes = 0;
    expect(s, c, STATUS_DENIED, "may still be running");
    release(s);
}

/* Would break: a node's removal waits for a group that waits for ever. */
TEST(an_emptied_group_with_history_needs_a_leader)
{
    struct context *s = five();
    const struct map_change c = state_of(1, NODE_LEAVING, 0);

    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        s->map->owner[slot] = 0;
    s->map->groups[1].state = GROUP_LEAVING;
    s->groups[1].reported_ms = NOW - 60000;
    expect(s, c, STATUS_OK, "");
    s->map->archive_interval_ms = 1000;
    expect(s, c, STATUS_BUSY, "group 1 has no leader");
    release(s);
}

/* Would break: the restart after a drain costs a group its majority. */
TEST(a_drain_leaves_a_majority)
{
    struct context *s = five();
    const struct map_replica *r = s->map->groups[1].replicas;
    const struct map_change c = state_of(r[0].node, NODE_DRAINING, 0);

    kill_node(s, 4);
    expect(s, c, STATUS_OK, "");
    s->groups[1].replicas[1].broken = true;
    expect(s, c, STATUS_DENIED, "has a damaged or lost replica");
    expect(s, state_of(r[1].node, NODE_DRAINING, 0), STATUS_OK, "");
    s->groups[1].replicas[1].broken = false;
    kill_node(s, r[2].node);
    expect(s, c, STATUS_DENIED, "does not answer");
    /* The node is back, but not all peers have noticed. */
    s->nodes[r[2].node - 1].heard_ms = NOW;
    expect(s, c, STATUS_OK, "");
    s->groups[1].replicas[1].voter = false;
    expect(s, c, STATUS_DENIED, "third replica does not vote yet");
    expect(s, state_of(r[1].node, NODE_DRAINING, 0), STATUS_OK, "");
    release(s);
}

static void expect_of_heir(const struct context *s, enum status status,
                           const char *words)
{
    expect(s, move(s, 1, 5), status, words);
    expect(s, state_of(1, NODE_LEAVING, 5), status, words);
}

/* Would break: a replica is created on a node where it can never catch up. */
TEST(a_replacement_needs_health_and_space)
{
    struct context *s = five();

    expect_of_heir(s, STATUS_OK, "");
    s->groups[1].bytes = 100 << 20;
    s->nodes[4].free_bytes = 199 << 20;
    expect_of_heir(s, STATUS_DENIED, "node 5 would receive 101 MiB");
    s->nodes[4].hidden = true;
    expect_of_heir(s, STATUS_BUSY, "most nodes cannot reach node 5");
    kill_node(s, 5);
    expect_of_heir(s, STATUS_DENIED, "node 5 does not answer");
    s->facts.n_nodes = 4; /* node 5 has just joined */
    expect_of_heir(s, STATUS_BUSY, "node 5 does not answer");
    node(s, 5)->state = NODE_DRAINING;
    expect_of_heir(s, STATUS_DENIED, "node undrain 5");
    node(s, 5)->state = NODE_LEAVING;
    expect_of_heir(s, STATUS_DENIED, "node 5 is being removed");
    node(s, 1)->state = NODE_LEAVING;
    node(s, 1)->heir = 5;
    expect(s, state_of(1, NODE_LEAVING, 5), STATUS_OK, "");
    release(s);
}

/* Would break: a single-voter group gets stuck with two voters; or two replicas
 * are replaced concurrently. */
TEST(a_group_moves_one_of_several_at_a_time)
{
    struct context *s = five();
    struct map_change c = move(s, 1, 4);

    assert_int_equal(map_change_apply(s->map, &c, NULL, NULL), STATUS_OK);
    expect(s, c, STATUS_OK, "");
    expect(s, move(s, 2, 5), STATUS_DENIED, "one replica at a time");
    release(s);
    s = context(1, 1);
    join(s, 2, "");
    all_told(s);
    expect(s, move(s, 1, 2), STATUS_DENIED, "group 1 has one replica");
    release(s);
}
