/* test_slot_sizes.c - a store finds its large slots. */
#include "tests/unit/node/store/fixture.h"

#include <stdio.h>

#include "node/store/slot_sizes.h"
#include "proto/base/rng.h"
#include "proto/slot.h"

enum { EACH_BYTES = 2600000 };

/* Writes a value that does not compress. */
static void put_random(struct write_set *w, struct slice key, size_t size)
{
    static struct rng rng = {1};
    uint8_t *at = write_set_put_reserve(w, key, size);

    for (size_t i = 0; i < size; i += 8)
        put_u64(at + i, rng_next(&rng));
    memset(at, 0, LAYOUT_VALUE_HEADER_BYTES);
    at[0] = LAYOUT_VALUE_FORMAT;
}

static void put_keys(struct write_set *w, uint32_t keyspace, const char *prefix,
                     size_t size)
{
    for (unsigned i = 0; i < EACH_BYTES / size; i++) {
        uint8_t key[64];
        char name[32];

        snprintf(name, sizeof name, "%s%u", prefix, i);
        put_random(
            w, slice_of(key, layout_data_key(key, keyspace, slice_str(name))),
            size);
    }
}

static struct large_slots measure(struct store *s)
{
    struct store_view *view = store_view_take(s);
    struct large_slots large;
    struct store_stats stats;

    store_stats(s, &stats);
    assert_int_equal(slot_sizes_measure(view, stats.table_bytes, &large),
                     STATUS_OK);
    store_view_unref(view);
    return large;
}

static unsigned mib_of(const struct large_slots *large, uint16_t slot)
{
    for (unsigned i = 0; i < large->n; i++)
        if (large->v[i].slot == slot)
            return large->v[i].mib;
    return 0;
}

/* Breaks if a database, a hash tag or a collection is missed, or if ordinary
 * keys count as a large slot. */
TEST_WITH(each_kind_is_found, fixture_setup, fixture_teardown)
{
    const uint32_t database = KEYSPACE_TOGETHER | 64;
    struct fixture *f = *state;
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    struct write_set w = {0};
    struct large_slots large;

    assert_int_equal(measure(f->store).n, 0);
    put_keys(&w, 0, "user:", 1000);
    put_keys(&w, 0, "user:5{tag}", 1000);
    put_keys(&w, 0, "photo:", 20000);
    put_keys(&w, database, "", 20000);
    write_set_put(&w, layout_owner_key(key, 0, 6), slice_of("\0small", 6));
    write_set_put(&w, layout_owner_key(key, 0, 7), slice_of("\0list", 5));
    for (uint32_t page = 0; page < EACH_BYTES / 4000; page++)
        put_random(&w, layout_page_key(key, 0, 7, page), 4000);
    assert_int_equal(store_apply(f->store, &w), STATUS_OK);
    write_set_release(&w);
    put_record(f->store, 1);
    assert_int_equal(store_flush_wait(f->store), STATUS_OK);
    large = measure(f->store);
    assert_int_equal(large.n, 3);
    assert_int_equal(mib_of(&large, slot_of(slice_str("tag"))), 2);
    assert_int_equal(mib_of(&large, slot_of(slice_str("list"))), 2);
    assert_int_equal(mib_of(&large, slot_in(database, slice_str(""))), 2);
}
