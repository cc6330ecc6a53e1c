/* test_hashed_keys.c - the set of a slow round's keys. */
#include "node/core/txn/hashed_keys.h"

#include "tests/unit/test.h"

static bool has(const struct hashed_keys *f, uint32_t key)
{
    return hashed_keys_has(f, slice_of(&key, sizeof key));
}

static void add_up_to(struct hashed_keys *f, uint32_t end)
{
    for (uint32_t key = 0; key < end; key++)
        hashed_keys_add(f, slice_of(&key, sizeof key));
}

TEST(it_has_all_added_keys_and_few_others)
{
    enum { KEYS = 200000 };
    struct hashed_keys f = {.seed = 1};
    unsigned others = 0;

    assert_false(has(&f, 0));
    add_up_to(&f, KEYS);
    add_up_to(&f, KEYS);
    assert_in_range(f.size * sizeof *f.hashes, 8 * f.n, 16 * KEYS);
    for (uint32_t key = 0; key < KEYS; key++) {
        assert_true(has(&f, key));
        others += has(&f, KEYS + key);
    }
    assert_in_range(others, 0, 20);
    hashed_keys_release(&f);
}

TEST(a_full_filter_stops_growing_and_has_every_key)
{
    struct hashed_keys f = {0};

    add_up_to(&f, HASHED_KEYS_MAX + 1000);
    assert_int_equal(f.size, 2 * HASHED_KEYS_MAX);
    assert_true(has(&f, UINT32_MAX));
    hashed_keys_release(&f);
}
