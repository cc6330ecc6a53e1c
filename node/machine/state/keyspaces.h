/* keyspaces.h - what a group knows of keyspaces: what counted ones hold here,
 * the default time to live, and which ones it has purged.
 *
 * The cluster map is the meta group's affair and other groups do not look at it
 * when they apply. What they have to know is told by commands in their own log:
 * LIMITS of a keyspace that has settings, before its first command and whenever
 * they change; PURGE of a dropped one, whose late commands are refused from
 * then on (ids are never reused). So it does not matter how old the map is that
 * a leader has: see spread.c. One record 'k' per keyspace (store/layout.h):
 *
 *   u8 format | u8 purged | u8 flags | u8 eviction | u32 first | u64 changed |
 *   u64 keys max | u64 bytes max | u64 keys | u64 bytes | u64 keys most |
 *   u64 bytes most | from format 2: u64 default ttl | from 4: u64 overdraft |
 *   from 5: u64 stream | u64 stream changed
 *
 * `eviction` is 0 below format 3: the policy (3 for VOLATILE_LRU), +4 if
 * indexing, +8 if counting.
 *
 * Purged ones that follow each other share a record, that of the last; `first`
 * is where they begin (0: it is alone). So there are never more records than
 * there are living keyspaces, and as many again, however many have gone. (Of a
 * keyspace whose keys live together all ids of its number go at once: map.h.)
 *
 * The limits are this group's share for now (quota.h); the flags say whether
 * there is more to be had, `most` how much. With an eviction policy they are
 * the whole limits, and refuse only a command that alone exceeds one, or with
 * NO_KEYS and NO_BYTES any that adds to it.
 *
 * LIMITS with the flag RESERVED are relative, as COMMITs and moves may shift
 * the share before they apply. A `max` above 0 raises it to the usage and then
 * by `max` - 1, up to `most`. NO_KEYS and NO_BYTES mark what is limited. The
 * share starts from 0 with new settings. Pure. */
#ifndef NODE_MACHINE_STATE_KEYSPACES_H
#define NODE_MACHINE_STATE_KEYSPACES_H

#include <stdint.h>

#include "node/store/write_set.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/base/time.h"

enum keyspace_limit_flag {
    KEYSPACE_MORE_KEYS = 1,  /* other groups may leave some of theirs: who is */
    KEYSPACE_MORE_BYTES = 2, /* ... over the share is BUSY, not over a QUOTA */
    KEYSPACE_NO_KEYS = 4,    /* the share is 0, which else is no limit */
    KEYSPACE_NO_BYTES = 8,
    KEYSPACE_UNCOUNTED = 16, /* nobody counts its keys: only the default time
                                to live was told */
    KEYSPACE_COUNTED_LATE = 32, /* it may have keys that were not counted */
    KEYSPACE_RESERVED = 64,  /* level 11: the share is a reservation */
    KEYSPACE_LIMIT_FLAGS = 127,
};

enum { KEYSPACE_OVERDRAFT_BYTES = 64 << 20 };

struct amount {
    uint64_t keys, bytes;
};

static inline bool amount_is_zero(struct amount a)
{
    return !a.keys && !a.bytes;
}

/* a - b, but not below 0. */
static inline struct amount amount_less(struct amount a, struct amount b)
{
    return (struct amount){a.keys - MIN_OF(a.keys, b.keys),
                           a.bytes - MIN_OF(a.bytes, b.bytes)};
}

static inline struct amount amount_plus(struct amount a, struct amount b)
{
    return (struct amount){a.keys + b.keys, a.bytes + b.bytes};
}

static inline bool amount_exceeds(struct amount a, struct amount b)
{
    return a.keys > b.keys || a.bytes > b.bytes;
}

struct group_keyspace {
    uint32_t id;
    bool dirty;         /* it is among `changed` */
    uint8_t flags;      /* keyspace_limit_flag */
    uint64_t changed;   /* the map's epoch of these limits */
    uint64_t keys_max, bytes_max; /* 0: none */
    uint64_t keys_most, bytes_most; /* with MORE: beyond it is over a QUOTA
                                       all the same; 0: nobody said */
    uint64_t keys, bytes;
    /* What stream consumers have added beyond the limit, less all that was
     * freed since. The share cannot show it: it follows the usage. */
    uint64_t overdraft;
    uint64_t default_ttl_ms; /* of a SET that says nothing of it; 0: none */
    uint64_t stream_ms; /* retention of its change stream; 0: none */
    uint8_t stream_content; /* enum change_content; 0 without a stream */
    /* The map's epoch of `stream_ms`. It is ahead of `changed` if the setting
     * came with moved slots. 0 without a stream. */
    uint64_t stream_changed;
    uint8_t evict;      /* enum evict_policy */
    bool counting;      /* `keys` and `bytes` are only changes, modulo 2^64, and
                           no limit holds (eviction.h) */
    bool indexing;      /* older keys may lack their line in the index */
    /* Not stored. No line below this rank was written, or spared by an EVICT,
     * since the leader last read the index. */
    uint64_t lowest_rank;
    /* Not stored. The rank of the last evicted key, where a new leader resumes
     * with the policy UNUSED. 0: unknown. */
    uint64_t evicted_rank;
    /* Not stored. What the keyspace would hold here after what was BUSY since
     * the last limits; 0: nothing was. */
    uint64_t wanted_keys, wanted_bytes;
    /* Of limits that a leader has told: when, and when it looked last whether
     * they still are right, with what was known then. */
    instant told_at, looked_at;
    uint64_t looked_changes; /* UINT64_MAX: it is to look again */
    /* Also the leader's alone (order/recount.h): */
    uint64_t recount;       /* the last that began while it led */
    struct amount reported; /* the usage that it gave that recount */
    struct amount reserve;  /* for the rounds that it coordinates */
    bool is_exclusive;      /* no recount can be under way */
};

