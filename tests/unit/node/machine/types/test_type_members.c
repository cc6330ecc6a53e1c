/* test_type_members.c - scans and random picks of elements. */
#include "tests/unit/test.h"

#include <stdlib.h>

#include "node/machine/collection/collection.h"
#include "tests/unit/node/machine/calls/caller.h"
#include "tests/unit/node/machine/calls/mock_host.h"

#define says(s, line, expected)                                                \
    assert_string_equal(mock_reply(s, line), expected)

MOCK_TEST(a_small_collection_is_scanned_whole)
{
    struct mock_host *s = *state;

    says(s, "HSCAN h 0 nonsense", "['0' []]");
    says(s, "HSCAN h x", "-ERR invalid cursor");
    says(s, "HSCAN h 18446744073709551616", "-ERR invalid cursor");
    says(s, "HSET h ab 1 b 2 ac 3", "3");
    says(s, "HSCAN h 77 COUNT 1 match a*", "['0' ['ab' '1' 'ac' '3']]");
    says(s, "HSCAN h 0 NOVALUES MATCH a*", "['0' ['ab' 'ac']]");
    says(s, "HSCAN h 0 NOSCORES",
         "-ERR NOSCORES option can only be used in ZSCAN");
    says(s, "ZADD z 1 a", "1");
    says(s, "ZSCAN z 0 COUNT 5 NOSCORES", "['0' ['a']]");
    says(s, "HSCAN h 0 COUNT 0", "-ERR syntax error");
    says(s, "HSCAN h 0 MATCH", "-ERR syntax error");
    says(s, "HSCAN h 0 TYPE hash", "-ERR syntax error");
    says(s, "HSCAN h 0 COUNT x",
         "-ERR value is not an integer or out of range");
}

/* Counts each quoted number in `times`. Returns the total. */
static unsigned tally(const char *text, unsigned *times)
{
    unsigned n = 0;

    for (char *end; (text = strchr(text, '\'')); text = end + 1, n++)
        times[strtoul(text + 1, &end, 10)]++;
    return n;
}

MOCK_TEST(a_large_one_is_scanned_in_steps)
{
    struct mock_host *s = *state;
    unsigned long long cursor = 0;
    unsigned times[1000] = {0}, steps = 0;

    mock_fill(s, "SADD s", "#", 0, 1000);
    do {
        char *rest;
        cursor = strtoull(mock_reply(s, "SSCAN s %llu", cursor) + 2, &rest, 10);
        assert_int_equal(tally(rest + 1, times), 10);
        assert_true(cursor <= INT32_MAX);
    } while (++steps < 200 && cursor);
    assert_int_equal(steps, 100);
    for (size_t i = 0; i < ARRAY_LEN(times); i++)
        assert_int_equal(times[i], 1);
    says(s, "SSCAN s 0 COUNT 9223372036854775807 MATCH 77[7]", "['0' ['777']]");
    says(s, "SSCAN s -1", "['0' []]");
}

/* Would break: programs that read only the first page, which works in Redis. */
MOCK_TEST(what_redis_keeps_in_a_listpack_is_one_page)
{
    struct mock_host *s = *state;

    mock_fill(s, "HSET h", "# #", 0, 512);
    says(s, "HSCAN h 0 COUNT 1 MATCH 511", "['0' ['511' '511']]");
    mock_fill(s, "HSET h", "# #", 512, 513);
    assert_null(strstr(mock_reply(s, "HSCAN h 0 NOVALUES"), "['0' ["));
}

MOCK_TEST(a_pattern_cannot_keep_a_node_busy)
{
    struct mock_host *s = *state;

    mock_reply(s, "SADD s %0100000d", 0);
    assert_string_equal(mock_reply(s, "SSCAN s 0 MATCH *%050000d", 1),
                        "!TOO_LARGE");
}

static void put_score(struct call *c, void *arg)
{
    struct collection *k = collection_open(c, slice_str("z"), LAYOUT_TYPE_ZSET);

    (void)arg;
    collection_put(k, &(struct element){.name = slice_str("m"), .score = 1.5});
    collection_end(k, KEY_EVENT_NONE);
}

MOCK_TEST(scores_are_texts_in_scans_and_doubles_elsewhere)
{
    struct mock_host *s = *state;

    assert_int_equal(mock_do(s, put_score, NULL), STATUS_OK);
    says(s, "ZSCAN z 0", "['0' ['m' '1.5']]");
    says(s, "ZRANDMEMBER z", "'m'");
    says(s, "ZRANDMEMBER z -2 WITHSCORES", "pairs['m' 1.5d 'm' 1.5d]");
    says(s, "ZRANDMEMBER z 1 WITHVALUES", "-ERR syntax error");
}

