/* key_estimate.c - see key_estimate.h: a set of hashes, open addressing, linear
 * probing. */
#include "node/store/keys/key_estimate.h"

#include <assert.h>
#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "node/store/layout.h"
#include "proto/base/memory.h"

enum { LIVE = 1, DELETED = 2, HEADER_BYTES = 18 };
enum { FORMAT = 3, FORMAT_WITH_DEADLINES = 2 };

/* Placeholder deadline for keys loaded from format 1, until the next scan. */
static const uint64_t unknown = UINT64_MAX;

void key_estimate_init(struct key_estimate *t, uint64_t seed, bool partial)
{
    *t = (struct key_estimate){
        .seed = seed, .below = UINT64_MAX, .partial = partial};
}

static void free_names(const struct key_estimate_key *k)
{
    free(k->name);
    free(k->cursor);
}

void key_estimate_release(struct key_estimate *t)
{
    for (unsigned i = 0; i < t->size; i++)
        free_names(&t->v[i]);
    free(t->v);
    *t = (struct key_estimate){0};
}

/* ---- the table ---- */

/* Returns the slot that holds `hash`, or would hold it. Indexes by the low
 * bits, because the high bits of all sampled hashes are zero. */
static unsigned place(const struct key_estimate *t, uint64_t hash)
{
    unsigned i = (unsigned)hash & (t->size - 1);

    while (t->v[i].state && t->v[i].hash != hash)
        i = (i + 1) & (t->size - 1);
    return i;
}

static void remove_at(struct key_estimate *t, unsigned at)
{
    unsigned mask = t->size - 1;

    t->changed = true;
    t->n--;
    t->there -= t->v[at].state == LIVE;
    free_names(&t->v[at]);
    /* Shift later entries of the probe sequence back into the gap. */
    for (unsigned i = (at + 1) & mask; t->v[i].state; i = (i + 1) & mask) {
        unsigned home = (unsigned)t->v[i].hash & mask;
        if (((i - home) & mask) < ((i - at) & mask))
            continue;
        t->v[at] = t->v[i];
        at = i;
    }
    t->v[at] = (struct key_estimate_key){0};
}

