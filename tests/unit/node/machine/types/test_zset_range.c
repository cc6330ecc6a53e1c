/* test_zset_range.c - ranges by rank, score and name. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

/* Would break: an inclusive or exclusive bound, or a limit, is off by one. */
CALLER_TEST(ends_are_open_or_closed)
{
    struct caller *c = *state;

    assert_says(c, "ZADD z -inf l 1 a 2 b 2 c 3 d inf h", "6");
    assert_says(c, "ZRANGE z 1 -2", "['a' 'b' 'c' 'd']");
    assert_says(c, "ZRANGE z 0 1 REV WITHSCORES", "pairs['h' infd 'd' 3d]");
    assert_says(c, "ZRANGE z -9223372036854775808 0", "['l']");
    assert_says(c, "ZRANGE z 4 2", "[]");
    assert_says(c, "ZRANGEBYSCORE z (1 2", "['b' 'c']");
    assert_says(c, "ZRANGEBYSCORE z (-inf (inf LIMIT 1 2", "['b' 'c']");
    assert_says(c, "ZREVRANGEBYSCORE z 3 1 LIMIT 1 -1", "['c' 'b' 'a']");
    assert_says(c, "ZRANGEBYSCORE z 1 3 LIMIT -1 2", "[]");
    assert_says(c, "ZCOUNT z 2 (2", "0");
    assert_says(c, "ZCOUNT z x 2", "-ERR min or max is not a float");
}

/* Would break: a prefix search also returns adjacent members. */
CALLER_TEST(names_have_ranges_too)
{
    struct caller *c = *state;

    assert_says(c, "ZADD z 0 a 0 ab 0 b 0 c", "4");
    assert_says(c, "ZRANGEBYLEX z [a (b", "['a' 'ab']");
    assert_says(c, "ZRANGE z + (ab BYLEX REV", "['c' 'b']");
    assert_says(c, "ZLEXCOUNT z + -", "0");
    assert_says(c, "ZLEXCOUNT z [ +", "4");
    assert_says(c, "ZLEXCOUNT z a +",
                "-ERR min or max not valid string range item");
}

/* Would break: trimming a sliding window removes members inside it. */
CALLER_TEST(ranges_are_removed_and_stored)
{
    struct caller *c = *state;

    for (int i = 0; i < 1000; i++)
        caller_says(c, "ZADD z %d m%d", i, i);
    assert_says(c, "ZREMRANGEBYSCORE z -inf (500", "500");
    assert_string_equal(caller_key_events(c), "zremrangebyscore:z ");
    assert_says(c, "ZREMRANGEBYRANK z 300 -1", "200");
    assert_says(c, "ZRANGESTORE z z 700 600 BYSCORE REV LIMIT 1 2", "2");
    assert_says(c, "ZRANGE z 0 -1 WITHSCORES",
                "pairs['m698' 698d 'm699' 699d]");
    assert_says(c, "ZRANGESTORE z none 0 -1", "0");
    assert_string_equal(caller_key_events(c), "del:z ");
}
