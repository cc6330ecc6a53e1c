/* keyspace.c - see keyspace.h. */
#include "proto/op/keyspace.h"

#include <assert.h>
#include <limits.h>
#include <stdlib.h>

#include "proto/base/sorted.h"
#include "proto/call/eval.h"
#include "proto/codec/codec.h"
#include "proto/old_levels.h"
#include "proto/op/round.h"
#include "proto/slot.h"

enum { CHANGE_BYTES = 28, PURGED_BYTES = CHANGE_BYTES + 8 };

void keyspace_change_encode(const struct keyspace_change *c, struct buf *out)
{
    buf_u8(out, (uint8_t)c->action);
    buf_u8(out, 0);
    buf_u16(out, (uint16_t)c->set);
    buf_u64(out, c->keys_max);
    buf_u64(out, c->bytes_max);
    buf_u64(out, c->default_ttl_ms);
    if (c->set & KEYSPACE_SET_STREAM)
        buf_u64(out, c->stream_ms);
    if (c->action != KEYSPACE_PURGED)
        return;
    buf_u32(out, c->keyspace);
    buf_u32(out, c->group);
}

enum status keyspace_change_decode(struct slice bytes, bool client,
                                   struct keyspace_change *out)
{
    struct reader r = reader_of(bytes);

    *out = (struct keyspace_change){.action = reader_u8(&r)};
    reader_u8(&r);
    out->set = reader_u16(&r);
    out->keys_max = reader_u64(&r);
    out->bytes_max = reader_u64(&r);
    out->default_ttl_ms = reader_u64(&r);
    if (out->set & KEYSPACE_SET_STREAM)
        out->stream_ms = reader_u64(&r);
    if (out->action == KEYSPACE_PURGED) {
        out->keyspace = reader_u32(&r);
        out->group = reader_u32(&r);
    }
    if (r.failed || reader_left(&r))
        return STATUS_BAD_MESSAGE;
    if (out->action < KEYSPACE_CREATE || out->action > KEYSPACE_PURGED ||
        (client && out->action == KEYSPACE_PURGED) ||
        out->set > KEYSPACE_SET_ALL ||
        !keyspace_stream_is_valid(out->stream_ms) ||
        (out->set & KEYSPACE_SET_MULTI_KEY) == KEYSPACE_SET_MULTI_KEY ||
        __builtin_popcount(out->set & KEYSPACE_SET_EVICT) > 1 ||
        (out->set & KEYSPACE_SET_PLAIN && out->set >= KEYSPACE_SET_PREVIOUS) ||
        (out->set & KEYSPACE_SET_TOGETHER && out->action != KEYSPACE_CREATE) ||
        out->default_ttl_ms > OPERATION_EXPIRE_MAX)
        return STATUS_INVALID;
    return STATUS_OK;
}

static const struct {
    const char *name;
    uint32_t bit;
    unsigned level;
} policies[] = {
    [EVICT_NONE] = {"none", KEYSPACE_SET_EVICT_NONE, LEVEL_OF_EVICTION},
    [EVICT_TTL] = {"ttl", KEYSPACE_SET_EVICT_TTL, LEVEL_OF_EVICTION},
    [EVICT_OLDEST] = {"oldest", KEYSPACE_SET_EVICT_OLDEST, LEVEL_OF_EVICTION},
    [EVICT_UNUSED] = {"unused", KEYSPACE_SET_EVICT_UNUSED,
                      LEVEL_OF_EVICT_UNUSED},
    [EVICT_VOLATILE_LRU] = {"volatile-lru", KEYSPACE_SET_EVICT_VOLATILE_LRU,
                            LEVEL_OF_VOLATILE_LRU},
};

static enum evict_policy policy_in(uint32_t set)
{
    for (unsigned i = EVICT_TTL; i < ARRAY_LEN(policies); i++)
        if (set & policies[i].bit)
            return i;
    return EVICT_NONE;
}

