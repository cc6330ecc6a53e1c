/* test_key_gaps.c - seeks in a view that is older than the store's files. */
#include "tests/unit/node/store/fixture.h"

#include <rocksdb/c.h>
#include <stdio.h>

#include "node/store/store_iter.h"

enum { NEWER_KEYS = 2000, SEEKS = 100 };

static const char *key_of(char kind, unsigned i)
{
    static char key[16];

    snprintf(key, sizeof key, "%c%05u", kind, i);
    return key;
}

/* Returns a view of the keys a, c and e. Newer files hold many keys that begin
 * with b, d or f. */
static struct store_view *old_view(struct store *store)
{
    struct store_view *v;

    put(store, "a", "1");
    put(store, "c", "1");
    put(store, "e", "1");
    assert_int_equal(store_flush_wait(store), STATUS_OK);
    v = store_view_take(store);
    for (unsigned i = 0; i < 3 * NEWER_KEYS; i++)
        put(store, key_of("bdf"[i % 3], i / 3), "2");
    assert_int_equal(store_flush_wait(store), STATUS_OK);
    return v;
}

/* Seeks to `key` and expects to land on `found`, or on no key if it is NULL. */
static void seek(struct store_view *v, struct store_iter_options o,
                 const char *key, bool back, const char *found)
{
    struct store_iter *it;

    o.tier = STORE_ANY;
    it = store_iter_new(v, &o);
    (back ? store_iter_seek_back : store_iter_seek)(it, slice_str(key));
    assert_int_equal(store_iter_status(it), STATUS_OK);
    assert_int_equal(store_iter_valid(it), found != NULL);
    assert_true(!found || slice_equal(store_iter_key(it), slice_str(found)));
    store_iter_free(it);
}

static const struct store_iter_options unbounded;

/* Breaks if each page of a backup reads all that was flushed since it began. */
TEST_WITH(newer_keys_are_read_once, fixture_setup, fixture_teardown)
{
    struct store_view *v = old_view(((struct fixture *)*state)->store);
    rocksdb_perfcontext_t *counts = rocksdb_perfcontext_create();

    rocksdb_perfcontext_reset(counts);
    for (unsigned i = 0; i < SEEKS; i++) {
        seek(v, unbounded, key_of('b', i), false, "c");
        seek(v, unbounded, key_of('d', NEWER_KEYS - i), true, "c");
        seek(v, unbounded, key_of('f', i), false, NULL);
    }
    assert_in_range(rocksdb_perfcontext_metric(
                        counts, rocksdb_internal_recent_skipped_count),
                    NEWER_KEYS, 10 * NEWER_KEYS);
    rocksdb_perfcontext_destroy(counts);
    store_view_unref(v);
}

/* Breaks if one iterator's bounds hide keys from another, or are ignored. */
TEST_WITH(gaps_hide_no_key, fixture_setup, fixture_teardown)
{
    struct store_view *v = old_view(((struct fixture *)*state)->store);
    const struct store_iter_options inside = {.lower = slice_str("b00500"),
                                              .upper = slice_str("b01500")};

    for (unsigned i = 0; i < 2; i++) {
        seek(v, inside, "b00600", false, NULL);
        seek(v, inside, "b01400", true, NULL);
        seek(v, unbounded, "b00700", false, "c");
        seek(v, unbounded, "b00700", true, "a");
        seek(v, unbounded, "a", false, "a");
        seek(v, unbounded, "c", true, "c");
    }
    store_view_unref(v);
}
