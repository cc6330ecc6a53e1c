/* test_readahead.c - workers prefetch the keys of log entries, with a bounded
 * number of jobs. */
#include "tests/unit/node/shell/cold.h"

#include <unistd.h>

#include "node/machine/command.h"
#include "node/shell/cold/read_pool.h"
#include "node/shell/store/readahead.h"

enum { APART = 5 }; /* key stride, so that no two keys share a block */

static atomic_bool held;
static atomic_uint holding;

static void hold(struct read_task *t UNUSED, unsigned item UNUSED)
{
    for (holding++; held;)
        usleep(1000);
}

static void released(struct read_task *t UNUSED)
{
    holding = 0;
}

/* Blocks all workers, so that no job completes before finish(). */
static void occupy_workers(void)
{
    static struct read_task task = {READ_POOL_DEPTH, hold, released};

    if (!atomic_exchange(&held, true))
        read_pool_submit(READ_LANE_KEYS, &task);
    while (holding < READ_POOL_DEPTH)
        usleep(100);
}

static void finish(struct readahead *a)
{
    held = false;
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    while (read_pool_pending())
        usleep(100);
    assert_int_equal(a->jobs, 0);
    assert_false(a->preloads);
}

/* Blocks the workers, and starts the read-ahead for a log entry of `n`
 * commands. */
static void logged(struct cold *c, struct readahead *a, enum op op, unsigned n)
{
    struct entry_writer w = {0};
    struct buf entry = {0};
    char name[COLD_KEY_BYTES];

    /* Not key 0: with RocksDB 9, its block is cached after the flush. */
    for (unsigned i = 1; i <= n; i++) {
        struct command x = {
            .operation = {.op = op, .key = cold_name(name, i * APART)}};
        assert_true(entry_writer_add(&w, &x));
    }
    entry_writer_write(&w, 1, buf_grow(&entry, entry_writer_size(&w)));
    occupy_workers();
    readahead_read(a, c->store, buf_slice(&entry));
    entry_writer_release(&w);
    buf_release(&entry);
}

/* Causes enough cache misses to trigger a preload of the store. */
static void miss(struct cold *c)
{
    for (unsigned i = 0; i < COLD_KEYS; i += 2)
        assert_int_equal(cold_get(c, i, STORE_ANY), STATUS_OK);
}

#define FIXTURE_TEST(f) TEST_WITH(f, cold_setup, cold_teardown)

FIXTURE_TEST(applying_finds_what_was_read_ahead)
{
    struct cold *c = *state;
    struct readahead a = {0};

    logged(c, &a, OP_SET, 10);
    assert_int_equal(a.jobs, 0);
    logged(c, &a, OP_INCR, READAHEAD_JOB_KEYS + 1);
    assert_int_equal(a.jobs, 2);
    finish(&a);
    for (unsigned i = 1; i <= READAHEAD_JOB_KEYS + 1; i++)
        assert_int_equal(cold_get(c, i * APART, STORE_CACHE_ONLY), STATUS_OK);
    assert_int_equal(cold_get(c, COLD_KEYS - 1, STORE_CACHE_ONLY),
                     STATUS_INCOMPLETE);
    logged(c, &a, OP_INCR, READAHEAD_JOB_KEYS + 1);
    assert_int_equal(a.jobs, 0);
    finish(&a);
}

/* Would break: the read-ahead for a follower's whole backlog is queued at once,
 * and GETs wait behind it for a worker. */
FIXTURE_TEST(jobs_are_bounded)
{
    struct cold *c = *state;
    struct readahead a = {0};

    logged(c, &a, OP_INCR, COLD_KEYS / APART);
    assert_int_equal(a.jobs, READAHEAD_JOBS_MAX);
    finish(&a);
}

FIXTURE_TEST(a_store_is_loaded_one_piece_at_a_time)
{
    struct cold *c = *state;
    struct readahead a = {0};

    readahead_preload(&a, uv_default_loop(), c->store);
    assert_false(a.preloads);
    miss(c);
    do {
        readahead_preload(&a, uv_default_loop(), c->store);
        readahead_preload(&a, uv_default_loop(), c->store);
        assert_int_equal(uv_default_loop()->active_reqs.count, a.preloads);
        finish(&a);
    } while (a.loaded);
    for (unsigned i = 0; i < COLD_KEYS; i++)
        assert_int_equal(cold_get(c, i, STORE_OWN), STATUS_OK);
}

/* Breaks if the event loop waits for the compaction of a store that a snapshot
 * has replaced. */
FIXTURE_TEST(a_store_that_goes_meanwhile_is_closed_by_a_worker)
{
    struct cold *c = *state;
    struct readahead a = {0};

    miss(c);
    readahead_preload(&a, uv_default_loop(), c->store);
    assert_true(a.preloads);
    store_close(c->store);
    c->store = NULL;
    finish(&a);
    assert_int_equal(store_env_open_count(c->env), 0);
    assert_false(pthread_equal(c->closed_by, pthread_self()));
}
