/* test_sst_writer.c - large values are stored separately and deleted with their
 * keys. */
#include "tests/unit/node/store/fixture.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/store/rocks/large_values.h"
#include "node/store/rocks/sst_writer.h"

enum { LARGE = 1 << 20 };

/* Writes a value generated from the seed `with`. It is incompressible, so it
 * shows in file sizes. */
static void put_sized(struct store *s, const char *key, char with, size_t size)
{
    struct write_set w = {0};

    fill_value((char[]){with, 0},
               write_set_put_reserve(&w, slice_str(key), size), size);
    assert_int_equal(store_apply(s, &w), STATUS_OK);
    write_set_release(&w);
}

static void patch(struct store *s, const char *key, const char *begin)
{
    struct write_set w = {0};

    write_set_patch(&w, slice_str(key), slice_str(begin));
    assert_int_equal(store_apply(s, &w), STATUS_OK);
    write_set_release(&w);
}

static void expect_sized(struct store *s, const char *key, const char *begin,
                         char with, size_t size)
{
    struct store_value v;
    size_t n = strlen(begin);
    uint8_t *want = xmalloc(size);

    fill_value((char[]){with, 0}, want, size);
    assert_int_equal(store_get(s, NULL, slice_str(key), STORE_ANY, &v),
                     STATUS_OK);
    assert_int_equal(v.bytes.size, size);
    assert_memory_equal(v.bytes.data, begin, n);
    for (size_t i = n; i < size; i++)
        if (v.bytes.data[i] != want[i])
            fail_msg("byte %zu of %s", i, key);
    free(want);
    store_value_release(&v);
}

/* Bytes of RocksDB's files between two keys. */
static uint64_t bytes_of(struct store *s, uint8_t from, uint8_t to)
{
    const char *begin = (const char *)&from, *end = (const char *)&to;
    size_t size = 1;
    uint64_t bytes = 0;
    char *err = NULL;

    rocksdb_approximate_sizes(s->db, 1, &begin, &size, &end, &size, &bytes,
                              &err);
    assert_null(err);
    return bytes;
}

static bool body_there(struct store *s, const char *key)
{
    struct buf k = {0};
    size_t size = 0;
    char *err = NULL, *value;

    large_values_key(&k, slice_str(key));
    value = rocksdb_get(s->db, s->env->read_any, (const char *)k.data, k.size,
                        &size, &err);
    assert_null(err);
    buf_release(&k);
    rocksdb_free(value);
    return value;
}

static void flush(struct fixture *f)
{
    assert_int_equal(store_flush_wait(f->store), STATUS_OK);
}

#define STORE_TEST(f) TEST_WITH(f, fixture_setup, fixture_teardown)

/* Breaks if reading a small record also reads a large neighbour. */
STORE_TEST(small_records_do_not_lie_beside_large_ones)
{
    struct fixture *f = *state;

    put(f->store, "d1", "small");
    put_sized(f->store, "d2", 'x', LARGE);
    put(f->store, "d3", "small");
    put_record(f->store, 1);
    flush(f);
    assert_true(bytes_of(f->store, 'd', 'z') < 10000);
    assert_true(bytes_of(f->store, LARGE_VALUES_KIND, LARGE_VALUES_KIND + 1) >
                1000);
    fixture_reopen(f);
    expect_sized(f->store, "d2", "", 'x', LARGE);
    expect(f->store, NULL, "d1", "small");
    expect(f->store, NULL, "d3", "small");
}

/* Breaks if overwritten or deleted values fill the disk. */
STORE_TEST(a_body_goes_with_its_value)
{
    struct fixture *f = *state;

    for (int i = 0; i < 4; i++) {
        char key[] = {'d', (char)('0' + i), 0};
        put_sized(f->store, key, 'x', LARGE);
    }
    flush(f);
    fixture_reopen(f); /* nothing is in memory */
    put(f->store, "d0", "small");
    del(f->store, "d1");
    del_range(f->store, "d2", "d3");
    patch(f->store, "d3", "begin");
    flush(f);
    assert_false(body_there(f->store, "d0"));
    assert_false(body_there(f->store, "d1"));
    assert_false(body_there(f->store, "d2"));
    assert_true(body_there(f->store, "d3"));
    put_sized(f->store, "d2", 'y', LARGE);
    put_sized(f->store, "d3", 'z', LARGE);
    flush(f);
    expect_sized(f->store, "d2", "", 'y', LARGE);
    expect_sized(f->store, "d3", "", 'z', LARGE);
    del_range(f->store, "d0", "d9"); /* the only change in this flush */
    flush(f);
    assert_false(body_there(f->store, "d2"));
    assert_false(body_there(f->store, "d3"));
    fixture_reopen(f);
    expect(f->store, NULL, "d3", NULL);
}

/* Breaks if a Bloom filter's false positive, about one key in a hundred, reads
 * a neighboring large value of up to 16 MiB. */
