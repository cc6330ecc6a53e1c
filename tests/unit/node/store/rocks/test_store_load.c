/* test_store_load.c - pressure and cache sizes follow the stores. */
#include "tests/unit/node/store/fixture.h"

#include <stdio.h>

#include "node/store/rocks/pressure.h"
#include "node/store/store_private.h"

#define MIB (UINT64_C(1) << 20)

static struct fixture f;

static unsigned run(unsigned ticks)
{
    unsigned pressure = 0;

    while (ticks--) {
        store_tidy(f.store);
        pressure = store_env_tick(f.env);
    }
    return pressure;
}

/* Breaks if a backlog causes no throttling, or a hung disk throttles its groups
 * forever. */
TEST(a_backlog_is_pressure_while_compactions_move)
{
    fixture_init(&f, &(struct store_env_options){.no_compaction = true,
                                                 .stall_tables = 9});
    fixture_open(&f);
    f.env->load.compacted_ms = store_now_ms() + 3600000;
    assert_int_equal(run(1), 0);
    while (store_tables_l0(f.store) < 6) {
        put(f.store, "k", "v");
        assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    }
    assert_int_equal(run(1), PRESSURE_MAX / 2);
    f.env->load.compacted_ms = 0;
    assert_int_equal(run(50), 0);
    assert_true(f.env->load.file_bytes > 0);
    store_close(f.store);
    f.store = NULL;
    assert_int_equal(f.env->load.file_bytes, 0);
    fixture_release(&f);
}

static void fill_row_cache(unsigned keys)
{
    put_many(f.store, "d", keys);
    for (unsigned i = 0; i < keys; i++) {
        struct store_value v;
        char key[16];
        (void)snprintf(key, sizeof key, "d%04u", i);
        assert_int_equal(
            store_get(f.store, NULL, slice_str(key), STORE_ANY, &v), STATUS_OK);
        store_value_release(&v);
    }
}

static uint64_t blocks_with(uint64_t file_mib)
{
    uint64_t blocks = 0;

    f.env->load.file_bytes = file_mib * MIB;
    for (unsigned i = 0; i < 50; i++) {
        (void)run(1);
        blocks = rocksdb_cache_get_capacity(f.env->cache);
        assert_true(blocks + f.env->rows.bytes <= 8 * MIB);
    }
    /* The row cache shrinks by whole segments, so up to one segment of the 8
     * MiB may be unassigned. */
    assert_in_range(blocks + f.env->rows.bytes_max, 8 * MIB - ROW_SEGMENT_BYTES,
                    8 * MIB);
    return (blocks + ROW_SEGMENT_BYTES) / MIB;
}

/* Would break: indexes do not fit, or the caches exceed their budget. */
TEST(the_block_cache_follows_the_data)
{
    for (int grows = 0; grows < 2; grows++) {
        fixture_init(&f, &(struct store_env_options){.cache_bytes = 2 * MIB,
                                                     .row_cache_bytes = 6 * MIB,
                                                     .cache_grows = grows});
        fixture_open(&f);
        fill_row_cache(7000);
        assert_int_equal(blocks_with(16), 2);
        assert_int_equal(blocks_with(64), grows ? 4 : 2);
        assert_int_equal(blocks_with(9999), grows ? 6 : 2);
        assert_int_equal(blocks_with(0), 2);
        fixture_release(&f);
    }
}

/* Would break: beside a small, busy queue, memory grows for hours with the
 * blocks of deleted tables. */
TEST(a_small_store_does_not_fill_a_large_cache)
{
    static const uint64_t files[] = {1, 100, 9000}, cache[] = {256, 400, 1024};

    fixture_init(&f, &(struct store_env_options){.cache_bytes = 1024 * MIB,
                                                 .cache_grows = true});
    fixture_open(&f);
    for (unsigned i = 0; i < ARRAY_LEN(files); i++) {
        f.env->load.file_bytes = files[i] * MIB;
        for (unsigned tick = 0; tick < 200; tick++)
            store_env_tick(f.env);
        assert_int_equal(rocksdb_cache_get_capacity(f.env->cache),
                         cache[i] * MIB);
    }
    fixture_release(&f);
}

/* Would break: the evictors' tables come on top of memory-mib. */
TEST(lent_memory_leaves_the_row_caches)
{
    uint64_t borrowed = 0;

    fixture_init(&f, &(struct store_env_options){.row_cache_bytes = 6 * MIB});
    fixture_open(&f);
    fill_row_cache(7000);
    store_env_lend(f.env, &borrowed, 3 * MIB);
    store_env_tick(f.env);
    assert_int_equal(f.env->rows.bytes_max + f.env->filter_bytes, 3 * MIB);
    assert_true(f.env->rows.wanted);
    store_env_lend(f.env, &borrowed, 0);
    store_env_tick(f.env);
    assert_int_equal(f.env->rows.bytes_max + f.env->filter_bytes, 6 * MIB);
    fixture_release(&f);
}

static uint64_t cached_with(uint64_t file_mib)
{
    f.env->load.file_bytes = file_mib * MIB;
    for (unsigned tick = 0; tick < 10; tick++)
        store_env_tick(f.env);
    assert_int_equal(rocksdb_cache_get_capacity(f.env->cache), 64 * MIB);
    return rocksdb_cache_get_usage(f.env->cache);
}

/* Breaks if an emptied node keeps dead blocks, or a quiet one loses any. */
TEST(blocks_are_evicted_only_when_the_files_shrink)
{
    uint64_t warm;

    fixture_init(&f, &(struct store_env_options){.row_cache_bytes = 1});
    fixture_open(&f);
    for (unsigned pass = 0; pass < 2; pass++) {
        for (unsigned i = 0; i < 200; i++) {
            static char value[100000];
            struct store_value v;
            char key[16];
            (void)snprintf(key, sizeof key, "d%04u", i);
            memset(value, 'v', sizeof value - 1);
            if (!pass)
                put(f.store, key, value);
            assert_int_equal(
                store_get(f.store, NULL, slice_str(key), STORE_ANY, &v),
                STATUS_OK);
            store_value_release(&v);
        }
        assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    }
    warm = cached_with(3);
    assert_true(warm > 18 * MIB);
    assert_int_equal(cached_with(2), warm);
    assert_true(cached_with(0) <= 4 * MIB);
    fixture_release(&f);
}
