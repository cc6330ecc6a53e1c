/* test_type_hash_expiry.c - commands for the expiry of hash fields. The clock
 * starts at 1,000,000 ms. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

#define WRONG_COUNT                                                            \
    "-ERR numfields should be greater than 0 and match the provided number "   \
    "of fields"

CALLER_TEST(deadlines_are_set_read_and_removed)
{
    struct caller *c = *state;

    assert_says(c, "HEXPIRE h 5 FIELDS 1 a", "[-2]");
    assert_says(c, "HSET h a 1 b 2 c 3", "3");
    assert_says(c, "HEXPIRE h 5 FIELDS 2 a x", "[1 -2]");
    assert_string_equal(caller_key_events(c), "hexpire:h ");
    assert_says(c, "HPEXPIRE h 1500 NX FIELDS 2 a b", "[0 1]");
    assert_says(c, "HEXPIREAT h 1003 GT FIELDS 3 a b c", "[0 1 0]");
    assert_says(c, "HPEXPIREAT h 1004000 XX LT FIELDS 3 a b c", "[1 0 0]");
    assert_says(c, "HTTL h FIELDS 4 a b c x", "[4 3 -1 -2]");
    assert_says(c, "HPTTL h FIELDS 1 a", "[4000]");
    assert_says(c, "HEXPIRETIME h FIELDS 1 a", "[1004]");
    assert_says(c, "HPEXPIRETIME h FIELDS 1 a", "[1004000]");
    assert_says(c, "TTL h", "-1");
    assert_says(c, "OBJECT ENCODING h", "'hashtable'");
    assert_says(c, "HPERSIST h FIELDS 3 a c x", "[1 -1 -2]");
    assert_string_equal(caller_key_events(c), "hpersist:h ");
    assert_says(c, "HEXPIRE h 0 FIELDS 4 a b c a", "[2 2 2 -2]");
    assert_string_equal(caller_key_events(c), "hexpired:h del:h ");
}

/* Would break: a command returns an expired field that has not been swept
 * yet. */
CALLER_TEST(an_expired_field_is_absent_for_every_command)
{
    struct caller *c = *state;

    assert_says(c, "HSETEX h1 PX 10 FIELDS 2 a 5 b 6", "1");
    assert_says(c, "HSET h1 c 7", "1");
    assert_says(c, "RPUSH l 1", "1");
    c->clock_ms += 9;
    assert_says(c, "SORT l GET h*->a", "['5']");
    c->clock_ms++;
    assert_says(c, "SORT l GET h*->a", "[null]");
    assert_says(c, "HMGET h1 a c", "[null '7']");
    assert_says(c, "HEXISTS h1 a", "0");
    assert_says(c, "HSTRLEN h1 a", "0");
    assert_says(c, "HLEN h1", "1");
    assert_says(c, "HGETALL h1", "map['c' '7']");
    assert_says(c, "HSCAN h1 0", "['0' ['c' '7']]");
    assert_says(c, "HRANDFIELD h1", "'c'");
    assert_says(c, "HRANDFIELD h1 2", "['c']");
    assert_says(c, "HRANDFIELD h1 -3", "['c' 'c' 'c']");
    assert_says(c, "HPERSIST h1 FIELDS 1 a", "[-2]");
    assert_says(c, "HEXPIRE h1 9 FIELDS 1 a", "[-2]");
    assert_says(c, "HDEL h1 a", "0");
    assert_says(c, "HINCRBY h1 a 1", "1");
    assert_string_equal(caller_key_events(c), "hexpired:h1 hincrby:h1 ");
    assert_says(c, "HTTL h1 FIELDS 1 a", "[-1]");
    assert_says(c, "HDEL h1 a c", "2");
    assert_string_equal(caller_key_events(c), "hexpired:h1 hdel:h1 del:h1 ");
}

CALLER_TEST(the_key_goes_with_its_last_field)
{
    struct caller *c = *state;

    assert_says(c, "HSETEX h PX 10 FIELDS 1 a 1", "1");
    assert_says(c, "HSETEX h PX 20 FIELDS 1 b 1", "1");
    assert_says(c, "PEXPIRE h 500", "1");
    assert_says(c, "COPY h copy", "1");
    c->clock_ms += 19;
    assert_says(c, "PTTL h", "481");
    assert_says(c, "HKEYS copy", "['b']");
    c->clock_ms++;
    assert_says(c, "EXISTS h copy", "0");
    assert_says(c, "TYPE h", "+none");
    assert_says(c, "PERSIST h", "0");
    assert_says(c, "HSET h c 1", "1");
    assert_says(c, "PTTL h", "-1");
}

