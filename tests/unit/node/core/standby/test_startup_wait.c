/* test_startup_wait.c - which outages make a simulated primary wait. */
#include "tests/unit/node/core/standby/agent_rig.h"

#include "node/core/shard_state.h"
#include "tests/sim/faults/outage.h"

enum { LONG_MS = 4500, SHORT_MS = 1000 };

static void start_alone(struct cluster_options o)
{
    o.groups = MAX_OF(o.groups, 2u);
    trial_start(&t, &o);
    asking_begin(&t);
    trial_run(&t, 6000 + 2 * o.election_ms);
    ask((struct archive_request){ARCHIVE_START});
}

static void start(struct cluster_options o)
{
    start_alone(o);
    ask_standby(
        (struct standby_request){STANDBY_SET_PRESENCE, .has_standby = true});
}

/* `nodes` has a bit for each place. */
static void strike(enum outage_kind kind, unsigned nodes, uint64_t ms)
{
    for (struct sim_node *n = t.c.nodes; n < t.c.nodes + t.c.o.nodes; n++)
        if (nodes >> n->place & 1)
            outage_begin(&t.c, &(struct outage){kind, n, n, 0, t.c.now + ms});
}

static void outage(enum outage_kind kind, unsigned nodes, uint64_t ms)
{
    strike(kind, nodes, ms);
    trial_run(&t, ms + 3000);
}

/* What the probes and Sentinel of all event loops see. */
static void must_block(bool expected)
{
    for (struct sim_node *n = t.c.nodes; n < t.c.nodes + t.c.o.nodes; n++)
        for (unsigned i = 0; n->up && i < n->n_loops; i++)
            assert_int_equal(
                startup_wait_blocks(n->loops[i].shard, cluster_clock(&t.c, n)),
                expected);
}

static void must_serve(void)
{
    must_block(false);
    assert_int_equal(write_to(1), STATUS_OK);
    assert_int_equal(write_to(2), STATUS_OK);
}

static void must_wait_for_agent(void)
{
    assert_int_equal(write_to(1), STATUS_UNAVAILABLE);
    must_block(true);
    assert_true(startup_wait_needs_agent(trial_elect(&t, 0)->loops[0].shard));
    for (uint32_t group = 1; group <= t.c.o.groups; group++)
        renew(group, renew(group, 0));
    trial_run(&t, 1000);
    must_serve();
}

static int teardown(void **state UNUSED)
{
    trial_release(&t);
    asking_end();
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, NULL, teardown)

/* Would break: the survivor, or a message from before, ends the wait. */
FIXTURE_TEST(every_long_loss_of_the_majority_waits)
{
    static const enum outage_kind kinds[] = {
        OUTAGE_CRASH, OUTAGE_FROZEN, OUTAGE_UNPLUGGED, OUTAGE_HUNG_DISK};
    struct cluster_options o = trial_three();

    o.loops = 3;
    start(o);
    for (unsigned i = 0; i < 2 * ARRAY_LEN(kinds); i++) {
        const enum outage_kind kind = kinds[i / 2];
        outage(kind, i % 2 ? 7 : 3, kind == OUTAGE_HUNG_DISK ? 8000 : LONG_MS);
        must_wait_for_agent();
    }
}

FIXTURE_TEST(a_hung_disk_counts_from_its_first_write)
{
    start(trial_three());
    ask((struct archive_request){ARCHIVE_START, .interval_ms = 100});
    for (unsigned i = 0; i < 2; i++) {
        outage(OUTAGE_HUNG_DISK, i ? 7 : 3, 2500);
        must_serve();
        outage(OUTAGE_HUNG_DISK, i ? 7 : 3, 4400);
        must_wait_for_agent();
    }
}

FIXTURE_TEST(queued_gossip_counts_from_when_it_was_sent)
{
    start(trial_three());
    for (unsigned i = 0; i < 3; i++) {
        strike(OUTAGE_FROZEN, 1u << i, 3000);
        trial_run(&t, 600);
        outage(OUTAGE_FROZEN, 7 ^ 1u << i, LONG_MS);
        must_wait_for_agent();
    }
}

FIXTURE_TEST(clocks_that_step_back_cause_no_wait)
{
    start(trial_three());
    for (unsigned i = 0; i < 3; i++)
        cluster_skew(&t.c.nodes[i], -9000);
    outage(OUTAGE_CRASH, 1u << trial_elect(&t, 1)->place, LONG_MS);
    must_serve();
}

FIXTURE_TEST(a_cluster_without_a_standby_never_waits)
{
    start_alone(trial_three());
    outage(OUTAGE_CRASH, 7, LONG_MS);
    must_serve();
    outage(OUTAGE_FROZEN, 3, LONG_MS);
    must_serve();
}

FIXTURE_TEST(failovers_and_rolling_restarts_do_not_wait)
{
    start(trial_three());
    for (unsigned i = 0; i < 6; i++) {
        outage(i < 3 ? OUTAGE_CRASH : OUTAGE_FROZEN, 1u << i % 3, LONG_MS);
        must_serve();
    }
    outage(OUTAGE_CRASH, 3, SHORT_MS);
    must_serve();
}

FIXTURE_TEST(a_slow_election_does_not_wait)
{
    struct cluster_options o = trial_three();

    o.election_ms = 3000;
    start(o);
    trial_delay_elections(&t, 6000);
    outage(OUTAGE_FROZEN, 1u << trial_elect(&t, 1)->place, 15000);
    must_serve();
}

