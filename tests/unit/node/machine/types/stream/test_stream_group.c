/* test_stream_group.c - creating and deleting consumer groups and consumers. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

/* Would break: a subscriber misses an event, or gets a spurious one. */
CALLER_TEST(changes_report_their_events)
{
    static const char *const lines[][2] = {
        {"XGROUP CREATE s g $ MKSTREAM", "xgroup-create:s "},
        {"XGROUP SETID s g 0", "xgroup-setid:s "},
        {"XGROUP CREATECONSUMER s g ann", "xgroup-createconsumer:s "},
        {"XGROUP CREATECONSUMER s g ann", ""},
        {"XREADGROUP GROUP g bob STREAMS s >", "xgroup-createconsumer:s "},
        {"XREADGROUP GROUP g bob STREAMS s >", ""},
        {"XGROUP DELCONSUMER s g bob", "xgroup-delconsumer:s "},
        {"XGROUP DELCONSUMER s g bob", ""},
        {"XSETID s 9", "xsetid:s "},
        {"XGROUP DESTROY s g", "xgroup-destroy:s "}};
    struct caller *c = *state;

    for (unsigned i = 0; i < ARRAY_LEN(lines); i++) {
        caller_says(c, "%s", lines[i][0]);
        assert_string_equal(caller_key_events(c), lines[i][1]);
    }
}

/* Would break: an overlong name is truncated and collides with another name. */
CALLER_TEST(names_have_a_limit)
{
    static const char error[] =
        "-ERR the name of a consumer group or consumer has at most 2000 bytes";
    struct caller *c = *state;

    assert_string_equal(caller_says(c, "XGROUP CREATE s %02001d 0 MKSTREAM", 0),
                        error);
    assert_says(c, "EXISTS s", "0");
    caller_says(c, "XADD s 1 f v");
    caller_says(c, "XGROUP CREATE s %02000d 0", 0);
    assert_string_equal(
        caller_says(c, "XREADGROUP GROUP %02000d %02001d STREAMS s >", 0, 0),
        error);
    assert_string_equal(
        caller_says(c, "XREADGROUP GROUP %02000d %02000d STREAMS s >", 0, 0),
        "keyed['s' [['1-0' ['f' 'v']]]]");
    assert_string_equal(caller_says(c, "XACK s %03000d 1", 0), "0");
    assert_string_equal(caller_says(c, "XACK s %02000d 1", 0), "1");
}

CALLER_TEST(subcommands_are_checked)
{
    struct caller *c = *state;

    assert_says(c, "XGROUP x", "-ERR unknown subcommand 'x'. Try XGROUP HELP.");
    assert_says(c, "XGROUP DESTROY s",
                "-ERR wrong number of arguments for 'xgroup|destroy' command");
    assert_says(c, "XINFO HELP s",
                "-ERR wrong number of arguments for 'xinfo|help' command");
    assert_memory_equal(caller_says(c, "XGROUP HELP"), "[+CREATE ", 9);
}
