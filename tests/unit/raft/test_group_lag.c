/* test_group_lag.c - the lag that followers report, and what leaders do with
 * it. */
#include "raft/group_lag.h"

#include "one.h"
#include "tests/unit/test.h"

/* The wire format: 11 bits of `features`, in units of 20 ms. */
enum { SHIFT = 4, UNIT_MS = 20, UNKNOWN = 0x7ff };

/* Delivers a heartbeat `ms` later, and returns the lag in the result. */
static unsigned heartbeat(struct one *x, unsigned ms, uint64_t commit)
{
    x->now.ms += ms;
    one_clear(x);
    (void)one_receive(x, one_append(2, 1, 9, 1, commit, 0));
    return one_sent(x, MESSAGE_APPEND_RESULT, 0)->append_result.features >>
               SHIFT & UNKNOWN;
}

static void report(struct one *x, uint64_t from, unsigned lag_ms)
{
    struct message *m =
        one_message(MESSAGE_APPEND_RESULT, from, group_term(x->g), 0);

    m->version = 2;
    m->append_result.last_index = group_last(x->g);
    m->append_result.features = (uint16_t)(1 | lag_ms / UNIT_MS << SHIFT);
    m->append_result.capacity = 60000;
    assert_int_equal(one_receive(x, m), STATUS_OK);
}

static void lead(struct one *x)
{
    one_start(x, 3, 1, 5, 1);
    one_elect(x);
    group_applied(x->g, group_commit(x->g));
    one_clear(x);
}

/* Runs a leader whose followers keep reporting the same. */
static void run(struct one *x, unsigned ms, unsigned lag_2, unsigned lag_3)
{
    for (; ms; ms -= 50) {
        x->now.ms += 50;
        report(x, 2, lag_2);
        report(x, 3, lag_3);
        group_timeout(x->g, x->now, &x->fx);
    }
}

/* Would break: a replica that has just started, or was cut off, seems to have
 * no lag because it has only now learned of its backlog. */
TEST(lag_counts_from_the_last_commit_that_is_applied)
{
    struct one x = {0};

    one_start(&x, 3, 1, 9, 1);
    assert_int_equal(heartbeat(&x, 0, 5), UNKNOWN);
    assert_true(group_lags(x.g));
    group_applied(x.g, 5);
    assert_int_equal(heartbeat(&x, 3000, 6), 3000 / UNIT_MS);
    group_applied(x.g, 6);
    assert_int_equal(heartbeat(&x, 100, 7), 100 / UNIT_MS);
    assert_false(group_lags(x.g));
    group_applied(x.g, 7);
    assert_int_equal(heartbeat(&x, 100, 7), 0);
    assert_int_equal(heartbeat(&x, 9000, 8), 9000 / UNIT_MS);
    assert_int_equal(heartbeat(&x, 100, 7), 9100 / UNIT_MS); /* a late one */
    one_release(&x);
}

TEST(a_follower_may_lag_as_much_as_its_leader)
{
    struct one x = {0};

    lead(&x);
    assert_false(group_ready(x.g, 3)); /* it has not answered */
    run(&x, 100, 400, 2000);
    assert_true(group_ready(x.g, 2));
    assert_false(group_ready(x.g, 3));
    assert_false(group_quiet(x.g)); /* or its next report would be late */
    assert_int_equal(one_submit(&x, 5), STATUS_OK);
    one_persist(&x);
    run(&x, 2000, 400, 2000);
    assert_true(group_ready(x.g, 3));
    one_release(&x);
}

TEST(the_first_reports_after_a_silence_are_not_believed)
{
    struct one x = {0};

    lead(&x);
    run(&x, 100, 0, 0);
    x.now.ms += 600;
    report(&x, 2, 0);
    assert_false(group_ready(x.g, 2));
    report(&x, 3, 0);
    run(&x, 500, 0, 0);
    assert_true(group_ready(x.g, 2));
    one_release(&x);
}

TEST(a_chosen_target_never_leads_before_it_is_ready)
{
    struct one x = {0};

    lead(&x);
    run(&x, 100, 0, 2000);
    assert_int_equal(group_transfer(x.g, x.now, 3, &x.fx), STATUS_OK);
    run(&x, 1100, 0, 2000);
    assert_false(one_find(&x, GROUP_TRANSFER_END, 0)->transfer_end.ok);
    assert_int_equal(group_transfer(x.g, x.now, 3, &x.fx), STATUS_OK);
    assert_null(one_sent(&x, MESSAGE_TIMEOUT_NOW, 0));
    report(&x, 3, 100);
    assert_int_equal(one_sent(&x, MESSAGE_TIMEOUT_NOW, 0)->to, 3);
    one_release(&x);
}

/* Would break: a node that stops leaves its group without a leader. */
TEST(a_leader_that_must_go_takes_the_most_ready_after_a_while)
{
    struct one x = {0};

    lead(&x);
    run(&x, 100, 3000, 5000);
    assert_int_equal(group_transfer(x.g, x.now, 0, &x.fx), STATUS_OK);
    run(&x, 450, 3000, 2000);
    assert_null(one_sent(&x, MESSAGE_TIMEOUT_NOW, 0));
    run(&x, 50, 3000, 2000);
    assert_int_equal(one_sent(&x, MESSAGE_TIMEOUT_NOW, 0)->to, 3);
    one_release(&x);
}
