/* test_store_flush.c - when to flush, what is flushed, when writes stall. */
#include "tests/unit/node/store/fixture.h"

#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/store/store_private.h"

static uint64_t flushed_index(struct store *s)
{
    struct buf bytes = {0};
    struct group_record r = {0};
    enum status status = store_flushed_record(s, &bytes, &r);

    if (status == STATUS_NOT_FOUND)
        r.applied_index = 0;
    else
        assert_int_equal(status, STATUS_OK);
    buf_release(&bytes);
    return r.applied_index;
}

#define STORE_TEST(f) TEST_WITH(f, fixture_setup, fixture_teardown)

/* The log is cut at the flushed index: one that runs ahead of the tables loses
 * acknowledged writes. */
STORE_TEST(only_what_is_in_tables_counts_as_flushed)
{
    struct fixture *f = *state;

    put_record(f->store, 1);
    assert_int_equal(flushed_index(f->store), 0);
    assert_int_equal(store_flush_wait(f->store), STATUS_OK);
    assert_int_equal(flushed_index(f->store), 1);
    put_record(f->store, 2);
    put_record(f->store, 3);
    assert_int_equal(flushed_index(f->store), 1);
    fixture_reopen(f);
    assert_int_equal(flushed_index(f->store), 1);
}

/* The loop's way: begin, poll, read the record. */
STORE_TEST(a_background_flush_ends_and_moves_the_record)
{
    struct fixture *f = *state;
    struct store_stats stats;
    uint64_t bytes;

    put_record(f->store, 5);
    put_many(f->store, "dddddk", 500);
    assert_int_equal(store_flush_begin(f->store), STATUS_OK);
    while (store_flush_busy(f->store))
        sched_yield();
    assert_int_equal(flushed_index(f->store), 5);
    store_stats(f->store, &stats);
    assert_int_equal(stats.unflushed_bytes, 0);
    assert_int_equal(stats.memtable_bytes, 0);
    bytes = stats.table_bytes;
    assert_true(stats.table_bytes > 400 << 10);
    assert_true(stats.keys_estimate == 500);
    assert_int_equal(stats.background_errors, 0);
    assert_false(stats.write_stopped);
    assert_false(stats.flushing);
    /* Nothing to do is no error, and makes no table. */
    assert_int_equal(store_flush_begin(f->store), STATUS_OK);
    assert_false(store_flush_busy(f->store));
    store_stats(f->store, &stats);
    assert_int_equal(stats.table_bytes, bytes);
}

/* Without the group's rule its log would grow without bound. */
TEST(a_group_wants_a_flush_above_its_budget)
{
    struct store_env_options options = {.group_flush_bytes = 2 << 20};
    struct fixture f;

    fixture_init(&f, &options);
    fixture_open(&f);
    assert_false(store_flush_wanted(f.store));
    put_many(f.store, "a", 500);
    assert_false(store_flush_wanted(f.store));
    put_many(f.store, "b", 1000);
    put_many(f.store, "c", 1000);
    assert_true(store_flush_wanted(f.store));
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    assert_false(store_flush_wanted(f.store));
    fixture_release(&f);
}

/* Many groups below their own budget still fill the node's memory: the largest
 * has to go first, and only it, or all flush tiny tables. */
TEST(the_node_budget_flushes_the_largest_store)
{
    struct store_env_options options = {.node_flush_bytes = 4 << 20};
    struct fixture f, g;
    struct store_env *env_of_g;
    struct store_env_stats stats;

    fixture_init(&f, &options);
    fixture_init(&g, NULL);
    env_of_g = g.env;
    g.env = f.env;
    fixture_open(&f);
    fixture_open(&g);
    put_many(f.store, "a", 1000);
    put_many(g.store, "a", 2000);
    assert_false(store_flush_wanted(g.store) && store_flush_wanted(f.store));
    put_many(g.store, "b", 2000);
    assert_true(store_flush_wanted(g.store));
    assert_false(store_flush_wanted(f.store));
    store_env_stats(f.env, &stats);
    assert_true(stats.memtable_bytes >= 4 << 20);
    assert_int_equal(store_flush_wait(g.store), STATUS_OK);
    assert_false(store_flush_wanted(g.store));
    assert_false(store_flush_wanted(f.store));
    store_env_stats(f.env, &stats);
    assert_true(stats.memtable_bytes < 2 << 20);
    store_close(g.store);
    g.store = NULL;
    g.env = env_of_g;
    fixture_release(&g);
    fixture_release(&f);
}

/* Would break: where the node's budget is small, a store that nobody writes to
 * any more has most of it, and writes to the others stall for ever. */
