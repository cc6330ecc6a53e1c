/* test_resp.c - Redis commands out of a byte stream, however it is cut. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/bytes.h"
#include "rpc/text/resp.h"

/* Parse all of `text`; one command must come out and take everything. */
static void must_parse(struct resp_parser *p, struct slice text)
{
    size_t size = 0;

    assert_int_equal(resp_parse(p, text, &size), RESP_COMMAND);
    assert_int_equal(size, text.size);
}

static void must_be(const struct resp_parser *p, uint32_t i, const char *text)
{
    assert_true(i < p->n_args);
    assert_true(slice_equal(resp_argument(p, i), slice_str(text)));
}

static void must_fail(const char *text, const char *error)
{
    struct resp_parser p = {0};
    size_t size = 0;

    assert_int_equal(resp_parse(&p, slice_str(text), &size), RESP_ERROR);
    assert_string_equal(p.error, error);
    /* and it stays so */
    assert_int_equal(resp_parse(&p, slice_str(text), &size), RESP_ERROR);
    resp_parser_release(&p);
}

/* Would break: the usual case. */
TEST(a_command_is_an_array_of_bulk_strings)
{
    struct resp_parser p = {0};

    must_parse(&p,
               slice_str("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5\r\na\r\nb\n\r\n"));
    assert_int_equal(p.n_args, 3);
    must_be(&p, 0, "SET");
    must_be(&p, 1, "k");
    must_be(&p, 2, "a\r\nb\n");
    resp_parser_release(&p);
}

/* Would break: TCP cuts anywhere, between CR and LF too; and the read buffer
 * is another one each time. */
TEST(every_split_point_gives_the_same_commands)
{
    static const char text[] = "*2\r\n$3\r\nGET\r\n$12\r\nhello\r\nworld\r\n"
                               "set k \"v w\"\r\n*0\r\n\r\n*1\r\n$0\r\n\r\n";
    static const uint32_t counts[] = {2, 3, 0, 0, 1};
    enum { ALL = sizeof text - 1 };

    for (size_t a = 0; a <= ALL; a++)
        for (size_t b = a; b <= ALL; b++) {
            const size_t ends[] = {a, b, ALL};
            struct resp_parser p = {0};
            unsigned n = 0;
            size_t at = 0;
            for (unsigned i = 0; i < 3; i++) {
                for (;;) {
                    size_t size = 0, left = ends[i] - at;
                    uint8_t *copy = xmalloc(left + 1);
                    enum resp_result r;
                    memcpy(copy, text + at, left);
                    r = resp_parse(&p, slice_of(copy, left), &size);
                    if (r == RESP_COMMAND) {
                        assert_int_equal(p.n_args, counts[n]);
                        if (n == 0)
                            must_be(&p, 1, "hello\r\nworld");
                        if (n == 1)
                            must_be(&p, 2, "v w");
                        n++;
                        at += size;
                    } else {
                        assert_int_equal(r, RESP_INCOMPLETE);
                        assert_true(size > left);
                        assert_true(size <= ALL - at + 1);
                    }
                    free(copy);
                    if (r != RESP_COMMAND)
                        break;
                }
            }
            assert_int_equal(n, 5);
            assert_int_equal(at, ALL);
            resp_parser_release(&p);
        }
}

/* Would break: a large value in pieces would be looked at again from its start
 * for each, or be asked for byte by byte. */
TEST(an_incomplete_value_says_how_much_is_missing)
{
    static const char head[] = "*2\r\n$3\r\nGET\r\n$1000000\r\n";
    struct resp_parser p = {0};
    size_t size = 0;

    assert_int_equal(resp_parse(&p, slice_str(head), &size), RESP_INCOMPLETE);
    assert_int_equal(size, strlen(head) + 1000000 + 2);
    assert_int_equal(p.at, strlen(head));
    resp_parser_release(&p);
}

/* Would break: a line without an end, sent in small pieces, costs the square
 * of its length. */
