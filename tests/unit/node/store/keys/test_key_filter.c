/* test_key_filter.c - short-lived keys stay out of the files, and no key
 * vanishes or returns. Every "absent" is checked against RocksDB. */
#include "tests/unit/node/store/fixture.h"

#include <glob.h>
#include <stdio.h>
#include <unistd.h>

#include "node/store/store_iter.h"
#include "node/store/store_private.h"
#include "proto/base/invariant.h"
#include "proto/base/rng.h"

enum { MANY = 48000, PROBES = 2000, MODEL_KEYS = 400 };

static struct fixture f;

static int setup(void **state UNUSED)
{
    invariants_enabled = true;
    fixture_init(&f, &(struct store_env_options){.reclaim_after_ms = 1});
    fixture_open(&f);
    return 0;
}

static int teardown(void **state UNUSED)
{
    fixture_release(&f);
    return 0;
}

#define FILTER_TEST(name) TEST_WITH(name, setup, teardown)

/* The result is valid until the next call. */
static const char *key(char kind, unsigned i)
{
    static char text[32];

    snprintf(text, sizeof text, "%c0000%07u", kind, i);
    return text;
}

static void flush(void)
{
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
}

static void fill(void)
{
    for (unsigned i = 0; i < MANY; i++)
        put(f.store, key('d', i), "v");
}

/* Reads new absent keys. Returns how many of them needed RocksDB. */
static unsigned probe(void)
{
    static unsigned next = MANY;
    unsigned n = 0;

    for (unsigned i = 0; i < PROBES; i++) {
        const char *k = key('d', next++);
        struct store_value v;
        n += store_get(f.store, NULL, slice_str(k), STORE_OWN, &v) !=
             STATUS_NOT_FOUND;
        expect(f.store, NULL, k, NULL);
    }
    return n;
}

static void maintain(void)
{
    for (store_tidy(f.store); f.store->filter.joinable; store_tidy(f.store))
        usleep(100);
}

FILTER_TEST(short_lived_keys_leave_no_tombstone_and_need_no_flush)
{
    put_record(f.store, 1); /* as when a node creates a replica */
    flush();
    fixture_reopen(&f);
    for (unsigned i = 0; i < PROBES; i++) {
        expect(f.store, NULL, key('d', i), NULL);
        put(f.store, key('d', i), "v");
        put(f.store, key('x', i), "");
        del(f.store, key('d', i));
        del(f.store, key('x', i));
        del(f.store, key('x', i));
    }
    assert_int_equal(table_count(store_table(f.store)), 0);
    assert_int_equal(atomic_load(&f.env->file_reads), 0);
    usleep(2000); /* past reclaim_after_ms */
    assert_false(store_reclaim_look(f.store));
    flush();
}

FILTER_TEST(the_key_estimate_recovers_without_a_flush)
{
    struct store_stats stats;

    fill();
    for (unsigned i = 7; i < MANY; i++)
        del(f.store, key('d', i));
    usleep(2000);
    assert_false(store_reclaim_look(f.store));
    while (atomic_load(&f.store->estimate_walks))
        usleep(100);
    store_stats(f.store, &stats);
    assert_int_equal(stats.keys_estimate, 7);
}

FILTER_TEST(it_grows_and_shrinks_with_the_store)
{
    const uint64_t least = atomic_load(&f.env->lent_bytes);

    fill();
    flush();
    assert_true(probe() + probe() > PROBES / 4);
    maintain();
    assert_true(probe() < PROBES / 50);
    assert_in_range(atomic_load(&f.env->lent_bytes), 3 * MANY, 5 * MANY);
    for (unsigned i = 0; i < MANY; i++)
        del(f.store, key('d', i));
    flush();
    maintain();
    assert_true(atomic_load(&f.env->lent_bytes) <= least);
    (void)probe();
    maintain();
    assert_int_equal(probe(), 0);
}

