/* test_progress.c - progress reports about long transaction rounds. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/txn/progress.h"

static uint64_t reported_at(struct sim_node *n)
{
    return progress_reported(n->loops[0].shard, slice_str("")).ms;
}

static bool has_report(struct trial *trial UNUSED, void *node)
{
    return reported_at(node);
}

/* Starts a transaction that takes seconds, due to many chunks and slow
 * disks. */
static struct told *begin_long_round(void)
{
    struct buf lines = {0};
    struct operation o;

    for (unsigned i = 0; i < 150; i++) {
        char line[8100];
        int n = snprintf(line, sizeof line, "set {%s}%u %08000d;", Y, i, 0);
        buf_append(&lines, line, (size_t)n);
    }
    o = multi("%.*s incr %s", (int)lines.size, lines.data, Z);
    buf_release(&lines);
    sim.c.disk_max = 40;
    /* As on a real node, the transaction must fit below the log's trim
     * threshold. Otherwise rewriting it saturates these disks, and no vote is
     * stored in time. */
    sim.c.o.segment_bytes *= 16;
    /* Such a disk must not count as hung, or the coordinator would move. */
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        sim.c.nodes[i].loops[0].shard->o.election = MS(2000);
    return ask(leader_of(X), 1, o, 0);
}

/* Breaks if clients blocked by a large transaction time out while it
 * progresses, or never time out. */
CROSSING_TEST(all_nodes_hear_of_a_long_round_until_it_ends)
{
    struct sim_node *other = trial_other(&sim, leader_of(X));
    struct told *x = begin_long_round();
    uint64_t last;

    trial_wait(&sim, 3000, has_report, other, "a report");
    for (; !x->answered; trial_run(&sim, 50))
        assert_in_range(cluster_clock(&sim.c, other).ms - reported_at(other), 0,
                        2 * PROGRESS_EVERY_MS);
    assert_int_equal(x->r.status, STATUS_OK);
    last = reported_at(other);
    sim.c.disk_max = 2;
    trial_run(&sim, 500);
    for (unsigned i = 0; i < 50; i++)
        done(X, multi("incr %s; incr %s", Y, Z));
    assert_int_equal(reported_at(other), last);
}

CROSSING_TEST(a_coordinator_without_a_majority_falls_silent)
{
    struct sim_node *n = leader_of(X);
    uint64_t last;

    begin_long_round();
    trial_wait(&sim, 3000, has_report, n, "a report");
    trial_isolate(&sim, n, true);
    trial_run(&sim, 4500);
    last = reported_at(n);
    trial_run(&sim, 2000);
    assert_int_equal(reported_at(n), last);
    trial_isolate(&sim, n, false);
}

static bool has_first_chunks(struct trial *trial UNUSED, void *replica)
{
    const struct lock *k = locks_held(
        &((struct replica *)replica)->machine.locks, 0, TXN_LANE_SLOW);

    return k && k->chunk;
}

/* Breaks if a new coordinator treats a group as unavailable while that group is
 * still committing the previous coordinator's large transaction. */
CROSSING_TEST(transactions_wait_for_a_predecessors_chunks)
{
    struct sim_node *victim = leader_of(X);
    struct told *x;

    begin_long_round();
    trial_wait(&sim, 10000, has_first_chunks, replica_of(Y), "the commit");
    start_crash(&sim.c, victim);
    trial_run(&sim, 1500);
    assert_true(has_first_chunks(&sim, replica_of(Y)));
    do
        x = done(X, multi("incr %s; incr %s", Y, Z));
    while (x->r.status == STATUS_TIMEOUT);
    assert_string_equal(x->text, "[1 2]");
    start_node(&sim.c, victim);
    trial_run(&sim, 3000);
}
