/* test_move_message.c - encoding of messages between the groups of a slot
 * move. */
#include "tests/unit/test.h"

#include "node/core/move/move_message.h"

TEST(a_message_round_trips)
{
    const struct move_message m = {.about = MOVE_ABOUT_PAGE,
                                   .answers = true,
                                   .to = 7,
                                   .from = 70000,
                                   .status = STATUS_BUSY,
                                   .body = slice_str("a page")};
    struct move_message got;
    struct buf b = {0};

    move_message_encode(&m, &b);
    assert_true(move_message_decode(buf_slice(&b), &got));
    assert_int_equal(got.about, m.about);
    assert_true(got.answers);
    assert_int_equal(got.to, 7);
    assert_int_equal(got.from, 70000);
    assert_int_equal(got.status, STATUS_BUSY);
    assert_true(slice_equal(got.body, m.body));
    buf_release(&b);
}

/* Would break: a truncated message is read out of bounds, or an unknown request
 * type is accepted. */
TEST(nonsense_is_refused)
{
    const struct move_message m = {.about = MOVE_ABOUT_HALF};
    struct move_message got;
    struct buf b = {0};

    move_message_encode(&m, &b);
    for (size_t n = 0; n < b.size; n++)
        assert_false(move_message_decode(slice_of(b.data, n), &got));
    b.data[8] = 0;
    assert_false(move_message_decode(buf_slice(&b), &got));
    b.data[8] = MOVE_ABOUT_LAST + 1;
    assert_false(move_message_decode(buf_slice(&b), &got));
    b.data[8] = MOVE_ABOUT_STEP;
    put_u32(b.data + 12, 4000); /* a later release's status */
    assert_true(move_message_decode(buf_slice(&b), &got));
    assert_int_equal(got.status, STATUS_INTERNAL);
    buf_release(&b);
}
