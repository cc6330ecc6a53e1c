/* test_type_string.c - string commands. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

#define WRONG                                                                  \
    "-WRONGTYPE Operation against a key holding the wrong kind of value"

CALLER_TEST(conditions_compare_values_or_digests)
{
    struct caller *c = *state;

    assert_says(c, "set k hello ifne hello", "+OK");
    assert_says(c, "digest k", "'9555e8555c62dcfd'");
    assert_says(c, "set k b ifdne 9555E8555C62DCFD", "null");
    /* Redis 8.8.0 sends two replies to the first, and accepts the others. */
    assert_says(c, "set k b ifdne 95 get",
                "-ERR must be exactly 16 hexadecimal characters");
    assert_says(c, "set k b ifne a xx", "-ERR syntax error");
    assert_says(c, "set k b ifne a ifne b", "-ERR syntax error");
    assert_says(c, "delex k ifne hello", "0");
    assert_says(c, "delex k ifdeq 9555e8555c62dcfd", "1");
    assert_says(c, "digest k", "null");
}

CALLER_TEST(msetex_sets_all_keys_or_none)
{
    struct caller *c = *state;

    assert_says(c, "msetex 2 a 1 b 2 nx ex 50", "1");
    assert_string_equal(caller_key_events(c), "set:a expire:a set:b expire:b ");
    assert_says(c, "msetex 2 a 3 c 4 xx", "0");
    assert_says(c, "msetex 2 a 3 c", "-ERR syntax error");
    assert_says(c, "msetex 2 b 5 c 6 keepttl", "1");
    assert_says(c, "mget a b c", "['1' '5' '6']");
    assert_says(c, "ttl b", "50");
    assert_says(c, "ttl c", "-1");
}

CALLER_TEST(a_value_is_replaced_or_deleted_only_if_it_is_equal)
{
    struct caller *c = *state;

    assert_says(c, "set k a ifeq \"\"", "null");
    assert_says(c, "set k a", "+OK");
    assert_says(c, "set k b ifeq aa get", "'a'");
    assert_says(c, "set k b ifeq a nx", "-ERR syntax error");
    assert_says(c, "set k b ifeq a", "+OK");
    assert_says(c, "delifeq k a", "0");
    assert_says(c, "delifeq k b", "1");
    assert_string_equal(caller_key_events(c), "del:k ");
}

CALLER_TEST(values_are_set_by_their_options)
{
    struct caller *c = *state;

    assert_says(c, "set k 1 xx", "null");
    assert_says(c, "set k 1 nx ex 10", "+OK");
    assert_string_equal(caller_key_events(c), "set:k expire:k ");
    assert_says(c, "set k 2 nx get", "'1'");
    assert_says(c, "set k 2 keepttl get", "'1'");
    assert_says(c, "ttl k", "10");
    assert_says(c, "getset k 3", "'2'");
    assert_says(c, "ttl k", "-1");
    assert_says(c, "setnx k 4", "0");
    assert_says(c, "getex k px 500", "'3'");
    assert_says(c, "getex k persist", "'3'");
    assert_says(c, "getex k ex 0",
                "-ERR invalid expire time in 'getex' command");
    assert_says(c, "set k 5 pxat 1", "+OK");
    assert_says(c, "getex k ex 0", "null");
    assert_says(c, "msetnx a 1 a 2 b 3", "1");
    assert_says(c, "msetnx c 1 b 4", "0");
    assert_says(c, "mget a b c", "['2' '3' null]");
    assert_says(c, "getdel a", "'2'");
    assert_says(c, "get a", "null");
    assert_says(c, "mset a 1 b",
                "-ERR wrong number of arguments for 'mset' command");
}

CALLER_TEST(numbers_keep_their_deadline)
{
    struct caller *c = *state;

    assert_says(c, "setex n 7 9223372036854775806", "+OK");
    assert_says(c, "incr n", "9223372036854775807");
    assert_says(c, "incr n", "-ERR increment or decrement would overflow");
    assert_says(c, "decrby n 9223372036854775807", "0");
    assert_says(c, "incrbyfloat n 10.5", "'10.5'");
    assert_says(c, "incrbyfloat n 0.1", "'10.6'");
    assert_says(c, "ttl n", "7");
    assert_says(c, "decr n", "-ERR value is not an integer or out of range");
    assert_says(c, "incrbyfloat n inf",
                "-ERR increment would produce NaN or Infinity");
    assert_says(c, "set n \"\"", "+OK");
    assert_says(c, "incrbyfloat n 1", "-ERR value is not a valid float");
}

CALLER_TEST(parts_are_read_and_written)
{
    struct caller *c = *state;

    assert_says(c, "setrange k 5 \"\"", "0");
    assert_says(c, "exists k", "0");
    assert_says(c, "append k hello", "5");
    assert_says(c, "setrange k 3 p!!", "6");
    assert_says(c, "substr k -4 4", "'lp!'");
    assert_says(c, "getrange none 0 -1", "''");
    assert_says(c, "setbit k 6 1", "0");
    assert_says(c, "getrange k 0 0", "'j'");
    assert_says(c, "setbit k 100 1", "0");
    assert_says(c, "getbit k 100", "1");
    assert_says(c, "bitcount k 6 -1", "1");
    assert_says(c, "setrange k 16777215 x", "16777216");
    assert_says(c, "append k x", "-ERR string exceeds maximum allowed size "
                                 "(proto-max-bulk-len); see `coatcheck "
                                 "value-limit`");
    assert_says(c, "mget k k", "!TOO_LARGE");
}

/* Would break: a string command exposes or changes a collection's raw bytes. */
CALLER_TEST(other_types_are_no_strings)
{
    static const char *const lines[] = {
        "get h", "getdel h", "getex h ex 0", "getset h v", "set h v get",
        "incr h", "incrbyfloat h x", "append h v", "setrange h 0 \"\"",
        "strlen h", "getrange h 0 1", "getbit h 0", "setbit h 0 1",
        "bitcount h x"};
    struct caller *c = *state;

    assert_says(c, "hset h f v", "1");
    for (unsigned i = 0; i < ARRAY_LEN(lines); i++)
        assert_says(c, lines[i], WRONG);
    assert_says(c, "mget h", "[null]");
    assert_says(c, "setnx h v", "0");
    assert_says(c, "set h v", "+OK");
    assert_says(c, "get h", "'v'");
}
