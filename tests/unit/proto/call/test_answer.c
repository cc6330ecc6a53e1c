/* test_answer.c - answers are read as they were written, or refused. */
#include "tests/unit/test.h"

#include <math.h>
#include "proto/call/answer.h"

/* Breaks if a truncated answer, or one with trailing bytes, is accepted. */
TEST(incomplete_answers_are_rejected)
{
    struct answer_item item;
    struct buf b = {0};
    struct reader r;
    size_t place = answer_begin(&b, ANSWER_MAP, 0);

    answer_bytes(&b, slice_str("k"));
    answer_double(&b, -1.5);
    answer_null(&b);
    answer_begin(&b, ANSWER_SET, 1);
    answer_integer(&b, INT64_MIN);
    answer_count(&b, place, 2);
    assert_true(answer_is_whole(buf_slice(&b)));
    for (size_t size = 0; size < b.size; size++)
        assert_false(answer_is_whole(slice_of(b.data, size)));
    r = reader_of(buf_slice(&b));
    assert_int_equal(answer_read(&r, &item), STATUS_OK);
    assert_int_equal(item.n, 4);
    assert_int_equal(answer_skip(&r), STATUS_OK);
    assert_int_equal(answer_read(&r, &item), STATUS_OK);
    assert_true(item.kind == ANSWER_DOUBLE && item.number == -1.5);
    answer_ok(&b);
    assert_false(answer_is_whole(buf_slice(&b)));
    assert_false(answer_is_whole(slice_of("\x7f", 1)));
    buf_release(&b);
}

/* Breaks if deep nesting can overflow the stack of code that walks an
 * answer. */
TEST(depth_is_bounded)
{
    for (unsigned depth = ANSWER_DEPTH_MAX; depth < ANSWER_DEPTH_MAX + 2;
         depth++) {
        struct buf b = {0};
        for (unsigned i = 0; i < depth; i++)
            answer_begin(&b, ANSWER_ARRAY, 1);
        answer_null(&b);
        assert_int_equal(answer_is_whole(buf_slice(&b)),
                         depth == ANSWER_DEPTH_MAX);
        buf_release(&b);
    }
}

/* Breaks if formatting a score loses precision. */
TEST(doubles_are_written_as_redis_does)
{
    char text[ANSWER_DOUBLE_SIZE];

    assert_int_equal(answer_double_text(0.1, text), 19);
    assert_string_equal(text, "0.10000000000000001");
    answer_double_text(-INFINITY, text);
    assert_string_equal(text, "-inf");
    answer_double_text(-0.0, text);
    assert_string_equal(text, "-0");
    answer_double_text(1e17, text);
    assert_string_equal(text, "1e+17");
}
