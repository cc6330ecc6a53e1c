/* test_admit.c - map changes in a simulated cluster: a change that cannot
 * succeed is refused with a reason and has no effect. */
#include "tests/unit/node/core/asking.h"

#include "proto/map/map_change.h"

static struct trial t;

static void start(unsigned nodes, unsigned level)
{
    struct cluster_options o = trial_three();

    o.nodes = nodes;
    o.groups = 2;
    o.level = level;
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

/* Sends the change to a running node, chosen round-robin. */
static enum status ask(enum op op, struct map_change c)
{
    static unsigned turn;
    struct sim_node *n;
    struct operation o = {.op = op, .key = slice_str("-")};
    struct buf value = {0};
    enum status st;

    map_change_encode(&c, &value);
    o.value = buf_slice(&value);
    do
        n = &t.c.nodes[turn++ % t.c.o.nodes];
    while (!n->up);
    asking_send(n, "", &o, NULL);
    st = asking_wait()->status;
    buf_release(&value);
    return st;
}

static enum status change(struct map_change c)
{
    return ask(OP_MAP, c);
}

/* Asserts that every node refuses the change with the reason `why`, and that
 * the map is unchanged. */
static void assert_refused(struct map_change c, enum status status,
                           const char *why)
{
    uint64_t epoch = newest()->epoch;

    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        assert_int_equal(change(c), status);
        assert_non_null(memmem(asking.value.data, asking.value.size, why,
                               strlen(why)));
    }
    assert_int_equal(newest()->epoch, epoch);
}

/* Would break: only one particular node accepts map changes. */
TEST(any_node_takes_a_change)
{
    uint64_t epoch;

    start(3, 0);
    epoch = newest()->epoch;
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(change((struct map_change){.kind = MAP_PAUSE,
                                                    .value = !(i % 2)}),
                         STATUS_OK);
        assert_int_equal(asking.reply.version, epoch + 1 + i);
    }
    assert_true(newest()->paused);
    assert_int_equal(change((struct map_change){.kind = MAP_PAUSE,
                                                .epoch = epoch}),
                     STATUS_BUSY);
    end();
}

/* Would break: a node removal starts although it can never finish. */
TEST(a_node_that_is_needed_stays)
{
    struct map_change c = {.kind = MAP_NODE_STATE, .node = 2,
                           .value = NODE_LEAVING};

    start(3, 0);
    assert_refused(c, STATUS_DENIED,
                   "3 groups need 3 replicas, but only 2 nodes would remain; "
                   "add a node first");
    c.node = 9;
    assert_refused(c, STATUS_NOT_FOUND, "there is no such node");
    c.node = 2;
    c.value = NODE_DRAINING;
    assert_int_equal(change(c), STATUS_OK);
    end();
}

/* Would break: a user who may only drain nodes cancels an admin's node
 * removal. */
TEST(undrain_does_not_cancel_a_removal)
{
    struct map_change c = {.kind = MAP_NODE_STATE, .node = 4,
                           .value = NODE_LEAVING};

    start(4, 0);
    assert_int_equal(change((struct map_change){.kind = MAP_PAUSE, .value = 1}),
                     STATUS_OK);
    assert_int_equal(change(c), STATUS_OK);
    assert_int_equal(change(c), STATUS_OK); /* idempotent */
    c.value = NODE_SERVING;
    assert_refused(c, STATUS_DENIED, "node 4 is being removed");
    c.value = NODE_DRAINING;
    assert_refused(c, STATUS_DENIED, "node 4 is being removed");
    c.forced = true;
    assert_refused(c, STATUS_DENIED, "node 4 is being removed");
    assert_int_equal(map_node_find(newest(), 4)->state, NODE_LEAVING);
    end();
}

/* Would break: an undrain cancels a removal that is in the log but not yet
 * applied. */
TEST(undrain_does_not_cancel_a_pending_removal)
{
    struct map_change c = {.kind = MAP_NODE_STATE, .node = 4};
    struct operation o = {.op = OP_MAP, .key = slice_str("-")};
    struct buf value = {0};

    start(4, 0);
    assert_int_equal(change((struct map_change){.kind = MAP_PAUSE, .value = 1}),
                     STATUS_OK);
    for (unsigned i = 0; i < 2; i++) {
        c.value = i ? NODE_SERVING : NODE_LEAVING;
        buf_clear(&value);
        map_change_encode(&c, &value);
        o.value = buf_slice(&value);
        asking_send(trial_leader(&t, 0), "", &o, NULL);
    }
    assert_int_equal(asking_wait()->status, STATUS_BUSY);
    trial_run(&t, 1000);
    assert_int_equal(map_node_find(newest(), 4)->state, NODE_LEAVING);
    buf_release(&value);
    end();
}

