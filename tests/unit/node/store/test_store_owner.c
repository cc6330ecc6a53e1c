/* test_store_owner.c - random operations on a store's owner thread, checked
 * against an array.
 *
 * test_store_model.c reads everything after each batch, so no write stays
 * deferred and the row cache is always full. This test interleaves single steps
 * as an event loop does: all kinds of writes, gets at each tier, held values,
 * long-running worker reads and preloads, and flushes. A seed determines the
 * operations, but not when a flush thread finishes. */
#include "tests/unit/node/store/fixture.h"

#include <stdio.h>

#include "node/store/rocks/large_values.h"
#include "node/store/store_private.h"
#include "proto/base/rng.h"

enum {
    KEYS = 600,
    HOT = 20,
    ONCE = 4000, /* extra keys, each written once like a session record */
    VALUE_MAX = 2 * LARGE_VALUES_BYTES,
    PATCH = 20,
    STEPS = 30000,
};

struct row {
    bool present;
    uint8_t first, patch; /* fill byte; fill byte of the patched prefix, or 0 */
    uint32_t size;
};

struct world {
    struct fixture f;
    struct rng rng;
    struct row rows[KEYS + ONCE];
    unsigned once_put, once_deleted;
    struct store_value held; /* held as if by a reply being sent */
    struct row held_row;
    struct store_view *view; /* a worker's view for reading one key */
    unsigned view_key;
    struct row view_row;
    bool preloads;
    unsigned pieces, put_off;
};

static unsigned below(struct world *w, unsigned n)
{
    return (unsigned)rng_below(&w->rng, n);
}

static unsigned some_key(struct world *w)
{
    return below(w, 2) ? below(w, HOT) * (KEYS / HOT) : below(w, KEYS);
}

static unsigned key_to_read(struct world *w)
{
    unsigned back = below(w, 8);

    return below(w, 8) ? some_key(w)
                       : KEYS + w->once_put - MIN_OF(back, w->once_put);
}

static struct slice key_of(char *at, unsigned i)
{
    return slice_of(at, (size_t)snprintf(at, 16, "%c%06u",
                                         i < KEYS ? 'd' : 'r', i));
}

/* Returns the row's value in a static buffer. */
static struct slice value_of(const struct row *r)
{
    static uint8_t bytes[VALUE_MAX];

    memset(bytes, r->first, r->size);
    if (r->patch)
        memset(bytes, r->patch, PATCH);
    return slice_of(bytes, r->size);
}

/* Returns a random fill byte. It is never the byte that marks a record as the
 * head of a large value. */
static uint8_t some_byte(struct world *w)
{
    return (uint8_t)('A' + below(w, 50));
}

static void put_row(struct world *w, unsigned i, struct write_set *set)
{
    struct row *r = &w->rows[i];
    char k[16];

    *r = (struct row){true, some_byte(w), 0, r->size};
    if (below(w, 2)) /* otherwise keep the size, to overwrite in place */
        r->size = below(w, i >= KEYS || below(w, 20) ? 2000 : VALUE_MAX);
    if (r->size && !below(w, 8)) {
        struct blob *far = blob_copy(value_of(r));
        write_set_put_far(set, key_of(k, i), blob_slice(far), far);
        blob_unref(far);
    } else {
        write_set_put(set, key_of(k, i), value_of(r));
    }
}

static void add_record(struct world *w, struct write_set *set)
{
    unsigned i = some_key(w), dice = below(w, 1000);
    struct row *r = &w->rows[i];
    char k[16], k2[16];

    if (dice < 150 && r->present && r->size >= PATCH) {
        r->patch = some_byte(w);
        write_set_patch(set, key_of(k, i), slice_of(value_of(r).data, PATCH));
    } else if (dice < 700) {
        put_row(w, i, set);
    } else if (dice < 780 && w->once_put < ONCE - 1) {
        put_row(w, KEYS + w->once_put++, set);
    } else if (dice < 870 && w->once_deleted < w->once_put) {
        i = KEYS + w->once_deleted++;
        w->rows[i].present = false;
        write_set_delete_once(set, key_of(k, i));
    } else if (dice < 998) {
        r->present = false;
        write_set_delete(set, key_of(k, i));
    } else {
        unsigned end = MIN_OF(i + 10, KEYS - 1u);
        write_set_delete_range(set, key_of(k, i), key_of(k2, end));
        for (; i < end; i++)
            w->rows[i].present = false;
    }
}

