/* test_type_set.c - commands that change and combine sets. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "tests/unit/node/machine/calls/caller.h"
#include "tests/unit/node/machine/calls/mock_host.h"

#define WRONG_TYPE                                                             \
    "-WRONGTYPE Operation against a key holding the wrong kind of value"

CALLER_TEST(members_are_added_once_and_removed)
{
    struct caller *c = *state;

    assert_says(c, "SADD s a b a", "2");
    assert_string_equal(caller_key_events(c), "sadd:s ");
    assert_says(c, "SADD s b", "0");
    assert_false(scratch_host_wrote(c->scratch));
    assert_says(c, "SMISMEMBER s b c", "[1 0]");
    assert_says(c, "SCARD s", "2");
    assert_says(c, "SREM s a b c", "2");
    assert_string_equal(caller_key_events(c), "srem:s del:s ");
    assert_says(c, "SMEMBERS s", "set[]");
}

CALLER_TEST(a_member_moves_from_set_to_set)
{
    struct caller *c = *state;

    assert_says(c, "RPUSH l x", "1");
    assert_says(c, "SMOVE s l a", "0");
    assert_says(c, "SADD s a b", "2");
    assert_says(c, "SMOVE s l x", WRONG_TYPE);
    assert_says(c, "SMOVE s s a", "1");
    assert_false(scratch_host_wrote(c->scratch));
    assert_says(c, "SMOVE s t x", "0");
    assert_says(c, "SMOVE s t a", "1");
    assert_string_equal(caller_key_events(c), "srem:s sadd:t ");
    assert_says(c, "SADD t b", "1");
    assert_says(c, "SMOVE s t b", "1");
    assert_string_equal(caller_key_events(c), "srem:s del:s ");
}

CALLER_TEST(sets_are_intersected_united_and_subtracted)
{
    struct caller *c = *state;

    assert_says(c, "SADD a 10 2 3 -4", "4");
    assert_says(c, "SADD b 3 10 5", "3");
    assert_says(c, "SINTER a b a", "set['3' '10']");
    assert_says(c, "SINTER a none", "set[]");
    assert_says(c, "SUNION b none a b", "set['-4' '2' '3' '5' '10']");
    assert_says(c, "SDIFF a none b", "set['-4' '2']");
    assert_says(c, "SDIFF b a", "set['5']");
    assert_says(c, "SDIFF a b a", "set[]");
    assert_says(c, "SDIFF none a", "set[]");
    assert_says(c, "RPUSH l x", "1");
    assert_says(c, "SINTER none l", WRONG_TYPE);
}

CALLER_TEST(a_result_replaces_whatever_its_key_holds)
{
    struct caller *c = *state;

    assert_says(c, "SADD a x y", "2");
    assert_says(c, "SADD b y z", "2");
    assert_says(c, "RPUSH l x", "1");
    assert_says(c, "SUNIONSTORE l a b", "3");
    assert_string_equal(caller_key_events(c), "sunionstore:l ");
    assert_says(c, "SINTERSTORE a a b", "1");
    assert_string_equal(caller_key_events(c), "sinterstore:a ");
    assert_says(c, "SDIFFSTORE b b a", "1");
    assert_string_equal(caller_key_events(c), "sdiffstore:b ");
    assert_says(c, "SMEMBERS b", "set['z']");
    assert_says(c, "SINTERSTORE l a b", "0");
    assert_string_equal(caller_key_events(c), "del:l ");
    assert_says(c, "SINTERSTORE l a b", "0");
    assert_false(scratch_host_wrote(c->scratch));
}

CALLER_TEST(common_members_are_counted_up_to_a_limit)
{
    struct caller *c = *state;

    assert_says(c, "SADD a 1 2 3", "3");
    assert_says(c, "SINTERCARD 2 a a", "3");
    assert_says(c, "SINTERCARD 1 a limit 0 LIMIT 2", "2");
    assert_says(c, "SINTERCARD 0 a", "-ERR numkeys should be greater than 0");
    assert_says(c, "SINTERCARD 2 a",
                "-ERR Number of keys can't be greater than number of args");
    assert_says(c, "SINTERCARD 1 a LIMIT", "-ERR syntax error");
    assert_says(c, "SINTERCARD 1 a LIMIT -1", "-ERR LIMIT can't be negative");
}

MOCK_TEST(a_large_result_may_replace_one_of_its_sources)
{
    struct mock_host *s = *state;

    mock_fill(s, "SADD a", "#", 0, 3000);
    mock_fill(s, "SADD b", "#", 2700, 4000);
    assert_string_equal(mock_reply(s, "SUNIONSTORE b a b"), "4000");
    assert_string_equal(mock_reply(s, "SDIFFSTORE b b a"), "1000");
    assert_string_equal(mock_reply(s, "SMISMEMBER b 2999 3000"), "[0 1]");
    mock_fill(s, "SADD c", "#", 3700, 4100);
    assert_memory_equal(mock_reply(s, "SINTER c b"), "set['3700' '3701' ", 18);
    mock_check(s);
}

/* A command with 100,000 keys must not take quadratic time to check which of
 * them it has already opened. */
MOCK_TEST(a_call_may_have_very_many_keys)
{
    struct mock_host *s = *state;
    struct buf keys = {0};

    mock_reply(s, "SADD 777 a");
    mock_reply(s, "SADD 99999 b");
    for (unsigned i = 0; i < 100000; i++) {
        char *at = (char *)buf_reserve(&keys, 16);
        keys.size += (size_t)snprintf(at, 16, " %u", i);
    }
    assert_string_equal(mock_reply(s, "SUNION %s 777", (char *)keys.data),
                        "set['a' 'b']");
    buf_release(&keys);
}
