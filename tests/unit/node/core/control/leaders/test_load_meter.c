/* test_load_meter.c - request rates over time. */
#include "node/core/control/leaders/load_meter.h"

#include "tests/unit/node/core/core_test.h"

static struct load_meter meter;
static uint64_t now_ms;

static struct group_load run(uint64_t term, unsigned seconds, unsigned rate,
                             size_t bytes)
{
    struct group_load load = {0};

    for (unsigned turn = 0; turn < 2 * seconds; turn++) {
        for (unsigned i = 0; i < rate / 2; i++)
            load_meter_count(&meter, bytes);
        now_ms += 500;
        load = load_meter_read(&meter, term, now_ms);
    }
    return load;
}

/* Would break: a group that has just moved looks idle, and moves again. */
TEST(a_new_leader_does_not_know_its_load)
{
    for (uint64_t term = 1; term <= 2; term++) {
        assert_false(run(term, 20, 100, 0).known);
        assert_true(run(term, 1, 100, 0).known);
    }
}

TEST(a_burst_raises_only_the_upper_end)
{
    struct group_load load;

    run(3, 30, 100, 0);
    load = run(3, 10, 1000, 0);
    assert_int_equal(load.low, 100);
    assert_int_equal(load.high, 1000);
    assert_int_equal(run(3, 23, 0, 0).high, 0);
}

TEST(a_large_request_counts_as_several)
{
    assert_int_equal(run(4, 30, 100, 1024).low, 500);
}

TEST(a_backup_hides_the_load)
{
    assert_true(run(5, 30, 100, 0).known);
    meter.pinned_until_ms = now_ms + 60000;
    assert_false(run(5, 59, 100, 0).known);
    assert_true(run(5, 1, 100, 0).known);
}
