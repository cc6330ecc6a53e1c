/* key_estimate.c - see key_estimate.h: sets of hashes, open addressing, linear
 * probing. */
#include "node/store/keys/key_estimate.h"

#include <assert.h>
#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "node/store/layout.h"
#include "proto/base/memory.h"
#include "proto/base/sorted.h"

enum { LIVE = 1, DELETED = 2, HEADER_BYTES = 18 };
enum { FORMAT = 4, FORMAT_WITH_NAMES = 3, FORMAT_WITH_DEADLINES = 2 };
enum { SIZE_MIN = 16, SPARSE = 8 };

/* Placeholder deadline for keys loaded from format 1, until the next scan. */
static const uint64_t unknown = UINT64_MAX;

void key_estimate_init(struct key_estimate *t, uint64_t seed, bool partial)
{
    *t = (struct key_estimate){.seed = seed, .partial = partial};
}

static void free_names(const struct key_estimate_key *k)
{
    free(k->name);
    free(k->cursor);
}

/* Removes the samples of the keyspaces `first` to `last`. */
static void drop(struct key_estimate *t, uint32_t first, uint32_t last)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < t->n; i++) {
        const struct key_sample *s = &t->v[i];
        if (s->keyspace < first || s->keyspace > last) {
            t->v[kept++] = *s;
            continue;
        }
        for (unsigned k = 0; k < s->size; k++)
            free_names(&s->v[k]);
        free(s->v);
        t->entries -= s->n;
        t->changed = true;
    }
    t->n = kept;
}

static void end_walk(struct key_estimate *t)
{
    if (!t->recent)
        return;
    drop(t->recent, 0, UINT32_MAX);
    free(t->recent->v);
    free(t->recent);
    t->recent = NULL;
}

void key_estimate_release(struct key_estimate *t)
{
    end_walk(t);
    drop(t, 0, UINT32_MAX);
    free(t->v);
    *t = (struct key_estimate){0};
}

static struct key_sample *find(const struct key_estimate *t, uint32_t keyspace)
{
    return SORTED_FIND(t->v, t->n, keyspace, keyspace);
}

static struct key_sample *find_or_add(struct key_estimate *t, uint32_t keyspace)
{
    const unsigned at = SORTED_PLACE(t->v, t->n, keyspace, keyspace);

    if (at < t->n && t->v[at].keyspace == keyspace)
        return &t->v[at];
    t->v = xrealloc(t->v, (t->n + 1) * sizeof *t->v);
    memmove(t->v + at + 1, t->v + at, (t->n++ - at) * sizeof *t->v);
    t->v[at] = (struct key_sample){.keyspace = keyspace, .below = UINT64_MAX};
    return &t->v[at];
}

/* ---- one sample ---- */

/* Returns the slot that holds `hash`, or would hold it. Indexes by the low
 * bits, because the high bits of all sampled hashes are zero. */
static unsigned place(const struct key_sample *s, uint64_t hash)
{
    unsigned i = (unsigned)hash & (s->size - 1);

    while (s->v[i].state && s->v[i].hash != hash)
        i = (i + 1) & (s->size - 1);
    return i;
}

/* `s` may be NULL. */
static struct key_estimate_key *entry(const struct key_sample *s, uint64_t hash)
{
    struct key_estimate_key *k =
        s && s->n && hash <= s->below ? &s->v[place(s, hash)] : NULL;

    return k && k->state ? k : NULL;
}

/* Lowers the bound to `below`, and rehashes into a table that is at most half
 * full. */
