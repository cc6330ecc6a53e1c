/* test_store_preload.c - a store with many cache misses is preloaded into
 * memory. */
#include "tests/unit/node/store/fixture.h"

#include <stdio.h>

#include "node/store/memory/row_cache.h"

enum { KEYS = 3000, MISSES = 1000, MIB = 1024 * 1024 };

static enum status get(struct store *s, unsigned i, enum store_tier tier)
{
    struct store_value v;
    char key[16];
    enum status status;

    snprintf(key, sizeof key, "d%04u", i);
    status = store_get(s, NULL, slice_str(key), tier, &v);
    store_value_release(&v);
    return status;
}

/* Flushes KEYS values of 1 KiB, then reads the last `misses` of them. */
static void fill_and_miss(struct store *s, unsigned misses)
{
    put_many(s, "d", KEYS);
    assert_int_equal(store_flush_wait(s), STATUS_OK);
    for (unsigned i = KEYS - misses; i < KEYS; i++)
        assert_int_equal(get(s, i, STORE_ANY), STATUS_OK);
}

/* Runs the preload to its end, and returns the number of pieces. */
static unsigned load(struct store *s)
{
    unsigned n = 0;

    for (; store_preload_begin(s); n++) {
        store_preload_read(s);
        store_preload_end(s);
        assert_true(n < 100);
    }
    return n;
}

#define STORE_TEST(f) TEST_WITH(f, fixture_setup, fixture_teardown)

STORE_TEST(enough_misses_bring_all_in_piece_by_piece)
{
    struct fixture *f = *state;

    fill_and_miss(f->store, MISSES - 1);
    assert_int_equal(load(f->store), 0);
    assert_int_equal(get(f->store, 0, STORE_ANY), STATUS_OK);
    assert_true(load(f->store) > 2);
    for (unsigned i = 0; i < KEYS; i++)
        assert_int_equal(get(f->store, i, STORE_OWN), STATUS_OK);
    assert_int_equal(load(f->store), 0);
}

/* Breaks if records that a worker preloads from the files hide newer writes. */
STORE_TEST(a_piece_does_not_bring_back_what_was_changed)
{
    struct store *s = ((struct fixture *)*state)->store;

    fill_and_miss(s, MISSES);
    put(s, "d0001", "before");
    assert_true(store_preload_begin(s));
    store_preload_read(s);
    put(s, "d0002", "meanwhile");
    del(s, "d0003");
    del_range(s, "d0004", "d0005");
    store_preload_end(s);
    assert_int_equal(get(s, 5, STORE_OWN), STATUS_OK);
    expect(s, NULL, "d0001", "before");
    expect(s, NULL, "d0002", "meanwhile");
    expect(s, NULL, "d0003", NULL);
    expect(s, NULL, "d0004", NULL);
}

/* Breaks if preloaded records hide a newer write that has already left the
 * memtable. */
STORE_TEST(a_piece_from_before_a_flush_is_dropped)
{
    struct store *s = ((struct fixture *)*state)->store;

    fill_and_miss(s, MISSES);
    assert_true(store_preload_begin(s));
    put(s, "d0001", "new");
    assert_int_equal(store_flush_wait(s), STATUS_OK);
    store_preload_read(s);
    store_preload_end(s);
    expect(s, NULL, "d0001", "new");
}

/* Breaks if the head that points to a large value is cached as the value. */
STORE_TEST(only_small_values_of_users_are_loaded)
{
    static char large[2 * ROW_BYTES_MAX];
    struct store *s = ((struct fixture *)*state)->store;
    struct store_value v;

    memset(large, 'x', sizeof large - 1);
    put(s, "d-large", large);
    put(s, "e", "v");
    fill_and_miss(s, MISSES);
    assert_true(load(s) > 0);
    assert_int_equal(store_get(s, NULL, slice_str("e"), STORE_OWN, &v),
                     STATUS_INCOMPLETE);
    expect(s, NULL, "d-large", large);
}

/* Breaks if preloaded rows evict rows that clients have read. */
TEST(loading_ends_where_the_room_does)
{
    struct store_env_options o = {.row_cache_bytes = 2 * (uint64_t)MIB};
    struct fixture f;

    fixture_init(&f, &o);
    fixture_open(&f);
    fill_and_miss(f.store, MISSES);
    assert_true(load(f.store) > 0);
    for (unsigned i = KEYS - MISSES; i < KEYS; i++)
        assert_int_equal(get(f.store, i, STORE_OWN), STATUS_OK);
    assert_int_equal(get(f.store, KEYS - MISSES - 1, STORE_OWN),
                     STATUS_INCOMPLETE);
    fixture_release(&f);
}

/* Simulates a snapshot replacing the store while a worker reads. */
STORE_TEST(a_piece_may_end_after_its_store_is_closed)
{
    struct fixture *f = *state;
    struct store *s = store_ref(f->store);

    fill_and_miss(s, MISSES);
    assert_true(store_preload_begin(s));
    store_close(f->store);
    f->store = NULL;
    store_preload_read(s);
    store_preload_end(s);
    store_unref(s);
    assert_int_equal(store_env_open_count(f->env), 0);
}
