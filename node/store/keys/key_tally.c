/* key_tally.c - see key_tally.h. */
#include "node/store/keys/key_tally.h"

#include <assert.h>
#include <stdlib.h>
#include <time.h>

#include "node/store/store_iter.h"
#include "node/store/store_private.h"
#include "proto/slot.h"

enum {
    BLOCK_SLOTS = 32,   /* allocated together: a group may have few slots */
    PIECE_MS = 50,      /* of a walk, and of a wait for the lock */
    LOOKUPS_MS = 3000,  /* after this, a tally is given up */
    URGENT_MS = 250,    /* or after this, if writes wait for a flush */
    UNUSED_MS = 600000, /* then it is kept only while that is cheaper */
    CLOCK_EVERY = 64,   /* keys */
};

struct key_tally {
    struct key_tally *next;
    uint32_t keyspace;
    struct buf begin, end; /* the store keys that it covers so far */
    bool complete;         /* those are all of the keyspace */
    /* It includes the tables before `table`, and `seen` (or NULL) of that. */
    uint64_t table, state;
    struct table_view *seen;
    uint64_t used_ms, lookups; /* the last count, and the work since */
    uint64_t keys, bytes;
    uint32_t *blocks[SLOT_COUNT / BLOCK_SLOTS];
};

/* A table, and all that lies below it. */
struct layers {
    struct table_view *top;          /* NULL: empty */
    const struct table_view *middle; /* or NULL */
    const struct store_base *base;
    bool in_flush; /* the key filter describes `base` */
};

static struct key_tally *find_or_add(struct store *s, uint32_t keyspace)
{
    struct key_tallies *all = &s->tallies;
    struct key_tally *t = all->first;

    while (t && t->keyspace != keyspace)
        t = t->next;
    if (t)
        return t;
    t = xmalloc(sizeof *t);
    *t = (struct key_tally){.next = all->first, .keyspace = keyspace,
                            .table = all->table, .state = all->state};
    layout_data_key_append(&t->begin, keyspace, slice_of(NULL, 0));
    layout_data_key_append(&t->end, keyspace, slice_of(NULL, 0));
    store_env_lend(s->env, &t->bytes, sizeof *t);
    return all->first = t;
}

static void drop(struct store *s, struct key_tally *t)
{
    struct key_tally **link = &s->tallies.first;

    while (*link != t)
        link = &(*link)->next;
    *link = t->next;
    for (size_t i = 0; i < ARRAY_LEN(t->blocks); i++)
        free(t->blocks[i]);
    store_env_lend(s->env, &t->bytes, 0);
    table_view_unref(t->seen);
    buf_release(&t->begin);
    buf_release(&t->end);
    free(t);
}

static void add(struct store *s, struct key_tally *t, struct slice key, int n)
{
    const size_t prefix = LAYOUT_DATA_PREFIX_BYTES;
    uint16_t slot =
        slot_in(t->keyspace, slice_of(key.data + prefix, key.size - prefix));
    uint32_t **block = &t->blocks[slot / BLOCK_SLOTS];

    if (!*block) {
        *block = xcalloc(BLOCK_SLOTS, sizeof **block);
        store_env_lend(s->env, &t->bytes,
                       t->bytes + BLOCK_SLOTS * sizeof **block);
    }
    (*block)[slot % BLOCK_SLOTS] += (uint32_t)n;
    t->keys += (uint64_t)n;
}

/* ---- following the memtable ---- */

/* Finds out whether `key` exists if the top table has no entry for it. */
static enum status look_below(struct store *s, const struct layers *l,
                              struct slice key, bool *exists)
{
    enum table_answer answer = TABLE_UNKNOWN;
    rocksdb_pinnableslice_t *pin;
    struct slice value;
    char *err = NULL;

    if (table_view_covers(l->top, key, NULL, NULL))
        answer = TABLE_DELETED;
    else if (l->middle)
        answer = table_view_get(l->middle, key, &value);
    *exists = answer == TABLE_FOUND || answer == TABLE_PATCHED;
    if (answer != TABLE_UNKNOWN || (l->in_flush && key_filter_lacks(s, key)))
        return STATUS_OK;
    s->tallies.keys_read++;
    pin = rocksdb_get_pinned(s->db, l->base->read_any, (const char *)key.data,
                             key.size, &err);
    *exists = pin;
    if (pin)
        rocksdb_pinnableslice_destroy(pin);
    return rocks_read_error(store_place(s), "key_tally", err);
}

