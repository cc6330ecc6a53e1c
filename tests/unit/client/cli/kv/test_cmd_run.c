/* test_cmd_run.c - the `run` command, against a real daemon. */
#include "tests/unit/test.h"

#include <string.h>
#include "proto/base/macros.h"
#include "tests/unit/node/shell/daemon.h"

static struct daemon *node;

static int start(void **state UNUSED)
{
    node = daemon_new();
    daemon_start(node);
    daemon_init(node, "2");
    return 0;
}

static int stop(void **state UNUSED)
{
    daemon_free(node);
    return 0;
}

static char said[4096];

#define RUN(...) daemon_cli(node, said, sizeof said, "run", __VA_ARGS__, NULL)

static void gives(int got, int code, const char *expected)
{
    assert_string_equal(said, expected);
    assert_int_equal(got, code);
}

/* Breaks if -inf is parsed as an option, or a member with a tab prints as two
 * columns. */
TEST(answers_are_lines)
{
    gives(RUN("ZADD", "z", "-inf", "-o", "2.5", "a\tb"), 0, "2\n");
    gives(RUN("ZRANGE", "z", "0", "-1", "WITHSCORES"), 0,
          "-o\t-inf\na\\tb\t2.5\n");
    gives(RUN("ZMSCORE", "z", "x", "a\tb"), 0, "(null)\n2.5\n");
    gives(RUN("ZSCORE", "z", "x"), 1, "(null)\n");
    gives(RUN("-o", "raw", "ZRANGE", "z", "1", "1"), 0, "a\tb\n");
    assert_int_equal(RUN("LLEN", "z"), 4);
    assert_non_null(strstr(said, "run LLEN: WRONGTYPE"));
    assert_int_equal(RUN("NOTHING", "z"), 2);
    assert_non_null(strstr(said, "unknown command"));
}

/* Breaks if the JSON contains invalid UTF-8, or a number that JSON cannot
 * represent. */
TEST(answers_are_json)
{
    char *to = said;

    gives(RUN("ZADD", "j", "inf", "\xff", "1.5", "a"), 0, "2\n");
    assert_int_equal(RUN("-o", "json", "ZPOPMIN", "j", "2"), 0);
    for (const char *from = said; (*to = *from); from++)
        to += *from != ' ' && *from != '\n';
    assert_string_equal(
        said, "{\"answer\":[[\"a\",1.5],[{\"base64\":\"/w==\"},\"inf\"]]}");
}

TEST_GROUP(start, stop)
