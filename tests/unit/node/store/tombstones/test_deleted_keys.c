/* test_deleted_keys.c - what is compacted in a store of a billion keys. */
#include "tests/unit/node/store/fixture.h"

#include "node/store/tombstones/deleted_keys.h"

enum { KEYS = 1000000000, RECORD_BYTES = 100 };

static uint64_t size(void *arg UNUSED, struct slice first, struct slice last)
{
    return (get_be64(last.data) - get_be64(first.data)) * RECORD_BYTES;
}

static void count(void *keys, struct slice first, struct slice last)
{
    *(uint64_t *)keys += size(NULL, first, last) / RECORD_BYTES;
}

static void add(struct deleted_keys *d, uint64_t first, uint64_t last)
{
    uint8_t a[8], b[8];

    put_be64(a, first);
    put_be64(b, last);
    deleted_keys_add(d, slice_of(a, 8), slice_of(b, 8), 1);
}

/* Adds a stray delete at each end of the store, and returns the number of keys
 * compacted. Releases `d`. */
static uint64_t keys_compacted(struct deleted_keys *d, uint64_t whole_bytes)
{
    uint64_t keys = 0;
    const struct compaction_plan p = {
        .whole_bytes = whole_bytes, .key_bytes = 16384, .least_bytes = 1 << 20,
        .size = size, .compact = count, .arg = &keys};
    bool all;

    add(d, 0, 0);
    add(d, KEYS, KEYS);
    all = deleted_keys_compact(d, &p);
    assert_int_equal(all, keys == KEYS);
    deleted_keys_release(d);
    return keys;
}

/* Would break: two deletes rewrite a terabyte. */
TEST(only_dense_ranges_are_compacted)
{
    struct deleted_keys d = {0};

    assert_int_equal(keys_compacted(&d, 0), 0);
    for (uint64_t i = 0; i < 100000; i++)
        add(&d, KEYS / 2 + i, KEYS / 2 + i);
    assert_in_range(keys_compacted(&d, 0), 98000, 100000);
    add(&d, 100000, 200000);
    add(&d, KEYS / 2, KEYS / 2 + 100000);
    assert_int_equal(keys_compacted(&d, 0), 200000);
    assert_int_equal(keys_compacted(&d, UINT64_MAX), KEYS);
}

/* Breaks if deleting many collections rewrites the whole store. */
TEST(many_ranges_do_not_extend_to_the_whole_store)
{
    struct deleted_keys d = {0};

    for (uint64_t i = 0; i < 1000; i++)
        add(&d, KEYS / 2 + i * 20000, KEYS / 2 + i * 20000 + 19000);
    assert_in_range(keys_compacted(&d, 0), 19000000, 20000000);
    for (uint64_t i = 0; i < 1000; i++)
        add(&d, KEYS / 1000 * i, KEYS / 1000 * i + 100);
    assert_int_equal(keys_compacted(&d, 0), 0);
}