const char *keyspace_evict_name(uint32_t set)
{
    return policies[policy_in(set)].name;
}

uint32_t keyspace_evict_bit(struct slice name)
{
    for (unsigned i = 0; i < ARRAY_LEN(policies); i++)
        if (slice_equal(name, slice_str(policies[i].name)))
            return policies[i].bit;
    return slice_equal(name, slice_str("lru")) ? KEYSPACE_SET_EVICT_UNUSED : 0;
}

uint32_t keyspace_policy_bit(enum evict_policy policy)
{
    return policies[policy].bit;
}

unsigned keyspace_policy_level(enum evict_policy policy)
{
    return policies[policy].level;
}

static const char *const contents[] = {"none", "previous", "documents",
                                       "documents,previous"};

const char *keyspace_content_name(uint32_t set)
{
    return contents[set / KEYSPACE_SET_PREVIOUS & CONTENT_ALL];
}

uint32_t keyspace_content_bits(struct slice name)
{
    if (slice_equal(name, slice_str("previous,documents")))
        return KEYSPACE_SET_PREVIOUS | KEYSPACE_SET_DOCUMENTS;
    for (unsigned i = 0; i < ARRAY_LEN(contents); i++)
        if (slice_equal(name, slice_str(contents[i])))
            return i ? i * KEYSPACE_SET_PREVIOUS : KEYSPACE_SET_PLAIN;
    return 0;
}

/* ---- on the map ---- */

bool keyspace_change_fits_level(const struct cluster_map *map,
                                const struct keyspace_change *c)
{
    return (!(c->set & KEYSPACE_SET_MULTI_KEY) ||
            map->level >= LEVEL_OF_ATOMIC_KEYSPACES) &&
           (!(c->set & KEYSPACE_SET_STREAM) ||
            map->level >= LEVEL_OF_CHANGE_STREAMS) &&
           (!(c->set & KEYSPACE_SET_CONTENT) ||
            map->level >= LEVEL_OF_DOCUMENT_VALUES) &&
           (!(c->set & KEYSPACE_SET_EVICT) ||
            map->level >= keyspace_policy_level(policy_in(c->set)));
}

/* Its place among those that are not being dropped; -1: there is none. */
static long find(const struct cluster_map *m, struct slice name)
{
    const struct map_keyspace *k =
        name.size ? map_keyspace_named(m, name) : NULL;

    return k ? k - m->keyspaces : -1;
}

static void set_fields(struct map_keyspace *k, const struct keyspace_change *c)
{
    if (c->set & KEYSPACE_SET_KEYS)
        k->keys_max = c->keys_max;
    if (c->set & KEYSPACE_SET_BYTES)
        k->bytes_max = c->bytes_max;
    if (c->set & KEYSPACE_SET_TTL)
        k->default_ttl_ms = c->default_ttl_ms;
    if (c->set & KEYSPACE_SET_MULTI_KEY)
        k->atomic = c->set & KEYSPACE_SET_ATOMIC;
    if (c->set & KEYSPACE_SET_EVICT)
        k->evict = (uint8_t)policy_in(c->set);
    if (c->set & KEYSPACE_SET_STREAM)
        k->stream_ms = c->stream_ms;
    if (c->set & KEYSPACE_SET_CONTENT)
        k->stream_content = c->set / KEYSPACE_SET_PREVIOUS & CONTENT_ALL;
}

static bool has_limit(const struct map_keyspace *k)
{
    return k->keys_max || k->bytes_max;
}

static bool same_settings(const struct map_keyspace *a,
                          const struct map_keyspace *b)
{
    return a->keys_max == b->keys_max && a->bytes_max == b->bytes_max &&
           a->default_ttl_ms == b->default_ttl_ms && a->atomic == b->atomic &&
           a->evict == b->evict && a->stream_ms == b->stream_ms &&
           a->stream_content == b->stream_content;
}

/* ---- creating ---- */

