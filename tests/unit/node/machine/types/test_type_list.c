/* test_type_list.c - list commands. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"
#include "tests/unit/node/machine/calls/mock_host.h"

#define WRONG_TYPE                                                             \
    "-WRONGTYPE Operation against a key holding the wrong kind of value"
#define NO_INTEGER "-ERR value is not an integer or out of range"

CALLER_TEST(values_are_pushed_and_popped_at_both_ends)
{
    struct caller *c = *state;

    assert_says(c, "LPUSHX l a", "0");
    assert_false(scratch_host_wrote(c->scratch));
    assert_says(c, "LPUSH l b a", "2");
    assert_string_equal(caller_key_events(c), "lpush:l ");
    assert_says(c, "RPUSHX l c d e", "5");
    assert_string_equal(caller_key_events(c), "rpush:l ");
    assert_says(c, "LPOP l", "'a'");
    assert_says(c, "LPOP l 0", "[]");
    assert_false(scratch_host_wrote(c->scratch));
    assert_says(c, "RPOP l 2", "['e' 'd']");
    assert_says(c, "LPOP l 9", "['b' 'c']");
    assert_string_equal(caller_key_events(c), "lpop:l del:l ");
    assert_says(c, "RPOP l", "null");
    assert_says(c, "RPOP l 0", "noarray");
    assert_says(c, "RPOP l -1", "-ERR value is out of range, must be positive");
    assert_says(c, "RPOP l 1 1",
                "-ERR wrong number of arguments for 'rpop' command");
}

CALLER_TEST(the_first_key_that_has_something_is_popped)
{
    struct caller *c = *state;

    assert_says(c, "RPUSH l a b c d", "4");
    assert_says(c, "SADD s a", "1");
    assert_says(c, "BRPOP none l s 0.5", "['l' 'd']");
    assert_string_equal(caller_key_events(c), "rpop:l ");
    assert_says(c, "BLPOP s l 0", WRONG_TYPE);
    assert_says(c, "BLPOP l -1", "-ERR timeout is negative");
    assert_says(c, "LMPOP 2 none l left", "['l' ['a']]");
    assert_says(c, "BLMPOP 0 1 l RIGHT COUNT 5", "['l' ['c' 'b']]");
    assert_says(c, "BLPOP l 0", "noarray");
    assert_says(c, "LMPOP 1 l LEFT", "noarray");
    assert_says(c, "LMPOP 0 l LEFT", "-ERR numkeys should be greater than 0");
    assert_says(c, "LMPOP 9223372036854775807 l LEFT", "-ERR syntax error");
    assert_says(c, "LMPOP 1 l LEFT COUNT 1 COUNT 1", "-ERR syntax error");
    assert_says(c, "BLMPOP x 1 l LEFT COUNT 0",
                "-ERR count should be greater than 0");
}

CALLER_TEST(a_value_moves_to_another_list_or_around_its_own)
{
    struct caller *c = *state;

    assert_says(c, "SADD s a", "1");
    assert_says(c, "RPOPLPUSH l s", "null");
    assert_says(c, "BLMOVE l m LEFT LEFT 0", "null");
    assert_says(c, "RPUSH l a b c", "3");
    assert_says(c, "RPOPLPUSH l s", WRONG_TYPE);
    assert_says(c, "LMOVE l m LEFT UP", "-ERR syntax error");
    assert_says(c, "BRPOPLPUSH l l 0", "'c'");
    assert_string_equal(caller_key_events(c), "lpush:l rpop:l ");
    assert_says(c, "LMOVE l l LEFT LEFT", "'c'");
    assert_says(c, "LMOVE l m LEFT RIGHT", "'c'");
    assert_says(c, "LRANGE l 0 -1", "['a' 'b']");
    assert_says(c, "LMOVE m m LEFT RIGHT", "'c'");
    assert_string_equal(caller_key_events(c), "rpush:m lpop:m ");
    assert_says(c, "LMOVE m l RIGHT RIGHT", "'c'");
    assert_string_equal(caller_key_events(c), "rpush:l rpop:m del:m ");
}

CALLER_TEST(places_count_from_both_ends)
{
    struct caller *c = *state;

    assert_says(c, "LINDEX l x", "null");
    assert_says(c, "LSET l x a", "-ERR no such key");
    assert_says(c, "LRANGE l x 0", NO_INTEGER);
    assert_says(c, "RPUSH l a b c d", "4");
    assert_says(c, "LINDEX l x", NO_INTEGER);
    assert_says(c, "LINDEX l -4", "'a'");
    assert_says(c, "LINDEX l -5", "null");
    assert_says(c, "LSET l 4 x", "-ERR index out of range");
    assert_says(c, "LSET l -2 x", "+OK");
    assert_string_equal(caller_key_events(c), "lset:l ");
    assert_says(c, "LRANGE l -9223372036854775808 9223372036854775807",
                "['a' 'b' 'x' 'd']");
    assert_says(c, "LRANGE l 0 -5", "[]");
    assert_says(c, "LRANGE l 4 9", "[]");
    assert_says(c, "LTRIM l 0 -1", "+OK");
    assert_string_equal(caller_key_events(c), "ltrim:l ");
    assert_says(c, "LTRIM l 1 -2", "+OK");
    assert_says(c, "LRANGE l 0 -1", "['b' 'x']");
    assert_says(c, "LTRIM l 2 1", "+OK");
    assert_string_equal(caller_key_events(c), "ltrim:l del:l ");
    assert_says(c, "LLEN l", "0");
}

CALLER_TEST(values_are_found_by_rank_and_count)
{
    struct caller *c = *state;

    assert_says(c, "LPOS l a COUNT 0", "[]");
    assert_says(c, "RPUSH l a b a a c a", "6");
    assert_says(c, "LPOS l a RANK 2", "2");
    assert_says(c, "LPOS l a RANK 5", "null");
    assert_says(c, "LPOS l a COUNT 0", "[0 2 3 5]");
    assert_says(c, "LPOS l a RANK -2 COUNT 2", "[3 2]");
    assert_says(c, "LPOS l a RANK -1 COUNT 0 MAXLEN 3", "[5 3]");
    assert_says(c, "LPOS l a COUNT -1", "-ERR COUNT can't be negative");
    assert_says(c, "LPOS l a MAXLEN x", "-ERR MAXLEN can't be negative");
    assert_says(c, "LPOS l a RANK", "-ERR syntax error");
    assert_memory_equal(caller_says(c, "LPOS l a RANK 0"),
                        "-ERR RANK can't be zero", 23);
}

CALLER_TEST(values_are_inserted_and_removed_by_value)
{
    struct caller *c = *state;

    assert_says(c, "LINSERT l BEFORE a x", "0");
    assert_says(c, "RPUSH l a b a a c a", "6");
    assert_says(c, "LINSERT l after z x", "-1");
    assert_says(c, "LINSERT l BESIDE a x", "-ERR syntax error");
    assert_says(c, "LINSERT l AFTER a x", "7");
    assert_string_equal(caller_key_events(c), "linsert:l ");
    assert_says(c, "LINSERT l BEFORE c x", "8");
    assert_says(c, "LREM l -2 a", "2");
    assert_string_equal(caller_key_events(c), "lrem:l ");
    assert_says(c, "LREM l 1 x", "1");
    assert_says(c, "LRANGE l 0 -1", "['a' 'b' 'a' 'x' 'c']");
    assert_says(c, "LREM l 0 a", "2");
    assert_says(c, "LREM l 0 a", "0");
    assert_false(scratch_host_wrote(c->scratch));
}

MOCK_TEST(a_large_list_loses_values_all_over_in_few_rounds)
{
    struct mock_host *s = *state;

    mock_fill(s, "RPUSH l", "# x x", 0, 5000);
    s->uncached = 100;
    assert_string_equal(mock_reply(s, "LREM l -9000 x"), "9000");
    assert_in_range(s->rounds, 4, 8);
    assert_string_equal(mock_reply(s, "LRANGE l 1497 1501"),
                        "['499' 'x' 'x' '500' '501']");
    assert_string_equal(mock_reply(s, "RPUSH l %03000d", 1), "6001");
    assert_int_equal(strlen(mock_reply(s, "RPOPLPUSH l l")), 3002);
    assert_int_equal(strlen(mock_reply(s, "LMOVE l m LEFT LEFT")), 3002);
    assert_int_equal(strlen(mock_reply(s, "RPOPLPUSH m m")), 3002);
    assert_string_equal(mock_reply(s, "LPOS m %03000d", 1), "0");
    mock_check(s);
}
