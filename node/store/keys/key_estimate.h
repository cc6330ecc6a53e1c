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
#ifndef NODE_STORE_KEYS_KEY_ESTIMATE_H
#define NODE_STORE_KEYS_KEY_ESTIMATE_H

#include <stdint.h>

#include "proto/base/bytes.h"

enum { KEY_ESTIMATE_MAX = 2048, KEY_ESTIMATE_FEW = 64 };

struct key_estimate_key {
    uint64_t hash;
    uint64_t deadline; /* 0 if the key does not expire */
    uint32_t keyspace;
    bool field_deadlines;
    uint8_t state;  /* 0 if the slot is free */
    uint8_t *name;  /* owned; u8 size | bytes. NULL if deleted or unknown */
    /* A later key that key_estimate_draw() returns instead of `name`, so that
     * RANDOMKEY also reaches unsampled keys. Same format; may be NULL; not
     * saved. */
    uint8_t *cursor;
};

struct key_estimate {
    uint64_t seed, below; /* hashes up to `below` are sampled */
    unsigned n, there;    /* entries in `v`: all, and not deleted */
    unsigned size;        /* capacity of `v`: a power of two, or 0 */
    struct key_estimate_key *v;
    bool partial;
    bool lost;            /* a range delete has invalidated the running scan */
    bool old;             /* from an older format, without names or deadlines */
    bool changed;         /* modified since the store last cleared this flag */
};

void key_estimate_init(struct key_estimate *t, uint64_t seed, bool partial);
void key_estimate_release(struct key_estimate *t);

/* Prefetches the key's slot into the CPU cache (proto/base/memory.h). */
void key_estimate_expect(const struct key_estimate *t, struct slice key);
/* Record a write or a delete of a store key. Only data keys count. `value`
 * needs to contain only the header. */
void key_estimate_put(struct key_estimate *t, struct slice key,
                      struct slice value);
void key_estimate_delete(struct key_estimate *t, struct slice key);
/* Records that all keys in [begin, end) were deleted. Unless the range consists
 * of whole keyspaces, it is unknown which sampled keys it held, so the sample
 * becomes partial (in need of a full scan). If it was partial already, it stays
 * so after key_estimate_merge(). */
void key_estimate_delete_range(struct key_estimate *t, struct slice begin,
                               struct slice end);

struct key_counts {
    uint64_t keys;
    uint64_t expiring; /* keys with a deadline */
    double ttl_ms;     /* the sum of their times to live */
    uint64_t with_field_deadlines;
};

/* Return the total number of keys, or add one keyspace's counts at `clock_ms`
 * to `sum`. The results are unreliable while the sample awaits a full scan. */
uint64_t key_estimate_keys(const struct key_estimate *t);
void key_estimate_add_counts(const struct key_estimate *t, uint32_t keyspace,
                             uint64_t clock_ms, struct key_counts *sum);

struct key_draw {
    uint64_t keys; /* estimated number of unexpired keys */
    uint64_t hash; /* hash of the drawn key */
    uint32_t gap;  /* keys in the store per sampled key */
};

/* Picks a sampled key of the keyspace by the random number `chance`. Sets
 * `name` to the key's name, or to its substitute from
 * key_estimate_set_cursor(). `name` is empty if no key is known. */
struct key_draw key_estimate_draw(const struct key_estimate *t,
                                  uint32_t keyspace, uint64_t clock_ms,
                                  uint32_t chance, struct buf *name);
/* Sets the name that the next draw of the sampled key `hash` returns, if that
 * key is still sampled. An empty cursor restores the key's own name. */
void key_estimate_set_cursor(struct key_estimate *t, uint64_t hash,
                             struct slice cursor);

/* Returns true if the sample is partial or too small, and needs a full scan. */
bool key_estimate_wants_walk(const struct key_estimate *t);
/* Prepares for a full scan. Empties the sample, unless it was loaded from an
 * older format. */
void key_estimate_begin_walk(struct key_estimate *t);
/* Completes the partial sample `t` with `walked`, the sample from a full scan
 * of the store as it was when `t` was initialized. Both must have the same
 * seed. */
void key_estimate_merge(struct key_estimate *t,
                        const struct key_estimate *walked);

/* The stored format: u8 format | u8 partial | u64 seed | u64 below, then for
 * each key: u64 hash | u32 keyspace | u64 deadline | u8 field deadlines | u8
 * size | name. A key ends after its deadline in format 2, and after its
 * keyspace in format 1. Every release decodes an unreadable record as a partial
 * sample. */
void key_estimate_encode(const struct key_estimate *t, struct buf *out);
void key_estimate_decode(struct key_estimate *t, struct slice record,
                         uint64_t seed);

#endif