static void rebuild(struct key_estimate *t, struct key_sample *s,
                    uint64_t below)
{
    struct key_estimate_key *old = s->v;
    const unsigned size = s->size;

    s->below = MIN_OF(s->below, below);
    t->entries -= s->n;
    s->n = s->there = 0;
    for (unsigned i = 0; i < size; i++)
        s->n += old[i].state && old[i].hash <= s->below;
    t->entries += s->n;
    for (s->size = SIZE_MIN; s->size < 2 * s->n;)
        s->size *= 2;
    s->v = xcalloc(s->size, sizeof *s->v);
    for (unsigned i = 0; i < size; i++) {
        if (!old[i].state || old[i].hash > s->below) {
            free_names(&old[i]);
            continue;
        }
        s->v[place(s, old[i].hash)] = old[i];
        s->there += old[i].state == LIVE;
    }
    free(old);
}

static void unset(struct key_estimate *t, struct key_sample *s, uint64_t hash)
{
    const struct key_estimate_key *k = entry(s, hash);
    unsigned at, mask;

    if (!k)
        return;
    at = (unsigned)(k - s->v);
    mask = s->size - 1;
    t->changed = true;
    t->entries--;
    s->n--;
    s->there--;
    free_names(k);
    /* Shift later entries of the probe sequence back into the gap. */
    for (unsigned i = (at + 1) & mask; s->v[i].state; i = (i + 1) & mask) {
        unsigned home = (unsigned)s->v[i].hash & mask;
        if (((i - home) & mask) < ((i - at) & mask))
            continue;
        s->v[at] = s->v[i];
        at = i;
    }
    s->v[at] = (struct key_estimate_key){0};
    if (s->size > SIZE_MIN * SPARSE && s->n < s->size / (2 * SPARSE))
        rebuild(t, s, s->below);
}

/* Makes room for another entry of `s`. */
static void make_room(struct key_estimate *t, struct key_sample *s)
{
    while (s->n >= KEY_ESTIMATE_MAX ||
           t->entries >= KEY_ESTIMATE_MAX + KEY_ESTIMATE_EACH * t->n) {
        struct key_sample *largest = s;
        for (unsigned i = 0; i < t->n; i++)
            if (t->v[i].n > largest->n)
                largest = &t->v[i];
        rebuild(t, largest, largest->below / 2);
    }
    if (4 * s->n >= 3 * s->size)
        rebuild(t, s, s->below);
}

static uint8_t *copy_name(struct slice name)
{
    size_t size = MIN_OF(name.size, (size_t)UINT8_MAX);
    uint8_t *copy;

    if (!size)
        return NULL;
    copy = xmalloc(1 + size);
    copy[0] = (uint8_t)size;
    memcpy(copy + 1, name.data, size);
    return copy;
}

static struct slice name_of(const uint8_t *copy)
{
    return copy ? slice_of(copy + 1, copy[0]) : slice_str("");
}

/* Stores `key`, whose names are ignored, if its hash is sampled. */
static void set(struct key_estimate *t, struct key_sample *s,
                struct key_estimate_key key, struct slice name)
{
    struct key_estimate_key *k = entry(s, key.hash);

    if (key.hash > s->below)
        return;
    if (!k) {
        make_room(t, s);
        t->changed = true;
        if (key.hash > s->below)
            return;
        k = &s->v[place(s, key.hash)];
        k->hash = key.hash;
        s->n++;
        t->entries++;
    }
    if (!k->name)
        k->name = copy_name(name);
    t->changed |= k->deadline != key.deadline ||
                  k->field_deadlines != key.field_deadlines;
    s->there += (key.state == LIVE) - (unsigned)(k->state == LIVE);
    k->state = key.state;
    k->deadline = key.deadline;
    k->field_deadlines = key.field_deadlines;
}

/* ---- keys ---- */

static bool counts(const struct key_estimate *t, struct slice key,
                   uint32_t *keyspace, uint64_t *hash)
{
    if (key.data[0] != LAYOUT_DATA || key.size < LAYOUT_DATA_PREFIX_BYTES)
        return false;
    *keyspace = get_be32(key.data + 1);
    *hash = XXH3_64bits_withSeed(key.data, key.size, t->seed);
    return true;
}

