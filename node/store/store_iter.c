/* store_iter.c - see store_iter.h.
 *
 * Three walks side by side: the active table, the immutable one, RocksDB. The
 * nearest key wins; at equal keys the youngest source, in that order. What a
 * younger source deleted, by a tombstone or a range, is passed by; of a range
 * all at once, by seeking behind it. Where a source has but a part of the value
 * (a patch, a large value's head) the key is read by itself. */
#include "node/store/store_iter.h"

#include <assert.h>
#include <stdlib.h>

#include "node/store/rocks/cached_iter.h"
#include "node/store/rocks/large_values.h"
#include "node/store/store_private.h"

enum { ACTIVE, IMMUTABLE, ROCKS, SOURCES };

struct store_iter {
    struct store_view *view;
    struct cached_iter rocks;
    struct buf bounds;              /* lower, then upper */
    struct slice lower, upper;      /* of them; empty: none */
    const struct table_view *views[ROCKS]; /* NULL: nothing there */
    struct table_iter tables[ROCKS];

    /* Each source's key at or behind the position; no bytes: no more. */
    struct slice keys[SOURCES];
    int winner; /* -1: not valid */
    struct slice value;      /* the winner's */
    size_t size;             /* ... all of it */
    size_t want;
    enum store_tier tier;
    unsigned tombstones;     /* passed in the tables; with STORE_CACHE_ONLY */
    struct store_value read; /* what was read by itself */
    enum status status;      /* ... and what came of it */
    bool back;  /* the sources stand at or before the position */
};

struct store_iter *store_iter_new(struct store_view *v,
                                  const struct store_iter_options *options)
{
    struct store_iter *it = xcalloc(1, sizeof *it);
    struct slice from = options->lower;
    struct slice to = options->upper, last = store_estimate_key();
    size_t lower, upper;
    struct store_iter_options below = *options;

    if (slice_compare(from, large_values_end()) < 0)
        from = large_values_end(); /* bodies of large values are no records */
    if (!to.size || slice_compare(to, last) > 0)
        to = last; /* nor is the key estimate */
    lower = from.size;
    upper = to.size;
    it->want = options->want ? options->want : SIZE_MAX;
    it->tier = options->tier;
    it->view = store_view_ref(v);
    it->views[ACTIVE] = v->active;
    it->views[IMMUTABLE] = v->immutable;
    for (int i = 0; i < ROCKS; i++)
        table_iter_init(&it->tables[i], it->views[i]);
    it->winner = -1;
    buf_append(&it->bounds, from.data, lower);
    buf_append(&it->bounds, to.data, upper);
    it->lower = slice_of(it->bounds.data, lower);
    it->upper = slice_of(it->bounds.data + lower, upper);
    below.lower = it->lower;
    below.upper = it->upper;
    cached_iter_open(&it->rocks, v, &below);
    return it;
}

void store_iter_free(struct store_iter *it)
{
    if (!it)
        return;
    store_value_release(&it->read);
    cached_iter_close(&it->rocks);
    buf_release(&it->bounds);
    store_view_unref(it->view);
    free(it);
}

/* ---- one source ---- */

/* Read where source `i` stands; keys outside the bounds are none. */
static void load(struct store_iter *it, int i)
{
    struct slice key = {0};

    if (i == ROCKS) {
        key = it->rocks.key;
    } else if (it->views[i] && table_iter_valid(&it->tables[i])) {
        key = table_iter_key(&it->tables[i]);
        if (it->upper.size && slice_compare(key, it->upper) >= 0)
            key.size = 0;
        if (it->lower.size && slice_compare(key, it->lower) < 0)
            key.size = 0;
    }
    it->keys[i] = key;
}

static void step(struct store_iter *it, int i)
{
    if (i == ROCKS)
        cached_iter_step(&it->rocks, false);
    else if (it->back)
        table_iter_prev(&it->tables[i]);
    else
        table_iter_next(&it->tables[i]);
    load(it, i);
}

/* To the first key >= `key`, or the last one <= it, by the direction. */
static void seek(struct store_iter *it, int i, struct slice key)
{
    if (i == ROCKS) {
        cached_iter_seek(&it->rocks, key, it->back);
    } else if (it->views[i]) {
        if (it->back)
            table_iter_seek_back(&it->tables[i], key);
        else
            table_iter_seek(&it->tables[i], key);
    }
    load(it, i);
}

/* Stands source `i` at `key`? */
static bool at(const struct store_iter *it, int i, struct slice key)
{
    return it->keys[i].size && slice_equal(it->keys[i], key);
}

/* ---- all of them ---- */

static int nearest(const struct store_iter *it)
{
    int best = -1;

    for (int i = 0; i < SOURCES; i++) {
        int c;
        if (!it->keys[i].size)
            continue;
        c = best < 0 ? -1 : slice_compare(it->keys[i], it->keys[best]);
        if (it->back ? best < 0 || c > 0 : c < 0)
            best = i;
    }
    return best;
}

/* If a younger source's range covers the key of `i`, move `i` behind it. */
static bool pass_range(struct store_iter *it, int i)
{
    struct slice begin, end;

    for (int young = 0; young < i && young < ROCKS; young++) {
        if (!it->views[young] ||
            !table_view_covers(it->views[young], it->keys[i], &begin, &end))
            continue;
        if (it->back) {
            seek(it, i, begin);
            if (at(it, i, begin))
                step(it, i);
        } else {
            seek(it, i, end);
        }
        return true;
    }
    return false;
}

