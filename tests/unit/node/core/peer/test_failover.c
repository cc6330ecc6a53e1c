/* test_failover.c - how soon simulated clusters replace a leader, and when they
 * must not. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/peer/lease.h"
#include "tests/sim/trial.h"

/* CRASH_MS and SILENCE_MS limit the failover time after a crash and after a
 * pause. The simulator reports a closed connection up to 30 ms late. */
enum { GROUPS = 6, SEEDS = 6, CRASH_MS = 100, SILENCE_MS = 360 };

static struct trial t;

/* Starts a cluster whose numbers of voters and event loops depend on `seed`.
 * Returns the leader of `group`. */
static struct sim_node *start(uint64_t seed, unsigned lag, uint32_t group)
{
    struct cluster_options o = trial_three();

    o.nodes = o.replicas = seed % 2 ? 3 : 5;
    o.loops = 1 + seed % 3;
    o.groups = GROUPS;
    o.seed = seed;
    trial_start(&t, &o);
    for (unsigned i = 0; i < o.nodes * o.nodes; i++)
        network_lag(&t.c, i / o.nodes, i % o.nodes, lag);
    trial_run(&t, 9000 + seed * 37); /* lets leaders settle and quiesce */
    return trial_leader(&t, group);
}

static void end(void)
{
    cluster_heal(&t.c);
    trial_judge(&t);
    trial_release(&t);
}

static uint64_t sum_of_terms(void)
{
    uint64_t sum = 0;

    for (uint32_t g = 0; g <= GROUPS; g++)
        sum += trial_replica(trial_leader(&t, g), g)->term;
    return sum;
}

static bool others_serve(struct trial *x, void *failed)
{
    for (uint32_t g = 0; g <= x->c.o.groups; g++) {
        struct sim_node *n = trial_leader(x, g);
        uint64_t index;
        if (!n || n == failed ||
            !group_read_index(trial_replica(n, g)->raft, &index))
            return false;
    }
    return true;
}

/* Crashes or pauses `n`, and asserts that each group it led commits again
 * within `ms`, after exactly one election. */
static void must_replace(struct sim_node *n, bool crash, uint64_t ms)
{
    uint64_t terms = sum_of_terms(), begun = t.c.now;

    for (uint32_t g = 0; g <= GROUPS; g++)
        terms += trial_leader(&t, g) == n;
    if (crash)
        start_crash(&t.c, n);
    else
        n->paused_until = t.c.now + 3000;
    trial_wait(&t, 3000, others_serve, n, "new leaders");
    assert_in_range(t.c.now - begun, 0, ms);
    assert_int_equal(sum_of_terms(), terms);
    end();
}

TEST(a_crashed_leader_is_replaced_at_once)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++)
        must_replace(start(seed, 0, 0), true, CRASH_MS);
}

TEST(a_silent_leader_is_replaced_before_the_timeout)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++)
        must_replace(start(seed, 0, 0), false, SILENCE_MS);
}

TEST(a_restarted_node_takes_nobody_for_stalled)
{
    struct sim_node *n = trial_other(&t, start(3, 0, 1));

    for (unsigned i = 0; i < 8; i++) {
        start_crash(&t.c, n);
        start_node(&t.c, n);
        trial_run(&t, 1000);
        assert_false(detector_expects_stalls(n->loops[0].shard));
    }
    end();
}

/* Failover needs only one election on slow links too. The time limits allow for
 * the last heartbeat, plus round trips for the pre-vote, the vote and the new
 * leader's first entry. */
TEST(distant_candidates_do_not_collide)
{
    enum { LAG_MS = 50 };

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        must_replace(start(seed, LAG_MS, 1), true, CRASH_MS + 8 * LAG_MS);
        must_replace(start(seed, LAG_MS, 1), false, SILENCE_MS + 9 * LAG_MS);
    }
}

TEST(a_short_log_of_any_rank_delays_nothing)
{
    for (unsigned seed = 1; seed <= 2; seed++) {
        for (unsigned k = 1; k <= 2 * seed; k++) {
            struct sim_node *n = start(seed, 0, 1);
            network_block(&t.c, n->place, (n->place + k) % t.c.o.nodes, true,
                          false);
            assert_int_equal(trial_answer(&t, n, OP_SET, 0)->status, STATUS_OK);
            must_replace(n, true, CRASH_MS + 20);
        }
    }
}

TEST(one_broken_connection_deposes_nobody)
{
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct sim_node *n = start(seed, 0, 1);
        uint64_t terms = sum_of_terms();

        for (unsigned k = 1; k < t.c.o.nodes; k++) {
            network_break(&t.c, n->place, (n->place + k) % t.c.o.nodes,
                          CHANNEL_CONTROL);
            trial_run(&t, 3000);
        }
        assert_int_equal(sum_of_terms(), terms);
        end();
    }
}

TEST(stalls_of_all_nodes_cause_no_election)
{
    for (uint64_t seed = 1; seed <= 6; seed++) {
        uint64_t terms;

        start(seed, 0, 1);
        terms = sum_of_terms();
        for (unsigned i = 0; i < t.c.o.nodes; i++)
            t.c.nodes[i].paused_until = t.c.now + (i ? 310 : 380);
        trial_run(&t, 2000);
        assert_int_equal(sum_of_terms(), terms);
        end();
    }
}

TEST(repeated_stalls_depose_a_node_only_once)
{
    for (uint64_t seed = 1; seed <= 2; seed++) {
        struct sim_node *n = start(seed, 0, 1);
        uint64_t terms;

        n->paused_until = t.c.now + 380;
        trial_run(&t, 70000);
        assert_ptr_equal(trial_leader(&t, 1), n);
        terms = sum_of_terms();
        n->paused_until = t.c.now + 380;
        trial_run(&t, 2000);
        assert_int_equal(sum_of_terms(), terms);
        must_replace(n, true, CRASH_MS);
    }
}

/* Followers wait for the leader's read lease to expire even if its connections
 * close, since the leader may not have noticed and still serve reads. */
TEST(an_election_waits_for_lease_promises)
{
    struct cluster_options o = trial_three();
    struct sim_node *n;

    o.leases = true;
    trial_start(&t, &o);
    for (unsigned i = 0; i < o.nodes; i++)
        t.c.nodes[i].loops[0].shard->o.read_leases = true;
    trial_run(&t, 9000);
    n = trial_leader(&t, 1);
    trial_answer(&t, n, OP_GET, 0);
    trial_run(&t, 100);
    assert_true(lease_holds(n->loops[0].shard, trial_replica(n, 1),
                            cluster_clock(&t.c, n)));
    n->paused_until = t.c.now + 3000;
    for (unsigned k = 1; k < o.nodes; k++)
        network_block(&t.c, n->place, (n->place + k) % o.nodes, true, true);
    trial_run(&t, 240);
    assert_ptr_equal(trial_leader(&t, 1), n);
    trial_wait(&t, 280, others_serve, n, "new leaders");
    end();
}
