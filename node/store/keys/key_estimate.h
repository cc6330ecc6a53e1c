/* key_estimate.h - estimates the number of keys in a store.
 *
 * RocksDB counts entries, which include old versions, tombstones and lines of
 * the index of deadlines. Keys cannot be counted as they are written, because a
 * plain SET does not check whether its key exists. So the store keeps a sample
 * of each keyspace: the keys whose hash is below its bound. A key that is
 * written twice is in the sample once, a deleted key leaves it, and the
 * sample's size gives the estimate. At first a sample holds all keys, and the
 * number is exact. Its bound is halved whenever it reaches KEY_ESTIMATE_MAX
 * keys, which leaves an error of about 3%.
 *
 * All samples together hold at most KEY_ESTIMATE_MAX keys, plus
 * KEY_ESTIMATE_EACH for each keyspace. Beyond that, the bound of the largest is
 * halved, so a small keyspace stays exact beside large ones.
 *
 * Only users' records ('d') count, including those that have expired but have
 * not been swept yet. The sample also holds their deadlines, and the first 255
 * bytes of their names, from which RANDOMKEY starts.
 *
 * Each flush writes the samples to the files. They are PARTIAL if they may lack
 * earlier keys, as in the files of an older release. Those, and a sample that
 * deletes have left too small, are replaced after a WALK over their keys. A
 * sample then RESTS, since steady deletes can leave it too small again at once.
 *
 * Pure; not thread-safe. */
#ifndef NODE_STORE_KEYS_KEY_ESTIMATE_H
#define NODE_STORE_KEYS_KEY_ESTIMATE_H

#include <stdint.h>

#include "proto/base/bytes.h"

enum { KEY_ESTIMATE_MAX = 2048, KEY_ESTIMATE_EACH = 32 };
enum { KEY_ESTIMATE_REST_MS = 10000 };

struct key_estimate_key {
    uint64_t hash;
    uint64_t deadline; /* 0 if the key does not expire */
    bool field_deadlines;
    uint8_t state;  /* 0 if the slot is free */
    uint8_t *name;  /* owned; u8 size | bytes. NULL if deleted or unknown */
    /* A later key that key_estimate_draw() returns instead of `name`, so that
     * RANDOMKEY also reaches unsampled keys. Same format; may be NULL; not
     * saved. */
    uint8_t *cursor;
};

struct key_sample {
    uint32_t keyspace;
    unsigned n, there;    /* entries in `v`: all, and not deleted */
    unsigned size;        /* capacity of `v`: a power of two, or 0 */
    uint64_t below;       /* hashes up to this are sampled */
    uint64_t rest_ends_ms; /* not saved */
    struct key_estimate_key *v;
};

struct key_estimate {
    uint64_t seed;
    struct key_sample *v; /* sorted by keyspace */
    unsigned n;
    unsigned entries;     /* of all samples */
    bool partial;
    bool changed;         /* modified since the store last cleared this flag */
    /* During a walk over the keyspaces `first` to `last`: their writes and
     * deletes since it began. NULL if a range delete has invalidated it. */
    struct key_estimate *recent;
    uint32_t first, last;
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
 * of whole keyspaces, it is unknown which sampled keys it held, so the samples
 * become partial. */
void key_estimate_delete_range(struct key_estimate *t, struct slice begin,
                               struct slice end);

struct key_counts {
    uint64_t keys;
    uint64_t expiring; /* keys with a deadline */
    double ttl_ms;     /* the sum of their times to live */
    uint64_t with_field_deadlines;
};

/* Return the total number of keys, or add one keyspace's counts at `clock_ms`
 * to `sum`. The results are unreliable while a walk is wanted, but a keyspace
 * that may have keys counts at least one. */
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
void key_estimate_set_cursor(struct key_estimate *t, uint32_t keyspace,
                             uint64_t hash, struct slice cursor);

/* Returns false if no walk is needed. Otherwise, sets `first` and `last` to the
 * keyspaces to walk. The samples remain in use meanwhile. */
bool key_estimate_begin_walk(struct key_estimate *t, uint64_t now_ms);
/* Ends the walk. `walked` has the same seed, and got the keys of those
 * keyspaces as they were when it began. */
void key_estimate_merge(struct key_estimate *t,
                        const struct key_estimate *walked);

/* The stored format: u8 format | u8 partial | u64 seed | u64 below | u32 n | n
 * times {u32 keyspace | u64 below}, then for each key: u64 hash | u32 keyspace
 * | u64 deadline | u8 field deadlines | u8 size | name. Before format 4, the
 * first `below` is that of all keyspaces, and the keys follow it; now it is all
 * ones. A key ends after its deadline in format 2, and after its keyspace in
 * format 1. Every release decodes an unreadable record as partial. */
void key_estimate_encode(const struct key_estimate *t, struct buf *out);
void key_estimate_decode(struct key_estimate *t, struct slice record,
                         uint64_t seed);

#endif
