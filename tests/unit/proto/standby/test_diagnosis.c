/* test_diagnosis.c - when each alarm of a standby is raised, and why. */
#include <stdio.h>

#include "proto/standby/diagnosis.h"
#include "tests/unit/proto/standby/statuses.h"

static struct standby_status west;

static int setup(void **state UNUSED)
{
    west = following_status();
    return 0;
}

static void after(uint64_t ms, enum standby_condition condition,
                  const char *text)
{
    struct standby_diagnosis d;

    west.archive.now_ms += ms;
    d = standby_diagnose(&west);
    must_contain(d.text, text);
    assert_int_equal(d.condition, condition);
    assert_true(d.advice || condition == STANDBY_HEALTHY);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, NULL)

FIXTURE_TEST(a_late_standby_names_the_cause)
{
    after(32000, STANDBY_HEALTHY, "following");
    after(1, STANDBY_BEHIND, "nothing newer");
    west.state.advanced_ms = west.archive.now_ms;
    after(0, STANDBY_BEHIND, "catching up");
    west.archive.agent = 0;
    after(0, STANDBY_BEHIND, "no agent");
}

FIXTURE_TEST(a_clock_that_is_ahead_hides_no_lag)
{
    west.state.position.cut.time_ms += 3600000;
    after(40000, STANDBY_BEHIND, "nothing newer");
    assert_int_equal(standby_diagnose(&west).lag_ms, 40000);
}

FIXTURE_TEST(lasting_trouble_is_an_alarm_at_once)
{
    snprintf(west.state.text, sizeof west.state.text, "log/7");
    while (++west.state.trouble < STANDBY_TROUBLE_FORK)
        after(0, STANDBY_HEALTHY, ": log/7");
    west.archive.agent = 0;
    for (; west.state.trouble <= STANDBY_TROUBLE_LAST; west.state.trouble++)
        after(0, STANDBY_STOPPED, ": log/7");
}

FIXTURE_TEST(loading_may_take_any_time)
{
    west.loading = true;
    after(3600000, STANDBY_HEALTHY, "loading");
    west.archive.agent = 0;
    after(0, STANDBY_BEHIND, "no agent");
}

FIXTURE_TEST(an_unfinished_change_is_an_alarm)
{
    set_role(&west, CLUSTER_STANDBY);
    west.state.final_cut = cut(100);
    after(30000, STANDBY_HEALTHY, "handed over");
    after(1, STANDBY_NO_PRIMARY, "handed over");
    west.state.draining = true;
    after(0, STANDBY_NO_PRIMARY, "forced promotion");
    set_role(&west, CLUSTER_PROMOTING);
    west.state.deadline_ms = west.archive.now_ms + 60000;
    after(59000, STANDBY_HEALTHY, "fence");
    after(32000, STANDBY_NO_PRIMARY, "preparing");
    west.state.draining = false;
    set_role(&west, CLUSTER_DEPOSED);
    after(0, STANDBY_DEPOSED, "another cluster");
}