/* Would break: the loss of one group stops the others. */
FIXTURE_TEST(an_only_replica_waits_after_a_long_restart)
{
    struct cluster_options o = trial_three();
    unsigned node;

    o.replicas = 1;
    start(o);
    node = 1u << trial_elect(&t, 1)->place;
    outage(OUTAGE_CRASH, node, SHORT_MS);
    must_serve();
    strike(OUTAGE_CRASH, node, 7000);
    trial_run(&t, 6000);
    must_block(false);
    trial_run(&t, 4000);
    assert_int_equal(write_to(2), STATUS_OK);
    must_wait_for_agent();
}

FIXTURE_TEST(nodes_without_a_replica_end_no_wait)
{
    struct cluster_options o = trial_three();
    const struct map_replica *r;

    o.nodes = 9;
    start(o);
    r = map_group_find(moves_map(), 1)->replicas;
    outage(OUTAGE_CRASH, 1u << cluster_node(&t.c, r[0].node)->place |
                             1u << cluster_node(&t.c, r[1].node)->place, 6000);
    must_wait_for_agent();
}

FIXTURE_TEST(a_new_group_does_not_wait)
{
    start(trial_three());
    assert_false(moves_change(&(struct map_change){.kind = MAP_GROUP_ADD}));
    for (unsigned ms = 0; ms < 10000; ms += 5) {
        trial_run(&t, 5);
        must_block(false);
    }
    assert_true(map_slots_of(moves_map(), 3));
    assert_int_equal(write_to(3), STATUS_OK);
}

/* Would break: a lock is granted after the standby has granted it too. */
FIXTURE_TEST(a_write_in_progress_is_not_acknowledged)
{
    struct request q = {.operation = {.op = OP_SET, .key = slice_str("lock")},
                        .deadline = INSTANT_NEVER};
    uint32_t group;
    struct sim_node *n;

    start(trial_three());
    group = moves_map()->owner[slot_of(q.operation.key)];
    n = trial_elect(&t, group);
    q.from = (struct origin){.conn = ASKING_CONN, .id = ++asking.id};
    asking.answered = false;
    loop_request(&t.c, n->loops, &q);
    while (!proposals_in_flight(&trial_replica(n, group)->proposals))
        trial_run(&t, 1);
    outage(OUTAGE_FROZEN, 7, LONG_MS);
    assert_int_equal(asking_wait()->status, STATUS_UNKNOWN);
}

FIXTURE_TEST(the_wall_clock_shows_a_hidden_pause)
{
    start(trial_three());
    cluster_stop_clock(&t.c, trial_elect(&t, 1), LONG_MS);
    trial_run(&t, LONG_MS + 3000);
    must_serve();
    for (unsigned i = 0; i < 3; i++)
        cluster_stop_clock(&t.c, &t.c.nodes[i], LONG_MS);
    trial_run(&t, LONG_MS + 1000);
    must_wait_for_agent();
    /* NTP corrects the clocks of paused machines one by one. */
    for (unsigned i = 0; i < 3; i++) {
        cluster_skew(&t.c.nodes[i], 9000);
        trial_run(&t, 1000);
    }
    must_wait_for_agent();
}

/* Of three nodes, at least one leads neither group. */
FIXTURE_TEST(the_agent_ends_the_wait_of_one_node_whose_clock_is_ahead)
{
    struct cluster_options o = trial_three();

    o.loops = 2;
    start(o);
    for (struct sim_node *n = t.c.nodes; n < t.c.nodes + 3; n++) {
        const struct shard *meta = trial_elect(&t, 0)->loops[0].shard;
        const uint64_t reading = renew(1, 0);

        cluster_skew(n, 5000);
        trial_run(&t, 1500);
        renew(1, reading);
        renew(1, reading);
        renew(2, renew(2, 0));
        trial_run(&t, 2000);
        assert_true(
            startup_wait_blocks(n->loops[0].shard, cluster_clock(&t.c, n)));
        assert_true(startup_wait_needs_agent(meta));
        if (trial_elect(&t, 1) != n)
            assert_int_equal(write_to(1), STATUS_OK);
        renew(1, renew(1, 0));
        trial_run(&t, 600);
        must_serve();
        cluster_skew(n, 0);
        trial_run(&t, 2000);
        assert_false(startup_wait_needs_agent(meta));
    }
}

FIXTURE_TEST(a_look_from_before_the_outage_ends_no_wait)
{
    start(trial_three());
    for (unsigned i = 0; i < 3; i++) {
        const uint64_t reading = renew(1, 0);
        outage(i ? OUTAGE_FROZEN : OUTAGE_CRASH, 7, i ? LONG_MS : SHORT_MS);
        renew(1, reading);
        renew(1, reading);
        must_wait_for_agent();
    }
}

FIXTURE_TEST(the_wait_is_bounded)
{
    start_alone(trial_three());
    ask_standby((struct standby_request){STANDBY_SET_WAIT, .timeout_ms = 9500});
    outage(OUTAGE_CRASH, 3, 12000);
    assert_int_equal(write_to(1), STATUS_UNAVAILABLE);
    trial_run(&t, 6000);
    must_serve();
    outage(OUTAGE_CRASH, 7, SHORT_MS);
    ask_standby((struct standby_request){STANDBY_SET_WAIT,
                                         .timeout_ms = STARTUP_WAIT_OFF});
    must_serve();
}