FILTER_TEST(a_reopened_store_scans_only_on_demand_and_within_its_budget)
{
    fill();
    flush();
    fixture_reopen(&f);
    maintain();
    assert_int_equal(probe(), PROBES);
    maintain();
    assert_true(probe() < PROBES / 50);

    f.options.row_cache_bytes = (uint64_t)8 * MANY;
    fixture_reopen(&f);
    (void)probe();
    maintain();
    assert_int_equal(probe(), PROBES);
    assert_int_equal(atomic_load(&f.env->filter_bytes), 0);
}

/* Breaks if the keys of a damaged block are reported as absent. */
FILTER_TEST(a_failed_scan_leaves_no_filter)
{
    char pattern[400];
    glob_t files;

    put_many(f.store, "d0000", 200);
    flush();
    fixture_close(&f);
    snprintf(pattern, sizeof pattern, "%s/*.sst", f.dir);
    assert_int_equal(glob(pattern, 0, NULL, &files), 0);
    for (size_t i = 0; i < files.gl_pathc; i++)
        flip_bit(files.gl_pathv[i], 150000);
    globfree(&files);
    fixture_open(&f);
    (void)probe();
    maintain();
    assert_int_equal(f.store->filter.misses, 0); /* it has tried */
    assert_null(f.store->filter.words);
    assert_int_equal(probe(), PROBES);
}

/* ---- random operations against a model ---- */

struct model {
    bool present[MODEL_KEYS];
};

static const char *model_key(unsigned i)
{
    return key(i < MODEL_KEYS / 2 ? 'd' : 'x', i);
}

static void change(struct rng *rng, struct model *m)
{
    unsigned i = (unsigned)rng_below(rng, MODEL_KEYS - 2);
    char end[32];

    m->present[i] = !rng_below(rng, 3);
    if (m->present[i]) {
        put(f.store, model_key(i), "v");
    } else if (rng_below(rng, 500)) {
        del(f.store, model_key(i));
    } else {
        snprintf(end, sizeof end, "%s", model_key(i + 2));
        del_range(f.store, model_key(i), end);
        m->present[i + 1] = false;
    }
}

static void check_gets(const struct model *m, struct store_view *view)
{
    for (unsigned i = 0; i < MODEL_KEYS; i++)
        expect(f.store, view, model_key(i), m->present[i] ? "v" : NULL);
}

static void check_view(const struct model *m, struct store_view *view)
{
    struct store_iter *it =
        store_iter_new(view, &(struct store_iter_options){.tier = STORE_ANY});

    check_gets(m, view);
    store_iter_first(it);
    for (unsigned i = 0; i < MODEL_KEYS; i++) {
        if (!m->present[i])
            continue;
        assert_true(store_iter_valid(it));
        assert_true(slice_equal(store_iter_key(it), slice_str(model_key(i))));
        store_iter_next(it);
    }
    assert_false(store_iter_valid(it));
    store_iter_free(it);
}

/* Starts a flush or a rebuild, or waits for one. */
static void disturb(struct rng *rng)
{
    enum status status;

    switch (rng_below(rng, 4)) {
    case 0:
        status = store_flush_begin(f.store);
        assert_true(status == STATUS_OK || status == STATUS_STALLED);
        break;
    case 1:
        flush();
        f.store->filter.flushed = f.store->filter.misses = MANY;
        assert_false(store_flush_busy(f.store));
        break;
    default:
        maintain();
    }
}

FILTER_TEST(no_key_vanishes_or_returns)
{
    struct model now = {0};
    struct rng rng;

    rng_init(&rng, 1);
    for (unsigned round = 1; round <= 40; round++) {
        struct store_view *view = store_view_take(f.store);
        const struct model then = now;
        for (unsigned step = 0; step < 4; step++) {
            disturb(&rng);
            for (unsigned i = 0; i < 100; i++)
                change(&rng, &now);
            row_cache_clear(f.store->rows);
            check_gets(&now, NULL);
        }
        check_view(&then, view);
        store_view_unref(view);
        if (round % 10 == 0) {
            flush();
            fixture_reopen(&f);
        }
    }
}
