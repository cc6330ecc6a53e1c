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

static void a_late_standby_names_the_cause(void **state UNUSED)
{
    after(32000, STANDBY_HEALTHY, "following");
    after(1, STANDBY_BEHIND, "nothing newer");
    west.state.advanced_ms = west.archive.now_ms;
    after(0, STANDBY_BEHIND, "catching up");
    west.archive.agent = 0;
    after(0, STANDBY_BEHIND, "no agent");
}

static void a_clock_that_is_ahead_hides_no_lag(void **state UNUSED)
{
    west.state.position.cut.time_ms += 3600000;
    after(40000, STANDBY_BEHIND, "nothing newer");
    assert_int_equal(standby_diagnose(&west).lag_ms, 40000);
}

static void lasting_trouble_is_an_alarm_at_once(void **state UNUSED)
{
    snprintf(west.state.text, sizeof west.state.text, "log/7");
    while (++west.state.trouble < STANDBY_TROUBLE_FORK)
        after(0, STANDBY_HEALTHY, ": log/7");
    west.archive.agent = 0;
    for (; west.state.trouble <= STANDBY_TROUBLE_LAST; west.state.trouble++)
        after(0, STANDBY_STOPPED, ": log/7");
}

static void loading_may_take_any_time(void **state UNUSED)
{
    west.loading = true;
    after(3600000, STANDBY_HEALTHY, "loading");
    west.archive.agent = 0;
    after(0, STANDBY_BEHIND, "no agent");
}

static void an_unfinished_change_is_an_alarm(void **state UNUSED)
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

#define TEST(f) cmocka_unit_test_setup(f, setup)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_late_standby_names_the_cause),
        TEST(a_clock_that_is_ahead_hides_no_lag),
        TEST(lasting_trouble_is_an_alarm_at_once),
        TEST(loading_may_take_any_time),
        TEST(an_unfinished_change_is_an_alarm),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
