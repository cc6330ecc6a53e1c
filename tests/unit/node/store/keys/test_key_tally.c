/* test_key_tally.c - counts against a model, and the keys that they read. */
#include "tests/unit/node/store/fixture.h"

#include <stdio.h>

#include "node/store/rocks/large_values.h"
#include "node/store/store_private.h"
#include "proto/base/rng.h"
#include "proto/slot.h"

enum { KEYS = 3000, SPACES = 3, MANY = 20000, NAME_BYTES = 16 };

static const uint32_t spaces[SPACES] = {0, 1, KEYSPACE_TOGETHER | 2};

struct model {
    bool present[SPACES][KEYS];
};

static struct slice key_of(uint8_t *at, unsigned space, unsigned i)
{
    char name[NAME_BYTES - LAYOUT_DATA_PREFIX_BYTES];

    snprintf(name, sizeof name, "%06u", i % 1000000);
    return slice_of(at, layout_data_key(at, spaces[space], slice_str(name)));
}

static void set_put(struct write_set *w, struct slice key, size_t size)
{
    static const uint8_t value[2 * LARGE_VALUES_BYTES] = {LAYOUT_VALUE_FORMAT};

    write_set_put(w, key, slice_of(value, size));
}

static void apply(struct store *s, struct write_set *w)
{
    assert_int_equal(store_apply(s, w), STATUS_OK);
    write_set_release(w);
}

/* Puts or deletes every `step`th key of a range in the first keyspace. */
static void write_keys(struct store *s, unsigned from, unsigned to,
                       unsigned step, bool present)
{
    struct write_set w = {0};
    uint8_t key[NAME_BYTES];

    for (unsigned i = from; i < to; i += step)
        if (present)
            set_put(&w, key_of(key, 0, i), LAYOUT_VALUE_HEADER_BYTES);
        else
            write_set_delete(&w, key_of(key, 0, i));
    apply(s, &w);
}

static void flush(struct store *s)
{
    assert_int_equal(store_flush_wait(s), STATUS_OK);
}

/* `mask` selects among each eight slots. */
static enum status count_in(struct store_view *v, unsigned space, uint8_t mask,
                            uint64_t *keys)
{
    uint8_t slots[SLOT_COUNT / 8];

    memset(slots, mask, sizeof slots);
    return key_tally_count(v, spaces[space], slots, keys);
}

static uint64_t count(struct store *s, unsigned space, uint8_t mask)
{
    enum status st = STATUS_INCOMPLETE;
    uint64_t keys = 0;

    for (unsigned i = 0; i < 10000 && st == STATUS_INCOMPLETE; i++) {
        struct store_view *v = store_view_take(s);
        st = count_in(v, space, mask, &keys);
        store_view_unref(v);
    }
    assert_int_equal(st, STATUS_OK);
    return keys;
}

static uint64_t model_count(const struct model *m, unsigned space, uint8_t mask)
{
    uint8_t key[NAME_BYTES];
    uint64_t n = 0;

    for (unsigned i = 0; i < KEYS; i++) {
        size_t size = key_of(key, space, i).size - LAYOUT_DATA_PREFIX_BYTES;
        uint16_t slot = slot_in(
            spaces[space], slice_of(key + LAYOUT_DATA_PREFIX_BYTES, size));
        n += m->present[space][i] && mask >> slot % 8 & 1;
    }
    return n;
}

static void write_randomly(struct store *s, struct model *m, struct rng *r)
{
    static const uint8_t header[LAYOUT_VALUE_HEADER_BYTES] = {
        LAYOUT_VALUE_FORMAT};
    unsigned space = (unsigned)rng_below(r, SPACES);
    uint64_t n = 1 + rng_below(r, rng_below(r, 4) ? 8 : 800);
    bool *present = m->present[space];
    uint8_t key[NAME_BYTES], end[NAME_BYTES];
    struct write_set w = {0};

    while (n--) {
        unsigned i = (unsigned)rng_below(r, KEYS);
        uint64_t what = rng_below(r, 4000);
        if (!what) {
            unsigned from = rng_below(r, 2) ? 0 : i / 2, to = from ? i : KEYS;
            write_set_delete_range(&w, key_of(key, space, from),
                                   key_of(end, space, to + 1));
            memset(present + from, 0, MIN_OF(to + 1, (unsigned)KEYS) - from);
        } else if (what < 1400) {
            write_set_delete(&w, key_of(key, space, i));
            present[i] = false;
        } else if (what < 1800 && present[i]) {
            write_set_patch(&w, key_of(key, space, i),
                            slice_of(header, sizeof header));
        } else {
            set_put(&w, key_of(key, space, i),
                    what < 3990 ? 40 : LARGE_VALUES_BYTES + 1);
            present[i] = true;
        }
    }
    apply(s, &w);
}

/* An old view may be refused, but must never get a newer count. */
static void check_old_view(struct store *s, struct model *m, struct rng *r)
{
    uint64_t keys, want = model_count(m, 0, 0xff);
    struct store_view *old = store_view_take(s);
    enum status st;

    write_randomly(s, m, r);
    if (rng_below(r, 2))
        (void)count(s, 0, 0xff);
    if (!rng_below(r, 8))
        flush(s);
    st = count_in(old, 0, 0xff, &keys);
    assert_true(st == STATUS_INCOMPLETE || (st == STATUS_OK && keys == want));
    store_view_unref(old);
}

