/* keyspaces.c - see keyspaces.h. */
#include "node/machine/state/keyspaces.h"

#include <stdlib.h>

#include "node/store/layout.h"
#include "proto/base/sorted.h"
#include "proto/map/map.h"
#include "proto/op/operation.h"
#include "proto/slot.h"

enum {
    FORMAT_1 = 1,      /* what earlier programs read, too */
    FORMAT_2 = 2,
    FORMAT_3 = 3,      /* as long as FORMAT_2 */
    FORMAT_4 = 4,
    FORMAT_5 = 5,
    FORMAT_6 = 6,      /* as long as FORMAT_5; byte 4 is `stream_content` */
    BYTES_SHORT = 48,  /* of FORMAT_1, as it once was */
    BYTES_1 = 64,
    BYTES_2 = 72,
    BYTES_4 = 80,
    BYTES_5 = 96,
    POLICY_MASK = 3,   /* of the byte `eviction` */
    STORED_VOLATILE_LRU = 3, /* no group has the policy UNUSED */
    INDEXING = 4,
    COUNTING = 8,
    DROPS = 128,       /* in the flags of LIMITS */
};

void keyspaces_clear(struct keyspaces *k)
{
    free(k->v);
    free(k->purged);
    free(k->changed);
    *k = (struct keyspaces){0};
}

void keyspaces_release(struct keyspaces *k)
{
    keyspaces_clear(k);
}

struct group_keyspace *keyspaces_find(const struct keyspaces *k, uint32_t id)
{
    return SORTED_FIND(k->v, k->n, id, id);
}

static const struct purged_range *range_of(const struct keyspaces *k,
                                           uint32_t id)
{
    unsigned at = SORTED_PLACE(k->purged, k->n_purged, last, id);

    return at < k->n_purged && k->purged[at].first <= id ? &k->purged[at]
                                                         : NULL;
}

bool keyspaces_is_purged(const struct keyspaces *k, uint32_t id)
{
    return range_of(k, id);
}

bool keyspaces_are_purged(const struct keyspaces *k, uint32_t first,
                          uint32_t last)
{
    const struct purged_range *p = range_of(k, last);

    return p && p->first <= first;
}

static struct group_keyspace *find_or_add(struct keyspaces *k, uint32_t id)
{
    unsigned at = SORTED_PLACE(k->v, k->n, id, id);

    if (at < k->n && k->v[at].id == id)
        return &k->v[at];
    if (k->n == k->cap) {
        k->cap = k->cap ? k->cap * 2 : 8;
        k->v = xrealloc(k->v, k->cap * sizeof *k->v);
    }
    memmove(k->v + at + 1, k->v + at, (k->n - at) * sizeof *k->v);
    k->n++;
    k->v[at] = (struct group_keyspace){.id = id};
    return &k->v[at];
}

static void drop_rows(struct keyspaces *k, uint32_t first, uint32_t last)
{
    unsigned from = SORTED_PLACE(k->v, k->n, id, first), to = from;

    while (to < k->n && k->v[to].id <= last)
        to++;
    if (from == to)
        return;
    memmove(k->v + from, k->v + to, (k->n - to) * sizeof *k->v);
    k->n -= to - from;
}

/* first..last are purged, and what they touch joins them. */
static void add_range(struct keyspaces *k, uint32_t first, uint32_t last)
{
    unsigned at = SORTED_PLACE(k->purged, k->n_purged, last, first - 1);
    unsigned end = at;

    while (end < k->n_purged && (uint64_t)k->purged[end].first <=
                                    (uint64_t)last + 1) {
        first = MIN_OF(first, k->purged[end].first);
        last = MAX_OF(last, k->purged[end].last);
        end++;
    }
    if (k->n_purged == k->cap_purged) {
        k->cap_purged = k->cap_purged ? k->cap_purged * 2 : 8;
        k->purged = xrealloc(k->purged, k->cap_purged * sizeof *k->purged);
    }
    memmove(k->purged + at + 1, k->purged + end,
            (k->n_purged - end) * sizeof *k->purged);
    k->n_purged = k->n_purged + 1 - (end - at);
    k->purged[at] = (struct purged_range){first, last};
}

/* The record of this one is to be written. */
static void note(struct keyspaces *k, uint32_t id)
{
    if (k->n_changed == k->cap_changed) {
        k->cap_changed = k->cap_changed ? k->cap_changed * 2 : 8;
        k->changed = xrealloc(k->changed, k->cap_changed * sizeof *k->changed);
    }
    k->changed[k->n_changed++] = id;
}

