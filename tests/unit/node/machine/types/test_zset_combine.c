/* test_zset_combine.c - unions, intersections, differences. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

static void fill(struct caller *c)
{
    assert_says(c, "ZADD a 1 x 2 y inf z", "3");
    assert_says(c, "ZADD b 10 y -inf z 5 w", "3");
    assert_says(c, "SADD s y w", "2");
}

/* Would break: weights are applied to the wrong key, or scores are aggregated
 * wrongly. */
CALLER_TEST(scores_are_weighed_and_aggregated)
{
    struct caller *c = *state;

    fill(c);
    assert_says(c, "ZUNION 2 a b WITHSCORES",
                "pairs['z' 0d 'x' 1d 'w' 5d 'y' 12d]");
    assert_says(c, "ZINTER 3 a b s WEIGHTS 2 3 5 WITHSCORES", "pairs['y' 39d]");
    assert_says(c, "ZINTER 2 a b AGGREGATE MIN WITHSCORES",
                "pairs['z' -infd 'y' 2d]");
    assert_says(c, "ZUNION 1 a WEIGHTS 0 WITHSCORES",
                "pairs['x' 0d 'y' 0d 'z' 0d]");
    assert_says(c, "ZDIFF 3 a s none", "['x' 'z']");
    assert_says(c, "ZDIFF 2 a a", "[]");
    assert_says(c, "ZINTERCARD 2 a b", "2");
    assert_says(c, "ZINTERCARD 2 a a LIMIT 1", "1");
}

/* Would break: the result overwrites a source that is still being read. */
CALLER_TEST(the_target_may_be_a_source)
{
    struct caller *c = *state;

    fill(c);
    assert_says(c, "ZINTERSTORE s 2 s b", "2");
    assert_string_equal(caller_key_events(c), "zinterstore:s ");
    assert_says(c, "ZRANGE s 0 -1 WITHSCORES", "pairs['w' 6d 'y' 11d]");
    assert_says(c, "ZINTERSTORE a 2 a none", "0");
    assert_says(c, "ZCARD a", "0");
}

/* Would break: arguments past the end of the command are read. */
CALLER_TEST(wrong_arguments_are_reported)
{
    struct caller *c = *state;

    assert_says(c, "ZUNION 0 a",
                "-ERR at least 1 input key is needed for 'zunion' command");
    assert_says(c, "ZUNION 3 a b", "-ERR syntax error");
    assert_says(c, "ZUNION 2 a b WEIGHTS 1", "-ERR syntax error");
    assert_says(c, "ZUNION 1 a WEIGHTS x", "-ERR weight value is not a float");
    assert_says(c, "ZDIFF 1 a AGGREGATE SUM", "-ERR syntax error");
}

/* Would break: one command keeps its group busy for minutes, since each member
 * is looked up in each source but pages count toward the limit only once. */
CALLER_TEST(members_times_sources_are_bounded)
{
    enum { N = 4096 }; /* N * N is the limit */
    struct caller *c = *state;
    struct buf keys = {0};

    for (unsigned i = 0; i < N; i++) {
        assert_string_equal(caller_says(c, "ZADD a 1 %u", i), "1");
        buf_append(&keys, " a", 2);
    }
    buf_u8(&keys, 0);
    assert_string_equal(
        caller_says(c, "ZINTERCARD %d%s LIMIT 1", N, (char *)keys.data), "1");
    assert_says(c, "ZADD a 1 more", "1");
    assert_string_equal(
        caller_says(c, "ZINTERCARD %d%s LIMIT 1", N, (char *)keys.data),
        "!TOO_LARGE");
    assert_string_equal(caller_says(c, "ZDIFF %d%s", N, (char *)keys.data),
                        "!TOO_LARGE");
    buf_release(&keys);
}
