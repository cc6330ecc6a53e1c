/* test_skipping_iter.c - scans over many tombstones: results and steps. */
#include "tests/unit/node/store/fixture.h"

#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

#include "node/store/store_iter.h"
#include "node/store/store_private.h"
#include "proto/base/rng.h"

/* Returns a key in a static buffer. The last three results stay valid. */
static const char *name(char kind, unsigned i)
{
    static _Thread_local char keys[3][16];
    static _Thread_local unsigned turn;

    snprintf(keys[++turn % 3], sizeof keys[0], "%c%07u", kind, i);
    return keys[turn % 3];
}

static void flush(struct store *s)
{
    assert_int_equal(store_flush_wait(s), STATUS_OK);
    assert_false(store_flush_busy(s));
}

/* Returns RocksDB's key comparisons for seeking to the first or last key, which
 * must be `want`. */
static uint64_t steps_to(struct store *s, const char *want, bool back)
{
    rocksdb_perfcontext_t *c = rocksdb_perfcontext_create();
    struct store_view *v = store_view_take(s);
    struct store_iter *it =
        store_iter_new(v, &(struct store_iter_options){.tier = STORE_ANY});
    uint64_t n;

    rocksdb_perfcontext_reset(c);
    (back ? store_iter_last : store_iter_first)(it);
    assert_true(slice_equal(store_iter_key(it), slice_str(want)));
    n = rocksdb_perfcontext_metric(c, rocksdb_user_key_comparison_count);
    store_iter_free(it);
    store_view_unref(v);
    rocksdb_perfcontext_destroy(c);
    return n;
}

enum { FEW_STEPS = 500 };

#define FIXTURE_TEST(f) TEST_WITH(f, fixture_setup, fixture_teardown)

/* Breaks if each pop from a queue steps over the tombstones of all earlier
 * pops, in the memtable or in files. */
FIXTURE_TEST(a_queue_is_consumed_at_a_flat_cost)
{
    enum { KEYS = 8000 };
    struct store *s = ((struct fixture *)*state)->store;

    for (unsigned i = 0; i <= KEYS; i++)
        put(s, name('o', i), "v");
    flush(s);
    for (unsigned i = 0; i < KEYS / 2; i++) {
        if (i == KEYS / 4) {
            flush(s);
            assert_true(steps_to(s, name('o', i), false) > FEW_STEPS);
            assert_true(steps_to(s, name('o', KEYS - i), true) > FEW_STEPS);
        }
        if (i % 10 == 0) {
            assert_in_range(steps_to(s, name('o', i), false), 1, FEW_STEPS);
            assert_in_range(steps_to(s, name('o', KEYS - i), true), 1,
                            FEW_STEPS);
        }
        del(s, name('o', i));
        del(s, name('o', KEYS - i));
    }
    put(s, name('o', 77), "inside a known run");
    assert_in_range(steps_to(s, name('o', 77), false), 1, FEW_STEPS);
}

/* Breaks if a scan steps over each tombstone of keys that never reached a
 * file. */
TEST(a_memtable_skips_whole_nodes)
{
    enum { KEYS = 100000 };
    struct table *t = table_new();

    for (unsigned i = 0; i < KEYS; i++)
        table_delete(t, slice_str(name('o', i)));
    for (unsigned live = KEYS; live > 0; live /= 2) {
        struct table_view *v;
        struct table_iter it;
        struct slice value;
        unsigned moves = 0;
        table_put(t, slice_str(name('o', live)), slice_str("v"));
        v = table_view_take(t);
        table_iter_init(&it, v);
        for (table_iter_first(&it);
             table_iter_value(&it, &value) == TABLE_DELETED; moves++)
            table_iter_skip_deleted(&it, (struct slice){0}, false);
        assert_memory_equal(table_iter_key(&it).data, name('o', live), 8);
        assert_in_range(moves, 1, live == KEYS ? KEYS / 32 : 200);
        table_view_unref(v);
    }
    table_unref(t);
}

