/* test_inspect.c - full reads of a store at an operator's request. */
#include "tests/unit/node/core/replica/left_behind.h"

static struct sim_node *node; /* isolated from the other two */

static int setup(void **state UNUSED)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    node = trial_other(&t, trial_elect(&t, 1));
    trial_isolate(&t, node, true);
    trial_run(&t, 3000);
    return 0;
}

static int teardown(void **state UNUSED)
{
    trial_release(&t);
    return 0;
}

/* Requests inspection of both groups and a nonexistent one. Returns the state
 * of group 1. */
static enum inspection ask(void)
{
    static const uint32_t groups[] = {1, 99, 0};
    struct event e = {.type = EVENT_INSPECT};
    struct replica_status told[2];

    e.inspect.groups = groups;
    e.inspect.n = ARRAY_LEN(groups);
    loop_step(&t.c, loop_of(node, 1), &e);
    assert_int_equal(shard_replicas(loop_of(node, 1)->shard, told, 2), 2);
    return told[1].inspection;
}

static enum inspection ask_and_wait(void)
{
    assert_int_equal(ask(), INSPECTION_PENDING);
    trial_run(&t, 1000);
    return ask();
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: all stores are opened concurrently, each poll restarts the
 * inspection, or checkpoints stay on disk. */
FIXTURE_TEST(stores_are_read_once_and_in_sequence)
{
    assert_int_equal(ask(), INSPECTION_PENDING);
    assert_int_equal(ask(), INSPECTION_PENDING);
    assert_int_equal(t.c.count.snapshots, 1);
    trial_run(&t, 1000);
    assert_int_equal(ask(), INSPECTION_SOUND);
    assert_int_equal(t.c.count.snapshots, 2);
    for (uint32_t group = 0; group < 2; group++) {
        assert_null(cluster_replica(node, group)->checkpoints);
        assert_int_equal(trial_replica(node, group)->checkpointing, 0);
    }
}

/* Would break: an inspection stops the last replica; or an outdated result is
 * reported. */
FIXTURE_TEST(damage_is_reported_and_stops_nothing)
{
    cluster_replica(node, 1)->rotten = true;
    assert_int_equal(ask_and_wait(), INSPECTION_DAMAGED);
    assert_int_equal(inspect_state(trial_replica(node, 0)), INSPECTION_SOUND);
    assert_int_equal(trial_replica(node, 1)->mode, REPLICA_SERVING);
    cluster_replica(node, 1)->rotten = false;
    trial_run(&t, INSPECT_KEPT_MS);
    assert_int_equal(ask_and_wait(), INSPECTION_SOUND);
    trial_replica(node, 1)->bad_block.in_digest = true;
    assert_int_equal(ask(), INSPECTION_DAMAGED);
}

static bool is_being_read(struct trial *x UNUSED, void *arg UNUSED)
{
    return trial_replica(node, 1)->inspect.token != 0;
}

/* Would break: the result for a replaced store is reported for its
 * successor. */
FIXTURE_TEST(a_replaced_store_is_read_again)
{
    assert_int_equal(ask_and_wait(), INSPECTION_SOUND);
    trial_replica(node, 1)->era++;
    assert_int_equal(ask(), INSPECTION_PENDING);
    trial_wait(&t, 1000, is_being_read, NULL, "its turn");
    trial_replica(node, 1)->era++;
    assert_int_equal(ask(), INSPECTION_NONE);
    trial_run(&t, 1000);
    assert_int_equal(ask_and_wait(), INSPECTION_SOUND);
}

/* Requests inspection of group 1, bypassing the simulated disk. Returns the
 * checkpoint's token, or 0. */
static uint64_t ask_shard(struct shard *s)
{
    static const uint32_t group = 1;
    struct event e = {.type = EVENT_INSPECT};
    struct effects fx = {0};
    uint64_t token;

    e.inspect.groups = &group;
    e.inspect.n = 1;
    shard_step(s, &e, &fx);
    token = fx.n ? fx.v[0].checkpoint.token : 0;
    effects_release(&fx);
    return token;
}

static void answer(uint64_t token, enum status st)
{
    struct event e = {.type = EVENT_CHECKPOINT};

    e.checkpoint.group = 1;
    e.checkpoint.token = token;
    e.checkpoint.status = st;
    loop_step(&t.c, loop_of(node, 1), &e);
}

/* Would break: a full disk is reported as damage, or blocks the inspection
 * forever. */
FIXTURE_TEST(a_failure_is_reported_once_and_retried)
{
    answer(ask_shard(loop_of(node, 1)->shard), STATUS_IO_ERROR);
    assert_int_equal(ask(), INSPECTION_FAILED);
    assert_int_equal(ask_and_wait(), INSPECTION_SOUND);
}

/* Would break: a node keeps reading its stores for hours after the operator has
 * interrupted the inspection. */
FIXTURE_TEST(reading_ends_when_nobody_asks)
{
    struct shard *s = loop_of(node, 1)->shard;
    uint64_t token = ask_shard(s);

    for (unsigned i = 0; i < 3; i++) {
        trial_run(&t, INSPECT_WANTED_MS / 2);
        assert_true(shard_wants_checkpoint(s, 1, token));
        assert_int_equal(ask_shard(s), 0);
    }
    trial_run(&t, INSPECT_WANTED_MS + 1000);
    assert_false(shard_wants_checkpoint(s, 1, token));
    answer(token, STATUS_CANCELLED);
    assert_int_equal(t.c.count.snapshots, 0);
    assert_int_equal(ask_and_wait(), INSPECTION_SOUND);
}

/* Would break: a checkpoint is requested for a replica without a store. */
FIXTURE_TEST(a_replica_without_a_store_is_skipped)
{
    struct replica *r = trial_replica(node, 1);

    r->applied = 0;
    assert_int_equal(ask_shard(loop_of(node, 1)->shard), 0);
    assert_int_equal(inspect_state(r), INSPECTION_NONE);
}
