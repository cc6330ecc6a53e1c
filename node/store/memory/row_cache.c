/* row_cache.c - see row_cache.h.
 *
 * A slot of the index is one number: the hash of the key (32 bits), the
 * segment (16) and the place in it in units of 8 bytes (16); 0 is empty. Slots
 * are probed in a line from hash % size on; a removed one is filled from
 * behind, so that there are no gaps. Hashes alone say where slots belong: the
 * index grows without looking at a record. */
#include "node/store/memory/row_cache.h"

#include <assert.h>
#include <stdlib.h>
#include <xxhash.h>

enum {
    SLOTS_MIN = 1024,
    SEGMENTS_MIN = 4,
    SEGMENTS_MAX = 65536, /* what a slot can name */
    UNIT = 8,
    KEPT_BYTES_MAX = ROW_SEGMENT_BYTES / 2,
    SHRINK_SEGMENTS = 16, /* per call */
};

struct row_segment {
    atomic_uint refs;
    uint32_t used; /* bytes, of the head too: no record stands at place 0 */
    uint8_t bytes[ROW_SEGMENT_BYTES - 8];
};

struct row {
    uint32_t hash;
    uint32_t value_size;
    uint16_t key_size;
    bool read;    /* since it came */
    bool written; /* since it was read */
    bool absent;  /* there is no such key */
    uint8_t bytes[];
};

struct row_cache {
    struct row_budget *budget;
    uint64_t seed;
    uint64_t *slots;
    uint32_t mask; /* slots - 1; 0: none */
    uint32_t count;
    uint64_t live; /* bytes of the rows that the index has */
    struct row_segment **segments; /* number n at n & (cap - 1) */
    uint32_t cap;
    uint32_t first, next; /* numbers; the newest is next - 1 */
};

static uint64_t slot_of(uint32_t hash, uint32_t segment, uint32_t place)
{
    return (uint64_t)hash << 32 | (uint64_t)(segment & 0xffff) << 16 |
           place / UNIT;
}

static uint32_t slot_hash(uint64_t slot)
{
    return (uint32_t)(slot >> 32);
}

static struct row_segment *slot_segment(const struct row_cache *c,
                                        uint64_t slot)
{
    return c->segments[(slot >> 16 & 0xffff) & (c->cap - 1)];
}

static struct row *row_at(struct row_segment *s, uint32_t place)
{
    return (struct row *)(void *)((uint8_t *)s + place);
}

static struct row *slot_row(const struct row_cache *c, uint64_t slot)
{
    return row_at(slot_segment(c, slot), (uint32_t)(slot & 0xffff) * UNIT);
}

static uint32_t row_bytes(size_t key_size, size_t value_size)
{
    size_t n = offsetof(struct row, bytes) + key_size + value_size;

    return (uint32_t)((n + UNIT - 1) / UNIT * UNIT);
}

static uint32_t hash_of(const struct row_cache *c, struct slice key)
{
    return (uint32_t)XXH3_64bits_withSeed(key.data, key.size, c->seed);
}

/* ---- the budget ---- */

static uint64_t index_bytes(const struct row_cache *c)
{
    return c->mask ? (c->mask + 1ull) * sizeof *c->slots : 0;
}

static uint64_t share(struct row_budget *b)
{
    return b->bytes_max / MAX_OF(atomic_load(&b->caches), 1u);
}

static uint64_t bytes_of(const struct row_cache *c)
{
    return (uint64_t)(c->next - c->first) * sizeof(struct row_segment) +
           index_bytes(c);
}

bool row_budget_take(struct row_budget *b, uint64_t bytes, uint64_t own)
{
    uint64_t before = atomic_fetch_add(&b->bytes, bytes);

    if (before + bytes <= b->bytes_max)
        return true;
    atomic_fetch_sub(&b->bytes, bytes);
    if (own < share(b))
        atomic_store(&b->wanted, true);
    return false;
}

bool row_budget_is_wanted(struct row_budget *b, uint64_t own)
{
    return atomic_load_explicit(&b->wanted, memory_order_relaxed) &&
           own > share(b) + ROW_SEGMENT_BYTES;
}

static bool take(struct row_cache *c, uint64_t bytes)
{
    return row_budget_take(c->budget, bytes, bytes_of(c));
}

/* ---- the index ---- */

/* The place of the slot for `key`, or of the empty one where it would be. */
static uint32_t find(const struct row_cache *c, uint32_t hash,
                     struct slice key)
{
    uint32_t i = hash & c->mask;

