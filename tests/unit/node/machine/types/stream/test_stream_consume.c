/* test_stream_consume.c - entries are delivered and claimed. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

/* Would break: an active consumer loses its entry, or a dead one keeps it. */
CALLER_TEST(only_idle_entries_are_claimed)
{
    struct caller *c = *state;

    for (int i = 1; i <= 3; i++)
        caller_says(c, "XADD s %d f v", i);
    caller_says(c, "XGROUP CREATE s g 0");
    caller_says(c, "XREADGROUP GROUP g ann STREAMS s >");
    c->clock_ms += 99;
    assert_says(c, "XCLAIM s g bob 100 1", "[]");
    assert_says(c, "XREADGROUP GROUP g ann STREAMS s 2",
                "keyed['s' [['3-0' ['f' 'v']]]]");
    c->clock_ms++;
    caller_says(c, "XDEL s 2");
    assert_says(c, "XAUTOCLAIM s g bob 100 -",
                "['0-0' [['1-0' ['f' 'v']]] ['2-0']]");
    assert_says(c, "XPENDING s g - + 9",
                "[['1-0' 'bob' 0 2] ['3-0' 'ann' 1 2]]");
    assert_says(c, "XCLAIM s g ann 0 1 IDLE 70 RETRYCOUNT 9 JUSTID", "['1-0']");
    assert_says(c, "XPENDING s g IDLE 2 - + 9 ann", "[['1-0' 'ann' 70 9]]");
    assert_says(c, "XPENDING s g - + 9 bob", "[]");
}

/* Would break: a consumer that sets no COUNT can never read a large backlog. */
CALLER_TEST(a_backlog_comes_in_batches)
{
    enum { ENTRIES = 20 };
    static const uint8_t value[1 << 20];
    const struct slice words[] = {slice_str("xadd"), slice_str("s"),
                                  slice_str("1-*"), slice_str("f"),
                                  slice_of(value, sizeof value)};
    const struct call_words add = {call_kind(CALL_XADD), words, 5};
    struct caller *c = *state;

    caller_says(c, "XGROUP CREATE s g 0 MKSTREAM");
    for (int i = 0; i < ENTRIES; i++)
        assert_int_equal(scratch_host_run(c->scratch, &add, 0, 1, &c->answer),
                         STATUS_OK);
    caller_says(c, "XREADGROUP GROUP g ann STREAMS s >");
    assert_says(c, "XPENDING s g", "[7 '1-0' '1-6' [['ann' '7']]]");
    caller_says(c, "XREADGROUP GROUP g ann STREAMS s >");
    caller_says(c, "XREADGROUP GROUP g ann STREAMS s >");
    assert_says(c, "XPENDING s g", "[20 '1-0' '1-19' [['ann' '20']]]");
    assert_memory_equal(caller_says(c, "XREADGROUP GROUP g ann STREAMS s 0"),
                        "keyed[", 6);
}

/* Would break: the first stream's entries are marked as delivered although the
 * read fails. */
CALLER_TEST(a_read_that_fails_delivers_nothing)
{
    struct caller *c = *state;

    caller_says(c, "XADD s 1 f v");
    caller_says(c, "XGROUP CREATE s g 0");
    assert_says(c, "XREADGROUP GROUP g ann STREAMS s t > >",
                "-NOGROUP No such key 't' or consumer group 'g' in XREADGROUP "
                "with GROUP option");
    assert_says(c, "XINFO CONSUMERS s g", "[]");
    assert_says(c, "XREADGROUP GROUP g ann STREAMS s s > >",
                "keyed['s' [['1-0' ['f' 'v']]]]");
}
