/* test_reopen.c - reopening a store while its node runs. */
#include "tests/unit/node/shell/bare.h"

#include <stdio.h>
#include <unistd.h>

#include "node/shell/store/reopen.h"
#include "node/shell/store/stores.h"
#include "node/store/store.h"
#include "node/store/store_files.h"

enum { GROUP = 3 };
enum { TRIES = 3000, TRY_US = 10000 }; /* 30 s: only a hang takes longer */

static struct {
    unsigned count;
    enum status status;
    struct store *store;
} got;

static void note(struct loop *l UNUSED, uint32_t group, enum status status,
                 struct store *store)
{
    assert_int_equal(group, GROUP);
    got.count++;
    got.status = status;
    got.store = store;
}

static void put(const char *key)
{
    struct write_set set = {0};

    write_set_put(&set, slice_str(key), slice_str("v"));
    assert_int_equal(store_apply(got.store, &set), STATUS_OK);
    write_set_release(&set);
}

static enum status get(const char *key)
{
    struct store_value v = {0};
    enum status st = store_get(got.store, NULL, slice_str(key), STORE_ANY, &v);

    store_value_release(&v);
    return st;
}

static atomic_bool holding, held;

/* A compaction waits here, before it opens the table that it writes. */
static void on_piece(void *arg UNUSED)
{
    while (atomic_load(&holding)) {
        atomic_store(&held, true);
        usleep(TRY_US);
    }
}

static struct reopening *begin(struct bare *b)
{
    struct store *old = got.store;

    got.store = NULL;
    got.count = 0;
    return reopen_begin(&b->n.loops[0], GROUP, old, note);
}

static void run_workers(struct bare *b)
{
    while (b->n.loops[0].uv->active_reqs.count)
        uv_run(b->n.loops[0].uv, UV_RUN_ONCE);
}

static enum status reopen(struct bare *b)
{
    (void)begin(b);
    run_workers(b);
    assert_int_equal(got.count, 1);
    return got.status;
}

static int setup(void **state)
{
    struct bare *b = bare_setup(state);
    struct write_set set = {0};

    b->n.env = store_env_new(
        &(struct store_env_options){.on_compact_piece = on_piece});
    write_set_put(&set, slice_str("kflushed"), slice_str("v"));
    assert_int_equal(stores_create(&b->n, GROUP, &set, b->error), STATUS_OK);
    write_set_release(&set);
    got.store = NULL;
    assert_int_equal(reopen(b), STATUS_OK);
    return 0;
}

static int teardown(void **state)
{
    struct bare *b = *state;

    store_close(got.store);
    store_env_free(b->n.env);
    return bare_teardown(state);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Breaks if two stores are open in one directory, or more log entries than
 * necessary must be replayed. */
FIXTURE_TEST(readers_are_waited_for_and_what_can_be_is_flushed)
{
    struct bare *b = *state;
    struct store_view *view;
    struct reopening *r;

    put("knew");
    view = store_view_take(got.store);
    r = begin(b);
    for (unsigned i = 0; i < 3; i++) {
        run_workers(b);
        assert_int_equal(got.count, 0);
        if (i == 2)
            store_view_unref(view);
        reopen_tick(r);
    }
    run_workers(b);
    assert_int_equal(got.count, 1);
    assert_int_equal(got.status, STATUS_OK);
    assert_int_equal(get("knew"), STATUS_OK);
}

/* Flushes a table whose first record is large enough to make a compaction call
 * on_piece(). */
static enum status flush_a_table(void)
{
    static uint8_t key[60000] = "ka", value[8000];
    struct write_set set = {0};

    write_set_put(&set, slice_of(key, sizeof key),
                  slice_of(value, sizeof value));
    assert_int_equal(store_apply(got.store, &set), STATUS_OK);
    write_set_release(&set);
    put("kz");
    return store_flush_wait(got.store);
}

/* Reopening revives a store that halted because a compaction ran out of file
 * descriptors. */
FIXTURE_TEST(a_compaction_that_had_no_files_is_got_over)
{
    struct bare *b = *state;
    struct store_stats stats = {0};

    atomic_store(&holding, true);
    while (stats.tables_l0 < 4) {
        assert_int_equal(flush_a_table(), STATUS_OK);
        store_stats(got.store, &stats);
    }
    for (unsigned i = 0; !atomic_load(&held); i++) {
        assert_true(i < TRIES);
        usleep(TRY_US);
    }
    no_files(true);
    atomic_store(&holding, false);
    for (unsigned i = 0; !stats.background_errors; i++) {
        assert_true(i < TRIES);
        usleep(TRY_US);
        store_stats(got.store, &stats);
    }
    no_files(false);
    assert_true(store_is_halted(got.store));
    put("klost");
    assert_int_equal(store_flush_wait(got.store), STATUS_IO_ERROR);
    assert_int_equal(reopen(b), STATUS_OK);
    /* The unflushed write is gone; a node replays it from the log. */
    assert_int_equal(get("klost"), STATUS_NOT_FOUND);
    assert_int_equal(get("kflushed"), STATUS_OK);
    assert_false(store_is_halted(got.store));
    assert_int_equal(flush_a_table(), STATUS_OK);
}

/* Breaks if a lack of file descriptors counts as damage, so that an intact
 * replica is discarded; or if real damage counts as temporary. */
FIXTURE_TEST(a_shortage_is_told_from_damage)
{
    struct bare *b = *state;
    enum status st;

    no_files(true);
    st = reopen(b);
    no_files(false);
    assert_int_equal(st, STATUS_BUSY);
    assert_null(got.store);
    assert_int_equal(reopen(b), STATUS_OK);
    file_flip(path_of(b->n.dir.path, "groups/3/CURRENT"), 14);
    assert_int_equal(reopen(b), STATUS_CORRUPT);
}