    for (; c->slots[i]; i = (i + 1) & c->mask) {
        uint64_t slot = c->slots[i];
        struct row *r;
        if (slot_hash(slot) != hash)
            continue;
        r = slot_row(c, slot);
        if (r->key_size == key.size &&
            !memcmp(r->bytes, key.data, key.size))
            break;
    }
    return i;
}

/* The place of exactly this slot; UINT32_MAX: it is not there. */
static uint32_t find_slot(const struct row_cache *c, uint64_t slot)
{
    uint32_t i = slot_hash(slot) & c->mask;

    for (; c->slots[i]; i = (i + 1) & c->mask)
        if (c->slots[i] == slot)
            return i;
    return UINT32_MAX;
}

static void slot_remove(struct row_cache *c, uint32_t hole)
{
    const struct row *r = slot_row(c, c->slots[hole]);
    uint32_t i = hole;

    c->live -= row_bytes(r->key_size, r->value_size);
    for (;;) {
        uint32_t home;
        i = (i + 1) & c->mask;
        if (!c->slots[i])
            break;
        home = slot_hash(c->slots[i]) & c->mask;
        /* May it move back to the hole? Not if that is before its home. */
        if (((i - home) & c->mask) < ((i - hole) & c->mask))
            continue;
        c->slots[hole] = c->slots[i];
        hole = i;
    }
    c->slots[hole] = 0;
    c->count--;
}

/* The caller adjusts the budget. */
static void index_resize(struct row_cache *c, uint32_t slots)
{
    uint32_t old_slots = c->mask ? c->mask + 1 : 0;
    uint64_t *old = c->slots;

    c->slots = xcalloc(slots, sizeof *c->slots);
    c->mask = slots - 1;
    for (uint32_t i = 0; i < old_slots; i++) {
        uint32_t at = slot_hash(old[i]) & c->mask;
        if (!old[i])
            continue;
        while (c->slots[at])
            at = (at + 1) & c->mask;
        c->slots[at] = old[i];
    }
    free(old);
}

/* Room for one more slot. */
static bool index_grow(struct row_cache *c)
{
    uint32_t slots = c->mask ? 2 * (c->mask + 1) : SLOTS_MIN;

    if (c->mask && c->count < (c->mask + 1) / 4 * 3)
        return true;
    if (!take(c, (uint64_t)slots * sizeof *c->slots - index_bytes(c)))
        return false;
    index_resize(c, slots);
    return true;
}

/* ---- segments ---- */

void row_segment_unref(struct row_segment *s)
{
    if (s && atomic_fetch_sub(&s->refs, 1) == 1)
        free(s);
}

static void segment_add(struct row_cache *c)
{
    struct row_segment *s = xmalloc(sizeof *s);

    if (c->next - c->first == c->cap) {
        uint32_t cap = c->cap ? 2 * c->cap : SEGMENTS_MIN;
        struct row_segment **segments = xcalloc(cap, sizeof *segments);
        assert(cap <= SEGMENTS_MAX);
        for (uint32_t n = c->first; n != c->next; n++)
            segments[n & (cap - 1)] = c->segments[n & (c->cap - 1)];
        free(c->segments);
        c->segments = segments;
        c->cap = cap;
    }
    atomic_init(&s->refs, 1);
    s->used = offsetof(struct row_segment, bytes);
    c->segments[c->next++ & (c->cap - 1)] = s;
}

static bool newest_has(const struct row_cache *c, uint32_t bytes)
{
    return c->next != c->first &&
           c->segments[(c->next - 1) & (c->cap - 1)]->used + bytes <=
               sizeof(struct row_segment);
}

/* Room in the newest segment, which has it. */
static struct row *row_add(struct row_cache *c, uint32_t bytes,
                           uint32_t hash, uint64_t *slot)
{
    struct row_segment *s = c->segments[(c->next - 1) & (c->cap - 1)];
    struct row *r = row_at(s, s->used);

    *slot = slot_of(hash, c->next - 1, s->used);
    s->used += bytes;
    return r;
}

enum keep { KEEP_NONE, KEEP_READ, KEEP_ALL };

/* Take the oldest segment out. Records that are kept move to the newest one, as
 * long as they fit; KEEP_ALL adds one if need be. The budget is the
 * caller's. */
