/* test_reread.c - pipelined reads of one key never go backwards. */
#include "tests/unit/node/front/redis/answering.h"

#include "node/front/doors.h"

ANSWERING_TEST(later_reads_of_its_key_are_read_again)
{
    assert_true(says("get a") && says("get a") && says("get b") &&
                says("get a"));
    assert_asks("GET:a GET:a GET:b GET:a");
    refuse(0, STATUS_NOT_LEADER);
    find(1, "1");
    find(2, "b");
    assert_asks("GET:a");
    find(4, "2");
    assert_asks("GET:a");
    find(5, "3");
    find(3, "1");
    assert_asks("GET:a");
    assert_false(says("set a 9")); /* the repeated GET must not see it */
    find(6, "4");
    staged_hears(client, "$1\r\n2\r\n$1\r\n3\r\n$1\r\nb\r\n$1\r\n4\r\n");
    assert_true(!client->reads && !client->early && !client->kept);
    assert_begins("set a 9");
}

/* Breaks if a SET starts while an earlier MGET of its key, although answered,
 * may still be repeated and would then see the SET. */
ANSWERING_TEST(a_finished_read_of_several_keys_holds_them)
{
    keyspace.atomic = false;
    assert_true(says("get a") && says("mget b a"));
    find(1, "b");
    find(2, "1");
    assert_false(says("set b 9"));
    refuse(0, STATUS_MOVED);
    assert_asks("GET:a GET:b GET:a GET:a");
    find(3, "2");
    assert_asks("GET:b GET:a");
    find(4, "b");
    find(5, "3");
    staged_hears(client, "$1\r\n2\r\n*2\r\n$1\r\nb\r\n$1\r\n3\r\n");
    assert_begins("set b 9");
}

/* Breaks if the EXEC runs in the log before the GET reads the store: another
 * client's write in between would make the values go backward. */
ANSWERING_TEST(a_transaction_of_reads_waits_for_earlier_reads)
{
    assert_true(says("get a") && says("get b") && says("multi") &&
                says("get a"));
    assert_false(says("exec"));
    find(0, "1");
    assert_begins("exec");
    assert_asks("GET:a GET:b EXEC:a");
}

/* Gives a read-only transaction an outdated reply, so that its EXEC is sent
 * again as request 3. */
static void read_a_transaction_twice(void)
{
    assert_true(says("multi") && says("strlen a") && says("exec"));
    assert_true(says("multi") && says("strlen a") && says("ping"));
    assert_false(says("exec"));
    refuse(0, STATUS_MOVED);
    assert_asks("EXEC:a EXEC:a EXEC:a");
    answer(1, true, 1);
    answer(2, true, 2);
    assert_asks("EXEC:a");
    staged_hears(client, OK Q "*1\r\n:2\r\n" OK Q Q);
}

ANSWERING_TEST(a_transaction_replies_with_its_last_answers)
{
    read_a_transaction_twice();
    answer(3, true, 2);
    assert_begins("exec");
    staged_hears(client, "*2\r\n:2\r\n+PONG\r\n");
}

/* Breaks if an EXEC fails when it is repeated, and the client still gets the
 * replies of the first attempt after the error. */
ANSWERING_TEST(an_error_discards_outdated_replies)
{
    read_a_transaction_twice();
    decide(3, STATUS_DENIED);
    assert_int_equal(client->conn->out.data[0], '-');
    buf_clear(&client->conn->out);
    assert_begins("exec");
    staged_hears(client, "");
}

/* Breaks if a refused read waits for the retry timer although a new leader is
 * known. */
ANSWERING_TEST(a_leader_change_retries_at_once)
{
    assert_begins("get a");
    refuse(0, STATUS_UNAVAILABLE);
    assert_true(uv_timer_get_due_in(&staged.door->retry));
    redis_frontend.leaders_changed(&staged.loop);
    assert_false(uv_timer_get_due_in(&staged.door->retry));
    assert_asks("GET:a GET:a");
}
