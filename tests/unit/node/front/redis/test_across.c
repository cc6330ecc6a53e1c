/* test_across.c - which commands go to the coordinator, and when. */
#include "tests/unit/node/front/redis/answering.h"

#include "proto/call/exec.h"

ANSWERING_TEST(commands_of_two_routes_wait_for_each_other)
{
    assert_begins("smove a d m");
    assert_false(says("smove a b m"));
    answer(0, false, 0);
    assert_begins("smove a b m");
    assert_begins("sunionstore c b");
    assert_false(says("get c"));
    assert_asks("CALL:a CALL*:a CALL*:c");
    answer(1, false, 1);
    assert_false(says("get c"));
    answer(2, false, 2);
    assert_begins("get c");
    staged_hears(client, ":0\r\n:1\r\n:2\r\n");
}

ANSWERING_TEST(what_a_group_refuses_gets_a_new_session)
{
    assert_true(says("smove a d m") && says("incr b"));
    assert_asks("CALL:a INCR:b");
    decide(0, STATUS_CROSS_GROUP);
    refuse(1, STATUS_NOT_LEADER);
    assert_asks("CALL*:a");
    assert_memory_not_equal(&asked[2].session, &asked[0].session,
                            offsetof(struct session, acknowledged));
    assert_asks("");
    answer(2, false, 1);
    assert_asks("INCR:b");
    staged_hears(client, ":1\r\n");
}

/* Breaks if the RENAME reaches the coordinator before the SET reaches its
 * group. */
ANSWERING_TEST(nothing_begins_behind_a_change_of_route)
{
    assert_begins("smove a d m");
    assert_begins("set b 1");
    decide(0, STATUS_CROSS_GROUP);
    assert_asks("CALL:a SET:b CALL*:a");
    assert_false(says("rename b c"));
    answer(2, false, 1);
    decide(1, STATUS_OK);
    assert_begins("rename b c");
    assert_begins("rename c b");
}

/* Breaks if both the group and the coordinator execute the command. */
ANSWERING_TEST(a_lost_attempt_is_cancelled_first)
{
    for (unsigned executed = 0; executed < 2; executed++) {
        n_asked = 0;
        assert_begins("smove a d m");
        refuse(0, STATUS_UNKNOWN);
        assert_asks("CALL:a CALL:a");
        refuse(1, STATUS_CROSS_GROUP);
        /* The no-op that cancels the lost write bypasses the mock's list of
         * requests, so add it by hand. */
        assert_asks("");
        asked[n_asked++] = (struct request){.from = staged.asker,
                                            .operation.op = OP_DELETE};
        if (!executed) {
            decide(2, STATUS_NOT_MET);
            assert_asks("CALL:a");
            decide(3, STATUS_CROSS_GROUP);
            assert_asks("CALL*:a");
        }
        answer(n_asked - 1, false, 1);
        staged_hears(client, ":1\r\n");
    }
    assert_int_equal(staged.asked, 2);
}

ANSWERING_TEST(only_what_can_be_divided_goes_on_if_too_large)
{
    assert_begins("del a d");
    decide(0, STATUS_TOO_LARGE);
    assert_asks("CALL:a CALL*:a");
    decide(1, STATUS_TOO_LARGE);
    assert_begins("sadd a m");
    decide(2, STATUS_TOO_LARGE);
    assert_asks("CALL:a");
    assert_int_equal(client->count, 0);
}

/* Queues commands until one fails with `error`. Returns the number accepted. */
static unsigned queue_until(const char *error)
{
    unsigned n = 0;

    assert_begins("multi");
    do {
        buf_clear(&client->conn->out);
        assert_begins("incr a");
    } while (client->conn->out.data[0] == '+' && ++n);
    staged_hears(client, error);
    assert_begins("exec");
    assert_asks("");
    return n;
}

/* Breaks if a client can queue an unlimited transaction. */
ANSWERING_TEST(a_transaction_has_bounds)
{
    assert_true(queue_until("-ERR a transaction has at most 1048576 commands "
                            "and 1 MiB\r\n") > EXEC_ITEMS_MAX);
}

/* Refuse the last request every two seconds, at most 20 times. Returns how
 * often it was sent again. */
static unsigned retries(enum status why, bool progress)
{
    const unsigned first = n_asked;

    for (unsigned i = 0; i < 20 && n_asked == first + i; i++) {
        staged.now = instant_add(staged.now, MS(2000));
        if (progress)
            staged.progress = staged.now;
        refuse(n_asked - 1, why);
        redis_on_retry(&staged.door->retry);
    }
    return n_asked - first;
}

/* Breaks if commands time out while they wait for a large transaction that
 * reports progress, or wait forever once the reports stop. */
ANSWERING_TEST(bystanders_wait_as_long_as_there_is_progress)
{
    assert_begins("get a");
    assert_int_equal(retries(STATUS_TIMEOUT, true), 20);
    find(n_asked - 1, "1");
    staged_hears(client, "$1\r\n1\r\n");
    assert_begins("set a 2");
    assert_int_equal(retries(STATUS_BUSY, true), 20);
    assert_int_equal(retries(STATUS_BUSY, false), 2);
    staged_hears(client, "-TRYAGAIN busy, try again later\r\n");
}

/* Lets the last request time out while progress is reported. Returns true if it
 * is sent again. */
static bool outlasts(duration wait)
{
    const unsigned before = n_asked;

    staged.progress = staged.now = instant_add(staged.now, wait);
    refuse(n_asked - 1, STATUS_TIMEOUT);
    redis_on_retry(&staged.door->retry);
    return n_asked > before;
}

/* The work that a coordinator reports may be the transaction's own attempts. */
ANSWERING_TEST(progress_has_a_limit_only_for_transactions_across_groups)
{
    assert_begins("set a 2");
    for (unsigned i = 0; i < 10; i++)
        assert_true(outlasts(MS(600000)));
    decide(n_asked - 1, STATUS_OK);
    staged_hears(client, "+OK\r\n");
    assert_begins("smove a b m");
    assert_true(outlasts(MS(600000)));
    assert_false(outlasts(MS(600000)));
}

/* Breaks if a waiting write keeps its group from dropping cached replies. */
ANSWERING_TEST(a_write_that_waits_again_acknowledges_its_refusal)
{
    assert_begins("set a 2");
    assert_true(outlasts(MS(5000)));
    assert_true(asked[1].session.acknowledged > asked[0].session.sequence);
}

ANSWERING_TEST(progress_does_not_excuse_a_missing_leader)
{
    assert_begins("set a 2");
    assert_int_equal(retries(STATUS_UNAVAILABLE, true), 3);
}
