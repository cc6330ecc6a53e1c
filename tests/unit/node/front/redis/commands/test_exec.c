/* test_exec.c - when OK and QUEUED wait for the reply of EXEC. */
#include "tests/unit/node/front/redis/answering.h"

static bool is_held(void)
{
    const struct conn *c = client->conn;

    return c->hold && c->hold_bytes == c->out.size && c->hold(client);
}

static void send_transaction(void)
{
    assert_true(says("multi") && says("incr a"));
    assert_false(is_held()); /* the client may wait for QUEUED */
    assert_begins("exec");
}

ANSWERING_TEST(replies_wait_for_the_result)
{
    staged.loop.ticks = 7;
    send_transaction();
    assert_true(is_held());
    answer(0, true, 1);
    assert_false(is_held());
    staged_hears(client, OK Q "*1\r\n:1\r\n");
}

ANSWERING_TEST(replies_wait_for_keyless_commands_too)
{
    assert_true(says("multi") && says("incr a") && says("ping"));
    assert_false(says("exec"));
    assert_true(is_held());
    answer(0, true, 1);
    assert_true(is_held());
    assert_begins("exec");
    assert_false(is_held());
}

ANSWERING_TEST(a_tick_ends_the_wait)
{
    send_transaction();
    staged.loop.ticks++;
    assert_false(is_held());
}

ANSWERING_TEST(a_retry_ends_the_wait)
{
    send_transaction();
    refusal = STATUS_UNAVAILABLE;
    refuse(0, STATUS_UNAVAILABLE);
    assert_false(is_held());
}

ANSWERING_TEST(an_earlier_reply_does_not_wait)
{
    assert_begins("ping");
    send_transaction();
    assert_false(is_held());
}
