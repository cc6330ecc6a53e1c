/* test_dead_runs.c - which views may skip a run of tombstones, and which runs
 * are kept. */
#include "tests/unit/node/store/fixture.h"

#include "node/store/tombstones/dead_runs.h"

static uint64_t next(struct dead_runs *d, uint64_t view, const char *key,
                     bool back)
{
    struct key_range r = {0};
    uint64_t length;

    dead_runs_next(d, view, slice_str(key), back, &r);
    length = r.weight;
    key_range_release(&r);
    return length;
}

/* Would break: a backup skips a run of tombstones that a later view found, and
 * so omits keys that were deleted after it began. */
TEST(a_run_holds_only_from_its_view_on)
{
    struct dead_runs *d = dead_runs_new();

    dead_runs_add(d, 5, slice_str("b"), slice_str("d"), 100);
    dead_runs_add(d, 7, slice_str("b"), slice_str("f"), 200);
    assert_int_equal(next(d, 4, "a", false), 0);
    assert_int_equal(next(d, 6, "a", false), 100);
    assert_int_equal(next(d, 6, "d", false), 0);
    assert_int_equal(next(d, 7, "d", false), 200);
    assert_int_equal(next(d, 7, "z", true), 200);
    assert_int_equal(next(d, 7, "b", true), 0);
    dead_runs_free(d);
}

TEST(neither_short_nor_growing_runs_evict_a_long_one)
{
    struct dead_runs *d = dead_runs_new();

    dead_runs_add(d, 1, slice_str("a"), slice_str("b"), 100);
    for (unsigned i = 1; i < 3 * DEAD_RUNS_MAX; i++) {
        const uint8_t queue[] = {'q', (uint8_t)i}, s[] = {'s', (uint8_t)i, 1};
        dead_runs_add(d, i, slice_str("q"), slice_of(queue, 2), 1000 + i);
        dead_runs_add(d, i, slice_of(s, 2), slice_of(s, 3), 50);
    }
    assert_int_equal(next(d, 1000, "a", false), 100);
    dead_runs_free(d);
}