/* Would break: a node removal starts although no other disk has room for its
 * replicas. */
TEST(a_removal_needs_disk_space)
{
    struct map_change c = {.kind = MAP_NODE_STATE, .value = NODE_LEAVING};

    start(4, 0);
    c.node = trial_leader(&t, 1)->id;
    for (unsigned i = 0; i < 4; i++)
        if (trial_replica(&t.c.nodes[i], 1))
            trial_replica(&t.c.nodes[i], 1)->store_bytes = UINT64_MAX;
    trial_run(&t, 2000);
    assert_refused(c, STATUS_DENIED, "group 1 has ");
    assert_refused(c, STATUS_DENIED, "no other node has space for it");
    end();
}

/* Would break: an operator can mark a non-voting replica as a voter. */
TEST(operators_cannot_make_internal_changes)
{
    start(3, 0);
    assert_refused((struct map_change){.kind = MAP_REPLICA_ACTIVE,
                                       .replica = 1},
                   STATUS_DENIED, "only the cluster itself");
    assert_refused((struct map_change){.kind = MAP_REPLICA_LEAVE, .replica = 1,
                                       .value = 2},
                   STATUS_DENIED, "only the cluster itself");
    assert_refused((struct map_change){.kind = MAP_CHANGE_LAST + 1},
                   STATUS_INVALID, "does not support this change");
    end();
}

/* Would break: a node of the last release gets an unknown command and its
 * replicas stop; or a dead node blocks the upgrade forever. */
TEST(a_level_is_raised_when_all_know_it)
{
    const unsigned earlier = SERVING_LEVEL_MIN;
    struct map_change level = {.kind = MAP_LEVEL, .value = earlier + 1};
    struct sim_node *old;

    start(3, earlier);
    old = trial_other(&t, trial_leader(&t, 0));
    start_crash(&t.c, old);
    trial_run(&t, 3000);
    assert_refused(level, STATUS_DENIED, "does not answer");
    old->level = earlier;
    start_node(&t.c, old);
    trial_run(&t, 3000);
    level.forced = true;
    assert_refused(level, STATUS_DENIED, "runs a release that is too old");
    start_crash(&t.c, old);
    trial_run(&t, 3000);
    assert_int_equal(change(level), STATUS_OK);
    assert_int_equal(newest()->level, earlier + 1);
    /* The old node cannot rejoin until it has been upgraded. */
    start_node(&t.c, old);
    trial_run(&t, 3000);
    assert_int_equal(shard_map(old->loops[0].shard)->level, earlier);
    start_crash(&t.c, old);
    old->level = 0;
    start_node(&t.c, old);
    trial_run(&t, 3000);
    assert_int_equal(shard_map(old->loops[0].shard)->level, earlier + 1);
    end();
}

static struct sim_node *holder(uint32_t group, unsigned place)
{
    const struct map_group *g = map_group_find(newest(), group);

    return &t.c.nodes[g->replicas[place].node - 1];
}

static uint32_t node_without(uint32_t group, uint32_t after)
{
    do
        after++;
    while (map_replica_on(map_group_find(newest(), group), after));
    return after;
}

/* Would break: a removal starts although the group has no leader to carry it
 * out. */
TEST(a_node_of_a_group_without_majority_stays)
{
    struct map_change c = {.kind = MAP_NODE_STATE, .value = NODE_LEAVING};
    struct sim_node *dead[2];

    start(5, 0);
    for (unsigned i = 0; i < 2; i++)
        dead[i] = holder(1, i);
    for (unsigned i = 0; i < 2; i++)
        start_crash(&t.c, dead[i]);
    trial_run(&t, 8000);
    c.node = holder(1, 2)->id; /* the group's last healthy voter */
    assert_refused(c, STATUS_DENIED, "group 1 has no majority: 1 of its 3");
    c.node = dead[0]->id;
    assert_refused(c, STATUS_DENIED, "coatcheck recover");
    start_node(&t.c, dead[1]);
    trial_run(&t, 5000);
    assert_int_equal(change(c), STATUS_OK);
    start_node(&t.c, dead[0]);
    trial_run(&t, 30000);
    end();
}