static bool is_walked(const struct key_estimate *t, uint32_t keyspace)
{
    return t->recent && keyspace >= t->first && keyspace <= t->last;
}

void key_estimate_expect(const struct key_estimate *t, struct slice key)
{
    const struct key_sample *s;
    uint32_t keyspace;
    uint64_t hash;

    if (counts(t, key, &keyspace, &hash) && (s = find(t, keyspace)) &&
        hash <= s->below && s->size)
        memory_prefetch_line(&s->v[hash & (s->size - 1)]);
}

void key_estimate_put(struct key_estimate *t, struct slice key,
                      struct slice value)
{
    struct key_estimate_key k = {.state = LIVE};
    struct layout_value v;
    struct key_sample *s;
    struct slice name;
    uint32_t keyspace;

    if (!counts(t, key, &keyspace, &k.hash))
        return;
    s = find_or_add(t, keyspace);
    if (k.hash > s->below && !t->recent)
        return;
    if (layout_value_parse(value, &v) == STATUS_OK) {
        k.deadline = v.expire_at_ms;
        k.field_deadlines = v.flags & LAYOUT_FIELD_DEADLINES;
    }
    name = slice_of(key.data + LAYOUT_DATA_PREFIX_BYTES,
                    key.size - LAYOUT_DATA_PREFIX_BYTES);
    set(t, s, k, name);
    if (is_walked(t, keyspace))
        set(t->recent, find_or_add(t->recent, keyspace), k, name);
}

void key_estimate_delete(struct key_estimate *t, struct slice key)
{
    struct key_estimate_key k = {.state = DELETED};
    uint32_t keyspace;

    if (!counts(t, key, &keyspace, &k.hash))
        return;
    unset(t, find(t, keyspace), k.hash);
    if (is_walked(t, keyspace))
        set(t->recent, find_or_add(t->recent, keyspace), k, slice_str(""));
}

/* Gets the first keyspace whose data keys are not below `key`. Returns false if
 * `key` is amid those of one. */
static bool keyspace_bound(struct slice key, uint64_t *keyspace)
{
    uint8_t padded[LAYOUT_DATA_PREFIX_BYTES] = {0};

    memcpy(padded, key.data, MIN_OF(key.size, sizeof padded));
    *keyspace = padded[0] == LAYOUT_DATA  ? get_be32(padded + 1)
                : padded[0] < LAYOUT_DATA ? 0
                                          : UINT64_C(1) << 32;
    return padded[0] != LAYOUT_DATA || key.size <= sizeof padded;
}

void key_estimate_delete_range(struct key_estimate *t, struct slice begin,
                               struct slice end)
{
    uint64_t from, to;

    if (slice_compare(begin, end) >= 0 || end.data[0] < LAYOUT_DATA ||
        begin.data[0] > LAYOUT_DATA)
        return;
    if (!keyspace_bound(begin, &from) || !keyspace_bound(end, &to)) {
        end_walk(t);
        t->partial = t->changed = true;
    } else if (from < to) {
        if (from <= t->last && to > t->first)
            end_walk(t);
        drop(t, (uint32_t)from, (uint32_t)(to - 1));
    }
}

/* ---- estimates ---- */

/* Returns the number of keys per sampled key. */
static double scale(const struct key_sample *s)
{
    return (double)UINT64_MAX / (double)s->below;
}

static uint64_t scaled(const struct key_sample *s, uint64_t n)
{
    return (uint64_t)((double)n * scale(s));
}

/* Like find(), but returns an empty sample instead of NULL. */
static struct key_sample sample_of(const struct key_estimate *t,
                                   uint32_t keyspace)
{
    const struct key_sample *s = find(t, keyspace);

    return s ? *s : (struct key_sample){.below = UINT64_MAX};
}

uint64_t key_estimate_keys(const struct key_estimate *t)
{
    uint64_t keys = 0;

    for (unsigned i = 0; i < t->n; i++)
        keys += scaled(&t->v[i], t->v[i].there);
    return keys;
}