TEST(a_store_at_rest_is_named_before_the_others_stall)
{
    struct store_env_options options = {.node_flush_bytes = 1 << 20};
    struct fixture f, g;
    struct store_env *env_of_g;
    uint64_t tag;

    fixture_init(&f, &options);
    fixture_init(&g, NULL);
    env_of_g = g.env;
    g.env = f.env;
    fixture_open(&f);
    fixture_open(&g);
    put_many(g.store, "a", 700);
    put_many(f.store, "a", 500);
    assert_false(store_flush_wanted(f.store));
    assert_true(store_env_ask_flush(f.env, &tag));
    assert_int_equal(tag, 7);
    assert_true(store_flush_owed(g.store));
    assert_false(store_env_ask_flush(f.env, &tag));
    put_many(f.store, "b", 200); /* and if it does not begin, the next one */
    assert_true(store_env_ask_flush(f.env, &tag));
    assert_true(store_flush_owed(f.store));
    assert_int_equal(store_flush_wait(g.store), STATUS_OK);
    put(g.store, "k", "v");
    assert_false(store_flush_owed(g.store));
    store_close(g.store);
    g.store = NULL;
    g.env = env_of_g;
    fixture_release(&g);
    fixture_release(&f);
}

/* Writers faster than the disk must be told so, with nothing half written, and
 * go on after the flush; memory must not grow instead. */
TEST(apply_stalls_above_twice_the_node_budget)
{
    struct store_env_options options = {.node_flush_bytes = 1 << 20};
    struct fixture f;
    struct write_set w = {0};

    fixture_init(&f, &options);
    fixture_open(&f);
    put_many(f.store, "a", 3000);
    write_set_put(&w, slice_str("k"), slice_str("v"));
    assert_int_equal(store_apply(f.store, &w), STATUS_STALLED);
    expect(f.store, NULL, "k", NULL);
    assert_true(store_flush_wanted(f.store));
    assert_int_equal(store_flush_begin(f.store), STATUS_OK);
    while (store_flush_busy(f.store))
        sched_yield();
    assert_int_equal(store_apply(f.store, &w), STATUS_OK);
    expect(f.store, NULL, "k", "v");
    write_set_release(&w);
    fixture_release(&f);
}

/* A store whose flush lags must not take all of the node's memory. */
TEST(apply_stalls_above_twice_the_groups_budget)
{
    struct store_env_options options = {.group_flush_bytes = 256 << 10};
    struct fixture f;
    struct store_stats stats;
    struct write_set w = {0};

    fixture_init(&f, &options);
    fixture_open(&f);
    put_many(f.store, "a", 600);
    write_set_put(&w, slice_str("k"), slice_str("v"));
    assert_int_equal(store_apply(f.store, &w), STATUS_STALLED);
    store_stats(f.store, &stats);
    assert_true(stats.write_stopped);
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    assert_int_equal(store_apply(f.store, &w), STATUS_OK);
    write_set_release(&w);
    fixture_release(&f);
}

/* A key that is overwritten for ever does not fill the table, but it fills the
 * log, which only a flush can cut. */
TEST(a_table_that_does_not_grow_is_flushed_for_the_log)
{
    struct store_env_options options = {.group_flush_bytes = 64 << 10};
    struct store_env_stats stats;
    struct fixture f;

    fixture_init(&f, &options);
    fixture_open(&f);
    for (int i = 0; i < 20000 && !store_flush_wanted(f.store); i++)
        put(f.store, "counter", "0123456789");
    assert_true(store_flush_wanted(f.store));
    store_env_stats(f.env, &stats);
    assert_true(stats.memtable_bytes < 4096);
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    assert_false(store_flush_wanted(f.store));
    fixture_release(&f);
}

/* Too many tables in L0 make every get slow: flushes are put off, then writes;
 * both are an answer, not a wait. This test would hang. */
TEST(too_many_tables_stall_flushes_and_then_writes)
{
    struct store_env_options options = {.stall_tables = 3,
                                        .group_flush_bytes = 64 << 10,
                                        .no_compaction = true};
    struct fixture f;
    struct store_stats stats;
    struct write_set w = {0};
    static uint8_t value[16 << 10];
    enum status status;

    fixture_init(&f, &options);
    fixture_open(&f);
    for (;;) {
        put(f.store, "a", "1");
        store_stats(f.store, &stats);
        if (stats.tables_l0 == 3)
            break;
        assert_int_equal(store_flush_begin(f.store), STATUS_OK);
        while (store_flush_busy(f.store))
            sched_yield();
    }
    put(f.store, "a", "2");
    assert_int_equal(store_flush_begin(f.store), STATUS_STALLED);
    assert_false(store_flush_busy(f.store));
    for (unsigned i = 0;; i++) {
        char key[16];
        int n = snprintf(key, sizeof key, "b%u", i);
        write_set_clear(&w);
        write_set_put(&w, slice_of(key, (size_t)n),
                      slice_of(value, sizeof value));
        status = store_apply(f.store, &w);
        if (status == STATUS_STALLED)
            break;
        assert_int_equal(status, STATUS_OK);
    }
    store_stats(f.store, &stats);
    assert_true(stats.write_stopped);
    assert_int_equal(stats.background_errors, 0);
    expect(f.store, NULL, "a", "2");
    /* Who waits for a flush gets it: at the end of the process, for one. */
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    assert_int_equal(store_apply(f.store, &w), STATUS_OK);
    write_set_release(&w);
    fixture_release(&f);
}