void keyspaces_changed(struct keyspaces *k, struct group_keyspace *g)
{
    if (!g->dirty)
        note(k, g->id);
    g->dirty = true;
}

static enum status load_purged(struct keyspaces *k, uint32_t id,
                               struct slice value)
{
    uint32_t first = get_u32(value.data + 4);

    if (!id || first > id)
        return STATUS_CORRUPT;
    add_range(k, first ? first : id, id);
    return STATUS_OK;
}

static size_t record_bytes(uint8_t format)
{
    if (format >= FORMAT_5)
        return BYTES_5;
    return format == FORMAT_1 ? BYTES_1 : format < FORMAT_4 ? BYTES_2 : BYTES_4;
}

enum status keyspaces_load(struct keyspaces *k, struct slice key,
                           struct slice value)
{
    struct group_keyspace *g;
    uint8_t eviction;

    if (key.size != LAYOUT_KEYSPACE_KEY_BYTES ||
        key.data[0] != LAYOUT_KEYSPACE || !value.size)
        return STATUS_CORRUPT;
    if (value.data[0] < FORMAT_1 || value.data[0] > FORMAT_6)
        return STATUS_WRONG_VERSION;
    if ((value.size != record_bytes(value.data[0]) &&
         (value.data[0] != FORMAT_1 || value.size != BYTES_SHORT)) ||
        value.data[1] > 1 || value.data[2] & ~KEYSPACE_LIMIT_FLAGS)
        return STATUS_CORRUPT;
    eviction = value.data[0] >= FORMAT_3 ? value.data[3] : 0;
    if (eviction & ~(POLICY_MASK | INDEXING | COUNTING) ||
        (value.data[2] & KEYSPACE_UNCOUNTED &&
         (eviction || value.data[2] & KEYSPACE_COUNTED_LATE)))
        return STATUS_CORRUPT;
    if (value.data[1])
        return load_purged(k, get_be32(key.data + 1), value);
    g = find_or_add(k, get_be32(key.data + 1));
    g->flags = value.data[2];
    g->evict = eviction & POLICY_MASK;
    if (g->evict == STORED_VOLATILE_LRU)
        g->evict = EVICT_VOLATILE_LRU;
    g->indexing = eviction & INDEXING;
    g->counting = eviction & COUNTING;
    g->changed = get_u64(value.data + 8);
    g->keys_max = get_u64(value.data + 16);
    g->bytes_max = get_u64(value.data + 24);
    g->keys = get_u64(value.data + 32);
    g->bytes = get_u64(value.data + 40);
    if (value.size >= BYTES_1) {
        g->keys_most = get_u64(value.data + 48);
        g->bytes_most = get_u64(value.data + 56);
    }
    if (value.size >= BYTES_2)
        g->default_ttl_ms = get_u64(value.data + 64);
    if (value.size >= BYTES_4)
        g->overdraft = get_u64(value.data + 72);
    if (value.size >= BYTES_5) {
        g->stream_ms = get_u64(value.data + 80);
        g->stream_changed = get_u64(value.data + 88);
    }
    if (value.data[0] >= FORMAT_6)
        g->stream_content = value.data[4] & CONTENT_ALL;
    return STATUS_OK;
}

static uint8_t *put_record(struct write_set *set, uint32_t id, uint8_t format)
{
    uint8_t key[LAYOUT_KEYSPACE_KEY_BYTES];
    size_t size = record_bytes(format);
    uint8_t *at =
        write_set_put_reserve(set, layout_keyspace_key(key, id), size);

    memset(at, 0, size);
    at[0] = format;
    return at;
}

/* The oldest that can hold it. */
static uint8_t format_of(const struct group_keyspace *g)
{
    if (g->stream_ms)
        return g->stream_content ? FORMAT_6 : FORMAT_5;
    if (g->overdraft)
        return FORMAT_4;
    if (g->evict || g->counting || g->flags & KEYSPACE_COUNTED_LATE)
        return FORMAT_3;
    return g->default_ttl_ms || g->flags & KEYSPACE_UNCOUNTED ? FORMAT_2
                                                              : FORMAT_1;
}