/* Returns true if `top` deletes a range of the tally's keys that `seen`, which
 * may be NULL, does not. */
static bool deletes_range(const struct key_tally *t,
                          const struct table_view *top,
                          const struct table_view *seen)
{
    struct slice begin, end, known;

    for (unsigned i = 0; table_view_range(top, i, &begin, &end); i++) {
        if (slice_compare(begin, buf_slice(&t->begin)) < 0)
            begin = buf_slice(&t->begin);
        if (slice_compare(end, buf_slice(&t->end)) > 0)
            end = buf_slice(&t->end);
        if (slice_compare(begin, end) < 0 &&
            (!seen || !table_view_covers(seen, begin, NULL, &known) ||
             slice_compare(known, end) < 0))
            return true;
    }
    return false;
}

static bool is_late(struct store *s, uint64_t began_ms)
{
    bool urgent =
        store_flush_state(s) == FLUSH_RUNNING && !store_flush_rest_us(s);

    return store_now_ms() - began_ms > (urgent ? URGENT_MS : LOOKUPS_MS);
}

/* Returns the iterator's key, or the end of the tally if that comes first. */
static struct slice key_at(const struct key_tally *t,
                           const struct table_iter *it)
{
    struct slice end = buf_slice(&t->end);

    return table_iter_valid(it) && slice_compare(table_iter_key(it), end) < 0
               ? table_iter_key(it)
               : end;
}

/* Steps past an entry. Returns false if it is a tombstone. */
static bool pass(struct table_iter *it)
{
    struct slice value;
    bool exists = table_iter_value(it, &value) != TABLE_DELETED;

    table_iter_next(it);
    return exists;
}

/* Adds the differences between `t->seen` and `l->top`, another view of the same
 * table. Unless it returns OK, the tally must be dropped. */
static enum status advance(struct store *s, struct key_tally *t,
                           const struct layers *l, uint64_t began_ms)
{
    struct table_iter old, new;
    enum status st = STATUS_OK;

    if (!l->top)
        return STATUS_OK;
    if (deletes_range(t, l->top, t->seen))
        return STATUS_INCOMPLETE;
    table_iter_init(&old, t->seen);
    table_iter_init(&new, l->top);
    if (t->seen)
        table_iter_seek(&old, buf_slice(&t->begin));
    table_iter_seek(&new, buf_slice(&t->begin));
    while (st == STATUS_OK) {
        struct slice a = key_at(t, &old), b = key_at(t, &new);
        int order = slice_compare(a, b);
        struct slice key = order < 0 ? a : b;
        bool was, is, below = false;
        if (slice_equal(key, buf_slice(&t->end)))
            break;
        if (!order && table_iter_skip_shared(&old, &new))
            continue;
        if (order && ++t->lookups % CLOCK_EVERY == 0 && is_late(s, began_ms))
            return t->complete ? STATUS_INCOMPLETE : STATUS_TOO_LARGE;
        if (order)
            st = look_below(s, l, key, &below);
        was = order <= 0 ? pass(&old) : below;
        is = order >= 0 ? pass(&new) : below;
        if (was != is)
            add(s, t, key, is - was);
    }
    table_view_unref(t->seen);
    t->seen = table_view_ref(l->top);
    return st;
}

/* Like advance(), if `l->top` is immutable. Does nothing the second time. */
static enum status finish_table(struct store *s, struct key_tally *t,
                                const struct layers *l, uint64_t began_ms)
{
    enum status st;

    if (t->table > l->base->number)
        return STATUS_OK;
    st = advance(s, t, l, began_ms);
    table_view_unref(t->seen);
    t->seen = NULL;
    t->table++;
    return st;
}

static enum status catch_up(struct key_tally *t, const struct store_view *v)
{
    const struct layers frozen = {v->immutable, NULL, v->base, false};
    const struct layers active = {v->active, v->immutable, v->base, false};
    const uint64_t began_ms = store_now_ms();
    enum status st =
        v->immutable ? finish_table(v->store, t, &frozen, began_ms) : STATUS_OK;

    assert(t->table == v->base->number + (v->immutable != NULL));
    t->state = v->written_bytes;
    return st == STATUS_OK ? advance(v->store, t, &active, began_ms) : st;
}