void key_estimate_add_counts(const struct key_estimate *t, uint32_t keyspace,
                             uint64_t clock_ms, struct key_counts *sum)
{
    const struct key_sample s = sample_of(t, keyspace);
    uint64_t expiring = 0, hashes = 0;
    double ttl_ms = 0;

    for (unsigned i = 0; i < s.size; i++) {
        const struct key_estimate_key *k = &s.v[i];
        if (k->state != LIVE)
            continue;
        hashes += k->field_deadlines;
        if (k->deadline == unknown)
            continue;
        expiring += k->deadline != 0;
        if (k->deadline > clock_ms)
            ttl_ms += (double)(k->deadline - clock_ms);
    }
    sum->keys += s.there ? scaled(&s, s.there)
                         : t->partial || s.below != UINT64_MAX;
    sum->expiring += scaled(&s, expiring);
    sum->with_field_deadlines += scaled(&s, hashes);
    sum->ttl_ms += ttl_ms * scale(&s);
}

static bool is_live(const struct key_estimate_key *k, uint64_t clock_ms)
{
    return k->state == LIVE && (!k->deadline || k->deadline > clock_ms);
}

struct key_draw key_estimate_draw(const struct key_estimate *t,
                                  uint32_t keyspace, uint64_t clock_ms,
                                  uint32_t chance, struct buf *name)
{
    const struct key_sample s = sample_of(t, keyspace);
    struct key_estimate_key k = {0};
    struct slice drawn;
    uint32_t n = 0;

    for (unsigned i = 0; i < s.size; i++)
        n += is_live(&s.v[i], clock_ms);
    for (unsigned i = 0, left = n ? chance % n + 1 : 0; left; i++)
        if (is_live(&s.v[i], clock_ms) && !--left)
            k = s.v[i];
    drawn = name_of(k.cursor ? k.cursor : k.name);
    buf_clear(name);
    buf_append(name, drawn.data, drawn.size);
    return (struct key_draw){scaled(&s, n), k.hash, (uint32_t)scaled(&s, 1)};
}

void key_estimate_set_cursor(struct key_estimate *t, uint32_t keyspace,
                             uint64_t hash, struct slice cursor)
{
    struct key_estimate_key *k = entry(find(t, keyspace), hash);

    if (!k)
        return;
    free(k->cursor);
    k->cursor = copy_name(cursor);
}

/* ---- walks ---- */

/* A sample is halved only above its even part of the room, so only deletes make
 * it too small. */
static bool wants_walk(const struct key_estimate *t, const struct key_sample *s,
                       uint64_t now_ms)
{
    return s->below != UINT64_MAX && now_ms >= s->rest_ends_ms &&
           s->there < (KEY_ESTIMATE_MAX / t->n + KEY_ESTIMATE_EACH) / SPARSE;
}

bool key_estimate_begin_walk(struct key_estimate *t, uint64_t now_ms)
{
    unsigned i = 0;

    end_walk(t);
    while (i < t->n && !wants_walk(t, &t->v[i], now_ms))
        i++;
    if (!t->partial && i == t->n)
        return false;
    if (!t->partial)
        t->v[i].rest_ends_ms = now_ms + KEY_ESTIMATE_REST_MS;
    t->first = t->partial ? 0 : t->v[i].keyspace;
    t->last = t->partial ? UINT32_MAX : t->first;
    t->recent = xmalloc(sizeof *t->recent);
    key_estimate_init(t->recent, t->seed, false);
    t->changed = true; /* make the next flush replace what is saved */
    return true;
}

