/* test_type_hash.c - hash commands. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

CALLER_TEST(fields_are_set_read_and_removed)
{
    struct caller *c = *state;

    assert_says(c, "HSET h a 1 b 2 a 3", "2");
    assert_string_equal(caller_key_events(c), "hset:h ");
    assert_says(c, "HMSET h c \"\"", "+OK");
    assert_says(c, "HGET h a", "'3'");
    assert_says(c, "HMGET h b x c", "['2' null '']");
    assert_says(c, "HLEN h", "3");
    assert_says(c, "HEXISTS h c", "1");
    assert_says(c, "HSTRLEN h a", "1");
    assert_says(c, "HKEYS h", "['a' 'b' 'c']");
    assert_says(c, "HVALS h", "['3' '2' '']");
    assert_says(c, "HDEL h a x a", "1");
    assert_string_equal(caller_key_events(c), "hdel:h ");
    assert_says(c, "HGETALL h", "map['b' '2' 'c' '']");
    assert_says(c, "HDEL h b c", "2");
    assert_string_equal(caller_key_events(c), "hdel:h del:h ");
    assert_says(c, "RPUSH h gone", "1");
}

CALLER_TEST(a_hash_that_is_not_there_is_empty)
{
    struct caller *c = *state;

    assert_says(c, "HGET h a", "null");
    assert_says(c, "HMGET h a", "[null]");
    assert_says(c, "HGETALL h", "map[]");
    assert_says(c, "HKEYS h", "[]");
    assert_says(c, "HSTRLEN h a", "0");
    assert_says(c, "HDEL h a", "0");
    assert_false(scratch_host_wrote(c->scratch));
}

/* An HSET of the same value counts as a write, and a failed HSETNX does not.
 * WATCH and notifications depend on this. */
CALLER_TEST(setting_writes_even_what_was_there_but_not_with_nx)
{
    struct caller *c = *state;

    assert_says(c, "HSETNX h a 1", "1");
    assert_says(c, "HSETNX h a 2", "0");
    assert_false(scratch_host_wrote(c->scratch));
    assert_says(c, "HSET h a 1", "0");
    assert_true(scratch_host_wrote(c->scratch));
}

CALLER_TEST(fields_count_in_integers)
{
    struct caller *c = *state;

    assert_says(c, "HINCRBY h n -5", "-5");
    assert_string_equal(caller_key_events(c), "hincrby:h ");
    assert_says(c, "HINCRBY h n -9223372036854775803", "-9223372036854775808");
    assert_says(c, "HINCRBY h n -1",
                "-ERR increment or decrement would overflow");
    assert_says(c, "HSET h n 01", "0");
    assert_says(c, "HINCRBY h n 1", "-ERR hash value is not an integer");
    assert_says(c, "HINCRBY h n 1.0",
                "-ERR value is not an integer or out of range");
}

CALLER_TEST(fields_count_in_floats)
{
    struct caller *c = *state;

    assert_says(c, "HINCRBYFLOAT h f 0.1", "'0.1'");
    assert_string_equal(caller_key_events(c), "hincrbyfloat:h ");
    assert_says(c, "HINCRBYFLOAT h f 2e-1", "'0.3'");
    assert_says(c, "HGET h f", "'0.3'");
    assert_says(c, "HINCRBYFLOAT h f nan", "-ERR value is not a valid float");
    assert_says(c, "HINCRBYFLOAT h f +inf", "-ERR value is NaN or Infinity");
    assert_says(c, "HSET h f inf g 1x", "1");
    assert_says(c, "HINCRBYFLOAT h f 1",
                "-ERR increment would produce NaN or Infinity");
    assert_says(c, "HINCRBYFLOAT h g 1", "-ERR hash value is not a float");
}

CALLER_TEST(arguments_are_checked_before_the_type)
{
    struct caller *c = *state;

    assert_says(c, "SADD s a", "1");
    assert_says(c, "HSET s a 1 b",
                "-ERR wrong number of arguments for 'hset' command");
    assert_says(c, "HINCRBYFLOAT s a x", "-ERR value is not a valid float");
    assert_says(c, "HSETNX s a 1",
                "-WRONGTYPE Operation against a key holding the wrong kind of "
                "value");
}
