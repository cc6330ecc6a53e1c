/* test_retention.c - how much log a group retains for an absent replica, to
 * spare it a snapshot. */
#include "tests/unit/node/core/replica/left_behind.h"

#include "node/core/jobs/fitness/fitness.h"
#include "node/core/replica/retention.h"

#define GIB (UINT64_C(1) << 30)

TEST(limits_follow_the_store_the_disk_and_the_map)
{
    static struct cluster_map map = {.replace_after_ms = 1234};
    struct group_retention r = retention_limits(&map, 10 * GIB, UINT64_MAX);

    assert_int_equal(r.time.ms, 1234);
    assert_int_equal(r.bytes_max, 10 * GIB);
    assert_int_equal(r.snapshot_bytes_max, 40 * GIB);
    r = retention_limits(&map, 10 * GIB, 6 * GIB);
    assert_int_equal(r.bytes_max, 2 * GIB);
    assert_int_equal(r.snapshot_bytes_max, 6 * GIB);
    assert_int_equal(retention_limits(&map, 0, GIB).bytes_max, 64 << 20);
    assert_int_equal(retention_limits(&map, GIB, 0).bytes_max, 0);
    assert_int_equal(retention_limits(&map, 0, 0).snapshot_bytes_max, GIB);
}

TEST(snapshots_get_more_of_the_disk_than_absent_members)
{
    assert_int_equal(retention_keep(25 * GIB, 75 * GIB), KEEP_TRAILING);
    assert_int_equal(retention_keep(26 * GIB, 74 * GIB), KEEP_SNAPSHOTS);
    assert_int_equal(retention_keep(51 * GIB, 49 * GIB), KEEP_NOTHING);
    assert_int_equal(retention_keep(GIB, GIB / 2), KEEP_SNAPSHOTS);
}

static void write_many(struct sim_node *n)
{
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(trial_answer(&t, n, OP_SET, i % 3)->status, STATUS_OK);
    trial_run(&t, 500);
}

static uint64_t retained(struct sim_node *n)
{
    return group_retained_bytes(trial_replica(n, 1)->raft);
}

/* Starts a cluster, crashes the follower `*absent`, and writes enough for
 * several store flushes. Returns the leader. */
static struct sim_node *start(struct sim_node **absent)
{
    struct cluster_options o = flushing(100);
    struct sim_node *leader;

    o.level = FEATURE_LEVEL;
    o.retention = (struct group_retention){
        .time = MS(60000), .bytes_max = 1 << 20};
    trial_start(&t, &o);
    trial_run(&t, 5000);
    leader = trial_elect(&t, 1);
    write_many(leader);
    assert_int_equal(retained(leader), 0);
    *absent = trial_other(&t, leader);
    start_crash(&t.c, *absent);
    write_many(leader);
    assert_true(retained(leader) > 0);
    return leader;
}

static void finish(struct sim_node *absent, bool by_snapshot)
{
    start_node(&t.c, absent);
    trial_run(&t, 8000);
    assert_int_equal(t.c.count.installs > 0, by_snapshot);
    for (unsigned i = 0; i < 3; i++) {
        struct sim_node *n = &t.c.nodes[i];
        assert_int_equal(retained(n), 0);
        assert_true(wal_first(n->journal.wal, 1) + t.c.o.trailing >=
                    trial_replica(n, 1)->flushed);
    }
    trial_judge(&t);
    trial_release(&t);
}

TEST(the_log_outlasts_restarts_of_both_other_nodes)
{
    struct sim_node *absent;

    start(&absent);
    for (unsigned i = 0; i < 3; i++) {
        struct sim_node *n = &t.c.nodes[i];
        if (n == absent)
            continue;
        start_crash(&t.c, n);
        start_node(&t.c, n);
        trial_run(&t, 4000);
        write_many(trial_elect(&t, 1));
        assert_true(retained(n) > 0);
    }
    finish(absent, false);
}

/* Would break: groups keep so many applied entries for lagging followers that
 * the log stays above its trim threshold of eight segments (of at least 32
 * MiB). An idle node then rewrites those entries forever. */
TEST(trailing_entries_fit_into_a_trimmed_log)
{
    struct sim_node *absent, *leader = start(&absent);
    const struct shard *s = loop_of(leader, 1)->shard;

    assert_in_range(s->tail_budget.trailing_bytes_max * s->o.shards, 1,
                    4 * (32 << 20));
    trial_release(&t);
}

TEST(a_long_absence_ends_in_a_snapshot)
{
    struct sim_node *absent;

    start(&absent);
    trial_run(&t, 61000);
    for (unsigned i = 0; i < 3; i++)
        assert_true(&t.c.nodes[i] == absent || !retained(&t.c.nodes[i]));
    finish(absent, true);
}

/* Asks the replica on `n` to stop pinning its oldest log entry. Returns the
 * number of I/O actions that it requests in response. */
static unsigned want_room(struct sim_node *n, enum log_keep keep)
{
    struct event e = {.type = EVENT_FLUSH_WANTED};
    struct effects fx = {0};
    unsigned count;

    e.flush_wanted.group = 1;
    e.flush_wanted.pinned = true;
    e.flush_wanted.index = wal_first(n->journal.wal, 1);
    e.flush_wanted.keep = keep;
    replica_on_flush_wanted(loop_of(n, 1)->shard, &e, &fx);
    count = fx.n;
    effects_release(&fx);
    return count;
}

