/* key_estimate.h - estimates the number of keys in a store.
 *
 * RocksDB counts entries, which include old versions, tombstones and lines of
 * the index of deadlines. Keys cannot be counted as they are written, because a
 * plain SET does not check whether its key exists. So the store keeps a sample:
 * the keys whose hash is below a bound. A key that is written twice is in the
 * sample once, a deleted key leaves it, and the sample's size gives the
 * estimate. Up to KEY_ESTIMATE_MAX keys, the sample holds all of them and the
 * number is exact. Beyond that, the bound is halved whenever the sample is
 * full, and the error is about 3%.
 *
 * Only users' records ('d') count, including those that have expired but have
 * not been swept yet. The sample also holds their deadlines, and the first 255
 * bytes of their names, from which RANDOMKEY starts.
 *
 * Each flush writes the sample to the files. A sample that lacks the earlier
 * keys (in the files of an older release) is PARTIAL. It tracks new changes,
 * including deletions, until a scan of all keys has been merged into it.
 *
 * Pure; not thread-safe. */
#ifndef NODE_STORE_KEY_ESTIMATE_H
#define NODE_STORE_KEY_ESTIMATE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"

enum { KEY_ESTIMATE_MAX = 2048, KEY_ESTIMATE_FEW = 64 };

struct key_estimate_key {
    uint64_t hash;
    uint64_t deadline; /* 0: none */
    uint32_t keyspace;
    bool field_deadlines;
    uint8_t state;  /* 0: the place is free */
    uint8_t *name;  /* u8 size | bytes; owned. NULL: deleted, or not known */
    uint8_t *cursor; /* likewise; drawn in place of `name`. Only in memory */
};

struct key_estimate {
    uint64_t seed, below; /* hashes up to this one are kept */
    unsigned n, there;    /* kept; of them there */
    unsigned size;        /* of the table: a power of two, or 0 */
    struct key_estimate_key *v;
    bool partial;
    bool lost;            /* and so would what a walk finds now be */
    bool old;             /* partial only in that it lacks names or deadlines */
    bool changed;         /* since whoever writes it down said no */
};

void key_estimate_init(struct key_estimate *t, uint64_t seed, bool partial);
void key_estimate_release(struct key_estimate *t);

/* Have the place of this key come (proto/base/memory.h). */
void key_estimate_expect(const struct key_estimate *t, struct slice key);
/* A store key was written or deleted; others than data keys are passed over.
 * The header of `value` is enough. */
void key_estimate_put(struct key_estimate *t, struct slice key,
                      struct slice value);
void key_estimate_delete(struct key_estimate *t, struct slice key);
/* All keys in [begin, end) were deleted. Unless the range consists of whole
 * keyspaces, it is unknown which keys it held: the sample becomes partial. If
 * it was partial already, it stays so after key_estimate_merge(). */
void key_estimate_delete_range(struct key_estimate *t, struct slice begin,
                               struct slice end);

struct key_counts {
    uint64_t keys;
    uint64_t expiring; /* of those: with a deadline */
    double ttl_ms;     /* the sum of their times to live */
    uint64_t with_field_deadlines;
};

/* How many there are; add those of one keyspace, as of `clock_ms`, to `sum`.
 * Not of a partial one. */
uint64_t key_estimate_keys(const struct key_estimate *t);
void key_estimate_add_counts(const struct key_estimate *t, uint32_t keyspace,
                             uint64_t clock_ms, struct key_counts *sum);

struct key_draw {
    uint64_t keys; /* about so many have not expired */
    uint64_t hash; /* of the sampled key */
    uint32_t gap;  /* one key in so many is in the sample */
};

/* Replace `name` with that of a sampled key of the keyspace, which `chance`
 * selects, or with its cursor. It is empty if none is known. */
struct key_draw key_estimate_draw(const struct key_estimate *t,
                                  uint32_t keyspace, uint64_t clock_ms,
                                  uint32_t chance, struct buf *name);
/* Set the cursor of a key, if it is still in the sample. Empty: remove it. */
void key_estimate_set_cursor(struct key_estimate *t, uint64_t hash,
                             struct slice cursor);

/* Is so little left of a sample that it tells nothing? Then walk again. */
bool key_estimate_wants_walk(const struct key_estimate *t);
/* A walk begins. Until it ends, only an old sample still has its keys. */
void key_estimate_begin_walk(struct key_estimate *t);
/* `t` is partial, and `walked` has the keys of the state in which it was
 * initialised: make it whole. Both have the same seed. */
void key_estimate_merge(struct key_estimate *t,
                        const struct key_estimate *walked);

/* A record of the files: u8 format | u8 partial | u64 seed | u64 below |
 * keys there: u64 hash | u32 keyspace | u64 deadline | u8 field deadlines |
 * u8 size | name. What cannot be read is partial, in every release. A key ends
 * after its deadline in format 2, and after its keyspace in format 1. */
void key_estimate_encode(const struct key_estimate *t, struct buf *out);
void key_estimate_decode(struct key_estimate *t, struct slice record,
                         uint64_t seed);

#endif
