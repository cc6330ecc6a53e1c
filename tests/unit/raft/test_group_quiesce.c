/* test_group_quiesce.c - suspending the heartbeats of idle groups, and which
 * payloads a leader caches. */
#include "tests/unit/test.h"

#include "one.h"
#include "proto/base/bytes.h"
#include "raft/group_impl.h"
#include "raft/guard.h"

enum { LAST = 9, HEARTBEAT_MS = 100, ELECTION_MS = 500 };

/* Makes `x` the leader of three members that are all caught up. */
static void lead(struct one *x)
{
    one_start(x, 3, 1, LAST - 1, 1);
    one_elect(x);
    one_accept(x, 3, LAST);
    one_clear(x);
}

static void rest(struct one *x, unsigned times)
{
    while (times--) {
        x->now = group_deadline(x->g);
        assert_true(group_quiet(x->g));
        group_rest(x->g, x->now, x->now);
    }
}

static void time_out(struct one *x)
{
    x->now.ms = MAX_OF(x->now.ms, group_deadline(x->g).ms);
    group_timeout(x->g, x->now, &x->fx);
}

/* Returns how long `x` remains leader when no follower replies. */
static uint64_t leads_for(struct one *x)
{
    instant begun = x->now;

    while (group_role(x->g) == GROUP_LEADER)
        time_out(x);
    return instant_since(x->now, begun).ms;
}

/* Breaks if a group quiesces while a follower still lacks entries. */
TEST(a_leader_is_quiet_when_all_have_everything)
{
    struct one x = {0};

    one_start(&x, 3, 1, LAST - 1, 1);
    assert_false(group_quiet(x.g));
    assert_false(guard_in_step(&x.g->r, LAST - 1));
    one_elect(&x);
    assert_false(group_quiet(x.g));
    assert_int_equal(group_heard(x.g, 2).ms, x.now.ms);
    assert_int_equal(group_heard(x.g, 3).ms, 0);
    one_accept(&x, 3, LAST);
    assert_true(group_quiet(x.g));
    assert_false(guard_in_step(&x.g->r, LAST + 1));

    assert_int_equal(one_submit(&x, 10), STATUS_OK);
    one_persist(&x);
    one_accept(&x, 2, LAST + 1);
    assert_false(group_quiet(x.g));
    one_accept(&x, 3, LAST + 1);
    assert_true(group_quiet(x.g));

    one_reject(&x, 3, LAST + 1, 3); /* member 3 may have lost entries */
    assert_false(group_quiet(x.g));
    one_accept(&x, 3, LAST + 1);
    assert_true(group_quiet(x.g));
    assert_int_equal(group_transfer(x.g, x.now, 2, &x.fx), STATUS_OK);
    assert_false(group_quiet(x.g));
    one_release(&x);
}

/* Breaks if a leader steps down on waking, or delays the first write. */
TEST(a_leader_resumes_after_quiescing)
{
    struct one x = {0};

    lead(&x);
    rest(&x, 50);
    assert_int_equal(group_deadline(x.g).ms, x.now.ms + HEARTBEAT_MS);
    assert_true(group_caught_up(x.g, x.now, 3, 0));
    time_out(&x);
    assert_int_equal(one_count(&x, GROUP_SEND), 2);
    assert_true(group_quiet(x.g));
    one_clear(&x);
    assert_int_equal(one_submit(&x, 10), STATUS_OK);
    assert_int_equal(one_count(&x, GROUP_SEND), 2);
    one_release(&x);
}

/* Breaks if waking restarts the quorum timeout, ignoring earlier silence. */
TEST(earlier_silence_counts_after_waking)
{
    struct one x = {0};

    lead(&x);
    rest(&x, 5);
    x.now.ms += UINT64_C(3) * HEARTBEAT_MS;
    group_wake(x.g, x.now, (instant){x.now.ms - UINT64_C(2) * HEARTBEAT_MS});
    assert_int_equal(leads_for(&x), ELECTION_MS - 2 * HEARTBEAT_MS);
    one_release(&x);
}

/* A leader that wakes late must send heartbeats before it steps down, because
 * all machines may have been paused. */
TEST(a_late_wakeup_still_sends_heartbeats)
{
    struct one x = {0};
    instant asked;

    lead(&x);
    rest(&x, 5);
    asked = instant_add(x.now, MS(HEARTBEAT_MS));
    x.now.ms += UINT64_C(10) * ELECTION_MS;
    group_wake(x.g, x.now, asked);
    time_out(&x);
    assert_int_equal(one_count(&x, GROUP_SEND), 2);
    one_accept(&x, 2, LAST);
    assert_true(leads_for(&x) > ELECTION_MS);
    one_release(&x);
}