/* Keyspaces first..last were all purged. */
struct purged_range {
    uint32_t first, last;
};

struct keyspaces {
    struct group_keyspace *v; /* sorted by id */
    unsigned n, cap;
    struct purged_range *purged; /* sorted; never two that could be one */
    unsigned n_purged, cap_purged;
    uint32_t *changed;        /* ids whose records are to be written */
    unsigned n_changed, cap_changed;
};

void keyspaces_release(struct keyspaces *k);
void keyspaces_clear(struct keyspaces *k);

/* NULL: nothing was told of it, or it was purged. Valid until one is added. */
struct group_keyspace *keyspaces_find(const struct keyspaces *k, uint32_t id);
/* The same if its keys are counted, else NULL. */
static inline struct group_keyspace *
keyspaces_counted(const struct keyspaces *k, uint32_t id)
{
    struct group_keyspace *g = k->n ? keyspaces_find(k, id) : NULL;

    return g && !(g->flags & KEYSPACE_UNCOUNTED) ? g : NULL;
}
bool keyspaces_is_purged(const struct keyspaces *k, uint32_t id);
bool keyspaces_are_purged(const struct keyspaces *k, uint32_t first,
                          uint32_t last);

/* A record of the store. CORRUPT, WRONG_VERSION */
enum status keyspaces_load(struct keyspaces *k, struct slice key,
                           struct slice value);
/* The caller has changed a stored field. */
void keyspaces_changed(struct keyspaces *k, struct group_keyspace *g);
/* Append the records of those that changed. */
void keyspaces_write(struct keyspaces *k, struct write_set *set);

struct keyspace_limits {
    uint32_t keyspace;
    uint64_t changed, keys_max, bytes_max;
    uint8_t flags;
    uint64_t keys_most, bytes_most;
    uint64_t default_ttl_ms;
    uint8_t evict; /* enum evict_policy */
    uint64_t stream_ms;
    uint8_t stream_content; /* ignored without a stream */
    bool drops;             /* with RESERVED: the share starts from 0 */
};
/* The settings of a keyspace as of epoch `changed`; of older epochs than those
 * known they are passed over. */
void keyspaces_limit(struct keyspaces *k, const struct keyspace_limits *l);
/* Adopts the change stream of `from`, another group's record of a keyspace that
 * is known here, unless this group has newer settings. */
void keyspaces_inherit_stream(struct keyspaces *k,
                              const struct group_keyspace *from);
void keyspaces_purged(struct keyspaces *k, uint32_t id);
void keyspaces_purged_all(struct keyspaces *k, uint32_t first, uint32_t last);

/* May it hold `keys` and `bytes` more? What does not grow always may.
 * OK, QUOTA, BUSY: not yet. */
enum status keyspaces_room(struct group_keyspace *g, int64_t keys,
                           int64_t bytes);
/* Are stream consumers refused too, if there is no room? */
static inline bool keyspaces_is_overdrawn(const struct group_keyspace *g)
{
    return g && g->overdraft >= KEYSPACE_OVERDRAFT_BYTES;
}
void keyspaces_count(struct keyspaces *k, struct group_keyspace *g,
                     int64_t keys, int64_t bytes);

/* Slots came (or went) with so much of it: the group's share goes along, so
 * that nothing is refused for it until a leader tells a new one. */
void keyspaces_moved(struct keyspaces *k, struct group_keyspace *g,
                     int64_t keys, int64_t bytes);

/* Returns the unused part of the share. */
static inline struct amount keyspaces_unused(const struct group_keyspace *g)
{
    return g && !g->evict && !g->counting
               ? amount_less((struct amount){g->keys_max, g->bytes_max},
                             (struct amount){g->keys, g->bytes})
               : (struct amount){0};
}
/* Changes a RESERVED share by what a COMMIT adds or removes. */
void keyspaces_shift(struct group_keyspace *g, int64_t keys, int64_t bytes);

/* LIMITS command's value (an OP_KEYSPACE of a data group): u32 keyspace | u64
 * changed | u64 keys max | u64 bytes max | u8 flags | u64 keys most | u64 bytes
 * most | u64 default ttl | u8 evict | u64 stream (trailing fields from `flags`
 * on may be missing: 0). The top bit of `flags` is `drops`. PURGE's: u32
 * keyspace. */
void keyspace_limits_encode(const struct keyspace_limits *l, struct buf *out);
enum status keyspace_limits_decode(struct slice value,
                                   struct keyspace_limits *out);
void keyspace_purge_encode(uint32_t keyspace, struct buf *out);
enum status keyspace_purge_decode(struct slice value, uint32_t *keyspace);

#endif