/* The account of a closed store must leave with it, or the node's budget
 * shrinks with every restart of a group. */
STORE_TEST(a_closed_store_leaves_the_account)
{
    struct fixture *f = *state;
    struct store_env_stats stats;

    put_many(f->store, "a", 1000);
    store_env_stats(f->env, &stats);
    assert_true(stats.memtable_bytes > 1000 << 10);
    store_close(f->store);
    f->store = NULL;
    store_env_stats(f->env, &stats);
    assert_int_equal(stats.memtable_bytes, 0);
}

/* Would break: a flush at full speed beside every load, or one that is slower
 * than what comes in, until writes stall. */
TEST(a_flush_rests_the_less_the_more_comes_in_meanwhile)
{
    struct store_env_options group = {.group_flush_bytes = 4 << 20};
    struct store_env_options node = {.node_flush_bytes = 1 << 20};
    struct fixture f;
    unsigned most, less;

    fixture_init(&f, &group);
    fixture_open(&f);
    most = store_flush_rest_us(f.store);
    put_many(f.store, "a", 1000);
    less = store_flush_rest_us(f.store);
    assert_true(less < most);
    assert_true(less > 0);
    put_many(f.store, "b", 4000);
    assert_int_equal(store_flush_rest_us(f.store), 0);
    fixture_release(&f);

    fixture_init(&f, &node);
    fixture_open(&f);
    assert_int_equal(store_flush_rest_us(f.store), most);
    put_many(f.store, "a", 1200);
    assert_int_equal(store_flush_rest_us(f.store), 0);
    fixture_release(&f);
}

/* Would break: a busy store is flushed early although the node has room, or so
 * late that the writes during its flush exceed the node's budget. */
TEST(a_store_may_take_half_of_the_nodes_budget)
{
    static const uint64_t mib[][2] = {{16, 32}, {128, 64}, {1024, 128}};

    for (unsigned i = 0; i < ARRAY_LEN(mib); i++) {
        struct store_env *e = store_env_new(
            &(struct store_env_options){.node_flush_bytes = mib[i][0] << 20});
        assert_int_equal(e->options.group_flush_bytes, mib[i][1] << 20);
        store_env_free(e);
    }
}

/* Would break: a slow flush beside overwrites, which do not grow the table,
 * leaves gigabytes of log to replay. */
TEST(overwrites_hurry_a_flush)
{
    struct store_env_options options = {.group_flush_bytes = 1 << 20};
    struct fixture f;

    fixture_init(&f, &options);
    fixture_open(&f);
    for (unsigned i = 0; i < 15; i++)
        put_many(f.store, "a", 100);
    assert_true(atomic_load(&f.store->table_bytes) < 1 << 20);
    assert_int_equal(store_flush_rest_us(f.store), 0);
    fixture_release(&f);
}

struct rested {
    struct store *store;
    atomic_uint us;
};

static void note_rest(enum store_flush_step step, void *arg)
{
    struct rested *r = arg;

    if (step == STORE_FLUSH_WRITING)
        r->us = store_flush_rest_us(r->store);
}

/* Would break: a large flush runs at full speed for seconds, because the node
 * is slightly above its budget. */
TEST(a_large_flush_still_rests_near_the_nodes_budget)
{
    struct rested r = {0};
    struct store_env_options options = {.node_flush_bytes = 4 << 20,
                                        .on_flush_step = note_rest,
                                        .flush_step_arg = &r};
    struct fixture f;

    fixture_init(&f, &options);
    fixture_open(&f);
    r.store = f.store;
    /* Up to an eighth above the budget. */
    for (unsigned i = 0; atomic_load(&f.store->active_bytes) < 9 << 19; i++) {
        char prefix[16];
        snprintf(prefix, sizeof prefix, "p%u-", i);
        put_many(f.store, prefix, 50);
    }
    assert_int_equal(store_flush_begin(f.store), STATUS_OK);
    while (store_flush_busy(f.store))
        usleep(1000);
    assert_true(r.us > 0);
    fixture_release(&f);
}

