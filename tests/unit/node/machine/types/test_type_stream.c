/* test_type_stream.c - entries are added, read and trimmed. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

/* Would break: an ID is assigned twice, for example after its entry was
 * deleted. */
CALLER_TEST(ids_only_grow)
{
    struct caller *c = *state;

    assert_says(c, "XADD s NOMKSTREAM * f v", "null");
    assert_says(c, "XADD s * f v", "'1000000-0'");
    c->clock_ms--;
    assert_says(c, "XADD s * f v", "'1000000-1'");
    assert_says(c, "XADD s 1000000-* f v", "'1000000-2'");
    assert_says(c, "XDEL s 1000000-2 7-7", "1");
    assert_says(c, "XTRIM s MAXLEN 0", "2");
    assert_says(c, "XADD s 1000000-2 f v",
                "-ERR The ID specified in XADD is equal or smaller than the "
                "target stream top item");
    assert_says(c, "XADD s NOMKSTREAM * f v", "'1000000-3'");
    assert_says(c, "XADD t 0-* f v", "'0-1'");
    assert_says(c, "XADD t 1 f v g",
                "-ERR wrong number of arguments for 'xadd' command");
}

/* Would break: a reader misses an entry, or gets its last one again. */
CALLER_TEST(entries_are_read_by_id)
{
    struct caller *c = *state;

    assert_says(c, "XADD s 1-1 a 1 b 2", "'1-1'");
    assert_says(c, "XADD s 1-2 c 3", "'1-2'");
    assert_says(c, "XADD s 2 d 4", "'2-0'");
    assert_says(c, "XRANGE s - (1-2", "[['1-1' ['a' '1' 'b' '2']]]");
    assert_says(c, "XREVRANGE s 1 - COUNT 1", "[['1-2' ['c' '3']]]");
    assert_says(c, "XRANGE s + -", "[]");
    assert_says(c, "XREAD COUNT 1 STREAMS none s 0 1-1",
                "keyed['s' [['1-2' ['c' '3']]]]");
    assert_says(c, "XREAD BLOCK 0 STREAMS s $", "noarray");
    assert_says(c, "XREAD STREAMS s 2-0", "noarray");
}

/* Would break: a stream with a bound grows forever, or keeps too little. */
CALLER_TEST(trimming_is_exact_or_by_hundreds)
{
    struct caller *c = *state;

    for (int i = 1; i <= 1050; i++)
        caller_says(c, "XADD s MAXLEN ~ 500 %d f v", i);
    assert_says(c, "XLEN s", "550");
    assert_says(c, "XTRIM s MINID 600", "99");
    assert_says(c, "XTRIM s MAXLEN ~ 0 LIMIT 150", "100");
    assert_says(c, "XADD s MAXLEN = 1 * f v", "'1000000-0'");
    assert_string_equal(caller_key_events(c), "xadd:s xtrim:s ");
    assert_says(c, "XLEN s", "1");
}