void key_tallies_settle(struct store *s)
{
    const struct layers frozen = {s->immutable_view, NULL, s->base, true};
    const uint64_t began_ms = store_now_ms();
    struct key_tallies *all = &s->tallies;

    pthread_mutex_lock(&all->lock);
    all->table = s->base->number + 1;
    all->state = all->frozen_state;
    for (struct key_tally *t = all->first, *next; t; t = next) {
        next = t->next;
        t->state = MAX_OF(t->state, all->state);
        if ((began_ms > t->used_ms + UNUSED_MS && t->lookups >= t->keys) ||
            finish_table(s, t, &frozen, began_ms) != STATUS_OK)
            drop(s, t);
    }
    pthread_mutex_unlock(&all->lock);
}

void key_tallies_release(struct store *s)
{
    while (s->tallies.first)
        drop(s, s->tallies.first);
    pthread_mutex_destroy(&s->tallies.lock);
}

/* ---- counting ---- */

/* Extends the tally over the next keys of `v`, whose state it has. */
static enum status walk_piece(struct key_tally *t, struct store_view *v)
{
    const uint64_t end_ms = store_now_ms() + PIECE_MS;
    struct store_iter_options o = {.lower = buf_slice(&t->end),
                                   .tier = STORE_ANY,
                                   .want = LAYOUT_VALUE_HEADER_BYTES,
                                   .keep_cache = true};
    struct buf last = {0};
    struct store_iter *it;
    enum status st;

    layout_keyspace_end(&last, t->keyspace);
    o.upper = buf_slice(&last);
    it = store_iter_new(v, &o);
    for (store_iter_first(it); store_iter_valid(it); store_iter_next(it)) {
        if (++v->store->tallies.keys_read % CLOCK_EVERY == 0 &&
            store_now_ms() >= end_ms)
            break;
        add(v->store, t, store_iter_key(it), 1);
    }
    t->complete = !store_iter_valid(it);
    if (!t->complete)
        o.upper = store_iter_key(it);
    buf_clear(&t->end);
    buf_append(&t->end, o.upper.data, o.upper.size);
    st = store_iter_status(it);
    store_iter_free(it);
    buf_release(&last);
    return st;
}

/* Returns true if advance() can take the tally back to an earlier view. */
static bool can_return_to(const struct key_tally *t, const struct store_view *v)
{
    return t->seen && v->active &&
           t->table == v->base->number + (v->immutable != NULL) &&
           !deletes_range(t, t->seen, v->active);
}

static enum status update(struct key_tally *t, struct store_view *v)
{
    enum status st = STATUS_OK;

    if (v->written_bytes < t->state && !can_return_to(t, v))
        return STATUS_INCOMPLETE;
    if (v->written_bytes != t->state)
        st = catch_up(t, v);
    if (st == STATUS_OK && !t->complete)
        st = walk_piece(t, v);
    t->lookups = 0;
    if (st == STATUS_OK)
        return t->complete ? STATUS_OK : STATUS_INCOMPLETE;
    drop(v->store, t);
    return st;
}

/* A flush may hold the lock for long, and the caller's thread is shared. */
static bool lock_soon(pthread_mutex_t *lock)
{
    struct timespec until;

    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_nsec += PIECE_MS * 1000000L;
    until.tv_sec += until.tv_nsec / 1000000000;
    until.tv_nsec %= 1000000000;
    return !pthread_mutex_timedlock(lock, &until);
}

enum status key_tally_count(struct store_view *view, uint32_t keyspace,
                            const uint8_t slots[SLOT_COUNT / 8], uint64_t *keys)
{
    struct store *s = view->store;
    struct key_tally *t;
    enum status st;

    *keys = 0;
    if (!lock_soon(&s->tallies.lock))
        return STATUS_INCOMPLETE;
    t = find_or_add(s, keyspace);
    t->used_ms = store_now_ms();
    st = update(t, view);
    for (unsigned i = 0; st == STATUS_OK && i < SLOT_COUNT; i++)
        if (t->blocks[i / BLOCK_SLOTS] && slots[i / 8] >> i % 8 & 1)
            *keys += t->blocks[i / BLOCK_SLOTS][i % BLOCK_SLOTS];
    pthread_mutex_unlock(&s->tallies.lock);
    return st;
}