/* Would break: a checkpoint or a stop would wait for rests. */
TEST(a_flush_that_somebody_waits_for_does_not_rest)
{
    struct rested r = {.us = 1};
    struct store_env_options options = {.on_flush_step = note_rest,
                                        .flush_step_arg = &r};
    struct fixture f;

    fixture_init(&f, &options);
    fixture_open(&f);
    r.store = f.store;
    put(f.store, "k", "v");
    assert_int_equal(store_flush_begin(f.store), STATUS_OK);
    while (store_flush_busy(f.store))
        sched_yield();
    assert_true(r.us > 0);
    put(f.store, "k", "v");
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    assert_int_equal(r.us, 0);
    assert_true(store_flush_rest_us(f.store) > 0); /* nobody does now */
    fixture_release(&f);
}

/* Another store of the fixture's node. */
static struct store *open_beside(struct fixture *f, unsigned tag)
{
    char dir[320];
    struct store_options o = {.dir = dir, .mode = STORE_CREATE, .tag = tag};
    struct store *s;

    snprintf(dir, sizeof dir, "%s/beside-%u", f->root, tag);
    assert_int_equal(store_open(f->env, &o, &s, NULL, 0), STATUS_OK);
    return s;
}

/* Write 3 MiB as an owner does; none may stall. Gives the flushes. */
static unsigned write_and_flush(struct store *s)
{
    unsigned flushes = 0;

    for (unsigned i = 0; i < 150; i++) {
        char prefix[16];
        snprintf(prefix, sizeof prefix, "k%u.", i);
        put_many(s, prefix, 20);
        if (!store_flush_wanted(s))
            continue;
        assert_int_equal(store_flush_wait(s), STATUS_OK);
        flushes++;
    }
    return flushes;
}

/* Broken: while the largest store got a snapshot, and so could not be flushed,
 * no other one was, and all writes of the node stalled. */
TEST(a_store_that_does_not_flush_is_passed_over)
{
    struct store_env_options options = {.node_flush_bytes = 1 << 20};
    struct fixture f;
    struct store *other;

    fixture_init(&f, &options);
    fixture_open(&f);
    other = open_beside(&f, 8);
    put_many(f.store, "a", 1200);
    assert_true(store_flush_wanted(f.store));
    assert_in_range(write_and_flush(other), 3, 12); /* no tiny files */
    assert_true(store_flush_wanted(f.store));
    store_close(other);
    fixture_release(&f);
}

/* Broken: a store with too many files took all of the node's memory. */
TEST(a_store_that_does_not_flush_leaves_room)
{
    struct store_env_options options = {.node_flush_bytes = 1 << 20};
    struct store_stats stats = {0};
    struct fixture f;
    struct store *other;

    fixture_init(&f, &options);
    fixture_open(&f);
    other = open_beside(&f, 8);
    for (unsigned i = 0; !stats.write_stopped; i++) {
        char prefix[16];
        snprintf(prefix, sizeof prefix, "a%u.", i);
        put_many(f.store, prefix, 20);
        store_stats(f.store, &stats);
    }
    assert_true(store_flush_wanted(f.store));
    assert_in_range(write_and_flush(other), 3, 20);
    store_close(other);
    fixture_release(&f);
}

/* Broken: the tables of a store that could not be flushed stayed in the node's
 * account, and all its groups stalled until it was started again. */
TEST(a_store_whose_flushes_fail_stalls_no_other)
{
    struct store_env_options options = {.node_flush_bytes = 1 << 20};
    struct write_set w = {0};
    struct fixture f;
    struct store *other;
    char path[400];

    fixture_init(&f, &options);
    fixture_open(&f);
    other = open_beside(&f, 8);
    snprintf(path, sizeof path, "%s/" STORE_INGEST_FILE, f.dir);
    assert_int_equal(mkdir(path, 0700), 0);
    put_many(f.store, "a", 1100);
    assert_int_equal(store_flush_wait(f.store), STATUS_IO_ERROR);
    put_many(f.store, "b", 1000);
    write_set_put(&w, slice_str("k"), slice_str("v"));
    assert_int_equal(store_apply(f.store, &w), STATUS_IO_ERROR);
    assert_in_range(write_and_flush(other), 2, 4);

    assert_int_equal(rmdir(path), 0); /* then they count again */
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    put_many(f.store, "c", 2100);
    assert_int_equal(store_apply(other, &w), STATUS_STALLED);
    write_set_release(&w);
    store_close(other);
    fixture_release(&f);
}