/* Move every source that stands at the key of `i` one further, `i` last. */
static void pass_key(struct store_iter *it, int i)
{
    for (int other = SOURCES - 1; other > i; other--)
        if (at(it, other, it->keys[i]))
            step(it, other);
    step(it, i);
}

/* The same for a tombstone. Those that follow it hide nothing before the next
 * key of an older source, so they can be skipped. */
static void pass_tombstone(struct store_iter *it, int i)
{
    struct slice limit = {0};

    if (at(it, ROCKS, it->keys[i])) {
        cached_iter_step(&it->rocks, true);
        load(it, ROCKS);
    }
    for (int older = i + 1; older < SOURCES; older++) {
        if (older != ROCKS && at(it, older, it->keys[i]))
            step(it, older);
        if (it->keys[older].size &&
            (!limit.size || key_precedes(it->keys[older], limit, it->back)))
            limit = it->keys[older];
    }
    table_iter_skip_deleted(&it->tables[i], limit, it->back);
    load(it, i);
}

/* Read the key of `i` by itself. */
static void read_alone(struct store_iter *it, int i)
{
    it->status = store_get_some(it->view->store, it->view, it->keys[i],
                                it->want, it->tier, &it->read);
    if (it->status == STATUS_NOT_FOUND)
        it->status = STATUS_CORRUPT;
    it->value = it->read.bytes;
    it->size = it->read.size;
    it->winner = it->status == STATUS_OK ? i : -1;
}

/* The key of `i` is next: what is its value? */
static void win(struct store_iter *it, int i, enum table_answer answer)
{
    struct slice begin;
    size_t size;

    if (i == ROCKS) {
        it->value = cached_iter_value(&it->rocks);
        if (large_values_head_parse(it->keys[i], it->value, &size, &begin))
            answer = TABLE_PATCHED;
    }
    if (answer == TABLE_PATCHED) {
        read_alone(it, i);
        return;
    }
    it->size = it->value.size;
    it->winner = i;
}

/* Find the next entry that counts, from where the sources stand. */
static void settle(struct store_iter *it)
{
    enum table_answer answer;
    int i;

    if (it->read.bytes.data)
        store_value_release(&it->read);
    for (;;) {
        it->winner = -1;
        if (store_iter_status(it) != STATUS_OK)
            return; /* what would come is not known */
        i = nearest(it);
        if (i < 0)
            return;
        if (pass_range(it, i))
            continue;
        answer = i == ROCKS ? TABLE_FOUND
                            : table_iter_value(&it->tables[i], &it->value);
        if (answer != TABLE_DELETED)
            break;
        pass_tombstone(it, i);
        if (it->tier == STORE_CACHE_ONLY &&
            ++it->tombstones > STORE_ITER_TOMBSTONES_MAX)
            it->status = STATUS_INCOMPLETE;
    }
    win(it, i, answer);
}

static void go(struct store_iter *it, bool back, struct slice key)
{
    it->back = back;
    for (int i = 0; i < SOURCES; i++)
        seek(it, i, key);
    settle(it);
}

/* ---- the interface ---- */

void store_iter_first(struct store_iter *it)
{
    go(it, false, it->lower);
}

void store_iter_last(struct store_iter *it)
{
    it->back = true;
    cached_iter_seek(&it->rocks, it->upper, true);
    load(it, ROCKS);
    for (int i = 0; i < ROCKS; i++) {
        if (!it->views[i])
            continue;
        if (it->upper.size) {
            table_iter_seek_back(&it->tables[i], it->upper);
            if (table_iter_valid(&it->tables[i]) &&
                slice_equal(table_iter_key(&it->tables[i]), it->upper))
                table_iter_prev(&it->tables[i]);
        } else {
            table_iter_last(&it->tables[i]);
        }
        load(it, i);
    }
    settle(it);
}

void store_iter_seek(struct store_iter *it, struct slice key)
{
    if (slice_compare(key, it->lower) < 0)
        key = it->lower;
    go(it, false, key);
}

void store_iter_seek_back(struct store_iter *it, struct slice key)
{
    if (it->upper.size && slice_compare(key, it->upper) >= 0)
        store_iter_last(it);
    else
        go(it, true, key);
}

bool store_iter_valid(const struct store_iter *it)
{
    return it->winner >= 0;
}

/* Turn round: bring all other sources to the other side of the position. */
static void turn(struct store_iter *it, bool back)
{
    struct buf copy = {0};
    struct slice key = it->keys[it->winner];

    if (it->back == back)
        return;
    /* The winner's own seek may move the bytes of its key. */
    buf_append(&copy, key.data, key.size);
    it->back = back;
    for (int i = 0; i < SOURCES; i++)
        seek(it, i, buf_slice(&copy));
    buf_release(&copy);
}

static void move(struct store_iter *it, bool back)
{
    turn(it, back);
    /* Turning reads RocksDB again, which may fail. */
    if (it->keys[it->winner].size)
        pass_key(it, it->winner);
    settle(it);
}

void store_iter_next(struct store_iter *it)
{
    assert(store_iter_valid(it));
    move(it, false);
}

void store_iter_prev(struct store_iter *it)
{
    assert(store_iter_valid(it));
    move(it, true);
}

struct slice store_iter_key(const struct store_iter *it)
{
    assert(store_iter_valid(it));
    return it->keys[it->winner];
}

struct slice store_iter_value(const struct store_iter *it)
{
    assert(store_iter_valid(it));
    return it->value;
}

size_t store_iter_size(const struct store_iter *it)
{
    assert(store_iter_valid(it));
    return it->size;
}

enum status store_iter_status(const struct store_iter *it)
{
    return it->status != STATUS_OK ? it->status
                                   : cached_iter_status(&it->rocks);
}