CALLER_TEST(setting_clears_a_deadline_and_counting_keeps_it)
{
    struct caller *c = *state;

    assert_says(c, "HSETEX h EX 9 FIELDS 5 a 1 b 1 c 1 d 1 e 1", "1");
    assert_string_equal(caller_key_events(c), "hset:h hexpire:h ");
    assert_says(c, "HSET h a 2", "0");
    assert_says(c, "HSETEX h FIELDS 1 b 2", "1");
    assert_says(c, "HSETEX h KEEPTTL FIELDS 2 c 2 f 2", "1");
    assert_says(c, "HINCRBY h d 1", "2");
    assert_says(c, "HINCRBYFLOAT h e 1", "'2'");
    assert_says(c, "HTTL h FIELDS 6 a b c d e f", "[-1 -1 9 9 9 -1]");
}

CALLER_TEST(hsetex_sets_all_or_nothing)
{
    struct caller *c = *state;

    assert_says(c, "HSETEX h XX FIELDS 1 a 1", "0");
    assert_says(c, "HSETEX h FXX FIELDS 1 a 1", "0");
    assert_says(c, "HSETEX h NX FNX FIELDS 1 a 1", "1");
    assert_says(c, "HSETEX h NX FIELDS 1 b 1", "0");
    assert_says(c, "HSETEX h FNX FIELDS 2 b 2 a 2", "0");
    assert_says(c, "HSETEX h FXX FIELDS 2 a 2 b 2", "0");
    assert_says(c, "HGETALL h", "map['a' '1']");
    assert_says(c, "HSETEX h PXAT 1 FIELDS 1 a 1", "1");
    assert_string_equal(caller_key_events(c),
                        "hset:h hexpire:h hexpired:h del:h ");
}

CALLER_TEST(hgetex_and_hgetdel_tell_what_they_change)
{
    struct caller *c = *state;

    assert_says(c, "HSET h a 1 b 2", "2");
    assert_says(c, "HGETEX h PERSIST FIELDS 1 a", "['1']");
    assert_string_equal(caller_key_events(c), "");
    assert_says(c, "HGETEX h EX 7 FIELDS 2 a x", "['1' null]");
    assert_says(c, "HTTL h FIELDS 1 a", "[7]");
    assert_says(c, "HGETEX h PERSIST FIELDS 1 a", "['1']");
    assert_string_equal(caller_key_events(c), "hpersist:h ");
    assert_says(c, "HGETEX h PX 0 FIELDS 2 a a", "['1' null]");
    assert_says(c, "HGETDEL h FIELDS 2 b b", "['2' null]");
    assert_string_equal(caller_key_events(c), "hdel:h del:h ");
}

CALLER_TEST(wrong_arguments_are_refused)
{
    struct caller *c = *state;

    assert_says(c, "HEXPIRE h 1 FIELDS 2 a", WRONG_COUNT);
    assert_says(c, "HEXPIRE h 1 NX 1 a", WRONG_COUNT);
    assert_says(c, "HEXPIRE h 1 NX FIELDS 0", WRONG_COUNT);
    assert_says(c, "HSETEX h FIELDS 1 a 1 b", WRONG_COUNT);
    assert_says(c, "HTTL h FIELDS 2 a", "-ERR syntax error");
    assert_says(c, "HEXPIRE h 1 NO FIELDS 1 a", "-ERR Unsupported option NO");
    assert_says(c, "HSETEX h EX FIELDS 1 a 1", "-ERR syntax error");
    assert_says(c, "HSETEX h EX 1 PX 1 FIELDS 1 a 1", "-ERR syntax error");
    assert_says(c, "HSETEX h PERSIST FIELDS 1 a 1", "-ERR syntax error");
    assert_says(c, "HGETEX h NX FIELDS 1 a", "-ERR syntax error");
    assert_says(c, "HEXPIRE h -1 FIELDS 1 a",
                "-ERR invalid expire time in 'hexpire' command");
    assert_says(c, "HPEXPIRE h 1152921504606846976 FIELDS 1 a",
                "-ERR invalid expire time in 'hpexpire' command");
}

/* Would break: a script could commit after a field that it read has expired; or
 * one that reads its own short-lived field never could. */
CALLER_TEST(a_script_relies_on_the_fields_that_it_found)
{
    struct caller *c = *state;

    assert_says(c, "HSETEX h PX 50 FIELDS 1 a 1", "1");
    assert_says(c, "HSET h b 1", "1");
    scratch_host_begin_script(c->scratch);
    assert_says(c, "HGET h b", "'1'");
    assert_says(c, "HSETEX h PX 1 FIELDS 1 own 1", "1");
    assert_says(c, "HGET h own", "'1'");
    assert_true(scratch_host_relied(c->scratch) == UINT64_MAX);
    assert_says(c, "HLEN h", "3");
    assert_int_equal(scratch_host_relied(c->scratch), 1000050);
}
