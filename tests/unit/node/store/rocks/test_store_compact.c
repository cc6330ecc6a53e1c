/* test_store_compact.c - when compactions rest, and that they do. */
#include "tests/unit/node/store/fixture.h"

#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>

#include "node/store/store_private.h"

static unsigned tables_l0(struct store *s)
{
    struct store_stats stats;

    store_stats(s, &stats);
    return stats.tables_l0;
}

/* Flush; how many tables there are in L0 then. The first ones go to levels
 * below it. */
static unsigned flush(struct store *s)
{
    assert_int_equal(store_flush_begin(s), STATUS_OK);
    while (store_flush_busy(s))
        sched_yield();
    return tables_l0(s);
}

/* Somebody writes, and will for as long as a test runs. */
static void writes_come(struct store_env *e)
{
    atomic_store(&e->load_disturbed, true);
    atomic_store(&e->load_since_ms, store_now_ms() + 3600000);
}

/* Some time has gone by, with so much in it. */
static void was(struct store_env *e, unsigned writes, unsigned reads)
{
    atomic_store(&e->applies, writes);
    atomic_store(&e->file_reads, reads);
    atomic_store(&e->load_since_ms, store_now_ms() - 1000);
}

/* Would break: syncs of whoever writes would wait for a compaction; or reads
 * would pay for minutes for what was loaded, and idle nodes work as long. */
TEST_WITH(compactions_rest_for_writes_alone, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    struct store_value v;

    assert_int_equal(store_compact_rest_us(f->env), 0);
    was(f->env, 1000, 0);
    assert_true(store_compact_rest_us(f->env) > 0);
    assert_true(store_compact_rest_us(f->env) > 0);
    was(f->env, 3, 0);
    assert_int_equal(store_compact_rest_us(f->env), 0);
    was(f->env, 1000, 5000);
    assert_int_equal(store_compact_rest_us(f->env), 0);
    /* They are counted: a write, and a read that finds nothing in memory. */
    was(f->env, 0, 0);
    put(f->store, "k", "v");
    assert_int_equal(f->env->applies, 1);
    assert_int_equal(store_get(f->store, NULL, slice_str("k"), STORE_ANY, &v),
                     STATUS_OK);
    store_value_release(&v);
    assert_int_equal(f->env->file_reads, 0);
    assert_int_equal(store_get(f->store, NULL, slice_str("l"), STORE_ANY, &v),
                     STATUS_NOT_FOUND);
    assert_int_equal(f->env->file_reads, 1);
}

/* Would break: a full load would end in stalled writes. */
TEST(compactions_hurry_when_tables_pile_up)
{
    struct store_env_options options = {.no_compaction = true};
    struct fixture f;

    fixture_init(&f, &options);
    fixture_open(&f);
    writes_come(f.env);
    do {
        assert_true(store_compact_rest_us(f.env) > 0);
        put(f.store, "k", "v");
    } while (flush(f.store) < 8);
    assert_true(store_compact_rest_us(f.env) > 0);
    put(f.store, "k", "v");
    assert_int_equal(flush(f.store), 9);
    assert_int_equal(store_compact_rest_us(f.env), 0);
    fixture_release(&f);
}

/* Would break: what cannot be flushed any more would wait for rests. */
TEST(compactions_hurry_when_a_flush_is_stalled)
{
    struct store_env_options options = {.no_compaction = true,
                                        .stall_tables = 2};
    struct fixture f;

    fixture_init(&f, &options);
    fixture_open(&f);
    writes_come(f.env);
    do {
        put(f.store, "k", "v");
    } while (flush(f.store) < 2);
    assert_true(store_compact_rest_us(f.env) > 0);
    put(f.store, "k", "v");
    assert_int_equal(store_flush_begin(f.store), STATUS_STALLED);
    assert_int_equal(store_compact_rest_us(f.env), 0);
    fixture_release(&f);
}

/* Would break: a load that is long over would be felt by what follows. */
TEST_WITH(a_hurry_ends, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;

    writes_come(f->env);
    store_compact_hurry(f->env);
    assert_int_equal(store_compact_rest_us(f->env), 0);
    assert_true(f->env->compact_hurry_until_ms < store_now_ms() + 60000);
    f->env->compact_hurry_until_ms = store_now_ms();
    assert_true(store_compact_rest_us(f->env) > 0);
}