TEST(retained_entries_are_left_alone_until_space_is_short)
{
    struct sim_node *absent, *leader = start(&absent);

    assert_int_equal(want_room(leader, KEEP_TRAILING), 0);
    assert_int_equal(want_room(leader, KEEP_SNAPSHOTS), 1);
    trial_run(&t, 1000);
    assert_int_equal(retained(leader), 0);
    finish(absent, true);
}

TEST(a_node_with_much_to_apply_is_not_offered_the_lead)
{
    struct sim_node *absent, *leader = start(&absent);
    struct sim_node *n = t.c.nodes;

    while (n == leader || n == absent)
        n++;
    assert_int_equal(fitness_of(loop_of(leader, 1)->shard, n->id),
                     FITNESS_GOOD);
    trial_replica(n, 1)->seen.commit += 1000;
    fitness_report(loop_of(n, 1)->shard);
    trial_run(&t, 500);
    assert_int_equal(fitness_of(loop_of(leader, 1)->shard, n->id),
                     FITNESS_SLOW);
    finish(absent, false);
}

/* Would break: the few retained entries of a nearly idle group pin the segments
 * of the log that it shares with busy groups. */
TEST(a_small_retained_log_is_rewritten)
{
    struct sim_node *absent, *leader = start(&absent);
    struct shard_options *o = &loop_of(leader, 1)->shard->o;

    o->group_flush_bytes = 1;
    trial_run(&t, 500);
    o->group_flush_bytes = o->node_flush_bytes = 1 << 20;
    /* Two actions: rewrite the retained entries, and release the old copies. */
    assert_int_equal(want_room(leader, KEEP_TRAILING), 2);
    finish(absent, false);
}

/* Would break: an idle group pins all later log segments, although no member is
 * down. */
TEST(an_idle_group_gives_up_a_large_last_entry)
{
    struct sim_node *absent, *leader = start(&absent);
    struct shard *s = loop_of(leader, 1)->shard;

    s->o.group_flush_bytes = s->tail_budget.trailing_bytes_max = 1;
    start_node(&t.c, absent);
    trial_run(&t, 8000);
    assert_true(retained(leader) > 0);
    assert_int_equal(want_room(leader, KEEP_TRAILING), 1);
    trial_run(&t, 500);
    assert_int_equal(retained(leader), 0);
    write_many(leader);
    assert_int_equal(t.c.count.installs, 0);
    trial_release(&t);
}

/* Writes once, and then reports on every node that the group's oldest entry
 * pins the log. Returns the number of flushes that this causes. */
static uint64_t write_while_pinning(void)
{
    uint64_t flushes = 0;

    assert_int_equal(trial_answer(&t, trial_elect(&t, 1), OP_SET, 0)->status,
                     STATUS_OK);
    trial_run(&t, 1200);
    for (struct sim_node *n = t.c.nodes; n < t.c.nodes + 3; n++) {
        struct event e = {.type = EVENT_FLUSH_WANTED};
        const uint64_t *count;
        if (!n->up)
            continue;
        count = &loop_of(n, 1)->shard->counts.flushes[FLUSH_FOR_LOG];
        e.flush_wanted.group = 1;
        e.flush_wanted.pinned = true;
        e.flush_wanted.index = wal_first(n->journal.wal, 1);
        if (e.flush_wanted.index > trial_replica(n, 1)->flushed)
            continue;
        flushes -= *count;
        loop_step(&t.c, loop_of(n, 1), &e);
        flushes += *count;
    }
    trial_run(&t, 1200);
    return flushes;
}

/* Would break: a quiet group is flushed after each write, because its trailing
 * entries pin the log; or releasing them costs a restarted node its data or a
 * snapshot. */
TEST(flushed_entries_are_released_without_a_flush)
{
    struct sim_node *absent;

    start(&absent);
    for (unsigned i = 0; i < 6; i++) {
        assert_int_equal(write_while_pinning(), 0);
        start_node(&t.c, absent);
        trial_run(&t, 8000);
        write_many(trial_elect(&t, 1));
        assert_int_equal(write_while_pinning(), 0);
        for (struct sim_node *n = t.c.nodes; n < t.c.nodes + 3; n++) {
            const struct replica *r = trial_replica(n, 1);
            assert_in_range(wal_first(n->journal.wal, 1), r->flushed,
                            r->flushed + 1);
            assert_true(group_first(r->raft) >= r->flushed);
        }
        absent = trial_elect(&t, 1);
        start_crash(&t.c, absent);
        trial_run(&t, 3000);
    }
    finish(absent, false);
}

/* Would break: beside a dead node, trailing entries are rewritten forever. */
TEST(nothing_is_kept_for_a_member_that_stays_away)
{
    struct sim_node *absent, *leader = start(&absent);

    trial_run(&t, 61000);
    assert_int_equal(write_while_pinning(), 0);
    assert_true(wal_first(leader->journal.wal, 1) >=
                trial_replica(leader, 1)->flushed);
    finish(absent, true);
}