TEST(a_line_is_searched_once)
{
    char text[2000];
    struct resp_parser p = {0};
    size_t size = 0;

    memset(text, 'x', sizeof text);
    assert_int_equal(resp_parse(&p, slice_of(text, 1000), &size),
                     RESP_INCOMPLETE);
    assert_int_equal(p.scanned, 1000);
    text[500] = '\n'; /* was looked at already: not looked at again */
    assert_int_equal(resp_parse(&p, slice_of(text, 1500), &size),
                     RESP_INCOMPLETE);
    assert_int_equal(p.scanned, 1500);
    resp_parser_release(&p);
}

/* Would break: the same text held back by its owner and looked at again. */
TEST(a_command_that_was_not_taken_is_given_again)
{
    struct slice text = slice_str("*2\r\n$3\r\nGET\r\n$1\r\nk\r\n");
    struct resp_parser p = {0};

    for (unsigned i = 0; i < 3; i++) {
        must_parse(&p, text);
        assert_int_equal(p.n_args, 2);
        must_be(&p, 1, "k");
    }
    resp_parser_release(&p);
}

/* Would break: people who type into a socket, and scripts of theirs. */
TEST(lines_are_split_into_words_with_quotes)
{
    static const struct {
        const char *line;
        unsigned n;
        const char *words[4];
    } cases[] = {
        {"PING\r\n", 1, {"PING"}},
        {"PING\n", 1, {"PING"}},
        {"  a   b\tc  \r\n", 3, {"a", "b", "c"}},
        {"set k \"two words\"\r\n", 3, {"set", "k", "two words"}},
        {"a \"\\x41\\n\\t\\\"\\\\\\q\"\r\n", 2, {"a", "A\n\t\"\\q"}},
        {"a 'it\\'s' b\r\n", 3, {"a", "it's", "b"}},
        {"a '\\n'\r\n", 2, {"a", "\\n"}},
        {"a b\\nc\r\n", 2, {"a", "b\\nc"}},
        {"a \"\" ''\r\n", 3, {"a", "", ""}},
        {"ab\"cd\" e\r\n", 2, {"abcd", "e"}},
        {"a \"\\xZZ\"\r\n", 2, {"a", "xZZ"}},
        {"\r\n", 0, {NULL}},
        {"   \n", 0, {NULL}},
    };
    struct resp_parser p = {0};

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        must_parse(&p, slice_str(cases[i].line));
        assert_int_equal(p.n_args, cases[i].n);
        for (unsigned k = 0; k < cases[i].n; k++)
            must_be(&p, k, cases[i].words[k]);
    }
    resp_parser_release(&p);
}

/* Would break: clients tell what went wrong by these texts. */
TEST(what_is_malformed_is_named_as_redis_does)
{
    must_fail("*x\r\n", "Protocol error: invalid multibulk length");
    must_fail("*01\r\n", "Protocol error: invalid multibulk length");
    must_fail("*2147483648\r\n", "Protocol error: invalid multibulk length");
    must_fail("*1\r\n:1\r\n", "Protocol error: expected '$', got ':'");
    must_fail("*1\r\n\x01", "Protocol error: expected '$', got '?'");
    must_fail("*1\r\n$-1\r\n", "Protocol error: invalid bulk length");
    must_fail("*1\r\n$536870913\r\n", "Protocol error: invalid bulk length");
    must_fail("*1\r\n$99999999999999999999\r\n",
              "Protocol error: invalid bulk length");
    must_fail("*1\n", "Protocol error: a line must end with CR LF");
    must_fail("*1\r\n$1\r\naXX",
              "Protocol error: a bulk string must end with CR LF");
    must_fail("a \"b\r\n", "Protocol error: unbalanced quotes in request");
    must_fail("a \"b\"c\r\n", "Protocol error: unbalanced quotes in request");
    must_fail("a 'b'c\r\n", "Protocol error: unbalanced quotes in request");
}

/* Would break: the shortcut for small numbers accepts more than the parser. */
TEST(small_numbers_are_checked_like_others)
{
    static const char *const bad[] = {"", "01", "00", "+1", "1 ", "1\r", ":"};
    char text[1200];

    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        snprintf(text, sizeof text, "*%s\r\n$1\r\na\r\n", bad[i]);
        must_fail(text, "Protocol error: invalid multibulk length");
        snprintf(text, sizeof text, "*1\r\n$%s\r\na\r\n", bad[i]);
        must_fail(text, "Protocol error: invalid bulk length");
    }
    must_fail("*1\r\n:1\r\na\r\n", "Protocol error: expected '$', got ':'");
    for (int n = 0; n <= 1100; n++) {
        struct resp_parser p = {0};
        snprintf(text, sizeof text, "*1\r\n$%d\r\n%*s\r\n", n, n, "");
        must_parse(&p, slice_str(text));
        assert_int_equal(resp_argument(&p, 0).size, n);
        resp_parser_release(&p);
    }
}

