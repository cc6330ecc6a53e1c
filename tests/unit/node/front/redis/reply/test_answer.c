/* test_answer.c - encoding command results as RESP2 and RESP3. */
#include "tests/unit/test.h"

#include <math.h>
#include <stdio.h>

#include "node/front/redis/reply/answer.h"

/* Checks the RESP2 and RESP3 encodings of `answer`, then releases it. */
static void is_written(struct buf *answer, const char *two, const char *three)
{
    struct buf out = {0};

    for (unsigned protocol = 2; protocol <= 3; protocol++) {
        buf_clear(&out);
        redis_write_answer(&out, protocol, buf_slice(answer));
        buf_u8(&out, 0);
        assert_string_equal((const char *)out.data,
                            protocol == 2 ? two : three);
    }
    buf_release(&out);
    buf_release(answer);
}

TEST(each_kind_has_its_form)
{
    struct buf a = {0};

    answer_begin(&a, ANSWER_SET, 7);
    answer_null(&a);
    answer_no_array(&a);
    answer_boolean(&a, true);
    answer_text(&a, ANSWER_STATUS, slice_str("a\r\nb"));
    answer_text(&a, ANSWER_ERROR, slice_str("ERR e"));
    answer_text(&a, ANSWER_BIG, slice_str("12"));
    answer_text(&a, ANSWER_VERBATIM, slice_str("mkd:v"));
    is_written(&a, "*7\r\n$-1\r\n*-1\r\n:1\r\n+a  b\r\n-ERR e\r\n$2\r\n12\r\n"
                   "$1\r\nv\r\n",
               "~7\r\n_\r\n_\r\n#t\r\n+a  b\r\n-ERR e\r\n(12\r\n"
               "=5\r\nmkd:v\r\n");
}

TEST(pairs_are_nested_as_each_protocol_has_them)
{
    struct buf a = {0};

    answer_begin(&a, ANSWER_KEYED, 1);
    answer_integer(&a, 1);
    answer_begin(&a, ANSWER_PAIRS, 2);
    answer_integer(&a, 2);
    answer_begin(&a, ANSWER_MAP, 0);
    answer_integer(&a, 3);
    answer_double(&a, -INFINITY);
    is_written(&a, "*1\r\n*2\r\n:1\r\n*4\r\n:2\r\n*0\r\n:3\r\n$4\r\n-inf\r\n",
               "%1\r\n:1\r\n*2\r\n*2\r\n:2\r\n%0\r\n*2\r\n:3\r\n,-inf\r\n");
}

/* Breaks if the fast path for integers differs from printf(). */
TEST(doubles_have_seventeen_digits)
{
    static const double numbers[] = {0, -0.0, 1, -10, 0.1, 99999999999999984.0,
                                     -99999999999999984.0, 1e17, 1e300};
    char ours[ANSWER_DOUBLE_SIZE], theirs[ANSWER_DOUBLE_SIZE];

    for (unsigned i = 0; i < ARRAY_LEN(numbers); i++) {
        int n = snprintf(theirs, sizeof theirs, "%.17g", numbers[i]);
        assert_int_equal(answer_double_text(numbers[i], ours), n);
        assert_string_equal(ours, theirs);
    }
}

/* Breaks if a partial reply is written, which misaligns all later replies. */
TEST(what_is_no_answer_is_one_error)
{
    const char *error = "-UNKNOWN the reply cannot be read: the command may or "
                        "may not have been executed\r\n";
    struct buf a = {0};

    answer_begin(&a, ANSWER_ARRAY, 2);
    answer_integer(&a, 1);
    is_written(&a, error, error);
    for (unsigned i = 0; i <= ANSWER_DEPTH_MAX; i++)
        answer_begin(&a, ANSWER_ARRAY, 1);
    answer_null(&a);
    is_written(&a, error, error);
}

/* A long reply is encoded in pieces. Breaks if a pair that spans two pieces
 * gets two headers, or a reply with missing elements counts as complete. */
TEST(pieces_go_on_where_the_last_one_ended)
{
    struct buf first = {0}, last = {0}, out = {0};
    struct redis_writing w = {0}, early = {0}, late;

    answer_begin(&first, ANSWER_PAIRS, 2);
    for (int i = 1; i <= 3; i++)
        answer_integer(&first, i);
    answer_integer(&last, 4);
    assert_false(redis_write_piece(&out, 3, &early, buf_slice(&first), true));
    assert_true(redis_write_piece(&out, 3, &w, buf_slice(&first), false));
    late = w;
    assert_false(redis_write_piece(&out, 3, &late, buf_slice(&last), false));
    assert_true(redis_write_piece(&out, 3, &w, buf_slice(&last), true));
    buf_u8(&out, 0);
    assert_string_equal((const char *)out.data,
                        "*2\r\n*2\r\n:1\r\n:2\r\n*2\r\n:3\r\n:4\r\n");
    buf_release(&first);
    buf_release(&last);
    buf_release(&out);
}
