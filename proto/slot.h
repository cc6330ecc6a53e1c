/* slot.h - from a key to its slot.
 *
 * A key's slot is CRC16 mod 16384 of its hash tag or, without one, of the whole
 * key. The hash tag is what stands between the first '{' and the first '}'
 * behind it, if that is not empty. Source: Redis Cluster specification, "Hash
 * tags".
 *
 * In a keyspace that was made so all keys live TOGETHER: they have one slot,
 * the keyspace's, and are in one group. A bit of its id says so, and the slot
 * is made of the id alone; so whoever knows the id knows the slot. */
#ifndef PROTO_SLOT_H
#define PROTO_SLOT_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/limits.h"

#define KEYSPACE_TOGETHER UINT32_C(0x80000000)

static inline bool keyspace_is_together(uint32_t keyspace)
{
    return keyspace & KEYSPACE_TOGETHER;
}

/* The slot of `key` in a keyspace, 0..SLOT_COUNT-1: what everybody goes by. */
uint16_t slot_in(uint32_t keyspace, struct slice key);
/* Have all keys that begin with `prefix` one slot, which is its own? */
bool slot_is_decided(uint32_t keyspace, struct slice prefix);
/* That of the key alone, as Redis Cluster has it: its slot in "default". */
uint16_t slot_of(struct slice key);
/* Finds the first hash tag of two bytes, counted as a little-endian number,
 * that has `slot`. Stored keys depend on this choice. */
void slot_tag(uint16_t slot, uint8_t tag[2]);

#endif
