/* test_checked_iter.c - an iterator that cannot read everything reports an
 * error, instead of ending early or skipping keys. */
#include "tests/unit/node/store/fixture.h"

#include <rocksdb/c.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/store/store_iter.h"
#include "node/store/store_private.h"
#include "proto/base/rng.h"

enum {
    TABLES = 16, /* more than the store keeps open */
    KEYS_EACH = 30,
    KEYS = TABLES * KEYS_EACH,
    VALUE_BYTES = 400,
    KEY_SIZE = 16,
    LAYERS = 3,
    STRIDE = 1500, /* bytes between flipped bits; hits every 4 KiB block */
};

static struct fixture f;
static char paths[2 * TABLES][400];
static unsigned n_paths;
static enum store_tier tier = STORE_ANY;

static struct slice key_of(unsigned i, char room[KEY_SIZE])
{
    (void)snprintf(room, KEY_SIZE, "d%04u", i); /* 'd' is LAYOUT_DATA */
    return slice_str(room);
}

/* What a layer of SST files holds for a key. Later layers override earlier
 * ones. */
enum layer_entry { NOTHING, PUT, DELETED, IN_RANGE };

static enum layer_entry layer_entries[LAYERS][KEYS];

static void add_key(rocksdb_sstfilewriter_t *w, unsigned layer, unsigned i,
                    char **error)
{
    const char value[VALUE_BYTES] = {(char)layer};
    char key[KEY_SIZE], end[KEY_SIZE];
    size_t size = key_of(i, key).size;

    key_of(i + 1, end);
    if (layer_entries[layer][i] == PUT)
        rocksdb_sstfilewriter_put(w, key, size, value, sizeof value, error);
    else if (layer_entries[layer][i] == DELETED)
        rocksdb_sstfilewriter_delete(w, key, size, error);
    else if (layer_entries[layer][i] == IN_RANGE)
        rocksdb_sstfilewriter_delete_range(w, key, size, end, size, error);
}

static void add_table(rocksdb_t *db, const rocksdb_options_t *o, unsigned layer,
                      unsigned first, unsigned n)
{
    rocksdb_envoptions_t *env = rocksdb_envoptions_create();
    rocksdb_sstfilewriter_t *w = rocksdb_sstfilewriter_create(env, o);
    rocksdb_ingestexternalfileoptions_t *in =
        rocksdb_ingestexternalfileoptions_create();
    char path[400], *error = NULL;

    (void)snprintf(path, sizeof path, "%s/table", f.root);
    rocksdb_sstfilewriter_open(w, path, &error);
    for (unsigned i = first; i < first + n; i++)
        add_key(w, layer, i, &error);
    rocksdb_sstfilewriter_finish(w, &error);
    rocksdb_ingest_external_file(db, &(const char *){path}, 1, in, &error);
    assert_null(error);
    rocksdb_ingestexternalfileoptions_destroy(in);
    rocksdb_sstfilewriter_destroy(w);
    rocksdb_envoptions_destroy(env);
}

/* Creates a store with several tables per level, like a store of several
 * GiB. */
static void make(unsigned layers)
{
    rocksdb_options_t *o = rocksdb_options_create();
    const rocksdb_livefiles_t *files;
    char *error = NULL;
    rocksdb_t *db;

    fixture_init(&f, &(struct store_env_options){.no_compaction = true});
    rocksdb_options_set_create_if_missing(o, 1);
    rocksdb_options_set_disable_auto_compactions(o, 1);
    rocksdb_options_set_level_compaction_dynamic_level_bytes(o, 0);
    rocksdb_options_set_compression(o, rocksdb_no_compression);
    db = rocksdb_open(o, f.dir, &error);
    assert_null(error);
    for (unsigned layer = 0; layer < layers; layer++) {
        const unsigned each = KEYS_EACH << 2 * layer;
        for (unsigned first = 0; first < KEYS; first += each)
            add_table(db, o, layer, first, each);
    }
    files = rocksdb_livefiles(db);
    n_paths = (unsigned)rocksdb_livefiles_count(files);
    for (int n = 0; n < (int)n_paths; n++) {
        assert_true(rocksdb_livefiles_level(files, n) > 0);
        (void)snprintf(paths[n], sizeof paths[n], "%s%s", f.dir,
                       rocksdb_livefiles_name(files, n));
    }
    rocksdb_livefiles_destroy(files);
    rocksdb_close(db);
    rocksdb_options_destroy(o);
}

