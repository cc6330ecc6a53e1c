/* test_pressure.c - the measure by which writes are throttled. */
#include "node/store/rocks/pressure.h"

#include "tests/unit/node/store/fixture.h"

static unsigned of(unsigned tables, uint64_t debt_gib, uint64_t file_gib)
{
    return pressure_of_backlog(&(struct compaction_backlog){
        tables, 36, debt_gib << 30, file_gib << 30});
}

/* Would break: bursts are slowed, or writes stall without warning. */
TEST(it_rises_in_small_steps_before_the_stall)
{
    assert_int_equal(of(16, 0, 1), 0);
    for (unsigned n = 16; n < 32; n++)
        assert_in_range(of(n + 1, 0, 1) - of(n, 0, 1), 1, PRESSURE_MAX / 10);
    assert_int_equal(of(32, 0, 1), PRESSURE_MAX);
    assert_int_equal(of(99, 0, 1), PRESSURE_MAX);
    assert_int_equal(pressure_of_memory(75, 100), 0);
    assert_in_range(pressure_of_memory(90, 100), 1,
                    pressure_of_memory(100, 100) - 1);
}

/* Would break: lower levels grow without bound while L0 looks fine. */
TEST(debt_counts_relative_to_the_store)
{
    assert_int_equal(of(0, 20, 100), 0);
    assert_in_range(of(0, 20, 10), 1, PRESSURE_MAX - 1);
    assert_int_equal(of(0, 256, 10000), PRESSURE_MAX);
}

static unsigned after(unsigned seconds, bool in_debt)
{
    unsigned p = pressure_smooth(0, PRESSURE_MAX, true);

    for (unsigned i = 0; i < 10 * seconds; i++)
        p = pressure_smooth(p, 0, in_debt);
    return p;
}

/* Breaks if throttling oscillates with each compaction, or persists after the
 * backlog is gone. */
TEST(it_falls_slowly_until_the_debt_is_gone)
{
    assert_int_equal(after(10, true), PRESSURE_MAX / 10 * 9);
    assert_int_equal(after(100, true), 0);
    assert_int_equal(after(5, false), 0);
}
