/* test_store_partitions.c - tables with partitioned indexes and filters. */
#include "tests/unit/node/store/fixture.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/store/store_files.h"
#include "node/store/store_iter.h"
#include "node/store/store_private.h"
#include "node/store/store_scrub.h"

enum { KEYS = 40000, STEP = 97, CACHE_BYTES = 1 << 20 };

static struct fixture f;
static rocksdb_perfcontext_t *counts;

static const char *key_of(unsigned i)
{
    static char key[16];

    (void)snprintf(key, sizeof key, "d%06u", i);
    return key;
}

static void write_table(void)
{
    char value[128];

    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(value, sizeof value, "%0100u", i);
        put(f.store, key_of(i), value);
    }
    put_record(f.store, 1);
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
}

static int setup(void **state UNUSED)
{
    fixture_init(&f, &(struct store_env_options){.no_compaction = true});
    fixture_open(&f);
    write_table();
    counts = rocksdb_perfcontext_create();
    return 0;
}

static int teardown(void **state UNUSED)
{
    rocksdb_perfcontext_destroy(counts);
    fixture_release(&f);
    return 0;
}

static void empty_cache(void)
{
    rocksdb_cache_set_capacity(f.env->cache, 0);
    rocksdb_cache_set_capacity(f.env->cache, CACHE_BYTES);
    rocksdb_perfcontext_reset(counts);
}

static uint64_t bytes_read(void)
{
    return rocksdb_perfcontext_metric(counts, rocksdb_block_read_byte);
}

static enum status get(struct store_view *v, unsigned i, enum store_tier tier)
{
    struct store_value value;
    enum status st = store_get(f.store, v, slice_str(key_of(i)), tier, &value);

    store_value_release(&value);
    return st;
}

/* Scans the store and returns the status. A successful scan must see all
 * keys. */
static enum status scan(struct store_view *v, enum store_tier tier, bool back)
{
    struct store_iter *it = store_iter_new(
        v, &(struct store_iter_options){
               .lower = slice_str("d"), .upper = slice_str("e"), .tier = tier});
    unsigned n = 0;
    enum status st;

    (back ? store_iter_last : store_iter_first)(it);
    for (; store_iter_valid(it); n++)
        (back ? store_iter_prev : store_iter_next)(it);
    st = store_iter_status(it);
    store_iter_free(it);
    assert_true(st != STATUS_OK || n == KEYS);
    return st;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: each miss reads the table's whole index and filter. */
FIXTURE_TEST(a_cold_get_reads_a_few_small_blocks)
{
    for (unsigned i = 0; i < KEYS; i += STEP) {
        empty_cache();
        assert_int_equal(get(NULL, i, STORE_ANY), STATUS_OK);
        assert_in_range(bytes_read(), 1, 16 << 10);
    }
}

/* Would break: an event loop waits for the disk, or a key seems absent. */
FIXTURE_TEST(a_cache_only_read_loads_no_partition)
{
    struct store_view *v = store_view_take(f.store);
    size_t cached;

    empty_cache();
    cached = rocksdb_cache_get_usage(f.env->cache);
    for (unsigned i = 0; i < KEYS; i += STEP) {
        assert_int_equal(get(NULL, i, STORE_CACHE_ONLY), STATUS_INCOMPLETE);
        assert_int_equal(get(v, i, STORE_CACHE_ONLY), STATUS_INCOMPLETE);
    }
    assert_int_equal(scan(v, STORE_CACHE_ONLY, false), STATUS_INCOMPLETE);
    assert_int_equal(scan(v, STORE_CACHE_ONLY, true), STATUS_INCOMPLETE);
    assert_int_equal(rocksdb_cache_get_usage(f.env->cache), cached);
    assert_int_equal(get(v, 7, STORE_ANY), STATUS_OK);
    assert_int_equal(get(v, 7, STORE_CACHE_ONLY), STATUS_OK);
    store_view_unref(v);
}

static uint64_t table_property(const char *name)
{
    char *all = rocksdb_property_value(f.store->db,
                                       "rocksdb.aggregated-table-properties");
    uint64_t n = strtoull(strchr(strstr(all, name), '=') + 1, NULL, 10);

    rocksdb_free(all);
    return n;
}

static enum status scrub(const char *dir)
{
    struct store_scrub *s = store_scrub_new(f.env, dir);
    enum status st = store_scrub_step(s, SIZE_MAX);

    store_scrub_free(s);
    return st;
}

/* Read present keys in every way. Returns whether damage was reported. */
static bool reads_report_damage(void)
{
    struct store_view *v = store_view_take(f.store);
    bool damaged = false;

    empty_cache();
    for (unsigned i = 0; i < KEYS; i += STEP) {
        struct slice key = slice_str(key_of(i));
        struct store_value value;
        enum status st = get(v, i, STORE_ANY), batched;

        assert_true(st == STATUS_OK || st == STATUS_CORRUPT);
        assert_int_equal(
            store_multi_get(f.store, v, &key, 1, STORE_ANY, &value, &batched),
            st);
        assert_int_equal(batched, st);
        store_value_release(&value);
        damaged |= st == STATUS_CORRUPT;
    }
    for (int back = 0; back < 2; back++)
        assert_int_equal(scan(v, STORE_ANY, back),
                         damaged ? STATUS_CORRUPT : STATUS_OK);
    store_view_unref(v);
    return damaged;
}

/* Would break: keys vanish, or a snapshot spreads a table that cannot be
 * opened. A table has its data first, then its filter, then its index. */
FIXTURE_TEST(a_damaged_partition_is_noticed)
{
    const uint64_t filter = table_property("data block size");
    const uint64_t index = filter + table_property("filter block size");
    const uint64_t places[] = {filter + 100, index - 2000, index + 2000,
                               index + 10000};
    const rocksdb_livefiles_t *files = rocksdb_livefiles(f.store->db);
    char dir[320], path[400];

    (void)snprintf(dir, sizeof dir, "%s/checkpoint", f.root);
    (void)snprintf(path, sizeof path, "%s/%s", dir,
                   rocksdb_livefiles_name(files, 0));
    rocksdb_livefiles_destroy(files);
    assert_int_equal(store_checkpoint(f.store, dir, NULL, 0), STATUS_OK);
    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        /* The checkpoint's file is a hard link, so the store is damaged too. */
        flip_bit(path, (off_t)places[i]);
        assert_int_equal(scrub(dir), STATUS_CORRUPT);
        assert_int_equal(reads_report_damage(), places[i] > index);
        flip_bit(path, (off_t)places[i]);
    }
    assert_int_equal(scrub(dir), STATUS_OK);
}