/* Would break: a client that never ends a line fills the node's memory. */
TEST(lines_have_a_limit)
{
    static const char *const begins[] = {"*", "*1\r\n$", "x"};
    static const char *const errors[] = {
        "Protocol error: too big mbulk count string",
        "Protocol error: too big bulk count string",
        "Protocol error: too big inline request"};
    char *text = xmalloc(RESP_LINE_MAX + 100);

    for (unsigned i = 0; i < 3; i++)
        for (unsigned ended = 0; ended < 2; ended++) {
            struct resp_parser p = {0};
            size_t n = strlen(begins[i]), size = 0;
            memcpy(text, begins[i], n);
            memset(text + n, '1', RESP_LINE_MAX + 1);
            n += RESP_LINE_MAX + 1;
            if (ended)
                text[n - 1] = '\n';
            if (ended && i == 2) /* a line of exactly the limit */
                assert_int_equal(resp_parse(&p, slice_of(text + 1, n - 1),
                                            &size), RESP_COMMAND);
            else
                assert_int_equal(resp_parse(&p, slice_of(text, n), &size),
                                 RESP_ERROR);
            if (!ended)
                assert_string_equal(p.error, errors[i]);
            resp_parser_release(&p);
        }
    free(text);
}

/* Step over a refused command at the front of `bytes`, which are shown in
 * pieces of at most `cut`. Gives its size. */
static size_t step_over(struct resp_parser *p, struct slice bytes, size_t cut,
                        const char *error)
{
    size_t at = 0, shown = 0, size;

    for (;;) {
        enum resp_result r =
            resp_parse(p, slice_of(bytes.data + at, shown - at), &size);
        if (r == RESP_REFUSED)
            break;
        if (r == RESP_SKIPPED) {
            assert_in_range(size, 1, shown - at);
            at += size;
            continue;
        }
        assert_int_equal(r, RESP_INCOMPLETE);
        assert_true(size > shown - at && shown < bytes.size);
        shown += MIN_OF(cut, bytes.size - shown);
    }
    assert_string_equal(p->error, error);
    /* It comes again until it is told. */
    assert_int_equal(resp_parse(p, slice_of(bytes.data + at, shown - at),
                                &size), RESP_REFUSED);
    resp_refused_told(p);
    return at + size;
}

/* Would break: a client that sends a value over the limit never learns it, and
 * sends it again and again; or what stands behind it is taken for a command. */
TEST(what_is_over_a_limit_is_stepped_over)
{
    static const struct {
        const char *begin, *end, *error;
        size_t n; /* in between */
    } cases[] = {
        {"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$16777217\r\n", "\r\n",
         "an argument of 16777217 bytes exceeds the limit of 16777216: see "
         "`coatcheck value-limit`",
         16777217},
        {"*3\r\n$3\r\nSET\r\n$16777300\r\n", "\r\n$1\r\nv\r\n",
         "an argument of 16777300 bytes exceeds the limit of 16777216: see "
         "`coatcheck value-limit`",
         16777300},
    };
    static const size_t cuts[] = {SIZE_MAX, 65536, 100003};

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++)
        for (unsigned k = 0; k < ARRAY_LEN(cuts); k++) {
            struct resp_parser p = {0};
            struct buf b = {0};
            size_t size;
            buf_append(&b, cases[i].begin, strlen(cases[i].begin));
            memset(buf_grow(&b, cases[i].n), 'v', cases[i].n);
            buf_append(&b, cases[i].end, strlen(cases[i].end));
            size = b.size;
            buf_append(&b, "\r\nPING\r\n", 8);
            assert_int_equal(step_over(&p, buf_slice(&b), cuts[k],
                                       cases[i].error), size);
            must_parse(&p, slice_str("\r\n"));
            must_parse(&p, slice_str("PING\r\n"));
            must_be(&p, 0, "PING");
            resp_parser_release(&p);
            buf_release(&b);
        }
}

