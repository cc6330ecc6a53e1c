/* test_call_plan.c - the request for a command's plan, and its reply. */
#include "tests/unit/test.h"

#include "proto/call/call_plan.h"

static enum status decode(struct call_plan p, uint32_t n_words, size_t cut)
{
    struct buf b = {0};
    enum status st;

    call_plan_encode(&p, &b);
    buf_u8(&b, 0); /* from a later release */
    st = call_plan_decode(slice_of(b.data, b.size - cut), n_words, &p);
    buf_release(&b);
    return st;
}

/* Breaks if a bad reply makes the client read beyond its arguments. */
TEST(a_plan_stays_within_the_arguments)
{
    const struct call_plan read = {.op = OP_LOOK, .key = 4,
                                   .wait = AWAIT_CHANGE, .first = 4, .n = 2};

    assert_int_equal(decode(read, 8, 0), STATUS_OK);
    assert_int_equal(decode(read, 7, 0), STATUS_BAD_MESSAGE);
    assert_int_equal(decode(read, 8, 2), STATUS_BAD_MESSAGE);
    assert_int_equal(decode((struct call_plan){OP_CALL, .key = 2}, 2, 0),
                     STATUS_BAD_MESSAGE);
    assert_int_equal(decode((struct call_plan){OP_SET}, 2, 0),
                     STATUS_BAD_MESSAGE);
}