enum {
    RECORDS = 200, /* of 1 KiB, in each table */
    EVERY = 50,    /* of them is looked for: a piece has more */
    TABLES_MAX = 50,
};

/* Would break: a compaction would meet a full disk, as sets had taken what it
 * needs. */
TEST(what_stores_need_is_told_before_they_take_it)
{
    struct store_env_options options = {.no_compaction = true};
    struct fixture f;
    uint64_t empty;

    fixture_init(&f, &options);
    fixture_open(&f);
    empty = store_env_needs(f.env);
    put_many(f.store, "k", RECORDS);
    assert_true(store_env_needs(f.env) > empty + RECORDS * UINT64_C(1024));
    (void)flush(f.store); /* a compaction may write as much once more */
    assert_true(store_env_needs(f.env) > RECORDS * UINT64_C(1024));
    atomic_store(&f.env->compact_ended, UINT64_MAX / 2); /* a former one's */
    assert_true(store_env_needs(f.env) > RECORDS * UINT64_C(1024));
    store_close(f.store);
    f.store = NULL;
    assert_int_equal(store_env_needs(f.env), 0);
    fixture_release(&f);
}

/* A table that overlaps every other. */
static unsigned flush_many(struct store *s, unsigned n)
{
    char prefix[16];

    snprintf(prefix, sizeof prefix, "k%02u.", n);
    put(s, "a", "v");
    put_many(s, prefix, RECORDS);
    put(s, "z", "v");
    return flush(s);
}

/* Would break: compactions of several stores fill the disk together. */
TEST(each_thread_gets_room_for_a_compaction)
{
    for (unsigned threads = 1; threads <= 3; threads++) {
        struct fixture f;
        struct store *other;
        char dir[320];
        struct store_options o = {.dir = dir, .mode = STORE_OPEN_OR_CREATE};
        uint64_t one;

        fixture_init(&f, &(struct store_env_options){
                             .no_compaction = true,
                             .compaction_threads = threads});
        fixture_open(&f);
        (void)flush_many(f.store, 0);
        one = store_env_needs(f.env);
        snprintf(dir, sizeof dir, "%s/other", f.root);
        assert_int_equal(store_open(f.env, &o, &other, NULL, 0), STATUS_OK);
        (void)flush_many(other, 0);
        assert_int_equal((store_env_needs(f.env) + one / 2) / one,
                         MIN_OF(threads, 2u));
        store_close(other);
        fixture_release(&f);
    }
}

static void note_piece(void *arg)
{
    atomic_uint *pieces = arg;

    atomic_fetch_add(pieces, 1);
}

static void expect_many(struct store *s, unsigned n)
{
    char key[32], value[1025] = "";

    for (unsigned i = 0; i < RECORDS; i += EVERY) {
        snprintf(key, sizeof key, "k%02u.%04u", n, i);
        fill_value(key, value, sizeof value - 1);
        expect(s, NULL, key, value);
    }
}

/* Would break: it would write as fast as it can, or lose records; or what
 * earlier ones have written would count as its own. */
TEST(a_compaction_comes_to_its_rests_and_keeps_all)
{
    atomic_uint pieces = 0;
    struct store_env_options options = {.on_compact_piece = note_piece,
                                        .compact_piece_arg = &pieces};
    struct fixture f;
    unsigned n = 0, tables = 0;

    fixture_init(&f, &options);
    fixture_open(&f);
    while (n < TABLES_MAX && tables < STORE_COMPACT_TABLES)
        tables = flush_many(f.store, n++);
    while (tables >= STORE_COMPACT_TABLES) {
        sched_yield();
        tables = tables_l0(f.store);
    }
    assert_true(pieces > 0);
    while (store_property(f.store, "rocksdb.num-running-compactions") ||
           atomic_load(&f.env->compactions))
        sched_yield();
    assert_int_equal(f.env->compact_written, 0);
    assert_true(f.env->compact_ended <=
                store_property(f.store, "rocksdb.live-sst-files-size"));
    for (unsigned i = 0; i < n; i++)
        expect_many(f.store, i);
    fixture_release(&f);
}
