/* test_log_pacing.c - simulated clusters whose retained log nears its limit. */
#include "node/core/jobs/fitness/log_pacing.h"

#include "node/core/jobs/jobs.h"
#include "tests/unit/node/core/asking.h"
#include "tests/unit/node/core/replica/left_behind.h"

enum { ENTRIES = 1000 };

static struct sim_node *leader, *away;

static void start(uint64_t retain_ms)
{
    struct cluster_options o = flushing(100);

    o.retained_entries = ENTRIES;
    o.retention = (struct group_retention){
        .time = MS(retain_ms), .bytes_max = 1 << 30};
    trial_start(&t, &o);
    trial_run(&t, 5000);
    leader = trial_elect(&t, 1);
    away = trial_other(&t, leader);
    asking_begin(&t);
    start_crash(&t.c, away);
}

static void end(void)
{
    asking_end();
    trial_release(&t);
}

/* Sends one write per millisecond for `ms`. Returns the number of log entries
 * that the writes were batched into. */
static uint64_t write_for(unsigned ms)
{
    const struct operation set = {.op = OP_SET, .key = slice_str("busy"),
                                  .value = slice_str("v")};
    const struct group *g = trial_replica(leader, 1)->raft;
    uint64_t first = group_last(g), sent;

    for (unsigned i = 0; i < ms; i++) {
        asking_send(leader, "", &set, NULL);
        trial_run(&t, 1);
    }
    sent = t.c.now;
    assert_int_equal(asking_wait()->status, STATUS_OK);
    assert_in_range(t.c.now - sent, 0, 70);
    return group_last(g) - first;
}

static void expect_full_speed(void)
{
    assert_in_range(write_for(200), 80, 210);
}

static void expect_caught_up(unsigned snapshots)
{
    trial_run(&t, 8000);
    assert_int_equal(trial_replica(away, 1)->applied,
                     trial_replica(leader, 1)->applied);
    assert_int_equal(t.c.count.installs, snapshots);
    expect_full_speed();
}

TEST(larger_entries_cover_a_longer_absence)
{
    start(600000);
    expect_full_speed();
    write_for(1000);
    assert_in_range(write_for(4000), 380, 410);
    start_node(&t.c, away);
    expect_caught_up(0);
    end();
}

TEST(pacing_ends_when_the_member_is_given_up)
{
    start(600000);
    write_for(9000);
    expect_full_speed();
    end();
}

TEST(pacing_ends_after_five_minutes)
{
    start(600000);
    write_for(1000);
    trial_run(&t, 295000);
    assert_in_range(write_for(200), 19, 23);
    trial_run(&t, 5000);
    expect_full_speed();
    end();
}

static bool installs(struct trial *trial UNUSED, void *arg UNUSED)
{
    const struct replica *r = trial_replica(away, 1);

    return r && r->mode == REPLICA_INSTALLING;
}

static void start_slow_snapshot(void)
{
    start(100);
    write_for(500);
    start_node(&t.c, away);
    trial_wait(&t, 5000, installs, NULL, "a snapshot");
    away->disk.lag_ms = 12000;
}

TEST(a_slow_snapshot_is_not_outrun)
{
    start_slow_snapshot();
    write_for(1000);
    assert_in_range(write_for(10000), 195, 210);
    assert_true(installs(&t, NULL));
    away->disk.lag_ms = 0;
    expect_caught_up(1);
    end();
}

TEST(writes_slow_down_near_the_limit_in_bytes)
{
    const struct group_slowdown *slowdown;
    uint32_t rate = UINT32_MAX;

    start_slow_snapshot();
    t.c.o.retention.snapshot_bytes_max = 400000;
    slowdown = &trial_replica(leader, 1)->jobs->slowdown;
    write_for(300);
    assert_int_equal(slowdown->rate, 0);
    while (rate > 1 << 20) {
        write_for(200);
        assert_true(installs(&t, NULL) && slowdown->rate <= rate);
        rate = slowdown->rate ? slowdown->rate : rate;
    }
    assert_int_equal(rate, 1 << 20);
    away->disk.lag_ms = 0;
    trial_run(&t, 10000);
    expect_caught_up(1);
    assert_int_equal(slowdown->rate, 0);
    end();
}