/* Breaks if any order of writes, flushes and counts gives a wrong number. */
TEST(counts_agree_with_a_model)
{
    static struct model m;
    struct fixture f;
    struct rng r;

    rng_init(&r, 91);
    fixture_init(&f, &(struct store_env_options){.stall_tables = 1000});
    fixture_open(&f);
    for (unsigned round = 0; round < 1500; round++) {
        uint64_t what = rng_below(&r, 300);
        unsigned space = (unsigned)rng_below(&r, SPACES);
        uint8_t mask = what % 2 ? 0xff : (uint8_t)rng_below(&r, 256);
        write_randomly(f.store, &m, &r);
        if (what < 2) {
            flush(f.store);
            fixture_reopen(&f);
        } else if (what < 6) {
            flush(f.store);
        } else if (what < 16) { /* the next rounds run beside it */
            enum status st = store_flush_begin(f.store);
            assert_true(st == STATUS_OK || st == STATUS_STALLED);
        } else if (what < 30) {
            check_old_view(f.store, &m, &r);
        } else if (what < 150) {
            assert_int_equal(count(f.store, space, mask),
                             model_count(&m, space, mask));
        }
    }
    fixture_release(&f);
}

/* Breaks if a later count makes a snapshot's count walk all keys, or if that
 * one overlooks a deleted range. */
TEST(a_tally_returns_to_an_earlier_view)
{
    uint8_t key[NAME_BYTES], end[NAME_BYTES];
    struct write_set w = {0};
    struct store_view *old;
    struct fixture f;
    uint64_t keys;

    fixture_init(&f, NULL);
    fixture_open(&f);
    write_keys(f.store, 0, 100, 1, true);
    flush(f.store);
    write_keys(f.store, 90, 110, 1, false);
    old = store_view_take(f.store);
    write_keys(f.store, 0, 20, 2, false);
    write_keys(f.store, 95, 200, 1, true);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(count(f.store, 0, 0xff), 185);
        assert_int_equal(count_in(old, 0, 0xff, &keys), STATUS_OK);
        assert_int_equal(keys, 90);
    }
    write_set_delete_range(&w, key_of(key, 0, 0), key_of(end, 0, 50));
    apply(f.store, &w);
    assert_int_equal(count(f.store, 0, 0xff), 145);
    assert_int_equal(count_in(old, 0, 0xff, &keys), STATUS_INCOMPLETE);
    store_view_unref(old);
    fixture_release(&f);
}

/* Returns the keys that were read since the last call. */
static uint64_t keys_read(struct store *s)
{
    uint64_t n = s->tallies.keys_read;

    s->tallies.keys_read = 0;
    return n;
}

/* Breaks if a count walks again, or looks up unflushed keys twice. */
TEST(a_count_reads_only_the_keys_that_changed)
{
    struct fixture f;

    fixture_init(&f, NULL);
    fixture_open(&f);
    write_keys(f.store, 0, MANY, 1, true);
    flush(f.store);
    assert_int_equal(keys_read(f.store), 0);
    assert_int_equal(count(f.store, 0, 0xff), MANY);
    assert_true(keys_read(f.store) >= MANY);

    write_keys(f.store, 0, MANY, 10, true);
    assert_int_equal(keys_read(f.store), 0);
    assert_int_equal(count(f.store, 0, 0xff), MANY);
    assert_int_equal(keys_read(f.store), MANY / 10);

    write_keys(f.store, 0, 100, 10, false); /* the memtable has these */
    write_keys(f.store, MANY, MANY + 3, 1, true);
    assert_int_equal(count(f.store, 0, 0xff), MANY - 7);
    assert_int_equal(keys_read(f.store), 3);

    write_keys(f.store, 1, 6, 1, false);
    flush(f.store);
    assert_int_equal(keys_read(f.store), 5);
    assert_int_equal(count(f.store, 0, 0x0f) + count(f.store, 0, 0xf0),
                     MANY - 12);
    assert_int_equal(keys_read(f.store), 0);
    fixture_release(&f);
}

/* Breaks if a flush looks up keys that the key filter rules out. */
TEST(a_flush_avoids_lookups)
{
    struct fixture f;

    fixture_init(&f, NULL);
    fixture_open(&f);
    assert_int_equal(count(f.store, 0, 0xff), 0);
    write_keys(f.store, 0, 1000, 1, true);
    flush(f.store);
    assert_int_equal(count(f.store, 0, 0xff), 1000);
    assert_int_equal(keys_read(f.store), 0);
    fixture_release(&f);
}

/* Breaks if writes and flushes between the pieces of a first walk are missed or
 * counted twice. A piece is limited by time, so the keyspace grows until it
 * takes several. */
TEST(a_tally_is_built_beside_writes)
{
    unsigned size = 0, missing = 0, pieces = 0;
    struct fixture f;

    fixture_init(&f, NULL);
    fixture_open(&f);
    while (pieces < 2 && size < 900000) {
        enum status st = STATUS_INCOMPLETE;
        unsigned grown = MIN_OF(2 * size + MANY, 900000u);
        uint64_t keys = 0;
        for (; size < grown; size += MANY) {
            write_keys(f.store, size, size + MANY, 1, true);
            if (store_flush_wanted(f.store))
                flush(f.store);
        }
        flush(f.store);
        fixture_reopen(&f);
        for (pieces = 0; st == STATUS_INCOMPLETE; pieces++) {
            struct store_view *v;
            write_keys(f.store, 0, size, 1000, missing);
            missing = missing ? 0 : size / 1000;
            if (pieces % 3 == 2)
                flush(f.store);
            v = store_view_take(f.store);
            st = count_in(v, 0, 0xff, &keys);
            store_view_unref(v);
        }
        assert_int_equal(st, STATUS_OK);
        assert_int_equal(keys, size - missing);
    }
    fixture_release(&f);
}
