/* test_guards.c - the requests that COAT.ONCE and COAT.FENCE send. */
#include "tests/unit/node/front/redis/answering.h"

#include "proto/call/eval.h"
#include "proto/levels.h"

bool has_ended(const void *conn) IN_PLACE_OF(conn_peer_has_ended);

bool has_ended(const void *conn UNUSED)
{
    return false;
}

/* Answers a guard step and the one step that it covers. */
static void answer_guarded(unsigned number, enum guard_verdict verdict)
{
    struct buf value = {0};

    answer_begin(&value, ANSWER_ARRAY, 2);
    answer_integer(&value, verdict);
    answer_integer(&value, 5);
    reply(number, (struct operation_reply){.has_value = true, .clock = CLOCK,
                                           .value = buf_slice(&value)});
    buf_release(&value);
}

ANSWERING_TEST(the_group_of_the_id_decides_the_route)
{
    assert_begins("coat.once {a}1 coat.fence 3 incr a");
    assert_asks("CALL:a");
    assert_int_equal(asked[0].operation.flags,
                     OPERATION_ONCE | OPERATION_IF_FENCE);
    answer(0, false, 1);
    assert_begins("coat.once {b}1 incr a");
    assert_asks("EVAL*:a");
    answer_guarded(1, GUARD_REPEATED);
    assert_begins("coat.once {b}1 get a");
    assert_asks("GET:a");
    staged_hears(client, ":1\r\n:5\r\n");
}

/* Breaks if the guard is lost on the way to the coordinator. */
ANSWERING_TEST(a_call_keeps_its_guard_when_its_id_has_moved)
{
    assert_begins("coat.once {a}1 incr a");
    decide(0, STATUS_CROSS_GROUP);
    assert_asks("CALL:a EVAL*:a");
    assert_int_equal(operation_guards(&TAILQ_FIRST(&client->cmds)->op),
                     OPERATION_ONCE);
    answer_guarded(1, GUARD_REUSED);
    staged_hears(client, "-REUSED the ID was used for a different request\r\n");
}

/* Breaks if the leader takes the retry for a first attempt, and answers it
 * without the log while the lost one may still run. */
ANSWERING_TEST(a_lost_attempt_of_a_pop_is_not_the_first_again)
{
    assert_begins("coat.once {b}1 blpop a 0");
    assert_true(asked[0].operation.argument & EVAL_FIRST);
    refuse(0, STATUS_UNKNOWN);
    assert_asks("EVAL*:a EVAL*:a");
    assert_false(asked[1].operation.argument & EVAL_FIRST);
}

ANSWERING_TEST(guards_need_their_feature_level)
{
    staged.map.level = LEVEL_OF_GUARDS - 1;
    assert_begins("coat.fence 1 incr a");
    assert_asks("");
    buf_u8(&client->conn->out, 0);
    assert_non_null(strstr((char *)client->conn->out.data, "upgrade"));
}