/* Would break: a rolling restart continues while a node is down, and the
 * cluster loses its majority. */
TEST(a_drain_must_leave_a_majority)
{
    struct map_change c = {.kind = MAP_NODE_STATE, .node = 2,
                           .value = NODE_DRAINING};

    start(3, 0);
    start_crash(&t.c, &t.c.nodes[2]);
    trial_run(&t, 4000);
    assert_refused(c, STATUS_DENIED, "node 3 does not answer");
    c.forced = true;
    assert_int_equal(change(c), STATUS_OK);
    start_node(&t.c, &t.c.nodes[2]);
    trial_run(&t, 3000);
    end();
}

/* Would break: a replica is moved to a node that cannot receive it. */
TEST(a_replica_moves_only_where_it_can_arrive)
{
    struct map_change c = {.kind = MAP_REPLICA_LEAVE, .group = 1};
    struct map_change replace = {.kind = MAP_NODE_STATE, .value = NODE_LEAVING};
    struct sim_node *dead;

    start(5, 0);
    assert_int_equal(change((struct map_change){.kind = MAP_PAUSE, .value = 1}),
                     STATUS_OK);
    trial_run(&t, 10000);
    c.replica = map_group_find(newest(), 1)->replicas[0].id;
    replace.heir = c.node = node_without(1, 0);
    replace.node = holder(1, 0)->id;
    dead = &t.c.nodes[c.node - 1];
    start_crash(&t.c, dead);
    trial_run(&t, 40000);
    assert_refused(c, STATUS_DENIED, "does not answer");
    assert_refused(replace, STATUS_DENIED, "does not answer");
    start_node(&t.c, dead);
    trial_run(&t, 5000);
    assert_int_equal(change(c), STATUS_OK);
    assert_int_equal(change(c), STATUS_OK); /* idempotent */
    c.replica = map_group_find(newest(), 1)->replicas[1].id;
    c.node = node_without(1, c.node);
    assert_int_equal(change(c), STATUS_DENIED);
    trial_run(&t, 10000);
    end();
}

/* Would break: a replacement starts although no leader can carry it out; or a
 * forced replacement cannot join. */
TEST(a_replacement_dry_run_needs_a_majority)
{
    static const char why[] = "group 1 has no majority";
    struct map_change c = {.kind = MAP_NODE_ADD,
                           .row = {.directory = {0xee},
                                   .client_address = "new:1",
                                   .peer_address = "new:2"}};
    struct sim_node *dead[2];

    start(5, 0);
    for (unsigned i = 0; i < 2; i++)
        dead[i] = holder(1, i);
    c.node = dead[0]->id;
    assert_int_equal(ask(OP_PLAN, c), STATUS_OK);
    for (unsigned i = 0; i < 2; i++)
        start_crash(&t.c, dead[i]);
    trial_run(&t, 8000);
    assert_int_equal(ask(OP_PLAN, c), STATUS_DENIED);
    assert_non_null(memmem(asking.value.data, asking.value.size, why,
                           strlen(why)));
    c.forced = true;
    assert_int_equal(ask(OP_PLAN, c), STATUS_OK);
    c.forced = false;
    c.node = 0; /* replaces no node */
    assert_int_equal(ask(OP_PLAN, c), STATUS_OK);
    c.node = dead[0]->id;
    assert_int_equal(change(c), STATUS_OK);
    /* The replacement has already started. */
    assert_int_equal(ask(OP_PLAN, c), STATUS_OK);
    c.node = 99;
    assert_int_equal(ask(OP_PLAN, c), STATUS_OK);
    trial_release(&t);
    asking_end();
}

TEST(read_leases_are_on_or_off)
{
    struct map_change c = {.kind = MAP_READ_LEASES, .value = 1};

    start(3, 0);
    assert_int_equal(change(c), STATUS_OK);
    assert_true(newest()->read_leases);
    c.value = 2;
    assert_refused(c, STATUS_INVALID, "on or off");
    end();
}

/* Would break: a time in the future can never be corrected. */
TEST(the_backup_time_can_go_back)
{
    struct map_change c = {.kind = MAP_BACKUP_DONE, .value = 2000};

    start(3, 0);
    for (; c.value; c.value -= 1000) {
        assert_int_equal(change(c), STATUS_OK);
        assert_int_equal(newest()->last_backup_ms, c.value);
    }
    end();
}
