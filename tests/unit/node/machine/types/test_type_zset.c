/* test_type_zset.c - members, ranks and pops. */
#include "tests/unit/test.h"

#include <stdlib.h>

#include "tests/unit/node/machine/calls/caller.h"

/* Would break: a member is there twice, or has a score that an option
 * forbids. */
CALLER_TEST(options_decide_what_is_added)
{
    struct caller *c = *state;

    assert_says(c, "ZADD z 1 a 2 a", "1");
    assert_string_equal(caller_key_events(c), "zadd:z ");
    assert_says(c, "ZADD z NX 5 a 3 b", "1");
    assert_says(c, "ZADD z XX CH 4 a 9 c", "1");
    assert_says(c, "ZADD z GT CH 3 a 5 b", "1");
    assert_says(c, "ZADD z LT INCR 1 a", "null");
    assert_false(scratch_host_wrote(c->scratch));
    assert_says(c, "ZINCRBY z -0.5 a", "3.5d");
    assert_says(c, "ZMSCORE z a b c", "[3.5d 5d null]");
    assert_says(c, "ZADD none XX 1 a", "0");
    assert_false(scratch_host_wrote(c->scratch));
}

/* Would break: half of a command stays although it failed. */
CALLER_TEST(an_error_changes_nothing)
{
    struct caller *c = *state;

    assert_says(c, "ZADD z inf a", "1");
    assert_says(c, "ZADD z 1 b nan c", "-ERR value is not a valid float");
    assert_says(c, "ZINCRBY z -inf a",
                "-ERR resulting score is not a number (NaN)");
    assert_says(c, "ZADD z NX XX 1 a",
                "-ERR XX and NX options at the same time are not compatible");
    assert_says(c, "ZADD z 1 a 2", "-ERR syntax error");
    assert_says(c, "ZCARD z", "1");
}

/* Would break: ranks in a large set are wrong at page boundaries. */
CALLER_TEST(ranks_hold_in_a_large_set)
{
    struct caller *c = *state;
    enum { N = 3000 };

    for (int i = 0; i < N; i++)
        caller_says(c, "ZADD z %d m%d", i * 7 % N, i * 7 % N);
    for (int i = 0; i < N; i++) {
        assert_int_equal(strtol(caller_says(c, "ZRANK z m%d", i), NULL, 10), i);
        assert_int_equal(strtol(caller_says(c, "ZREVRANK z m%d", i), NULL, 10),
                         N - 1 - i);
    }
    assert_says(c, "ZRANK z nobody", "null");
    assert_says(c, "ZREM z m0 m0 m1 x", "2");
    assert_says(c, "ZRANK z m2", "0");
}

/* Would break: a worker gets the wrong end, or an empty set stays. */
CALLER_TEST(pops_take_from_either_end)
{
    struct caller *c = *state;

    assert_says(c, "ZADD z 1 a 2 b 3 c 4 d 5 e 6 f", "6");
    assert_says(c, "ZPOPMIN z", "['a' 1d]");
    assert_says(c, "ZPOPMAX z 2", "pairs['f' 6d 'e' 5d]");
    assert_says(c, "ZPOPMAX z 0", "pairs[]");
    assert_says(c, "BZPOPMIN none z 0.5", "['z' 'b' 2d]");
    assert_says(c, "BZPOPMIN z -1", "-ERR timeout is negative");
    assert_says(c, "ZMPOP 2 none z MAX COUNT 9", "['z' [['d' 4d] ['c' 3d]]]");
    assert_string_equal(caller_key_events(c), "zpopmax:z del:z ");
    assert_says(c, "BZMPOP 0 1 z MIN", "noarray");
    assert_says(c, "BZPOPMAX z 0", "noarray");
}
