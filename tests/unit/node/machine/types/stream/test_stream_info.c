/* test_stream_info.c - what XINFO reports of time and lag. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

/* Would break: a consumer that polls looks dead, or one without work looks
 * busy. */
CALLER_TEST(idle_and_inactive_differ)
{
    struct caller *c = *state;

    caller_says(c, "XGROUP CREATE s g 0 MKSTREAM");
    caller_says(c, "XREADGROUP GROUP g ann STREAMS s >");
    c->clock_ms += 5;
    assert_says(c, "XINFO CONSUMERS s g",
                "[map['name' 'ann' 'pending' 0 'idle' 5 'inactive' -1]]");
    caller_says(c, "XADD s 1 f v");
    caller_says(c, "XREADGROUP GROUP g ann STREAMS s >");
    c->clock_ms += 20;
    caller_says(c, "XREADGROUP GROUP g ann STREAMS s >");
    c->clock_ms += 1;
    assert_says(c, "XINFO CONSUMERS s g",
                "[map['name' 'ann' 'pending' 1 'idle' 1 'inactive' 21]]");
}

static void ends_with(struct caller *c, const char *end)
{
    const char *text = caller_says(c, "XINFO GROUPS s");

    assert_string_equal(text + strlen(text) - strlen(end), end);
}

/* Would break: a lag is reported that counts deleted entries. */
CALLER_TEST(the_lag_is_unknown_before_a_gap)
{
    struct caller *c = *state;

    for (int i = 1; i <= 5; i++)
        caller_says(c, "XADD s %d f v", i);
    caller_says(c, "XGROUP CREATE s g 0");
    ends_with(c, "'entries-read' null 'lag' 5]]");
    caller_says(c, "XREADGROUP GROUP g ann COUNT 2 STREAMS s >");
    ends_with(c, "'entries-read' 2 'lag' 3]]");
    caller_says(c, "XDEL s 4");
    ends_with(c, "'entries-read' 2 'lag' null]]");
    caller_says(c, "XREADGROUP GROUP g ann STREAMS s >");
    ends_with(c, "'entries-read' 5 'lag' 0]]");
}