/* Would break: many arguments below every single limit, but not together. */
TEST(a_command_has_a_limit_in_all)
{
    struct resp_parser p = {0};
    struct buf b = {0};

    buf_append(&b, "*3\r\n", 4);
    for (unsigned i = 0; i < 3; i++) {
        buf_append(&b, "$16777216\r\n", 11);
        memset(buf_grow(&b, 16777216), 'v', 16777216);
        buf_append(&b, "\r\n", 2);
    }
    assert_int_equal(step_over(&p, buf_slice(&b), SIZE_MAX,
                               "a command of more than 33554432 bytes"),
                     b.size);
    buf_clear(&b);
    buf_append(&b, "*1048577\r\n", 10);
    for (unsigned i = 0; i < 1048577; i++)
        buf_append(&b, "$1\r\nk\r\n", 7);
    assert_int_equal(step_over(&p, buf_slice(&b), 65536,
                               "a command of 1048577 arguments exceeds the "
                               "limit of 1048576"), b.size);
    must_parse(&p, slice_str("PING\r\n"));
    resp_parser_release(&p);
    buf_release(&b);
}

/* Would break: what is wrong inside a refused command would be stepped over,
 * and the rest of the stream taken for something else. */
TEST(a_refused_command_has_to_be_whole)
{
    struct resp_parser p = {0};
    size_t size;

    assert_int_equal(resp_parse(&p, slice_str("*1048577\r\n"), &size),
                     RESP_SKIPPED);
    assert_int_equal(resp_parse(&p, slice_str("$1\r\nkXX"), &size),
                     RESP_ERROR);
    assert_string_equal(p.error,
                        "Protocol error: a bulk string must end with CR LF");
    resp_parser_release(&p);
    assert_int_equal(resp_parse(&p, slice_str("*1048577\r\n"), &size),
                     RESP_SKIPPED);
    assert_int_equal(resp_parse(&p, slice_str("$1\r\nk\r\n:5\r\n"), &size),
                     RESP_ERROR);
    resp_parser_release(&p);
}

/* Would break: one MSET of a million keys, and its memory is kept for ever. */
TEST(the_memory_of_a_large_command_is_given_back)
{
    struct resp_parser p = {0};
    struct buf b = {0};
    size_t size = 0;

    buf_append(&b, "*20000\r\n", 8);
    for (unsigned i = 0; i < 20000; i++)
        buf_append(&b, "$1\r\nk\r\n", 7);
    must_parse(&p, buf_slice(&b));
    assert_int_equal(p.n_args, 20000);
    assert_int_equal(resp_parse(&p, slice_str("*1"), &size), RESP_INCOMPLETE);
    assert_true(p.cap <= 1024);
    resp_parser_release(&p);
    buf_release(&b);
}

/* Would break: INCR of " 1" or 1e3 counts on, where Redis refuses. */
TEST(only_canonical_integers_are_integers)
{
    static const struct {
        const char *text;
        int64_t value;
    } good[] = {{"0", 0}, {"7", 7}, {"-7", -7}, {"1000000", 1000000},
                {"9223372036854775807", INT64_MAX},
                {"-9223372036854775808", INT64_MIN}};
    static const char *const bad[] = {
        "", "-", "+1", " 1", "1 ", "01", "-0", "-01", "1.0", "1e3", "0x1",
        "9223372036854775808", "-9223372036854775809",
        "99999999999999999999"};
    int64_t v;

    for (unsigned i = 0; i < ARRAY_LEN(good); i++) {
        char text[RESP_INTEGER_SIZE];
        assert_true(resp_to_integer(slice_str(good[i].text), &v));
        assert_true(v == good[i].value);
        assert_int_equal(resp_from_integer(text, v), strlen(good[i].text));
        assert_memory_equal(text, good[i].text, strlen(good[i].text));
    }
    for (unsigned i = 0; i < ARRAY_LEN(bad); i++)
        assert_false(resp_to_integer(slice_str(bad[i]), &v));
}
