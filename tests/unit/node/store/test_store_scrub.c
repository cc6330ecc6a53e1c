/* test_store_scrub.c - a scrub finds every damaged block of a checkpoint. */
#include "tests/unit/node/store/fixture.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "node/store/store_files.h"
#include "node/store/store_scrub.h"

enum {
    KEYS = 40,     /* keys per table, each with a 1 KiB value */
    STRIDE = 3000, /* hits every 4 KiB block */
    PATH_SIZE = 400,
};

static struct fixture f;
static char dir[320];
static char tables[8][PATH_SIZE]; /* paths of the data tables, oldest first */
static unsigned n_tables;

static void flush(void)
{
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
}

/* Creates a checkpoint with four SST files of records, for the key prefixes a,
 * b, c and a again. A range delete covers b. */
static int setup(void **state UNUSED)
{
    struct store_file *files;
    size_t n;

    fixture_init(&f, &(struct store_env_options){.no_compaction = true});
    fixture_open(&f);
    for (const char *p = "abca"; *p; p++) {
        put_many(f.store, (char[]){'d', *p, 0}, KEYS);
        flush();
    }
    del_range(f.store, "db", "dc");
    put_record(f.store, 7);
    (void)snprintf(dir, sizeof dir, "%s/checkpoint", f.root);
    assert_int_equal(store_checkpoint(f.store, dir, NULL, 0), STATUS_OK);
    assert_int_equal(store_file_list(dir, &files, &n), STATUS_OK);
    n_tables = 0;
    for (size_t i = 0; i < n; i++)
        if (strstr(files[i].name, ".sst") && files[i].size > KEYS << 10)
            (void)snprintf(tables[n_tables++], PATH_SIZE, "%s/%s", dir,
                           files[i].name);
    free(files);
    assert_int_equal(n_tables, 4);
    return 0;
}

static int teardown(void **state UNUSED)
{
    fixture_release(&f);
    return 0;
}

static enum status scrub(size_t bytes, unsigned *calls)
{
    struct store_scrub *s = store_scrub_new(f.env, dir);
    enum status st;
    unsigned n = 1;

    while ((st = store_scrub_step(s, bytes)) == STATUS_INCOMPLETE)
        n++;
    store_scrub_free(s);
    if (calls)
        *calls = n;
    return st;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Breaks if scrubbing a large store occupies a worker without a break. */
FIXTURE_TEST(a_sound_store_is_read_in_pieces)
{
    unsigned calls;

    assert_int_equal(scrub(SIZE_MAX, &calls), STATUS_OK);
    assert_int_equal(calls, 1);
    assert_int_equal(scrub(10 << 10, &calls), STATUS_OK);
    assert_in_range(calls, 3 * KEYS / 10, 3 * KEYS / 10 + 1);
    /* Freeing an unused scrub is safe. */
    store_scrub_free(store_scrub_new(f.env, dir));
}

/* Breaks if damage in a shadowed or cached block is sent to a new replica and
 * halts its compactions. */
FIXTURE_TEST(damage_in_any_block_is_found)
{
    struct store_view *v = store_view_take(f.store);
    struct store_value value = {0};
    char key[16];

    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof key, "dc%04u", i);
        assert_int_equal(
            store_get(f.store, v, slice_str(key), STORE_ANY, &value),
            STATUS_OK);
        store_value_release(&value);
    }
    store_view_unref(v);
    for (unsigned n = 0; n < n_tables; n++)
        for (off_t at = 100; at < KEYS << 10; at += STRIDE) {
            flip_bit(tables[n], at);
            assert_int_equal(scrub(10 << 10, NULL), STATUS_CORRUPT);
            flip_bit(tables[n], at);
        }
    assert_int_equal(scrub(SIZE_MAX, NULL), STATUS_OK);
}

FIXTURE_TEST(a_table_that_is_cut_or_missing_is_damage)
{
    assert_int_equal(truncate(tables[1], 10 << 10), 0);
    assert_int_equal(scrub(SIZE_MAX, NULL), STATUS_CORRUPT);
    assert_int_equal(unlink(tables[1]), 0);
    assert_int_equal(scrub(SIZE_MAX, NULL), STATUS_CORRUPT);
}

/* Breaks if running out of file descriptors counts as damage, so that leaders
 * step down and later send unchecked files. */
FIXTURE_TEST(a_shortage_of_files_is_no_damage)
{
    enum status st = STATUS_BUSY;
    struct rlimit usual;
    rlim_t limit = 0;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    for (; st == STATUS_BUSY; limit++) {
        assert_int_equal(
            setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit, usual.rlim_max}),
            0);
        st = scrub(SIZE_MAX, NULL);
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    }
    assert_int_equal(st, STATUS_OK);
    assert_true(limit > n_tables);
}
