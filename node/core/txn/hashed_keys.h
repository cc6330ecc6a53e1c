/* hashed_keys.h - a growing set of keys, stored as 32-bit hashes.
 *
 * It may report a key that was never added, with a chance of one in 20,000 at
 * 200,000 keys, but never misses one. A key takes 8 to 16 bytes. Beyond
 * HASHED_KEYS_MAX keys, the filter reports every key. Pure. */
#ifndef NODE_CORE_TXN_HASHED_KEYS_H
#define NODE_CORE_TXN_HASHED_KEYS_H

#include "proto/base/bytes.h"

enum { HASHED_KEYS_MAX = 1 << 20 };

/* Zero-initialized is empty. Set `seed` before adding a key. */
struct hashed_keys {
    uint64_t seed;
    uint32_t *hashes; /* open addressing; 0 is a free place */
    uint32_t n, size;
    bool all;         /* set it to report every key */
};

void hashed_keys_release(struct hashed_keys *f);
void hashed_keys_add(struct hashed_keys *f, struct slice key);
bool hashed_keys_has(const struct hashed_keys *f, struct slice key);

#endif