enum { MODEL_KEYS = 6000 };

struct model {
    bool present[MODEL_KEYS];
    struct store_view *view;
};

/* Checks an iterator against the model, with random bounds, start key and
 * changes of direction. */
static void compare(const struct model *m, struct rng *r)
{
    const int low = (int)rng_below(r, MODEL_KEYS / 2);
    const int high = MODEL_KEYS - (int)rng_below(r, MODEL_KEYS / 2);
    const struct store_iter_options o = {
        .lower = slice_str(name('o', (unsigned)low)),
        .upper = slice_str(name('o', (unsigned)high)), .tier = STORE_ANY};
    struct store_iter *it = store_iter_new(m->view, &o);
    int at = (int)rng_below(r, MODEL_KEYS), step = rng_below(r, 2) ? 1 : -1;

    (step > 0 ? store_iter_seek : store_iter_seek_back)(
        it, slice_str(name('o', (unsigned)at)));
    at = step > 0 ? MAX_OF(at, low) : MIN_OF(at, high - 1);
    for (; at >= low && at < high; at += step) {
        if (!m->present[at])
            continue;
        assert_true(store_iter_valid(it));
        assert_memory_equal(store_iter_key(it).data, name('o', (unsigned)at),
                            8);
        if (!rng_below(r, 300))
            step = -step;
        (step > 0 ? store_iter_next : store_iter_prev)(it);
    }
    assert_false(store_iter_valid(it));
    assert_int_equal(store_iter_status(it), STATUS_OK);
    store_iter_free(it);
}

static void change(struct store *s, struct model *m, struct rng *r)
{
    const unsigned how = (unsigned)rng_below(r, 8);
    const unsigned from = (unsigned)rng_below(r, MODEL_KEYS);
    const unsigned n = 1 + (unsigned)rng_below(r, how < 2 ? 2 : 900);
    const unsigned to = MIN_OF(from + n, (unsigned)MODEL_KEYS);

    if (how == 7)
        del_range(s, name('o', from), name('o', to));
    for (unsigned i = from; i < to; i++) {
        m->present[i] = how < 3;
        if (how < 3)
            put(s, name('o', i), "v");
        else if (how < 7)
            del(s, name('o', i));
    }
}

/* Would break: a scan that jumps over known runs of tombstones misses a key
 * that an older view has, that lies beyond the bounds of the scan that found
 * the run, or that was written into the run. */
FIXTURE_TEST(skipping_changes_no_result)
{
    struct store *s = ((struct fixture *)*state)->store;
    static struct model now, held[4];
    struct rng r;

    rng_init(&r, 1);
    for (unsigned round = 0; round < 300; round++) {
        struct model *m = &held[rng_below(&r, ARRAY_LEN(held))];
        if (round % 30 == 29 && !store_flush_busy(s))
            assert_int_equal(store_flush_begin(s), STATUS_OK);
        change(s, &now, &r);
        store_view_unref(m->view);
        *m = now;
        m->view = store_view_take(s);
        for (unsigned i = 0; i < ARRAY_LEN(held); i++)
            if (held[i].view)
                compare(&held[i], &r);
    }
    for (unsigned i = 0; i < ARRAY_LEN(held); i++)
        store_view_unref(held[i].view);
}

static void *scan_and_release(void *arg)
{
    const struct model *m = arg;
    struct rng r;

    rng_init(&r, m->view->number);
    for (unsigned i = 0; i < 4; i++)
        compare(m, &r);
    store_view_unref(m->view);
    return NULL;
}

/* Breaks if a key is skipped when workers share tombstone information while the
 * owner thread writes. */
