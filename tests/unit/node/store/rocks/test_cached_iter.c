/* test_cached_iter.c - repeated scans: their results and their seeks. */
#include "tests/unit/node/store/fixture.h"

#include <stdio.h>

#include "node/store/store_iter.h"
#include "node/store/store_private.h"
#include "proto/base/rng.h"

#define FIXTURE_TEST(f) TEST_WITH(f, fixture_setup, fixture_teardown)

struct range {
    const char *lower, *upper;
    bool back;
    unsigned limit;
};

static struct buf scan(struct store_view *v, struct range r, bool cached)
{
    struct store_iter *it = store_iter_new(
        v, &(struct store_iter_options){.lower = slice_str(r.lower),
                                        .upper = slice_str(r.upper),
                                        .tier = STORE_ANY,
                                        .cache_range = cached});
    struct buf out = {0};

    (r.back ? store_iter_last : store_iter_first)(it);
    while (store_iter_valid(it) && r.limit--) {
        struct slice key = store_iter_key(it), value = store_iter_value(it);

        buf_append(&out, key.data, key.size);
        buf_append(&out, value.data, value.size);
        (r.back ? store_iter_prev : store_iter_next)(it);
    }
    assert_int_equal(store_iter_status(it), STATUS_OK);
    store_iter_free(it);
    return out;
}

/* Compares with a plain scan. Returns true if RocksDB was not asked. */
static bool check(struct store_view *v, struct range r)
{
    rocksdb_perfcontext_t *c = rocksdb_perfcontext_create();
    struct buf got, want;
    uint64_t seeks;

    rocksdb_perfcontext_reset(c);
    got = scan(v, r, true);
    seeks = rocksdb_perfcontext_metric(c, rocksdb_seek_child_seek_count);
    want = scan(v, r, false);
    assert_true(slice_equal(buf_slice(&got), buf_slice(&want)));
    buf_release(&got);
    buf_release(&want);
    rocksdb_perfcontext_destroy(c);
    return !seeks;
}

static bool hits(struct store *s, struct range r)
{
    struct store_view *v = store_view_take(s);
    bool hit = check(v, r);

    store_view_unref(v);
    return hit;
}

FIXTURE_TEST(a_repeated_scan_is_cached_until_the_next_flush)
{
    struct store *s = ((struct fixture *)*state)->store;
    struct range latest = {"k", "l", true, 2};

    put_many(s, "k", 20);
    assert_int_equal(store_flush_wait(s), STATUS_OK);
    assert_false(hits(s, latest));
    assert_false(hits(s, latest));
    put(s, "k0019", "changed");
    put(s, "k0020", "new");
    assert_true(hits(s, latest));
    latest.limit = 6;
    assert_false(hits(s, latest));
    assert_true(hits(s, latest));
    put(s, "k0021", "newer");
    assert_int_equal(store_flush_wait(s), STATUS_OK);
    assert_false(hits(s, latest));
    assert_true(hits(s, latest));
}

FIXTURE_TEST(an_older_view_sees_what_was_deleted_since)
{
    struct store *s = ((struct fixture *)*state)->store;
    const struct range head = {"k", "l", false, 2};
    struct store_view *old;
    char key[16];

    put_many(s, "k", 50);
    assert_int_equal(store_flush_wait(s), STATUS_OK);
    old = store_view_take(s);
    for (unsigned i = 0; i < 40; i++) {
        snprintf(key, sizeof key, "k%04u", i);
        del(s, key);
    }
    for (int scans = 0; scans < 3; scans++)
        assert_int_equal(hits(s, head), scans == 2);
    assert_false(check(old, head));
    store_view_unref(old);
}

FIXTURE_TEST(a_cache_miss_is_not_recorded_as_the_end)
{
    struct fixture *f = *state;
    struct store_view *v;

    put_many(f->store, "k", 20);
    assert_int_equal(store_flush_wait(f->store), STATUS_OK);
    fixture_reopen(f);
    v = store_view_take(f->store);
    for (int i = 0; i < 3; i++) {
        struct store_iter *it = store_iter_new(
            v, &(struct store_iter_options){.lower = slice_str("k001"),
                                            .tier = STORE_CACHE_ONLY,
                                            .cache_range = true});
        store_iter_first(it);
        assert_int_equal(store_iter_status(it), STATUS_INCOMPLETE);
        store_iter_free(it);
    }
    store_view_unref(v);
}

static void change_some(struct store *s, struct rng *rng)
{
    unsigned from = (unsigned)rng_below(rng, 6) * 50;
    unsigned n = 1 + (unsigned)rng_below(rng, 70);
    bool deletes = rng_below(rng, 3) == 0;
    char key[16], value[128];

    for (unsigned i = from; i < from + n; i++) {
        snprintf(key, sizeof key, "k%03u", i);
        snprintf(value, sizeof value, "%*u", (int)rng_below(rng, 100), n);
        if (deletes)
            del(s, key);
        else
            put(s, key, value);
    }
    if (rng_below(rng, 20) == 0)
        del_range(s, "k", key);
}

FIXTURE_TEST(cached_scans_equal_plain_ones_in_new_and_old_views)
{
    static const char *const bounds[] = {"k0", "k1", "k2", "k4"};
    struct store *s = ((struct fixture *)*state)->store;
    struct store_view *old = store_view_take(s);
    struct rng rng;
    unsigned n_hits = 0;

    rng_init(&rng, 1);
    for (unsigned i = 1; i <= 4000; i++) {
        struct range r = {bounds[rng_below(&rng, 2)],
                          bounds[2 + rng_below(&rng, 2)], rng_below(&rng, 2),
                          (unsigned)rng_below(&rng, i % 8 ? 20 : 200)};

        if (i % 40 == 1)
            change_some(s, &rng);
        if (i % 250 == 0)
            assert_int_equal(store_flush_wait(s), STATUS_OK);
        if (i % 170 == 0) {
            store_view_unref(old);
            old = store_view_take(s);
        }
        n_hits += i % 5 ? hits(s, r) : check(old, r);
    }
    assert_in_range(n_hits, 1000, 3900);
    store_view_unref(old);
}