static int one_layer(void **state UNUSED)
{
    for (unsigned i = 0; i < KEYS; i++)
        layer_entries[0][i] = PUT;
    make(1);
    assert_int_equal(n_paths, TABLES);
    return 0;
}

static int teardown(void **state UNUSED)
{
    tier = STORE_ANY;
    fixture_release(&f);
    return 0;
}

static struct store_iter *iter(const char *lower, const char *upper)
{
    struct store_view *v = store_view_take(f.store);
    struct store_iter *it = store_iter_new(
        v, &(struct store_iter_options){.lower = slice_str(lower),
                                        .upper = slice_str(upper),
                                        .tier = tier, .keep_cache = true});

    store_view_unref(v);
    return it;
}

/* Iterates over all keys, checks their order, and returns their number. */
static unsigned walk(struct store_iter *it, bool back)
{
    char room[KEY_SIZE];
    unsigned n = 0;

    for ((back ? store_iter_last : store_iter_first)(it); store_iter_valid(it);
         (back ? store_iter_prev : store_iter_next)(it), n++)
        assert_true(slice_equal(store_iter_key(it),
                                key_of(back ? KEYS - 1 - n : n, room)));
    return n;
}

static void must_end(bool back, enum status status)
{
    struct store_iter *it = iter("", "");
    unsigned n = walk(it, back);

    assert_int_equal(store_iter_status(it), status);
    assert_int_equal(n == KEYS, status == STATUS_OK);
    store_iter_free(it);
}

/* Returns the layer that holds the key's value, or -1 if the key is absent. */
static int layer_of(unsigned i)
{
    int layer = LAYERS - 1;

    while (layer >= 0 && layer_entries[layer][i] == NOTHING)
        layer--;
    return layer >= 0 && layer_entries[layer][i] == PUT ? layer : -1;
}

/* Returns true if iterating from key `i` yields only correct results up to the
 * first error. */
static bool walk_is_true(unsigned i, bool back, unsigned *errors)
{
    struct store_iter *it = iter("", "");
    const unsigned by = back ? -1U : 1;
    char room[KEY_SIZE];
    bool right = true;

    (back ? store_iter_seek_back : store_iter_seek)(it, key_of(i, room));
    for (; right && store_iter_status(it) == STATUS_OK; i += by) {
        while (i < KEYS && layer_of(i) < 0)
            i += by;
        if (i >= KEYS || !store_iter_valid(it)) {
            right = i >= KEYS && !store_iter_valid(it);
            break;
        }
        right = slice_equal(store_iter_key(it), key_of(i, room)) &&
                store_iter_value(it).data[0] == layer_of(i);
        (back ? store_iter_prev : store_iter_next)(it);
    }
    *errors += store_iter_status(it) != STATUS_OK;
    store_iter_free(it);
    return right;
}

/* Breaks if RocksDB drops a cache miss, as it does between two tables. */
TEST_WITH(a_partly_cached_store_hides_no_key, NULL, teardown)
{
    unsigned misses = 0;
    char room[KEY_SIZE];
    struct rng rng;

    rng_init(&rng, 1);
    for (unsigned layer = 0; layer < LAYERS; layer++)
        for (unsigned i = 0; i < KEYS; i++)
            layer_entries[layer][i] =
                layer ? (enum layer_entry)rng_below(&rng, IN_RANGE) : PUT;
    make(LAYERS);
    fixture_open(&f);
    tier = STORE_CACHE_ONLY;
    for (unsigned n = 0; n < KEYS; n++) {
        store_warm(f.store, key_of(n * 77 % KEYS, room), 0, 0);
        for (int back = 0; back < 2; back++)
            assert_true(walk_is_true(n * 77 % KEYS, back, &misses));
    }
    assert_true(misses > 0);
}

#define FIXTURE_TEST(f) TEST_WITH(f, one_layer, teardown)

/* Would break: with RocksDB 7.8 a scan, a backup or a slot's move ends where a
 * table's first block is damaged, and says that it is complete. */
FIXTURE_TEST(damage_in_any_block_is_told)
{
    static const unsigned tables[] = {0, 1, TABLES / 2, TABLES - 1};

    for (size_t i = 0; i < ARRAY_LEN(tables); i++)
        for (off_t at = 100; at < (off_t)KEYS_EACH * VALUE_BYTES;
             at += STRIDE) {
            flip_bit(paths[tables[i]], at);
            fixture_reopen(&f);
            must_end(false, STATUS_CORRUPT);
            must_end(true, STATUS_CORRUPT);
            flip_bit(paths[tables[i]], at);
        }
    fixture_reopen(&f);
    must_end(false, STATUS_OK);
    must_end(true, STATUS_OK);
}