/* Copies the live entries of `from`, except those that `newer` has. */
static void copy_entries(struct key_estimate *t,
                         const struct key_estimate *from,
                         const struct key_estimate *newer)
{
    for (unsigned i = 0; i < from->n; i++) {
        const struct key_sample *s = &from->v[i];
        const struct key_sample *other =
            newer ? find(newer, s->keyspace) : NULL;
        struct key_sample *to = find_or_add(t, s->keyspace);
        rebuild(t, to, other ? MIN_OF(s->below, other->below) : s->below);
        for (unsigned k = 0; k < s->size; k++)
            if (s->v[k].state == LIVE && !entry(other, s->v[k].hash))
                set(t, to, s->v[k], name_of(s->v[k].name));
    }
}

void key_estimate_merge(struct key_estimate *t,
                        const struct key_estimate *walked)
{
    const uint64_t rest_ends_ms = sample_of(t, t->first).rest_ends_ms;

    assert(t->seed == walked->seed);
    if (!t->recent)
        return;
    drop(t, t->first, t->last);
    if (rest_ends_ms)
        find_or_add(t, t->first)->rest_ends_ms = rest_ends_ms;
    t->partial = false;
    t->changed = true;
    for (unsigned i = 0; i < walked->n; i++) /* each brings its room */
        find_or_add(t, walked->v[i].keyspace);
    copy_entries(t, walked, t->recent);
    copy_entries(t, t->recent, NULL);
    end_walk(t);
}

/* ---- encoding ---- */

static void encode_keys(const struct key_sample *s, struct buf *out)
{
    for (unsigned i = 0; i < s->size; i++)
        if (s->v[i].state) {
            struct slice name = name_of(s->v[i].name);
            buf_u64(out, s->v[i].hash);
            buf_u32(out, s->keyspace);
            buf_u64(out, s->v[i].deadline);
            buf_u8(out, s->v[i].field_deadlines);
            buf_u8(out, (uint8_t)name.size);
            buf_append(out, name.data, name.size);
        }
}

void key_estimate_encode(const struct key_estimate *t, struct buf *out)
{
    const unsigned n = t->partial ? 0 : t->n;

    buf_u8(out, FORMAT);
    buf_u8(out, t->partial);
    buf_u64(out, t->seed);
    buf_u64(out, UINT64_MAX);
    buf_u32(out, n);
    for (unsigned i = 0; i < n; i++) {
        buf_u32(out, t->v[i].keyspace);
        buf_u64(out, t->v[i].below);
    }
    for (unsigned i = 0; i < n; i++)
        encode_keys(&t->v[i], out);
}

void key_estimate_decode(struct key_estimate *t, struct slice record,
                         uint64_t seed)
{
    struct reader r = reader_of(record);
    const unsigned format = reader_u8(&r);
    const bool named = format >= FORMAT_WITH_NAMES;
    uint64_t below;

    key_estimate_init(t, seed, true);
    if (record.size < HEADER_BYTES || !format || format > FORMAT ||
        reader_u8(&r))
        return;
    t->seed = reader_u64(&r);
    below = reader_u64(&r);
    /* One bound for all may have hidden small keyspaces. */
    t->partial = !named || below != UINT64_MAX;
    for (uint32_t n = format < FORMAT ? 0 : reader_u32(&r); n && !r.failed;
         n--) {
        struct key_sample *s = find_or_add(t, reader_u32(&r));
        s->below = reader_u64(&r);
    }
    while (reader_left(&r) && !r.failed) {
        struct key_estimate_key k = {.hash = reader_u64(&r), .state = LIVE};
        struct key_sample *s = find_or_add(t, reader_u32(&r));
        s->below = MIN_OF(s->below, below);
        k.deadline = format < FORMAT_WITH_DEADLINES ? unknown : reader_u64(&r);
        k.field_deadlines = named && reader_u8(&r);
        set(t, s, k, reader_bytes(&r, named ? reader_u8(&r) : 0));
    }
    t->changed = false;
    if (r.failed) {
        key_estimate_release(t);
        key_estimate_init(t, seed, true);
    }
}
