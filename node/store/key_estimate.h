/* key_estimate.h - about how many keys a store has.
 *
 * RocksDB counts entries: old versions, marks of what was deleted, lines of the
 * index of deadlines. Nobody counts keys, as a plain set does not look whether
 * there is one. So a sample of them is kept: the keys whose hash is below a
 * bound. A key that comes twice is in it once, one that is deleted leaves it,
 * and the sample's size tells how many there are. While there are at most
 * KEY_ESTIMATE_MAX keys it has them all and the number is exact; beyond that
 * the bound is halved whenever the sample is full, and the number is right to
 * about 3 in 100.
 *
 * Only users' records count ('d'), also those that have expired and are not yet
 * swept.
 *
 * The sample goes with each flush into the files. One that lacks what was there
 * before (the files of an older program) is PARTIAL: it keeps what changes
 * meanwhile, also what is deleted, until a walk over all keys has been merged
 * into it.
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
    uint32_t keyspace;
    uint32_t state; /* 0: the place is free */
};

struct key_estimate {
    uint64_t seed, below; /* hashes up to this one are kept */
    unsigned n, there;    /* kept; of them there */
    unsigned size;        /* of the table: a power of two, or 0 */
    struct key_estimate_key *v;
    bool partial;
    bool lost;            /* and so would what a walk finds now be */
    bool changed;         /* since whoever writes it down said no */
};

void key_estimate_init(struct key_estimate *t, uint64_t seed, bool partial);
void key_estimate_release(struct key_estimate *t);

/* Have the place of this key come (proto/base/memory.h). */
void key_estimate_expect(const struct key_estimate *t, struct slice key);
/* A store key was written or deleted; others than data keys are passed over. */
void key_estimate_put(struct key_estimate *t, struct slice key);
void key_estimate_delete(struct key_estimate *t, struct slice key);
/* All in [begin, end) were. Where that is not a number of whole keyspaces it is
 * not known which keys went: the key estimate becomes partial; and stays so
 * behind key_estimate_merge() if it was. */
void key_estimate_delete_range(struct key_estimate *t, struct slice begin,
                         struct slice end);

/* How many there are; of one keyspace. Not of a partial one. */
uint64_t key_estimate_keys(const struct key_estimate *t);
uint64_t key_estimate_keys_in(const struct key_estimate *t, uint32_t keyspace);

/* Is so little left of a sample that it tells nothing? Then walk again. */
bool key_estimate_wants_walk(const struct key_estimate *t);
/* `t` is partial, and `walked` has the keys of the state in which it was
 * initialised: make it whole. Both have the same seed. */
void key_estimate_merge(struct key_estimate *t,
                        const struct key_estimate *walked);

/* A record of the files: u8 format | u8 partial | u64 seed | u64 below |
 * keys there: u64 hash | u32 keyspace. What cannot be read is partial. */
void key_estimate_encode(const struct key_estimate *t, struct buf *out);
void key_estimate_decode(struct key_estimate *t, struct slice record,
                         uint64_t seed);

#endif