static void write_some(struct world *w)
{
    struct write_set set = {0};

    for (unsigned n = below(w, 30) ? 1 : 40; n--;)
        add_record(w, &set);
    assert_int_equal(store_apply(w->f.store, &set), STATUS_OK);
    w->put_off += write_set_count(&w->f.store->put_off) > write_set_count(&set);
    write_set_release(&set);
}

static void check(const struct row *r, enum status status, size_t want,
                  const struct store_value *v)
{
    assert_int_equal(status, r->present ? STATUS_OK : STATUS_NOT_FOUND);
    if (!r->present)
        return;
    assert_int_equal(v->size, r->size);
    assert_in_range(v->bytes.size, MIN_OF(want, v->size), v->size);
    assert_true(
        slice_equal(v->bytes, slice_of(value_of(r).data, v->bytes.size)));
}

static void read_one(struct world *w, unsigned i, enum store_tier tier)
{
    size_t want = below(w, 3) ? SIZE_MAX : PATCH;
    struct store_value v;
    char k[16];
    enum status status =
        store_get_some(w->f.store, NULL, key_of(k, i), want, tier, &v);

    if (status == STATUS_INCOMPLETE && tier != STORE_ANY)
        return;
    check(&w->rows[i], status, want, &v);
    if (status == STATUS_OK && !w->held_row.present && !below(w, 20)) {
        w->held = v;
        w->held_row = w->rows[i];
    } else {
        store_value_release(&v);
    }
}

static void let_go(struct world *w)
{
    if (w->held_row.present)
        check(&w->held_row, STATUS_OK, PATCH, &w->held);
    store_value_release(&w->held);
    w->held_row.present = false;
}

/* Starts a simulated worker read, or finishes the pending one. */
static void worker(struct world *w)
{
    struct store_value v;
    enum status status;
    char k[16];

    if (!w->view) {
        w->view = store_view_take(w->f.store);
        w->view_key = key_to_read(w);
        w->view_row = w->rows[w->view_key];
        return;
    }
    status =
        store_get(w->f.store, w->view, key_of(k, w->view_key), STORE_ANY, &v);
    check(&w->view_row, status, SIZE_MAX, &v);
    if (status == STATUS_OK)
        store_keep(w->f.store, w->view, key_of(k, w->view_key), v.bytes);
    store_value_release(&v);
    store_view_unref(w->view);
    w->view = NULL;
    read_one(w, w->view_key, STORE_ANY);
}

/* Starts a preload step, or finishes the pending one. */
static void preload(struct world *w)
{
    if (!w->preloads) {
        atomic_store(&w->f.store->preload.misses, UINT32_MAX);
        w->preloads = store_preload_begin(w->f.store);
        return;
    }
    store_preload_read(w->f.store);
    store_preload_end(w->f.store);
    w->preloads = false;
    w->pieces++;
}

static void step(struct world *w)
{
    unsigned dice = below(w, 2000);

    if (dice < 900) {
        write_some(w);
    } else if (dice < 1900) {
        read_one(w, key_to_read(w), below(w, STORE_OWN + 1));
    } else if (dice < 1950) {
        worker(w);
    } else if (dice < 1980) {
        let_go(w);
    } else if (dice < 1997) {
        preload(w);
    } else if (dice < 1999) {
        enum status status = store_flush_begin(w->f.store);
        assert_true(status == STATUS_OK || status == STATUS_STALLED);
    } else {
        assert_int_equal(store_flush_wait(w->f.store), STATUS_OK);
    }
}

static void run(uint64_t seed, uint64_t row_cache_bytes)
{
    struct store_env_options options = {.row_cache_bytes = row_cache_bytes,
                                        .stall_tables = 1000};
    static struct world w;

    print_message("seed %llu\n", (unsigned long long)seed);
    memset(&w, 0, sizeof w);
    rng_init(&w.rng, seed);
    fixture_init(&w.f, &options);
    fixture_open(&w.f);
    for (unsigned n = 0; n < STEPS; n++)
        step(&w);
    if (w.view)
        worker(&w);
    if (w.preloads)
        preload(&w);
    let_go(&w);
    assert_true(w.pieces > 0 && w.put_off > 0);
    assert_int_equal(store_flush_wait(w.f.store), STATUS_OK);
    fixture_reopen(&w.f);
    for (unsigned i = 0; i < KEYS + ONCE; i++)
        read_one(&w, i, STORE_ANY);
    let_go(&w);
    fixture_release(&w.f);
}

/* Breaks if a stale row is read, which violates linearizability or makes
 * replicas diverge. Runs with a cache for all rows, and with a smaller one. */
TEST(the_owner_reads_what_was_applied_last)
{
    run(1, 0);
    run(2, (uint64_t)600 * 1024);
}