static const struct map_group *home_of(const struct cluster_map *m,
                                       uint32_t id)
{
    return map_group_find(m, m->owner[slot_in(id, slice_of(NULL, 0))]);
}

/* Keyspaces that live together: how many there are in this group; on a tie, on
 * the node that leads it. */
static unsigned crowd_of(const struct map_group **homes, unsigned n,
                         const struct map_group *g)
{
    unsigned here = 0, near = 0;

    for (unsigned i = 0; i < n; i++) {
        here += homes[i] == g;
        near += homes[i]->replicas[0].node == g->replicas[0].node;
    }
    return here * (KEYSPACE_COUNT_MAX + 1) + near;
}

/* The next number's id that lands where the fewest are. */
static uint32_t together_id(const struct cluster_map *m)
{
    const struct map_group **homes =
        xcalloc(m->n_keyspaces, sizeof(struct map_group *));
    uint32_t id = KEYSPACE_TOGETHER | m->next_together * KEYSPACE_CHOICES;
    unsigned n = 0, least = UINT_MAX;
    uint32_t best = id;

    for (unsigned i = 0; i < m->n_keyspaces; i++)
        if (keyspace_is_together(m->keyspaces[i].id) &&
            m->keyspaces[i].state == KEYSPACE_ACTIVE)
            homes[n++] = home_of(m, m->keyspaces[i].id);
    for (unsigned i = 0; i < KEYSPACE_CHOICES; i++) {
        unsigned crowd = crowd_of(homes, n, home_of(m, id + i));
        if (crowd < least) {
            least = crowd;
            best = id + i;
        }
    }
    free((void *)homes);
    return best;
}

/* Returns true if the group that would coordinate `id` already coordinates a
 * keyspace (round_slot()). */
static bool shares_coordinator(const struct cluster_map *m, uint32_t id)
{
    for (unsigned i = 0; i < m->n_keyspaces; i++)
        if (!keyspace_is_together(m->keyspaces[i].id) &&
            m->owner[round_slot(m->keyspaces[i].id)] ==
                m->owner[round_slot(id)])
            return true;
    return false;
}

/* The coordinators of 16 consecutive ids lie in four narrow parts of the ring,
 * because CRC16 is linear. So skip ids to reach other arcs, but in total fewer
 * than a recovery skips (map_recover_leap()). */
static uint32_t spread_id(const struct cluster_map *m)
{
    enum { PARTS = 4 };

    if (m->level < LEVEL_OF_ARCS || m->n_groups - 1 <= PARTS)
        return m->next_keyspace;
    for (uint32_t id = m->next_keyspace; id < KEYSPACE_CHOICES; id++)
        if (!shares_coordinator(m, id))
            return id;
    return m->next_keyspace;
}

/* At its place by id: those whose keys live together come last. */
static void insert(struct cluster_map *m, const struct map_keyspace *k)
{
    unsigned at = SORTED_PLACE(m->keyspaces, m->n_keyspaces, id, k->id);

    m->keyspaces = xrealloc(m->keyspaces,
                            (m->n_keyspaces + 1) * sizeof *m->keyspaces);
    memmove(m->keyspaces + at + 1, m->keyspaces + at,
            (m->n_keyspaces - at) * sizeof *m->keyspaces);
    m->keyspaces[at] = *k;
    m->n_keyspaces++;
}

enum { LEVEL_COUNTED_BY_ZERO = 3 };