static void oldest_drop(struct row_cache *c, enum keep keep)
{
    uint32_t number = c->first, kept = 0;
    struct row_segment *s = c->segments[number & (c->cap - 1)];
    uint32_t place = offsetof(struct row_segment, bytes);

    while (place < s->used) {
        struct row *r = row_at(s, place);
        uint32_t bytes = row_bytes(r->key_size, r->value_size);
        uint32_t i = find_slot(c, slot_of(r->hash, number, place));

        place += bytes;
        if (i == UINT32_MAX)
            continue; /* removed, or replaced */
        kept += bytes;
        if (keep == KEEP_ALL && !newest_has(c, bytes))
            segment_add(c);
        if ((keep == KEEP_ALL ||
             (keep == KEEP_READ && r->read && kept <= KEPT_BYTES_MAX)) &&
            newest_has(c, bytes)) {
            struct row *copy = row_add(c, bytes, r->hash, &c->slots[i]);
            memcpy(copy, r, bytes);
            copy->read &= keep == KEEP_ALL;
        } else {
            slot_remove(c, i);
        }
    }
    c->first++;
    row_segment_unref(s);
}

/* A newest segment with room for `bytes`. */
static bool room(struct row_cache *c, uint32_t bytes)
{
    uint32_t segments = c->next - c->first;
    bool hollow =
        segments > 1 && c->live < (uint64_t)segments * ROW_SEGMENT_BYTES / 2;

    if (newest_has(c, bytes))
        return true;
    if (!hollow && segments < SEGMENTS_MAX - 1 && /* one more, see below */
        take(c, sizeof(struct row_segment))) {
        segment_add(c);
        return true;
    }
    if (c->next == c->first)
        return false;
    /* For a moment there is one segment more than the budget has. */
    segment_add(c);
    oldest_drop(c, hollow ? KEEP_ALL : KEEP_READ);
    return newest_has(c, bytes);
}

/* ---- the interface ---- */

struct row_cache *row_cache_new(struct row_budget *budget, uint64_t seed)
{
    struct row_cache *c = xcalloc(1, sizeof *c);

    c->budget = budget;
    c->seed = seed;
    atomic_fetch_add(&budget->caches, 1);
    return c;
}

void row_cache_clear(struct row_cache *c)
{
    atomic_fetch_sub(&c->budget->bytes, bytes_of(c));
    for (; c->first != c->next; c->first++)
        row_segment_unref(c->segments[c->first & (c->cap - 1)]);
    free(c->slots);
    c->slots = NULL;
    c->mask = 0;
    c->count = 0;
    c->live = 0;
}

void row_cache_free(struct row_cache *c)
{
    if (!c)
        return;
    row_cache_clear(c);
    atomic_fetch_sub(&c->budget->caches, 1);
    free(c->segments);
    free(c);
}

enum row_answer row_cache_get(struct row_cache *c, struct slice key,
                              struct slice *value, struct row_segment **pin)
{
    uint64_t slot = c->count ? c->slots[find(c, hash_of(c, key), key)] : 0;
    struct row *r;

    if (!slot)
        return ROW_UNKNOWN;
    r = slot_row(c, slot);
    r->read = true;
    r->written = false;
    if (r->absent)
        return ROW_ABSENT;
    *pin = slot_segment(c, slot);
    atomic_fetch_add(&(*pin)->refs, 1);
    *value = slice_of(r->bytes + r->key_size, r->value_size);
    return ROW_FOUND;
}

/* The slot that find() would look at first; 0: there is none. */
static uint64_t likely_slot(const struct row_cache *c, uint32_t hash)
{
    uint32_t i = hash & c->mask;

    while (c->slots[i] && slot_hash(c->slots[i]) != hash)
        i = (i + 1) & c->mask;
    return c->slots[i];
}

unsigned row_cache_expect_each(const struct row_cache *const *caches,
                               const struct slice *keys, unsigned n)
{
    uint32_t hashes[EXPECT_MAX] = {0};
    unsigned here = 0;

    assert(n <= EXPECT_MAX);
    for (unsigned i = 0; i < n; i++) {
        const struct row_cache *c = caches[i];
        if (!c->count)
            continue;
        hashes[i] = hash_of(c, keys[i]);
        memory_prefetch_line(&c->slots[hashes[i] & c->mask]);
        memory_prefetch_line(c->segments);
    }
    for (unsigned i = 0; i < n; i++) {
        const struct row_cache *c = caches[i];
        uint64_t slot = c->count ? likely_slot(c, hashes[i]) : 0;
        if (!slot)
            continue;
        here |= 1u << i;
        memory_prefetch_line(slot_segment(c, slot)); /* it will be pinned */
        memory_prefetch(slot_row(c, slot), EXPECT_BYTES);
    }
    return here;
}

