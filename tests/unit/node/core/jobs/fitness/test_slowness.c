/* test_slowness.c - when latency samples mark a node as slow, and for how
 * long. */
#include "node/core/jobs/fitness/slowness.h"

#include "tests/unit/node/core/core_test.h"

static struct slowness w;
static instant now;

/* Returns true if the node counts as slow after `seconds` with these sync times
 * (in microseconds). */
static bool run(unsigned seconds, uint32_t own, uint32_t a, uint32_t b)
{
    const struct slow_figures mine = {.us[SLOW_SYNCS] = own};
    const struct slow_figures peers[] = {{.us[SLOW_SYNCS] = a},
                                         {.us[SLOW_SYNCS] = b}};

    while (seconds--) {
        now.ms += 1000;
        slowness_add(&w, &mine, &mine);
        slowness_judge(&w, now, peers, 2);
    }
    return !instant_reached(now, w.until);
}

TEST(only_a_large_and_lasting_difference_counts)
{
    w = (struct slowness){0};
    assert_false(run(20, 30000, 10000, 10000));
    assert_false(run(20, 30000, 100, 30000));
    assert_false(run(8, 4000, 30000, 30000));
    assert_false(run(20, 4000, 50, 50));
    assert_false(run(4, 10000, 1000, 1000));
    assert_true(run(1, 10000, 1000, 1000));
    assert_int_equal(w.cause, SLOW_SYNCS);
}

static unsigned seconds_until_return(void)
{
    unsigned seconds = 0;

    assert_true(run(20, 50000, 1000, 1000));
    run(2, 1000, 1000, 1000); /* lets the slow samples age out */
    while (run(1, 1000, 1000, 1000))
        seconds++;
    return seconds;
}

TEST(the_delay_doubles_and_is_forgotten)
{
    static const unsigned delays[] = {10, 20, 40, 80, 160, 320, 600, 600};

    w = (struct slowness){0};
    for (unsigned i = 0; i < ARRAY_LEN(delays); i++)
        assert_int_equal(seconds_until_return(), delays[i]);
    now.ms += SLOWNESS_FORGET_MS;
    assert_int_equal(seconds_until_return(), 10);
}