static enum status create(struct cluster_map *m, struct slice name,
                          const struct keyspace_change *c, uint32_t *id)
{
    long at = find(m, name);
    bool together = c->set & KEYSPACE_SET_TOGETHER;
    struct map_keyspace k = {0};

    if (!name.size || name.size > KEYSPACE_NAME_MAX ||
        keyspace_check(name) != STATUS_OK ||
        (together && c->set & KEYSPACE_SET_MULTI_KEY))
        return STATUS_INVALID;
    k.atomic = at >= 0 ? m->keyspaces[at].atomic
                       : !together && m->level >= LEVEL_OF_ATOMIC_KEYSPACES;
    k.stream_ms = at >= 0 ? m->keyspaces[at].stream_ms : 0;
    k.stream_content = at >= 0 ? m->keyspaces[at].stream_content : 0;
    set_fields(&k, c);
    if (k.evict && !has_limit(&k))
        return STATUS_INVALID;
    if (at >= 0) {
        *id = m->keyspaces[at].id;
        return same_settings(&m->keyspaces[at], &k) &&
                       keyspace_is_together(*id) == together
                   ? STATUS_OK
                   : STATUS_EXISTS;
    }
    if (m->n_keyspaces == KEYSPACE_COUNT_MAX ||
        m->next_keyspace >= EVAL_STORE_KEYSPACE ||
        m->next_together == KEYSPACE_TOGETHER_MAX)
        return STATUS_TOO_LARGE;
    k.id = together ? together_id(m) : spread_id(m);
    /* A limit of 0 counts, too, but not for programs of earlier levels. */
    k.counted = has_limit(&k) ||
                (m->level >= LEVEL_COUNTED_BY_ZERO &&
                 c->set & (KEYSPACE_SET_KEYS | KEYSPACE_SET_BYTES));
    memcpy(k.name, name.data, name.size);
    m->epoch++;
    k.changed = m->epoch;
    /* Have all groups start the stream now. If they waited for the first write,
     * it would not cover a cursor from before that. */
    k.altered = k.stream_ms ? m->epoch : 0;
    insert(m, &k);
    *id = k.id;
    if (together)
        m->next_together++;
    else
        m->next_keyspace = k.id + 1;
    return STATUS_OK;
}

static enum status alter(struct cluster_map *m, long at,
                         const struct keyspace_change *c)
{
    struct map_keyspace *k = &m->keyspaces[at], before = *k;

    if (keyspace_is_together(k->id) && c->set & KEYSPACE_SET_MULTI_KEY)
        return STATUS_INVALID;
    set_fields(k, c);
    if (has_limit(k) ? !k->counted && m->level < LEVEL_OF_EVICTION
                     : k->evict != EVICT_NONE) {
        *k = before;
        return STATUS_INVALID;
    }
    if (has_limit(k) && !k->counted)
        k->counted = k->counted_late = true;
    if (!same_settings(k, &before))
        k->altered = k->changed = ++m->epoch;
    return STATUS_OK;
}

static enum status drop(struct cluster_map *m, long at)
{
    unsigned dropping = 0;

    if (!m->keyspaces[at].id)
        return STATUS_INVALID;
    for (unsigned i = 0; i < m->n_keyspaces; i++)
        dropping += m->keyspaces[i].state == KEYSPACE_DROPPING;
    if (dropping >= KEYSPACE_DROPPING_MAX)
        return STATUS_BUSY;
    m->keyspaces[at].state = KEYSPACE_DROPPING;
    m->keyspaces[at].altered = m->keyspaces[at].changed = ++m->epoch;
    return STATUS_OK;
}

static bool group_purged(const struct cluster_map *m, uint32_t keyspace,
                         uint32_t group)
{
    for (unsigned i = 0; i < m->n_purged; i++)
        if (m->purged[i].keyspace == keyspace && m->purged[i].group == group)
            return true;
    return false;
}

static void forget(struct cluster_map *m, unsigned at)
{
    uint32_t keyspace = m->keyspaces[at].id;
    unsigned n = 0;

    m->n_keyspaces--;
    memmove(m->keyspaces + at, m->keyspaces + at + 1,
            (m->n_keyspaces - at) * sizeof *m->keyspaces);
    for (unsigned i = 0; i < m->n_purged; i++)
        if (m->purged[i].keyspace != keyspace)
            m->purged[n++] = m->purged[i];
    m->n_purged = n;
}

static bool all_purged(const struct cluster_map *m, uint32_t keyspace)
{
    for (unsigned i = 1; i < m->n_groups; i++)
        if (!group_purged(m, keyspace, m->groups[i].id))
            return false;
    return true;
}