FIXTURE_TEST(concurrent_scans_miss_no_key)
{
    enum { WORKERS = 4, ROUNDS = 120 };
    struct store *s = ((struct fixture *)*state)->store;
    static struct model now, held[WORKERS];
    pthread_t threads[WORKERS];
    struct rng r;

    rng_init(&r, 2);
    for (unsigned round = 0; round < ROUNDS; round++) {
        const unsigned i = round % WORKERS;
        if (round % 20 == 19 && !store_flush_busy(s))
            assert_int_equal(store_flush_begin(s), STATUS_OK);
        change(s, &now, &r);
        if (round >= WORKERS)
            pthread_join(threads[i], NULL);
        held[i] = now;
        held[i].view = store_view_take(s);
        assert_int_equal(
            pthread_create(&threads[i], NULL, scan_and_release, &held[i]), 0);
    }
    for (unsigned i = 0; i < WORKERS; i++)
        pthread_join(threads[i], NULL);
}

enum { MANY = 34000 };

static void delete_many(struct store *s, char kind)
{
    for (unsigned i = 0; i <= MANY; i++)
        put(s, name(kind, i), "v");
    flush(s);
    for (unsigned i = 0; i < MANY; i++)
        del(s, name(kind, i));
    flush(s);
}

/* Asserts that a compaction starts despite the cooldown, and removes the
 * tombstones from the files. */
static void must_reclaim(struct fixture *f, char kind)
{
    struct store *s = f->store;

    atomic_store(&s->reclaim.ended_ms, store_now_ms());
    usleep(2000);
    if (store_reclaim_look(s))
        flush(s);
    /* A flush releases the old RocksDB snapshot only after reporting
     * completion. */
    while (store_property(s, "rocksdb.num-snapshots") > 1)
        usleep(1000);
    assert_false(store_reclaim_look(s));
    assert_true(s->reclaim.thread_made);
    while (atomic_load(&s->reclaim.works))
        usleep(1000);
    fixture_reopen(f);
    assert_in_range(steps_to(f->store, name(kind, MANY), false), 0, FEW_STEPS);
}

/* Would break: scans stay slow after a restart, or while deletes continue. */
FIXTURE_TEST(a_slow_scan_has_its_range_compacted)
{
    struct fixture *f = *state;

    delete_many(f->store, LAYOUT_SESSION);
    fixture_reopen(f);
    assert_true(steps_to(f->store, name(LAYOUT_SESSION, MANY), false) > MANY);
    del(f->store, "dkey");
    must_reclaim(f, LAYOUT_SESSION);
}

/* Breaks if the cooldown after one delete delays compacting a mass delete by
 * minutes, or indexes are never compacted. */
TEST(a_mass_delete_ends_the_cooldown)
{
    for (const char *kind = "dox"; *kind; kind++) {
        struct fixture f;
        fixture_init(&f, &(struct store_env_options){.reclaim_after_ms = 1});
        fixture_open(&f);
        delete_many(f.store, *kind);
        must_reclaim(&f, *kind);
        fixture_release(&f);
    }
}

/* Breaks if a stream of overlapping readers delays the compaction of tombstones
 * by ten minutes, or if that compaction stays throttled although scans are
 * slow. */
FIXTURE_TEST(it_ignores_later_readers_and_hurries_for_scans)
{
    struct store *s = ((struct fixture *)*state)->store;
    struct store_view *earlier = store_view_take(s), *later;

    /* Pretend that another store is being compacted. */
    atomic_store(&s->env->reclaim_busy, true);
    delete_many(s, 'o');
    assert_true(steps_to(s, name('o', MANY), false) > MANY);
    assert_false(store_reclaim_look(s));
    assert_false(s->reclaim.thread_made);
    later = store_view_take(s);
    put(s, "x", "v");
    flush(s);
    store_view_unref(earlier);
    assert_false(store_reclaim_look(s));
    assert_true(s->reclaim.thread_made);
    assert_int_equal(atomic_load(&s->env->compact_hurry_until_ms), 0);
    store_reclaim_scanned(s, slice_str("o"), slice_str("p"), MANY);
    assert_false(store_reclaim_look(s));
    assert_true(atomic_load(&s->env->compact_hurry_until_ms) > 0);
    store_view_unref(later);
}