STORE_TEST(small_records_read_no_bodies)
{
    struct fixture *f = *state;
    struct store_env_stats stats;
    char key[32];

    for (int i = 0; i < 100; i++) {
        snprintf(key, sizeof key, "daaaak%02d50x", i);
        put_sized(f->store, key, 'x', 65536);
    }
    flush(f);
    fixture_reopen(f); /* nothing is in the cache */
    put_many(f->store, "daaaak", 10000);
    flush(f);
    store_env_stats(f->env, &stats);
    assert_true(stats.cache_bytes < 1 << 20);
}

/* Breaks if deleted large values keep their space because compactions cover
 * only the small records. */
STORE_TEST(space_comes_back_while_others_write)
{
    struct fixture *f = *state;
    struct store_stats stats;

    for (int i = 0; i < 4; i++) {
        char key[] = {'d', (char)('0' + i), 0};
        put_sized(f->store, key, 'x', LARGE);
    }
    put(f->store, "dsmall", "0");
    flush(f);
    for (int i = 0; i < 4; i++) {
        char key[] = {'d', (char)('0' + i), 0};
        del(f->store, key);
    }
    for (uint64_t i = 0;; i++) { /* hangs if the space is never freed */
        put(f->store, "dsmall", "1");
        put_record(f->store, i);
        flush(f);
        store_stats(f->store, &stats);
        if (stats.table_bytes < LARGE)
            break;
        usleep(10000);
    }
}

/* Breaks if changing a deadline rewrites the whole value, which a full disk
 * cannot afford. */
STORE_TEST(a_new_beginning_is_a_small_write)
{
    struct fixture *f = *state;
    struct store_stats after;

    put_sized(f->store, "d1", 'x', LARGE);
    patch(f->store, "d1", "0000");
    flush(f);
    expect_sized(f->store, "d1", "0000", 'x', LARGE);
    for (int i = 0; i < 10; i++) {
        char begin[] = {'n', 'e', 'w', (char)('0' + i), 0};
        patch(f->store, "d1", begin);
        expect_sized(f->store, "d1", begin, 'x', LARGE);
        store_stats(f->store, &after);
        assert_true(after.memtable_bytes < 10000);
        flush(f);
        expect_sized(f->store, "d1", begin, 'x', LARGE);
    }
    store_stats(f->store, &after);
    assert_true(after.table_bytes < LARGE + 50000);
    fixture_reopen(f);
    expect_sized(f->store, "d1", "new9", 'x', LARGE);
}

/* Returns the number of bytes that a flush would copy from existing SST
 * files. */
static size_t written_anew(struct store *s)
{
    struct table_view *v = table_view_take(store_table(s));
    struct sst_writer files;
    struct table_iter it;
    size_t bytes;

    sst_writer_begin(&files, s, v);
    table_iter_init(&it, v);
    for (table_iter_first(&it); table_iter_valid(&it); table_iter_next(&it)) {
        struct slice value = {0};
        enum table_answer answer = table_iter_value(&it, &value);
        sst_writer_add(&files, table_iter_key(&it), answer, value);
    }
    bytes = files.anew;
    sst_writer_complete(&files);
    assert_int_equal(sst_writer_end(&files), STATUS_OK);
    sst_writer_clean(s->dir);
    table_view_unref(v);
    return bytes;
}

/* A large value that an earlier release stored inline is still readable, and is
 * stored separately once it changes. */
STORE_TEST(a_large_record_in_one_piece_is_read_and_parted)
{
    struct fixture *f = *state;
    const struct store_env *env = f->store->env;
    rocksdb_sstfilewriter_t *w =
        rocksdb_sstfilewriter_create(env->files, env->base);
    char path[400], *err = NULL, *value = xmalloc(LARGE);
    const char *paths[1] = {path};

    snprintf(path, sizeof path, "%s/old.sst", f->root);
    fill_value("o", value, LARGE);
    rocksdb_sstfilewriter_open(w, path, &err);
    rocksdb_sstfilewriter_put(w, "d1", 2, value, LARGE, &err);
    rocksdb_sstfilewriter_put(w, "d2", 2, value, LARGE, &err);
    rocksdb_sstfilewriter_finish(w, &err);
    rocksdb_sstfilewriter_destroy(w);
    rocksdb_ingest_external_file(f->store->db, paths, 1, env->ingest, &err);
    assert_null(err);
    free(value);
    fixture_reopen(f);
    expect_sized(f->store, "d1", "", 'o', LARGE);
    patch(f->store, "d1", "beg");
    expect_sized(f->store, "d1", "beg", 'o', LARGE);
    /* Breaks if rewritten values are not counted, so that a flush keeps all of
     * them in memory. */
    assert_true(written_anew(f->store) >= LARGE);
    flush(f);
    expect_sized(f->store, "d1", "beg", 'o', LARGE);
    expect_sized(f->store, "d2", "", 'o', LARGE);
    assert_true(body_there(f->store, "d1"));
    assert_false(body_there(f->store, "d2"));
}