MOCK_TEST(counts_of_picks_are_checked_and_bounded)
{
    struct mock_host *s = *state;

    says(s, "HRANDFIELD h", "null");
    says(s, "HRANDFIELD h -3", "[]");
    says(s, "HSET h a 1 b 2", "2");
    says(s, "HRANDFIELD h 0", "[]");
    says(s, "HRANDFIELD h 9223372036854775807", "['a' 'b']");
    says(s, "HRANDFIELD h 2 withvalues", "pairs['a' '1' 'b' '2']");
    says(s, "HRANDFIELD h -9223372036854775807", "!TOO_LARGE");
    says(s, "HRANDFIELD h -9223372036854770000 WITHVALUES",
         "-ERR value is out of range");
    says(s, "SRANDMEMBER s -9223372036854775808",
         "-ERR value is out of range, value must between "
         "-9223372036854775807 and 9223372036854775807");
    says(s, "SRANDMEMBER s x y", "-ERR syntax error");
    mock_reply(s, "SADD s %0100000d", 0);
    says(s, "SRANDMEMBER s -3000000", "!TOO_LARGE");
}

/* SRANDMEMBER picks uniformly, although a page holds fewer large members than
 * small ones. */
MOCK_TEST(every_member_is_as_likely_as_any_other)
{
    struct mock_host *s = *state;
    unsigned again[200] = {0}, different[200] = {0};

    mock_fill(s, "SADD s", "#", 0, 150);
    for (unsigned i = 150; i < 200; i++)
        mock_reply(s, "SADD s %0900u", i);
    for (int i = 0; i < 400; i++) {
        unsigned once[200] = {0};
        assert_int_equal(tally(mock_reply(s, "SRANDMEMBER s -100"), again),
                         100);
        assert_int_equal(tally(mock_reply(s, "SRANDMEMBER s 100"), once), 100);
        for (size_t m = 0; m < 200; m++) {
            assert_true(once[m] <= 1);
            different[m] += once[m];
        }
    }
    /* Each member is expected 200 times. Allow five standard deviations. */
    for (size_t m = 0; m < 200; m++) {
        assert_in_range(again[m], 130, 270);
        assert_in_range(different[m], 150, 250);
    }
}

MOCK_TEST(popped_members_are_those_that_went)
{
    struct mock_host *s = *state;
    unsigned times[1000] = {0};

    mock_fill(s, "SADD s", "#", 0, 1000);
    assert_int_equal(tally(mock_reply(s, "SPOP s"), times), 1);
    assert_int_equal(tally(mock_reply(s, "SPOP s 300"), times), 300);
    assert_int_equal(tally(mock_reply(s, "SPOP s 698"), times), 698);
    mock_check(s);
    assert_int_equal(tally(mock_reply(s, "SPOP s 5"), times), 1);
    for (size_t i = 0; i < ARRAY_LEN(times); i++)
        assert_int_equal(times[i], 1);
    assert_int_equal(s->pages, 0);
}

CALLER_TEST(a_pop_tells_what_it_did)
{
    struct caller *c = *state;

    assert_says(c, "SPOP s", "null");
    assert_says(c, "SPOP s 2", "set[]");
    assert_says(c, "SPOP s -1", "-ERR value is out of range, must be positive");
    assert_says(c, "SPOP s 1 1", "-ERR syntax error");
    assert_says(c, "SADD s a", "1");
    assert_says(c, "SPOP s 0", "set[]");
    assert_false(scratch_host_wrote(c->scratch));
    assert_says(c, "SPOP s", "'a'");
    assert_string_equal(caller_key_events(c), "spop:s del:s ");
}

CALLER_TEST(memory_usage_is_what_quotas_count)
{
    struct caller *c = *state;

    assert_says(c, "MEMORY USAGE key", "null");
    assert_says(c, "HSET key ab c", "1");
    assert_says(c, "MEMORY usage key SAMPLES 0", "10");
    assert_says(c, "SET key ab", "+OK");
    assert_says(c, "MEMORY USAGE key", "5");
    assert_says(c, "MEMORY USAGE key SAMPLES", "-ERR syntax error");
    assert_says(c, "MEMORY USAGE",
                "-ERR wrong number of arguments for 'memory|usage' command");
    assert_says(c, "MEMORY DOCTOR",
                "-ERR unknown subcommand 'DOCTOR'. There is MEMORY USAGE.");
}