unsigned row_cache_expect(const struct row_cache *c, const struct slice *keys,
                          unsigned n)
{
    const struct row_cache *caches[EXPECT_MAX];

    for (unsigned i = 0; i < EXPECT_MAX; i++)
        caches[i] = c;
    return c->count ? row_cache_expect_each(caches, keys, n) : 0;
}

struct slice row_cache_glimpse(const struct row_cache *c, struct slice key)
{
    uint64_t slot = c->count ? c->slots[find(c, hash_of(c, key), key)] : 0;
    const struct row *r = slot ? slot_row(c, slot) : NULL;

    return r ? slice_of(r->bytes + r->key_size, r->value_size) : slice_str("");
}

void row_cache_expect_slot(const struct row_cache *c, struct slice key)
{
    if (c->count)
        memory_prefetch_line(&c->slots[hash_of(c, key) & c->mask]);
}

static void set_value(struct row *r, struct slice value)
{
    r->value_size = (uint32_t)value.size;
    if (value.size)
        memcpy(r->bytes + r->key_size, value.data, value.size);
}

/* NULL: it is not kept, nor what there was. */
static struct row *put(struct row_cache *c, struct slice key,
                       struct slice value)
{
    uint32_t hash, bytes;
    struct row *r;

    row_cache_remove(c, key);
    if (key.size + value.size > ROW_BYTES_MAX)
        return NULL;
    bytes = row_bytes(key.size, value.size);
    if (!index_grow(c) || !room(c, bytes))
        return NULL;
    hash = hash_of(c, key);
    r = row_add(c, bytes, hash, &c->slots[find(c, hash, key)]);
    c->count++;
    c->live += bytes;
    *r = (struct row){.hash = hash, .key_size = (uint16_t)key.size};
    memcpy(r->bytes, key.data, key.size);
    set_value(r, value);
    return r;
}

void row_cache_put(struct row_cache *c, struct slice key, struct slice value)
{
    put(c, key, value);
}

void row_cache_put_absent(struct row_cache *c, struct slice key)
{
    struct row *r = put(c, key, (struct slice){0});

    if (r)
        r->absent = true;
}

void row_cache_write(struct row_cache *c, struct slice key, struct slice value)
{
    uint32_t i = c->count ? find(c, hash_of(c, key), key) : 0;
    struct row *r;

    if (!c->count || !c->slots[i])
        return;
    r = slot_row(c, c->slots[i]);
    if (r->written || r->absent) {
        slot_remove(c, i);
        return;
    }
    if (value.size <= ROW_BYTES_MAX &&
        row_bytes(key.size, value.size) == row_bytes(key.size, r->value_size) &&
        atomic_load(&slot_segment(c, c->slots[i])->refs) == 1)
        set_value(r, value); /* nobody sees it */
    else
        r = put(c, key, value);
    if (r)
        r->written = true;
}

void row_cache_remove(struct row_cache *c, struct slice key)
{
    uint32_t i;

    if (!c->count)
        return;
    i = find(c, hash_of(c, key), key);
    if (c->slots[i])
        slot_remove(c, i);
}

void row_cache_share(struct row_cache *c)
{
    if (!row_budget_is_wanted(c->budget, bytes_of(c)) || c->next - c->first < 2)
        return;
    atomic_store(&c->budget->wanted, false);
    oldest_drop(c, KEEP_NONE);
    atomic_fetch_sub(&c->budget->bytes, sizeof(struct row_segment));
}

static bool is_sparse(const struct row_cache *c)
{
    uint64_t segments = c->next - c->first;

    return segments > 2 && c->live < segments * ROW_SEGMENT_BYTES / 4;
}

void row_cache_shrink(struct row_cache *c)
{
    uint64_t before = bytes_of(c);

    for (unsigned i = 0; i < SHRINK_SEGMENTS && is_sparse(c); i++)
        oldest_drop(c, KEEP_ALL);
    if (c->count < c->mask / 32 && c->mask >= 8 * SLOTS_MIN - 1)
        index_resize(c, (c->mask + 1) / 8);
    if (before > bytes_of(c))
        atomic_fetch_sub(&c->budget->bytes, before - bytes_of(c));
}

bool row_cache_has_room(const struct row_cache *c)
{
    uint64_t most = c->budget->bytes_max;
    uint64_t spare = MAX_OF(most / 32, (uint64_t)ROW_SEGMENT_BYTES);

    /* The index may have to become twice as large. */
    return atomic_load(&c->budget->bytes) + index_bytes(c) + spare < most;
}

uint64_t row_cache_count(const struct row_cache *c)
{
    return c->count;
}