/* Rehashes into `size` slots, dropping the hashes above `below`. */
static void rebuild(struct key_estimate *t, unsigned size)
{
    struct key_estimate_key *old = t->v;
    unsigned n = t->size;

    t->v = xcalloc(size, sizeof *t->v);
    t->size = size;
    t->n = t->there = 0;
    for (unsigned i = 0; i < n; i++) {
        if (!old[i].state || old[i].hash > t->below) {
            free_names(&old[i]);
            continue;
        }
        t->v[place(t, old[i].hash)] = old[i];
        t->n++;
        t->there += old[i].state == LIVE;
    }
    free(old);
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

static void set(struct key_estimate *t, uint64_t hash, uint32_t keyspace,
                uint8_t state, uint64_t deadline, bool field_deadlines,
                struct slice name)
{
    struct key_estimate_key *k = t->size ? &t->v[place(t, hash)] : NULL;

    if (k && k->state && !k->name)
        k->name = copy_name(name);
    if (k && k->state == state && k->deadline == deadline &&
        k->field_deadlines == field_deadlines)
        return;
    t->changed = true;
    if (k && k->state) {
        t->there += (state == LIVE) - (unsigned)(k->state == LIVE);
        k->state = state;
        k->deadline = deadline;
        k->field_deadlines = field_deadlines;
        return;
    }
    while (t->n >= KEY_ESTIMATE_MAX) {
        t->below /= 2;
        rebuild(t, t->size);
    }
    if (hash > t->below)
        return;
    if (4 * t->n >= 3 * t->size)
        rebuild(t, t->size ? 2 * t->size : 16);
    t->v[place(t, hash)] = (struct key_estimate_key){
        hash, deadline, keyspace, field_deadlines, state, copy_name(name),
        NULL};
    t->n++;
    t->there += state == LIVE;
}

static void unset(struct key_estimate *t, uint64_t hash)
{
    unsigned at;

    if (!t->n)
        return;
    at = place(t, hash);
    if (t->v[at].state)
        remove_at(t, at);
}

/* ---- keys ---- */

static bool counts(const struct key_estimate *t, struct slice key,
                   uint64_t *hash)
{
    if (key.data[0] != LAYOUT_DATA || key.size < LAYOUT_DATA_PREFIX_BYTES)
        return false;
    *hash = XXH3_64bits_withSeed(key.data, key.size, t->seed);
    return *hash <= t->below;
}

void key_estimate_expect(const struct key_estimate *t, struct slice key)
{
    uint64_t hash;

    if (t->size && counts(t, key, &hash))
        memory_prefetch_line(&t->v[hash & (t->size - 1)]);
}

void key_estimate_put(struct key_estimate *t, struct slice key,
                      struct slice value)
{
    struct layout_value v;
    uint64_t hash;

    if (!counts(t, key, &hash))
        return;
    if (layout_value_parse(value, &v) != STATUS_OK)
        v = (struct layout_value){0};
    set(t, hash, get_be32(key.data + 1), LIVE, v.expire_at_ms,
        v.flags & LAYOUT_FIELD_DEADLINES,
        slice_of(key.data + LAYOUT_DATA_PREFIX_BYTES,
                 key.size - LAYOUT_DATA_PREFIX_BYTES));
}

void key_estimate_delete(struct key_estimate *t, struct slice key)
{
    uint64_t hash;

    if (!counts(t, key, &hash))
        return;
    if (t->partial)
        set(t, hash, get_be32(key.data + 1), DELETED, 0, false, slice_str(""));
    else
        unset(t, hash);
}

/* Returns true if `key` starts a keyspace's data, or is outside the data
 * keys. */
static bool keyspace_bound(struct slice key, uint64_t *keyspace)
{
    *keyspace = UINT64_MAX;
    if (key.size == LAYOUT_DATA_PREFIX_BYTES && key.data[0] == LAYOUT_DATA)
        *keyspace = get_be32(key.data + 1);
    return *keyspace != UINT64_MAX || key.data[0] != LAYOUT_DATA;
}

void key_estimate_delete_range(struct key_estimate *t, struct slice begin,
                               struct slice end)
{
    uint64_t from, to;

    if (slice_compare(begin, end) >= 0 || end.data[0] < LAYOUT_DATA ||
        begin.data[0] > LAYOUT_DATA)
        return;
    if (t->partial || begin.data[0] != LAYOUT_DATA ||
        !keyspace_bound(begin, &from) || !keyspace_bound(end, &to)) {
        t->lost = t->partial;
        t->partial = t->changed = true;
        return;
    }
    for (unsigned i = 0; i < t->size;)
        if (t->v[i].state && t->v[i].keyspace >= from && t->v[i].keyspace < to)
            remove_at(t, i); /* no i++: another entry may move into slot i */
        else
            i++;
}

/* ---- estimates ---- */

static uint64_t scaled(const struct key_estimate *t, uint64_t n)
{
    return (uint64_t)((double)n * ((double)UINT64_MAX / (double)t->below));
}

uint64_t key_estimate_keys(const struct key_estimate *t)
{
    return scaled(t, t->there);
}

void key_estimate_add_counts(const struct key_estimate *t, uint32_t keyspace,
                             uint64_t clock_ms, struct key_counts *sum)
{
    uint64_t keys = 0, expiring = 0, hashes = 0;
    double ttl_ms = 0;

    for (unsigned i = 0; i < t->size; i++) {
        const struct key_estimate_key *k = &t->v[i];
        if (k->state != LIVE || k->keyspace != keyspace)
            continue;
        keys++;
        hashes += k->field_deadlines;
        if (k->deadline == unknown)
            continue;
        expiring += k->deadline != 0;
        if (k->deadline > clock_ms)
            ttl_ms += (double)(k->deadline - clock_ms);
    }
    sum->keys += scaled(t, keys);
    sum->expiring += scaled(t, expiring);
    sum->with_field_deadlines += scaled(t, hashes);
    sum->ttl_ms += ttl_ms * ((double)UINT64_MAX / (double)t->below);
}

static bool is_live(const struct key_estimate_key *k, uint32_t keyspace,
                    uint64_t clock_ms)
{
    return k->state == LIVE && k->keyspace == keyspace &&
           (!k->deadline || k->deadline > clock_ms);
}

struct key_draw key_estimate_draw(const struct key_estimate *t,
                                  uint32_t keyspace, uint64_t clock_ms,
                                  uint32_t chance, struct buf *name)
{
    struct key_estimate_key k = {0};
    struct slice drawn;
    uint32_t n = 0;

    for (unsigned i = 0; i < t->size; i++)
        n += is_live(&t->v[i], keyspace, clock_ms);
    for (unsigned i = 0, left = n ? chance % n + 1 : 0; left; i++)
        if (is_live(&t->v[i], keyspace, clock_ms) && !--left)
            k = t->v[i];
    drawn = name_of(k.cursor ? k.cursor : k.name);
    buf_clear(name);
    buf_append(name, drawn.data, drawn.size);
    return (struct key_draw){scaled(t, n), k.hash, (uint32_t)scaled(t, 1)};
}

void key_estimate_set_cursor(struct key_estimate *t, uint64_t hash,
                             struct slice cursor)
{
    struct key_estimate_key *k = t->size ? &t->v[place(t, hash)] : NULL;

    if (!k || !k->state)
        return;
    free(k->cursor);
    k->cursor = copy_name(cursor);
}

bool key_estimate_wants_walk(const struct key_estimate *t)
{
    return t->partial ||
           (t->below != UINT64_MAX && t->there < KEY_ESTIMATE_FEW);
}

void key_estimate_begin_walk(struct key_estimate *t)
{
    uint64_t seed = t->seed;

    if (!t->old) {
        key_estimate_release(t);
        key_estimate_init(t, seed, true);
    }
    t->old = false;
    t->changed = true; /* make the next flush replace the saved sample */
}

/* Returns true if the key was written or deleted since the scan began. */
static bool is_known(const struct key_estimate *t, uint64_t hash)
{
    const struct key_estimate_key *k = t->size ? &t->v[place(t, hash)] : NULL;

    return k && (k->state == DELETED || k->name);
}

void key_estimate_merge(struct key_estimate *t,
                        const struct key_estimate *walked)
{
    assert(t->partial && t->seed == walked->seed);
    t->below = MIN_OF(t->below, walked->below);
    if (t->size)
        rebuild(t, t->size);
    for (unsigned i = 0; i < walked->size; i++) {
        const struct key_estimate_key *k = &walked->v[i];
        if (k->state && k->hash <= t->below && !is_known(t, k->hash))
            set(t, k->hash, k->keyspace, k->state, k->deadline,
                k->field_deadlines, name_of(k->name));
    }
    t->partial = t->lost;
    t->changed = true;
    for (unsigned i = 0; i < t->size;)
        if (t->v[i].state == DELETED)
            remove_at(t, i);
        else
            i++;
}

/* ---- encoding ---- */

void key_estimate_encode(const struct key_estimate *t, struct buf *out)
{
    buf_u8(out, FORMAT);
    buf_u8(out, t->partial);
    buf_u64(out, t->seed);
    buf_u64(out, t->below);
    for (unsigned i = 0; i < t->size && !t->partial; i++)
        if (t->v[i].state) {
            struct slice name = name_of(t->v[i].name);
            buf_u64(out, t->v[i].hash);
            buf_u32(out, t->v[i].keyspace);
            buf_u64(out, t->v[i].deadline);
            buf_u8(out, t->v[i].field_deadlines);
            buf_u8(out, (uint8_t)name.size);
            buf_append(out, name.data, name.size);
        }
}

void key_estimate_decode(struct key_estimate *t, struct slice record,
                         uint64_t seed)
{
    struct reader r = reader_of(record);
    unsigned format = reader_u8(&r);

    key_estimate_init(t, seed, true);
    if (record.size < HEADER_BYTES || !format || format > FORMAT ||
        reader_u8(&r))
        return;
    t->partial = t->old = format < FORMAT;
    t->seed = reader_u64(&r);
    t->below = reader_u64(&r);
    while (reader_left(&r) && !r.failed && t->n < KEY_ESTIMATE_MAX) {
        uint64_t hash = reader_u64(&r);
        uint32_t keyspace = reader_u32(&r);
        uint64_t deadline =
            format < FORMAT_WITH_DEADLINES ? unknown : reader_u64(&r);
        bool field_deadlines = !t->old && reader_u8(&r);
        set(t, hash, keyspace, LIVE, deadline, field_deadlines,
            reader_bytes(&r, t->old ? 0 : reader_u8(&r)));
    }
    t->changed = false;
    if (r.failed || reader_left(&r)) {
        key_estimate_release(t);
        key_estimate_init(t, seed, true);
    }
}
