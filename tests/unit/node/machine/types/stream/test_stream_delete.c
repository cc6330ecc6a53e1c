/* test_stream_delete.c - deleting entries that groups may still need. */
#include "tests/unit/node/machine/calling.h"

#define SAYS(line, reply) assert_string_equal(rig_says(r, line), reply)

/* Creates a stream with the entries 1 to 6. Consumer group a has 1 to 5
 * pending, and group b 1 to 4. */
static struct rig *queue(void **state, unsigned level)
{
    struct rig *r = *state;

    r->level = level;
    for (unsigned i = 0; i < 6; i++)
        rig_says(r, "XADD s 0-* f v");
    rig_says(r, "XGROUP CREATE s a 0");
    rig_says(r, "XGROUP CREATE s b 0");
    rig_says(r, "XREADGROUP GROUP a c COUNT 5 STREAMS s >");
    rig_says(r, "XREADGROUP GROUP b c COUNT 4 STREAMS s >");
    return r;
}

/* Would break: a job is deleted before a slower group has done it. */
RIG_TEST(the_last_acknowledgment_deletes)
{
    struct rig *r = queue(state, SINCE_7);

    SAYS("XACKDEL s a ACKED IDS 3 0-1 0-5 0-6", "[2 2 -1]");
    assert_null(strstr(rig_key_events(r), "xdel"));
    SAYS("XACKDEL s b ACKED IDS 2 0-1 0-1", "[1 -1]");
    assert_non_null(strstr(rig_key_events(r), "xdel"));
    SAYS("XDELEX s ACKED IDS 3 0-1 0-2 0-6", "[-1 2 2]");
    SAYS("XLEN s", "5");
}

RIG_TEST(only_delref_clears_the_pending_lists)
{
    struct rig *r = queue(state, SINCE_7);

    assert_non_null(strstr(rig_says(r, "XDELEX s IDS 2 0-1 x"), "Invalid"));
    SAYS("XDELEX s IDS 2 0-1 0-2", "[1 1]");
    SAYS("XDELEX s DELREF IDS 1 0-2", "[-1]");
    SAYS("XTRIM s DELREF MAXLEN 2", "2");
    SAYS("XPENDING s a", "[2 '0-1' '0-5' [['c' '2']]]");
    SAYS("XPENDING s b", "[1 '0-1' '0-1' [['c' '1']]]");
}

RIG_TEST(trimming_passes_over_what_is_needed)
{
    struct rig *r = queue(state, SINCE_7);

    SAYS("XACK s a 0-1 0-2 0-3 0-4 0-5", "5");
    SAYS("XACK s b 0-1 0-3 0-4", "3");
    SAYS("XTRIM s MINID 0-4 ACKED", "2");
    SAYS("XADD s ACKED MAXLEN 0 0-* f v", "'0-7'");
    SAYS("XDELEX s IDS 3 0-2 0-4 0-5", "[1 -1 1]");
}

/* Would break: a stuck consumer's pending entries block trimming, so the stream
 * grows without bound. */
RIG_TEST(trimming_passes_over_any_backlog)
{
    struct rig *r = *state;

    r->level = SINCE_7;
    for (unsigned i = 1; i <= 12000; i++) {
        rig_call(r, "XADD s 0-* f v");
        if (i % 20 == 0)
            rig_ends(r);
    }
    rig_says(r, "XGROUP CREATE s a 0");
    rig_says(r, "XREADGROUP GROUP a stuck COUNT 11000 STREAMS s >");
    rig_says(r, "XREADGROUP GROUP a c COUNT 900 NOACK STREAMS s >");
    SAYS("XACK s a 0-5000 0-10500 0-10502", "3");
    SAYS("XTRIM s MAXLEN 11998 ACKED", "2");
    SAYS("XRANGE s 0-10500 0-10500", "[]");
    SAYS("XTRIM s MINID 0-11101 ACKED", "101");
    SAYS("XTRIM s MAXLEN 0 ACKED", "800");
    SAYS("XTRIM s MAXLEN 0 ACKED", "0");
}

/* Would break: a replica executes a command that an earlier release logged and
 * refused. */
RIG_TEST(an_unmarked_entry_has_no_new_options)
{
    struct rig *r = queue(state, SINCE_6);

    SAYS("XTRIM s MAXLEN 0 DELREF", "-ERR syntax error");
    SAYS("XADD s KEEPREF * f v",
         "-ERR Invalid stream ID specified as stream command argument");
    SAYS("BITOP DIFF d x", "-ERR syntax error");
    SAYS("BITOP ONE d x", "-ERR syntax error");
    SAYS("OBJECT SEED s", "-ERR unknown subcommand 'SEED'. Try OBJECT HELP.");
}
