/* test_rivals.c - telling a clone from a rollback. */
#include "tests/unit/test.h"

#include "client/agent/rivals.h"

enum { QUIET = RIVALS_IDLE_GAP_MS + RIVALS_SLACK_MS, LONG = 1000000000 };

static struct timeline_end ends[2];
static struct rivals r;

/* Timeline "1" ends at the time 100, and "2" starts at 200. */
static void survey(unsigned count, uint64_t watched_ms, uint64_t age_ms)
{
    ends[0] = (struct timeline_end){{"1"}, {{1, 1, 1}}, {9, 9, 100}, true};
    ends[1] = (struct timeline_end){{"2"}, {{5, 5, 200}}, {7, 7, 300}, true};
    r = (struct rivals){ends, count, {watched_ms}, 100 + age_ms, 1000};
}

static enum rivalry judge(const char *current)
{
    const char *rival;

    return rivals_judge(&r, current, &rival);
}

TEST(a_fork_waits_whatever_the_clock_says)
{
    survey(1, QUIET - 1, LONG);
    assert_int_equal(judge(NULL), RIVALRY_POSSIBLE);
    ends[0].own = false; /* a promotion */
    assert_int_equal(judge(NULL), RIVALRY_NONE);
    survey(1, QUIET, 0);
    assert_int_equal(judge(NULL), RIVALRY_NONE);
    r.interval_ms = 60000;
    assert_int_equal(judge(NULL), RIVALRY_POSSIBLE);
    r.now_ms += r.interval_ms + RIVALS_SLACK_MS;
    assert_int_equal(judge(NULL), RIVALRY_NONE);
}

TEST(a_waiting_clone_sits_out_an_outage)
{
    survey(1, RIVALS_OUTAGE_MS, LONG);
    ends[0].changes = 1;
    assert_int_equal(judge(NULL), RIVALRY_NONE);
    ends[0].changes = 2;
    assert_int_equal(judge(NULL), RIVALRY_CERTAIN);
    assert_int_equal(judge("1"), RIVALRY_NONE);
    r.now.ms += QUIET;
    assert_int_equal(judge(NULL), RIVALRY_NONE);
}

TEST(a_later_timeline_stays_a_rival)
{
    survey(2, LONG, LONG);
    assert_int_equal(judge("1"), RIVALRY_CERTAIN);
    assert_int_equal(judge("2"), RIVALRY_NONE);
}

TEST(pruning_spares_what_may_go_on)
{
    survey(2, QUIET, RIVALS_PRUNE_AFTER_MS - 1);
    assert_true(rivals_protect(&r, "1", LONG, false));
    assert_false(rivals_protect(&r, "1", LONG, true));
    r.now_ms++;
    assert_false(rivals_protect(&r, "1", 0, false));
    ends[0].changes = 2;
    assert_true(rivals_protect(&r, "1", LONG, true));
    assert_true(rivals_protect(&r, "unseen", LONG, true));
}

/* Would break: a dead clone's base expires the days that followed it. */
TEST(a_fork_replaces_nothing_that_came_after_it)
{
    survey(2, LONG, LONG);
    ends[0].last.time_ms = 900;
    assert_true(rivals_protect(&r, "1", 899, true));
    assert_false(rivals_protect(&r, "1", 900, true));
    ends[1].file.primary.generation = 1;
    assert_false(rivals_protect(&r, "1", 899, true));
}

TEST(the_original_is_the_one_that_did_not_pause)
{
    assert_true(rivals_is_original(1000, 0, 1000, 60000));
    assert_false(rivals_is_original(1000, 0, 60000, 1000));
    assert_false(rivals_is_original(1000, 0, 1000, 5000));
    assert_false(rivals_is_original(1000, 0, 30000, 60000));
}
