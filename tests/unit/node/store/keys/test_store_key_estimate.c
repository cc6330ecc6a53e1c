/* test_store_key_estimate.c - a store's key count across flushes, deletes and
 * restarts. */
#include "tests/unit/node/store/fixture.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/store/keys/store_key_estimate.h"
#include "node/store/store_private.h"
#include "proto/base/rng.h"

static uint64_t keys(struct store *s)
{
    struct store_stats stats;

    store_stats(s, &stats);
    return stats.keys_estimate;
}

/* Writes `n` user keys to the keyspace whose ID has the bytes "aaaa". */
static void put_keys(struct store *s, unsigned n)
{
    put_many(s, "daaaak", n);
}

static uint64_t keys_in(struct store *s, uint32_t keyspace)
{
    struct key_counts sum = {0};

    store_add_key_counts(s, keyspace, 0, &sum);
    return sum.keys;
}

#define STORE_TEST(f) TEST_WITH(f, fixture_setup, fixture_teardown)

/* Breaks if deadline index entries, tombstones or overwritten versions count as
 * keys. */
STORE_TEST(only_keys_count)
{
    struct fixture *f = *state;

    for (int i = 0; i < 4; i++) {
        put_keys(f->store, 500);
        put_many(f->store, "x", 100);
        put_record(f->store, 1);
        assert_int_equal(keys(f->store), 500);
        assert_int_equal(store_flush_wait(f->store), STATUS_OK);
    }
    del(f->store, "daaaak0001");
    assert_int_equal(keys(f->store), 499);
    assert_int_equal(keys_in(f->store, 0x61616161), 499);
    assert_int_equal(keys_in(f->store, 1), 0);
    /* After a crash, the count matches the flushed files. */
    fixture_reopen(f);
    assert_int_equal(keys(f->store), 500);
}

/* Would break: RANDOMKEY returns only keys at or just after those in the
 * store's key sample. */
STORE_TEST(draws_reach_beyond_the_sample)
{
    enum { KEYS = 20000, DRAWS = 6000 };
    static bool seen[KEYS];
    struct fixture *f = *state;
    struct store_view *view;
    struct buf name = {0};
    struct rng rng = {1};
    unsigned distinct = 0;

    put_keys(f->store, KEYS);
    put_many(f->store, "daaabx", 100);
    view = store_view_take(f->store);
    for (unsigned i = 0; i < DRAWS; i++) {
        unsigned long number;
        store_draw_key(view, 0x61616161, 0, (uint32_t)rng_next(&rng), &name);
        buf_u8(&name, 0);
        assert_int_not_equal(name.data[0], 'x');
        number = strtoul((const char *)name.data + 1, NULL, 10);
        distinct += !seen[number];
        seen[number] = true;
    }
    assert_true(distinct > KEY_ESTIMATE_MAX);
    store_view_unref(view);
    buf_release(&name);
}

/* The store recounts if its files have no usable estimate, as with an earlier
 * release, and after a range delete. */
STORE_TEST(what_is_not_known_is_counted)
{
    struct fixture *f = *state;
    struct slice key = store_estimate_key();
    rocksdb_flushoptions_t *o = rocksdb_flushoptions_create();
    char *err = NULL;

    put_keys(f->store, 700);
    put_many(f->store, "x", 100);
    assert_int_equal(store_flush_wait(f->store), STATUS_OK);
    rocksdb_put(f->store->db, f->store->env->write, (const char *)key.data,
                key.size, "?", 1, &err);
    assert_null(err);
    rocksdb_flush(f->store->db, o, &err);
    rocksdb_flushoptions_destroy(o);
    assert_null(err);
    fixture_reopen(f);
    assert_int_equal(keys(f->store), 700);

    del_range(f->store, "daaaak0000", "daaaak0100");
    assert_int_equal(store_flush_begin(f->store), STATUS_OK);
    while (store_flush_busy(f->store))
        sched_yield();
    put_keys(f->store, 50); /* recreates 50 deleted keys */
    while (keys(f->store) != 650)
        sched_yield();
}

/* Breaks if an interrupted recount forgets earlier deletes, so that the stored
 * count stays too high. */
STORE_TEST(a_walk_that_is_stopped_leaves_no_old_number)
{
    struct fixture *f = *state;
    char key[32];

    put_keys(f->store, 5000);
    assert_int_equal(store_flush_wait(f->store), STATUS_OK);
    atomic_store(&f->env->estimate_busy, true); /* blocks the recount */
    for (int i = 0; i < 5000; i++) {
        snprintf(key, sizeof key, "daaaak%04d", i);
        del(f->store, key);
    }
    assert_false(store_flush_busy(f->store)); /* starts the recount */
    assert_int_equal(store_flush_wait(f->store), STATUS_OK);
    fixture_reopen(f);
    assert_int_equal(keys(f->store), 0);
}

/* Breaks if the walk misses the keyspace's keys, or replaces another's. */
STORE_TEST(a_keyspace_that_shrinks_is_counted_again)
{
    struct fixture *f = *state;
    char key[32];

    put_keys(f->store, 9000);
    put_many(f->store, "daaabk", 2);
    for (int i = 3; i < 9000; i++) {
        snprintf(key, sizeof key, "daaaak%04d", i);
        del(f->store, key);
    }
    store_estimate_look(f->store, true);
    assert_int_equal(store_flush_wait(f->store), STATUS_OK);
    fixture_reopen(f);
    assert_int_equal(keys_in(f->store, 0x61616161), 3);
    assert_int_equal(keys_in(f->store, 0x61616162), 2);
}
