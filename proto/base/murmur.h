/* murmur.h - Austin Appleby's MurmurHash64A, which is part of Redis' formats of
 * HyperLogLogs and Bloom filters. Pure. */
#ifndef PROTO_BASE_MURMUR_H
#define PROTO_BASE_MURMUR_H

#include "proto/base/bytes.h"

#define MURMUR_FACTOR UINT64_C(0xc6a4a7935bd1e995)

static inline uint64_t murmur64a(struct slice bytes, uint64_t seed)
{
    const uint64_t factor = MURMUR_FACTOR;
    uint64_t h = seed ^ bytes.size * factor;
    size_t i = 0;

    for (; i + 8 <= bytes.size; i += 8) {
        uint64_t k = get_u64(bytes.data + i) * factor;
        h = (h ^ (k ^ k >> 47) * factor) * factor;
    }
    if (i < bytes.size) {
        for (; i < bytes.size; i++)
            h ^= (uint64_t)bytes.data[i] << i % 8 * 8;
        h *= factor;
    }
    h = (h ^ h >> 47) * factor;
    return h ^ h >> 47;
}

#endif