static void write_living(const struct group_keyspace *g,
                         struct write_set *set)
{
    uint8_t format = format_of(g);
    uint8_t *at = put_record(set, g->id, format);

    if (format >= FORMAT_3)
        at[3] = MIN_OF(g->evict, STORED_VOLATILE_LRU) |
                (g->indexing ? INDEXING : 0) | (g->counting ? COUNTING : 0);
    at[2] = g->flags;
    at[4] = g->stream_content;
    put_u64(at + 8, g->changed);
    put_u64(at + 16, g->keys_max);
    put_u64(at + 24, g->bytes_max);
    put_u64(at + 32, g->keys);
    put_u64(at + 40, g->bytes);
    put_u64(at + 48, g->keys_most);
    put_u64(at + 56, g->bytes_most);
    if (format >= FORMAT_2)
        put_u64(at + 64, g->default_ttl_ms);
    if (format >= FORMAT_4)
        put_u64(at + 72, g->overdraft);
    if (format >= FORMAT_5) {
        put_u64(at + 80, g->stream_ms);
        put_u64(at + 88, g->stream_changed);
    }
}

/* One record instead of all that were there. */
static void write_purged(const struct purged_range *p, struct write_set *set)
{
    uint8_t begin[LAYOUT_KEYSPACE_KEY_BYTES], end[LAYOUT_KEYSPACE_KEY_BYTES];
    bool many = p->first < p->last;
    uint8_t *at;

    if (many)
        write_set_delete_range(set, layout_keyspace_key(begin, p->first),
                               layout_keyspace_key(end, p->last));
    at = put_record(set, p->last, many ? FORMAT_2 : FORMAT_1);
    at[1] = 1;
    if (many)
        put_u32(at + 4, p->first);
}

void keyspaces_write(struct keyspaces *k, struct write_set *set)
{
    for (unsigned i = 0; i < k->n_changed; i++) {
        struct group_keyspace *g = keyspaces_find(k, k->changed[i]);
        if (g) {
            g->dirty = false;
            write_living(g, set);
        } else {
            write_purged(range_of(k, k->changed[i]), set);
        }
    }
    k->n_changed = 0;
}

/* Returns one measure of the share that RESERVED limits lead to. `*flags` keeps
 * `none` only if that is 0. */
static uint64_t reserved(uint64_t share, uint64_t use, uint64_t more,
                         uint64_t most, uint8_t *flags, uint8_t none)
{
    if (more)
        share = MIN_OF(MAX_OF(share, use) + more - 1, most);
    if (share)
        *flags &= (uint8_t)~none;
    return share;
}

void keyspaces_limit(struct keyspaces *k, const struct keyspace_limits *l)
{
    bool was_counted = keyspaces_counted(k, l->keyspace);
    uint8_t flags = l->flags;
    struct group_keyspace *g;

    if (keyspaces_is_purged(k, l->keyspace))
        return;
    g = find_or_add(k, l->keyspace);
    if (g->changed > l->changed)
        return;
    if (!was_counted || l->flags & KEYSPACE_UNCOUNTED)
        g->counting = l->flags & KEYSPACE_COUNTED_LATE;
    if (g->evict != l->evict)
        g->indexing = l->evict != EVICT_NONE;
    g->evict = l->evict;
    if (l->drops || g->changed < l->changed ||
        !(g->flags & KEYSPACE_RESERVED)) {
        g->keys_max = g->bytes_max = 0;
        g->reserve = (struct amount){0};
    }
    g->changed = l->changed;
    if (flags & KEYSPACE_RESERVED) {
        g->keys_max = reserved(g->keys_max, g->keys, l->keys_max, l->keys_most,
                               &flags, KEYSPACE_NO_KEYS);
        g->bytes_max = reserved(g->bytes_max, g->bytes, l->bytes_max,
                                l->bytes_most, &flags, KEYSPACE_NO_BYTES);
    } else {
        g->keys_max = l->keys_max;
        g->bytes_max = l->bytes_max;
    }
    g->keys_most = l->keys_most;
    g->bytes_most = l->bytes_most;
    g->default_ttl_ms = l->default_ttl_ms;
    if (l->changed >= g->stream_changed) {
        g->stream_ms = l->stream_ms;
        g->stream_content = l->stream_ms ? l->stream_content : 0;
        g->stream_changed = l->stream_ms ? l->changed : 0;
    }
    g->flags = flags;
    if (!l->drops)
        g->wanted_keys = g->wanted_bytes = 0;
    keyspaces_changed(k, g);
}

