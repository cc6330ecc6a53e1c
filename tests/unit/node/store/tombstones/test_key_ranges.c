/* test_key_ranges.c - merging ranges, and the bound on their number. */
#include "tests/unit/node/store/fixture.h"

#include "node/store/tombstones/key_ranges.h"

TEST(ranges_that_touch_are_merged)
{
    struct key_ranges set = {0};

    assert_true(key_ranges_add(&set, slice_str("a"), slice_str("c"), 1));
    assert_true(key_ranges_add(&set, slice_str("e"), slice_str("g"), 2));
    assert_int_equal(set.n, 2);
    assert_true(key_ranges_add(&set, slice_str("c"), slice_str("f"), 4));
    assert_int_equal(set.n, 1);
    assert_int_equal(set.v[0].weight, 7);
    assert_int_equal(set.v[0].low.data[0], 'a');
    assert_int_equal(set.v[0].high.data[0], 'g');
    key_ranges_release(&set);
}

TEST(a_full_set_drops_its_lightest_range)
{
    struct key_ranges set = {0};

    for (unsigned i = 0; i <= KEY_RANGES_MAX; i++) {
        const uint8_t byte = (uint8_t)i;
        struct slice key = slice_of(&byte, 1);
        assert_int_equal(key_ranges_add(&set, key, key, i == 7 ? 1 : 2),
                         i < KEY_RANGES_MAX);
    }
    assert_int_equal(set.n, KEY_RANGES_MAX);
    for (unsigned i = 0; i < set.n; i++)
        assert_int_equal(set.v[i].weight, 2);
    key_ranges_release(&set);
}