TEST(vouching_puts_off_a_followers_election)
{
    struct one x = {0};
    instant before;

    one_start(&x, 3, 1, LAST, 1);
    before = group_deadline(x.g);
    x.now.ms += 200;
    group_vouch(x.g, x.now, x.now); /* no effect without a leader */
    assert_int_equal(group_deadline(x.g).ms, before.ms);

    (void)one_receive(&x, one_append(2, 1, LAST, 1, LAST, 0));
    before = group_deadline(x.g);
    /* Evidence of the leader from before its last append changes nothing. */
    group_vouch(x.g, x.now, (instant){x.now.ms - 200});
    assert_int_equal(group_deadline(x.g).ms, before.ms);
    x.now.ms += 400;
    group_vouch(x.g, x.now, (instant){x.now.ms - 100});
    assert_int_equal(group_deadline(x.g).ms, before.ms + 300);
    group_vouch(x.g, x.now, INSTANT_NEVER); /* clamped to now */
    assert_int_equal(group_deadline(x.g).ms, before.ms + 400);

    time_out(&x);
    assert_int_equal(group_role(x.g), GROUP_CANDIDATE);
    before = group_deadline(x.g);
    x.now.ms += 200;
    group_vouch(x.g, x.now, x.now);
    assert_int_equal(group_deadline(x.g).ms, before.ms);
    one_release(&x);
}

static void write_without_3(struct one *x)
{
    assert_int_equal(one_submit(x, TAIL_SPARE_BYTES), STATUS_OK);
    one_persist(x);
    one_accept(x, 2, group_last(x->g));
    group_applied(x->g, group_last(x->g));
    one_clear(x);
}

/* Breaks if a follower that lags slightly must be served from disk. */
TEST(a_leader_keeps_what_a_follower_lacks)
{
    struct tail_budget budget = {.bytes_max = SIZE_MAX};
    struct one x = {.options.budget = &budget};

    lead(&x);
    for (unsigned i = 0; i < 4; i++)
        write_without_3(&x);
    assert_true(tail_has_payload(&x.g->tail, LAST + 1));
    one_accept(&x, 3, LAST + 3);
    write_without_3(&x);
    assert_false(tail_has_payload(&x.g->tail, LAST + 2));
    assert_true(tail_has_payload(&x.g->tail, LAST + 3));
    one_release(&x);
}

/* Breaks if an idle group never quiesces again after missed heartbeats. */
TEST(missed_heartbeats_do_not_prevent_quiescing)
{
    struct one x = {0};

    lead(&x);
    for (unsigned i = 0; i < 3; i++) {
        time_out(&x);
        x.now.ms++;
        one_accept(&x, 2, LAST);
    }
    one_accept(&x, 3, LAST);
    rest(&x, 1);
    one_clear(&x);
    assert_int_equal(one_submit(&x, 10), STATUS_OK);
    assert_int_equal(one_count(&x, GROUP_SEND), 2);
    one_release(&x);
}

/* Would break: at a low rate, some writes would wait for a heartbeat. */
TEST(entries_go_at_once_to_live_followers_that_are_probed)
{
    for (unsigned alive = 0; alive < 2; alive++) {
        struct one x = {0};
        lead(&x);
        for (unsigned i = 0; i < 20; i++) {
            time_out(&x);
            x.now.ms++;
            one_accept(&x, 2, LAST);
        }
        if (alive)
            one_accept(&x, 3, LAST);
        assert_true(guard_probes(&x.g->r, 3));
        one_clear(&x);
        assert_int_equal(one_submit(&x, 10), STATUS_OK);
        assert_int_equal(one_count(&x, GROUP_SEND), 1 + alive);
        one_release(&x);
    }
}

/* Breaks if a follower reads the progress table, which only a leader has. */
TEST(a_follower_resumes_no_pipeline)
{
    struct one x = {0};

    one_start(&x, 3, 1, LAST, 1);
    guard_resume_pipelines(&x.g->r, x.now, LAST);
    assert_int_equal(x.g->r.state, RAFT_FOLLOWER);
    one_release(&x);
}

/* Breaks if quiescing interrupts the sending of a snapshot. */
TEST(a_snapshot_prevents_quiescing)
{
    struct one x = {0};

    one_start(&x, 3, 1, LAST - 1, 1);
    one_elect(&x);
    group_applied(x.g, LAST);
    group_flushed(x.g, x.now, LAST - 2, &x.fx);
    one_reject(&x, 3, LAST - 1, 3);
    assert_non_null(one_find(&x, GROUP_SNAPSHOT_WANTED, 0));
    assert_false(guard_in_step(&x.g->r, LAST));
    one_release(&x);
}

/* Breaks if a leader stays in office although no follower replies. */
TEST(a_leader_hears_no_leader)
{
    struct one x = {0};

    lead(&x);
    guard_heard_leader(&x.g->r, instant_add(x.now, MS(ELECTION_MS)));
    assert_int_equal(x.g->r.election_timer_start, x.now.ms);
    one_release(&x);
}