void keyspaces_inherit_stream(struct keyspaces *k,
                              const struct group_keyspace *from)
{
    struct group_keyspace *g = keyspaces_find(k, from->id);

    if (!g || from->stream_changed <= MAX_OF(g->changed, g->stream_changed))
        return;
    g->stream_ms = from->stream_ms;
    g->stream_content = from->stream_content;
    g->stream_changed = from->stream_changed;
    keyspaces_changed(k, g);
}

void keyspaces_purged_all(struct keyspaces *k, uint32_t first, uint32_t last)
{
    const struct group_keyspace *g = keyspaces_find(k, last);
    /* The other ids of its number will never be given: so ranges meet. */
    uint32_t others = keyspace_is_together(last) ? KEYSPACE_CHOICES - 1 : 0;

    if (keyspaces_are_purged(k, first, last))
        return;
    if (!g || !g->dirty)
        note(k, last);
    drop_rows(k, first, last);
    add_range(k, first & ~others, last | others);
}

void keyspaces_purged(struct keyspaces *k, uint32_t id)
{
    keyspaces_purged_all(k, id, id);
}

static uint64_t plus(uint64_t v, int64_t by)
{
    return by < 0 && (uint64_t)-by > v ? 0 : v + (uint64_t)by;
}

/* A share goes along with what is held. 0 is no limit but with the flag. */
static void shift(struct group_keyspace *g, uint64_t *share, int64_t by,
                  uint8_t none)
{
    if (g->evict || (!*share && !(g->flags & none)))
        return;
    *share = plus(*share, by);
    g->flags = (uint8_t)(*share ? g->flags & ~none : g->flags | none);
}

void keyspaces_moved(struct keyspaces *k, struct group_keyspace *g,
                     int64_t keys, int64_t bytes)
{
    if (g->counting) {
        keyspaces_count(k, g, keys, bytes);
        return;
    }
    keys = MAX_OF(keys, -(int64_t)g->keys);
    bytes = MAX_OF(bytes, -(int64_t)g->bytes);
    shift(g, &g->keys_max, keys, KEYSPACE_NO_KEYS);
    shift(g, &g->bytes_max, bytes, KEYSPACE_NO_BYTES);
    if (g->keys_most)
        g->keys_most = MAX_OF(plus(g->keys_most, keys), 1);
    if (g->bytes_most)
        g->bytes_most = MAX_OF(plus(g->bytes_most, bytes), 1);
    keyspaces_count(k, g, keys, bytes);
}

void keyspaces_shift(struct group_keyspace *g, int64_t keys, int64_t bytes)
{
    if (!(g->flags & KEYSPACE_RESERVED) || g->counting)
        return;
    shift(g, &g->keys_max, keys, KEYSPACE_NO_KEYS);
    shift(g, &g->bytes_max, bytes, KEYSPACE_NO_BYTES);
    /* What comes may have left another group. What goes may be deleted. */
    g->keys_most += g->keys_most ? (uint64_t)MAX_OF(keys, 0) : 0;
    g->bytes_most += g->bytes_most ? (uint64_t)MAX_OF(bytes, 0) : 0;
}

/* Does `use` grow beyond the share `max`? */
static bool is_over(uint64_t use, int64_t more, uint64_t max, bool none)
{
    return more > 0 && (max || none) && use + (uint64_t)more > max;
}

/* ... and beyond all that it may become? */
static bool is_too_much(uint64_t use, int64_t more, uint64_t most, bool has)
{
    return !has || (most && use + (uint64_t)more > most);
}

enum status keyspaces_room(struct group_keyspace *g, int64_t keys,
                           int64_t bytes)
{
    bool no_keys = g->flags & KEYSPACE_NO_KEYS;
    bool no_bytes = g->flags & KEYSPACE_NO_BYTES;
    bool over_keys = is_over(g->keys, keys, g->keys_max, no_keys);
    bool over_bytes = is_over(g->bytes, bytes, g->bytes_max, no_bytes);

    if (g->evict)
        return is_over(0, keys, no_keys ? 0 : g->keys_max, no_keys) ||
                       is_over(0, bytes, no_bytes ? 0 : g->bytes_max, no_bytes)
                   ? STATUS_QUOTA
                   : STATUS_OK;
    if (g->counting || (!over_keys && !over_bytes))
        return STATUS_OK;
    if ((over_keys && is_too_much(g->keys, keys, g->keys_most,
                                  g->flags & KEYSPACE_MORE_KEYS)) ||
        (over_bytes && is_too_much(g->bytes, bytes, g->bytes_most,
                                   g->flags & KEYSPACE_MORE_BYTES)))
        return STATUS_QUOTA;
    if (over_keys)
        g->wanted_keys = MAX_OF(g->wanted_keys, g->keys + (uint64_t)keys);
    if (over_bytes)
        g->wanted_bytes = MAX_OF(g->wanted_bytes, g->bytes + (uint64_t)bytes);
    return STATUS_BUSY;
}

