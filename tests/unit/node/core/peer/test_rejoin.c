/* test_rejoin.c - a node that returns tries its peers before it serves. The
 * case of nodes that were declared lost is in jobs/test_recover.c. */
#include "tests/unit/node/core/asking.h"

static struct trial t;

static struct sim_node *begin(void)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    asking_begin(&t);
    trial_run(&t, 5000);
    return trial_other(&t, trial_elect(&t, 1));
}

static void end(void)
{
    asking_end();
    trial_release(&t);
}

static bool waits(const struct sim_node *n)
{
    return n->loops[0].shard->rejoin.waits;
}

static enum status stale_read(struct sim_node *n)
{
    const struct operation o = {.op = OP_GET, .flags = OPERATION_STALE,
                                .key = slice_str("k")};

    asking_send(n, "", &o, NULL);
    return asking_wait()->status;
}

static void dials_take(const struct sim_node *n, unsigned ms)
{
    network_dial_lag(&t.c, n->place, (n->place + 1) % 3, ms);
}

TEST(a_start_waits_for_the_slowest_peer)
{
    struct sim_node *n = begin();

    dials_take(n, 1500);
    start_crash(&t.c, n);
    start_node(&t.c, n);
    trial_run(&t, 1000);
    assert_int_equal(stale_read(n), STATUS_UNAVAILABLE);
    trial_run(&t, 700);
    assert_int_equal(stale_read(n), STATUS_NOT_FOUND);
    end();
}

TEST(a_peer_that_is_down_costs_one_attempt)
{
    struct sim_node *n = begin();

    start_crash(&t.c, &t.c.nodes[(n->place + 1) % 3]);
    start_crash(&t.c, n);
    start_node(&t.c, n);
    trial_run(&t, 200);
    assert_false(waits(n));
    end();
}

TEST(a_peer_that_never_answers_is_not_waited_for)
{
    struct sim_node *n = begin();

    dials_take(n, 60000);
    start_crash(&t.c, n);
    start_node(&t.c, n);
    trial_run(&t, REJOIN_AT_MOST_MS - 200);
    assert_true(waits(n));
    trial_run(&t, 400);
    assert_false(waits(n));
    end();
}

TEST(the_end_of_a_partition_is_like_a_start)
{
    struct sim_node *n = begin();

    trial_isolate(&t, n, true);
    trial_run(&t, UINT64_C(2) * REJOIN_AFTER_MS);
    assert_int_equal(stale_read(n), STATUS_NOT_FOUND);
    dials_take(n, 1500);
    trial_run(&t, 100);
    trial_isolate(&t, n, false);
    trial_run(&t, 500);
    assert_true(waits(n));
    trial_run(&t, 1500);
    assert_false(waits(n));
    end();
}

TEST(the_loss_of_a_peer_holds_nobody_up)
{
    struct sim_node *n = begin();

    dials_take(n, 60000);
    start_crash(&t.c, &t.c.nodes[(n->place + 1) % 3]);
    for (unsigned i = 0; i < 100; i++) {
        trial_run(&t, 50);
        assert_false(waits(n));
    }
    end();
}

/* Would break: a node that resumes from a pause counts a peer as checked
 * because of a handshake sent during the pause, and serves too early. */
TEST(a_connection_that_closes_does_not_count)
{
    struct sim_node *n = begin();
    struct sim_node *peer = &t.c.nodes[(n->place + 1) % 3];

    n->paused_until = t.c.now + 4000;
    start_crash(&t.c, peer);
    start_node(&t.c, peer);
    trial_run(&t, 4500);
    assert_false(waits(n));
    dials_take(n, 60000);
    start_crash(&t.c, peer);
    trial_run(&t, 500);
    assert_true(waits(n));
    trial_run(&t, REJOIN_AT_MOST_MS);
    assert_false(waits(n));
    end();
}
