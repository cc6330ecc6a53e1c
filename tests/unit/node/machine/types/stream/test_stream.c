/* test_stream.c - streams with many pending entries, with uncached pages. */
#include "tests/unit/test.h"

#include "node/machine/types/stream/stream.h"
#include "tests/unit/node/machine/calls/mock_host.h"

enum { MANY = 20000, FEW_PAGES = 40, FEW_ROUNDS = 40 };

#define assert_says(s, line, expected)                                         \
    assert_string_equal(mock_reply(s, "%s", line), expected)

/* Builds a stream trimmed to its last ten entries. All MANY IDs are pending:
 * every 100th for the consumer bob, the others for ann. */
static void build(struct call *c, void *arg UNUSED)
{
    const struct stream_group g = {slice_str("g"), stream_id_of(MANY, 0), MANY};
    const struct stream_consumer ann = {slice_str("ann"), 1, 1},
                                 bob = {slice_str("bob"), 2, STREAM_UNKNOWN};
    const struct slice fields = slice_of("\1\0\0\0f\1\0\0\0v", 10);
    struct stream_state s;

    assert_true(stream_create(c, slice_str("s"), &s));
    for (unsigned i = MANY - 9; i <= MANY; i++)
        stream_append(&s, &(struct stream_entry){stream_id_of(i, 0), fields});
    stream_put_group(&s, &g);
    stream_put_consumer(&s, g.name, &ann);
    stream_put_consumer(&s, g.name, &bob);
    for (unsigned i = 1; i <= MANY; i++)
        stream_put_pending(
            &s, g.name,
            &(struct stream_pending){stream_id_of(i, 0),
                                     i % 100 ? ann.name : bob.name, 1, 1});
    stream_end(&s, KEY_EVENT_NONE);
}

static void fill(struct mock_host *s)
{
    s->quick = true;
    s->pages_max = CALL_PAGES_MAX;
    assert_int_equal(mock_do(s, build, NULL), STATUS_OK);
    s->quick = false;
    s->uncached = 100;
}

/* Would break: a command slows down with the number of pending entries. */
MOCK_TEST(single_entries_touch_few_pages)
{
    static const char *const lines[][2] = {
        {"XLEN s", "10"},
        {"XPENDING s g",
         "[20000 '1-0' '20000-0' [['ann' '19800'] ['bob' '200']]]"},
        {"XADD s 20001 f v", "'20001-0'"},
        {"XREADGROUP GROUP g bob STREAMS s >",
         "keyed['s' [['20001-0' ['f' 'v']]]]"},
        {"XREADGROUP GROUP g bob COUNT 1 STREAMS s 100",
         "keyed['s' [['200-0' noarray]]]"},
        {"XCLAIM s g bob 0 19999 JUSTID", "['19999-0']"},
        {"XAUTOCLAIM s g bob 0 5000 COUNT 1", "['5001-0' [] ['5000-0']]"},
        {"XACK s g 7777 5000", "1"},
        {"XGROUP DESTROY s g", "1"},
        {"XREVRANGE s + - COUNT 1", "[['20001-0' ['f' 'v']]]"}};
    struct mock_host *s = *state;

    fill(s);
    for (unsigned i = 0; i < ARRAY_LEN(lines); i++) {
        assert_says(s, lines[i][0], lines[i][1]);
        assert_in_range(s->touched, 0, FEW_PAGES);
    }
    mock_check(s);
    assert_int_equal(mock_shape(s, "s").head.count, 11);
}

/* Would break: each uncached page needs a separate fetch. */
MOCK_TEST(long_walks_take_few_rounds)
{
    static const char *const lines[][2] = {
        {"XPENDING s g IDLE 99999999999999 - + 1", "[]"},
        {"XGROUP DELCONSUMER s g ann", "19800"},
        {"XPENDING s g", "[200 '100-0' '20000-0' [['bob' '200']]]"}};
    struct mock_host *s = *state;

    fill(s);
    for (unsigned i = 0; i < ARRAY_LEN(lines); i++) {
        assert_says(s, lines[i][0], lines[i][1]);
        assert_in_range(s->rounds, 1, FEW_ROUNDS);
    }
    mock_check(s);
}

/* Would break: consumer group records are mistaken for entries, even next to
 * the highest ID; or a stream without groups differs from the level 5
 * format. */
MOCK_TEST(entries_and_groups_stay_apart)
{
    struct mock_host *s = *state;
    size_t size;

    mock_reply(s, "XADD s 18446744073709551615-18446744073709551615 f v");
    size = mock_key(s, slice_str("s"))->now.size;
    /* Without consumer groups, the stream's metadata takes 40 bytes. */
    assert_int_equal(mock_key(s, slice_str("s"))->now.data[5], 40);
    assert_says(s, "XGROUP CREATE s \"\" 0", "+OK");
    assert_says(s, "XRANGE s (18446744073709551615-18446744073709551614 +",
                "[['18446744073709551615-18446744073709551615' ['f' 'v']]]");
    assert_says(s, "XGROUP DESTROY s \"\"", "1");
    assert_int_equal(mock_key(s, slice_str("s"))->now.size, size);
    assert_says(s, "XGROUP CREATE s g 0", "+OK");
    assert_says(s, "XTRIM s MAXLEN 0", "1");
    assert_says(s, "XREAD STREAMS s s 0 +", "noarray");
    assert_says(s, "XPENDING s g", "[0 null null noarray]");
}