void keyspaces_count(struct keyspaces *k, struct group_keyspace *g,
                     int64_t keys, int64_t bytes)
{
    /* Never below 0: a count that is a little off must not stop all replicas,
     * who would meet the same entry at each start. */
    g->keys = g->counting ? g->keys + (uint64_t)keys : plus(g->keys, keys);
    g->bytes = g->counting ? g->bytes + (uint64_t)bytes : plus(g->bytes, bytes);
    g->overdraft = plus(g->overdraft, MIN_OF(bytes, 0));
    keyspaces_changed(k, g);
}

/* ---- commands ---- */

void keyspace_limits_encode(const struct keyspace_limits *l, struct buf *out)
{
    buf_u32(out, l->keyspace);
    buf_u64(out, l->changed);
    buf_u64(out, l->keys_max);
    buf_u64(out, l->bytes_max);
    buf_u8(out, l->flags | (l->drops ? DROPS : 0));
    buf_u64(out, l->keys_most);
    buf_u64(out, l->bytes_most);
    /* Earlier programs, who may follow, stop at what they do not know. */
    if (l->default_ttl_ms || l->flags & KEYSPACE_UNCOUNTED || l->evict ||
        l->stream_ms)
        buf_u64(out, l->default_ttl_ms);
    if (l->evict || l->stream_ms)
        buf_u8(out, l->evict);
    if (l->stream_ms)
        buf_u64(out, l->stream_ms);
    if (l->stream_ms && l->stream_content)
        buf_u8(out, l->stream_content);
}

enum status keyspace_limits_decode(struct slice value,
                                   struct keyspace_limits *out)
{
    struct reader r = reader_of(value);

    out->keyspace = reader_u32(&r);
    out->changed = reader_u64(&r);
    out->keys_max = reader_u64(&r);
    out->bytes_max = reader_u64(&r);
    out->flags = reader_left(&r) ? reader_u8(&r) : 0;
    out->drops = out->flags & KEYSPACE_RESERVED && out->flags & DROPS;
    out->flags ^= out->drops ? DROPS : 0;
    out->keys_most = out->bytes_most = out->default_ttl_ms = 0;
    if (reader_left(&r)) {
        out->keys_most = reader_u64(&r);
        out->bytes_most = reader_u64(&r);
    }
    if (reader_left(&r))
        out->default_ttl_ms = reader_u64(&r);
    out->evict = reader_left(&r) ? reader_u8(&r) : EVICT_NONE;
    out->stream_ms = reader_left(&r) ? reader_u64(&r) : 0;
    out->stream_content = reader_left(&r) && *r.at ? reader_u8(&r) : 0;
    return r.failed || reader_left(&r) || !out->changed ||
                   out->stream_content > CONTENT_ALL ||
                   out->evict > EVICT_VOLATILE_LRU ||
                   out->evict == EVICT_UNUSED ||
                   (out->flags & KEYSPACE_UNCOUNTED &&
                    (out->evict || out->flags & KEYSPACE_COUNTED_LATE)) ||
                   out->flags & ~KEYSPACE_LIMIT_FLAGS ||
                   out->default_ttl_ms > OPERATION_EXPIRE_MAX
               ? STATUS_BAD_MESSAGE
               : STATUS_OK;
}

void keyspace_purge_encode(uint32_t keyspace, struct buf *out)
{
    buf_u32(out, keyspace);
}

enum status keyspace_purge_decode(struct slice value, uint32_t *keyspace)
{
    struct reader r = reader_of(value);

    *keyspace = reader_u32(&r);
    return r.failed || reader_left(&r) || !*keyspace ? STATUS_BAD_MESSAGE
                                                     : STATUS_OK;
}