/* Breaks if iteration ends without an error when the next table cannot be
 * opened. */
FIXTURE_TEST(a_table_that_stays_shut_is_told)
{
    struct rlimit usual;

    store_env_limit_files(f.env, STORE_FILES_MIN);
    fixture_open(&f);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    for (int back = 0; back < 2; back++) {
        struct store_iter *it = iter("", "");
        (back ? store_iter_last : store_iter_first)(it);
        assert_int_equal(
            setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, usual.rlim_max}), 0);
        while (store_iter_valid(it))
            (back ? store_iter_prev : store_iter_next)(it);
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
        assert_int_equal(store_iter_status(it), STATUS_STALLED);
        store_iter_free(it);
        must_end(back, STATUS_OK);
    }
}

/* Breaks if a caller that seeks several times and checks the status once, as a
 * backup does, misses an error. */
FIXTURE_TEST(an_error_outlasts_later_seeks)
{
    struct store_iter *it;

    flip_bit(paths[1], (off_t)KEYS_EACH * VALUE_BYTES / 2);
    fixture_open(&f);
    it = iter("", "");
    assert_true(walk(it, false) < KEYS);
    store_iter_seek(it, slice_str("d0200"));
    assert_false(store_iter_valid(it));
    store_iter_last(it);
    assert_false(store_iter_valid(it));
    assert_int_equal(store_iter_status(it), STATUS_CORRUPT);
    store_iter_free(it);
}

/* Would break: one damaged block fails the scans of all other tables. */
FIXTURE_TEST(damage_beyond_the_bounds_is_not_met)
{
    flip_bit(paths[0], 100);
    flip_bit(paths[TABLES - 1], 100);
    fixture_open(&f);
    for (int back = 0; back < 2; back++) {
        struct store_iter *it = iter("d0100", "d0400");
        unsigned n = 0;
        for ((back ? store_iter_last : store_iter_first)(it);
             store_iter_valid(it);
             (back ? store_iter_prev : store_iter_next)(it))
            n++;
        assert_int_equal(store_iter_status(it), STATUS_OK);
        assert_int_equal(n, 300);
        store_iter_free(it);
    }
}

/* Returns true if a preload caches only correct values. Gets check that cache
 * first. */
static bool preload_is_true(void)
{
    char room[KEY_SIZE];
    bool right = true;

    atomic_store(&f.store->preload.misses, 1000000);
    while (store_preload_begin(f.store)) {
        store_preload_read(f.store);
        store_preload_end(f.store);
    }
    for (unsigned i = 0; i < KEYS; i++) {
        struct store_value v;
        if (store_get(f.store, NULL, key_of(i, room), STORE_OWN, &v) ==
            STATUS_OK)
            right &= v.bytes.data[0] == layer_of(i);
        store_value_release(&v);
    }
    return right;
}

/* Breaks if the rest of a level is skipped after a damaged block, as RocksDB
 * 7.8 does when a range delete follows. Keys would vanish and old values
 * reappear. */
TEST_WITH(beside_deleted_ranges_nothing_untrue_is_told, NULL, teardown)
{
    unsigned errors = 0, wrong = 0;
    struct rng rng;

    rng_init(&rng, 1);
    for (unsigned layer = 0; layer < LAYERS; layer++)
        for (unsigned i = 0; i < KEYS; i++)
            layer_entries[layer][i] =
                layer ? (enum layer_entry)rng_below(&rng, 4) : PUT;
    make(LAYERS);
    for (unsigned n = 0; n < n_paths; n++) {
        struct stat st;
        assert_int_equal(stat(paths[n], &st), 0);
        /* Spare the end of the file, which is needed to open the store. */
        for (off_t at = 100; at < st.st_size / 4 * 3; at += 4000) {
            flip_bit(paths[n], at);
            fixture_reopen(&f);
            for (unsigned i = 0; i < KEYS; i += 37)
                for (int back = 0; back < 2; back++)
                    wrong += !walk_is_true(i, back, &errors);
            wrong += !preload_is_true();
            flip_bit(paths[n], at);
        }
    }
    assert_int_equal(wrong, 0);
    assert_true(errors > 0);
}