void keyspace_group_gone(struct cluster_map *m)
{
    map_names_forget(m);
    for (unsigned i = m->n_keyspaces; i-- > 0;)
        if (m->keyspaces[i].state == KEYSPACE_DROPPING &&
            all_purged(m, m->keyspaces[i].id))
            forget(m, i);
}

static enum status purged(struct cluster_map *m,
                          const struct keyspace_change *c)
{
    unsigned at = 0;

    while (at < m->n_keyspaces && m->keyspaces[at].id != c->keyspace)
        at++;
    if (at == m->n_keyspaces ||
        m->keyspaces[at].state != KEYSPACE_DROPPING || !c->group ||
        !map_group_find(m, c->group) ||
        group_purged(m, c->keyspace, c->group))
        return STATUS_OK; /* told before */
    m->purged = xrealloc(m->purged, (m->n_purged + 1) * sizeof *m->purged);
    m->purged[m->n_purged++] =
        (struct map_purged){c->keyspace, c->group};
    m->epoch++;
    if (all_purged(m, c->keyspace))
        forget(m, at);
    return STATUS_OK;
}

enum status keyspace_apply(struct cluster_map *map, struct slice name,
                           const struct keyspace_change *c, uint32_t *id)
{
    long at = find(map, name);

    map_names_forget(map);
    *id = at >= 0 ? map->keyspaces[at].id : 0;
    if (!keyspace_change_fits_level(map, c))
        return STATUS_WRONG_VERSION;
    switch (c->action) {
    case KEYSPACE_CREATE:
        return create(map, name, c, id);
    case KEYSPACE_ALTER:
        return at >= 0 ? alter(map, at, c) : STATUS_NO_KEYSPACE;
    case KEYSPACE_DROP:
        return at >= 0 ? drop(map, at) : STATUS_NO_KEYSPACE;
    case KEYSPACE_PURGED:
        return purged(map, c);
    }
    return STATUS_INVALID;
}

enum status keyspace_restore(struct cluster_map *map,
                             const struct map_keyspace *k, bool *same)
{
    long at = find(map, slice_str(k->name));
    struct map_keyspace row = *k;

    *same = false;
    map_names_forget(map);
    if (at >= 0 && map->keyspaces[at].id != k->id)
        return STATUS_EXISTS;
    if ((k->evict || k->counted_late) && map->level < LEVEL_OF_EVICTION)
        return STATUS_WRONG_VERSION;
    if (k->stream_ms && map->level < LEVEL_OF_CHANGE_STREAMS)
        return STATUS_WRONG_VERSION;
    /* Replicas of earlier releases see the base policy in the same entry, so a
     * refusal would make them diverge. */
    if (map->level < keyspace_policy_level(k->evict))
        row.evict = evict_base(k->evict);
    if (map->level < LEVEL_OF_DOCUMENT_VALUES)
        row.stream_content = 0;
    row.state = KEYSPACE_ACTIVE;
    row.atomic = k->atomic && !keyspace_is_together(k->id) &&
                 map->level >= LEVEL_OF_ATOMIC_KEYSPACES;
    row.changed = row.altered = map->epoch + 1;
    if (at >= 0) {
        *same = same_settings(&map->keyspaces[at], &row) &&
                map->keyspaces[at].counted == k->counted;
        if (!*same)
            map->keyspaces[at] = row;
        return STATUS_OK;
    }
    if (map->n_keyspaces == KEYSPACE_COUNT_MAX || map_keyspace_find(map, k->id))
        return STATUS_TOO_LARGE;
    insert(map, &row);
    if (keyspace_is_together(k->id))
        map->next_together = MAX_OF(map->next_together,
                                    (k->id & ~KEYSPACE_TOGETHER) /
                                            KEYSPACE_CHOICES + 1);
    else
        map->next_keyspace = MAX_OF(map->next_keyspace, k->id + 1);
    return STATUS_OK;
}
