/* test_log_limit.c - rate limiting of repeated log events. */
#include <stdio.h>

#include "tests/unit/test.h"

#include "node/shell/log/log_limit.h"

static const instant start = {1000};
static struct log_limit lines;

static int setup(void **state)
{
    (void)state;
    lines = (struct log_limit){0};
    return 0;
}

/* Logs `line` `n` times at `now`, and returns how many pass the limit. */
static unsigned say(const char *line, unsigned n, instant now)
{
    unsigned written = 0, left_out;

    for (unsigned i = 0; i < n; i++)
        written += log_limit_pass(&lines, line, now, &left_out);
    return written;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, NULL)

/* Breaks if an unauthenticated client can fill the disk with log lines by
 * repeatedly sending garbage. */
FIXTURE_TEST(a_line_without_end_is_bounded)
{
    unsigned written = 0, left_out;
    instant now = start;

    for (unsigned s = 0; s < 24 * 3600; s++, now.ms += 1000)
        written += say("client_refused why=BAD_FRAME", 5, now);
    assert_int_equal(written, LOG_LIMIT_BURST + 24 * 3600 / 10 - 1);
    now.ms += 10000;
    assert_true(log_limit_pass(&lines, "client_refused", now, &left_out));
    assert_true(left_out > 0);
    now.ms += 3600000;
    assert_true(log_limit_pass(&lines, "client_refused", now, &left_out));
    assert_int_equal(left_out, 0); /* already reported */
    assert_int_equal(say("client_refused", 1000, now), 360);
}

/* Breaks if a noisy event suppresses other events. */
FIXTURE_TEST(events_do_not_take_each_others_room)
{
    assert_int_equal(say("peer_refused node=3", 9999, start),
                     LOG_LIMIT_BURST);
    assert_int_equal(say("peer_refused_us node=3", 1, start), 1);
    assert_int_equal(say("peer", 1, start), 1);
    assert_int_equal(say("node_dies what=disk", 1, start), 1);
    assert_int_equal(say("peer_refused node=4", 1, start), 0);
}

/* Breaks if lines are dropped when 1,024 groups start or hold elections several
 * times in a row. */
FIXTURE_TEST(what_every_group_says_is_written)
{
    assert_int_equal(say("group_leader group=1", 3 * 1025, start), 3 * 1025);
}

/* Breaks if a full event table crashes the program or resets existing
 * limits. */
FIXTURE_TEST(events_beyond_the_table_are_written)
{
    char line[80];

    for (unsigned i = 0; i < LINE_EVENTS_MAX; i++) {
        snprintf(line, sizeof line, "event_%u_with_a_very_long_name_indeed x=1",
                 i);
        assert_int_equal(say(line, 1, start), 1);
    }
    assert_int_equal(say("one_more", 9999, start), 9999);
    assert_int_equal(say("event_0_with_a_very_long_name_indeed", 9999, start),
                     LOG_LIMIT_BURST - 1);
}
