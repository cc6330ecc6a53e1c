/* lookups.h - how many of its keys a read-only command has found, for INFO.
 *
 * The reply to such a command has no expiry time, so between nodes its
 * `expire_at` holds the number of keys that existed << 32 | the number of those
 * that did not. It is 0 if they were not counted. */
#ifndef PROTO_CALL_LOOKUPS_H
#define PROTO_CALL_LOOKUPS_H

#include <stdint.h>

static inline uint64_t lookups_add(uint64_t lookups, bool found)
{
    return lookups + (found ? 1ULL << 32 : 1);
}

static inline uint32_t lookups_hits(uint64_t lookups)
{
    return (uint32_t)(lookups >> 32);
}

static inline uint32_t lookups_misses(uint64_t lookups)
{
    return (uint32_t)lookups;
}

#endif
