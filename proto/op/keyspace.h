/* keyspace.h - creating, changing and dropping keyspaces.
 *
 * An operation OP_KEYSPACE for the meta group: its key is the keyspace's name,
 * its value
 *
 *   u8 action | u8 0 | u16 set | u64 keys max | u64 bytes max |
 *   u64 default ttl | with the bit STREAM: u64 stream |
 *   with PURGED: u32 keyspace | u32 group
 *
 * `set` says which of the three fields are given, and of CREATE whether all
 * keys shall live TOGETHER, in one slot (slot.h). Its reply's argument is the
 * keyspace's id; its version the map's epoch. All actions may be repeated.
 *
 * The MULTI-KEY setting (map_keyspace.atomic) is given by one of the bits
 * ATOMIC and PER_KEY. Without either, a new keyspace is atomic if the map's
 * level allows it, and an existing one keeps its setting. WRONG_VERSION: given
 * below LEVEL_OF_ATOMIC_KEYSPACES. INVALID: given for a TOGETHER keyspace.
 *
 * The EVICTION POLICY is given by one of the bits EVICT_*. With a policy, a
 * keyspace that is over a limit loses keys instead of refusing writes
 * (see evictor.h). WRONG_VERSION: given below LEVEL_OF_EVICTION, UNUSED
 * below LEVEL_OF_EVICT_UNUSED, or VOLATILE_LRU below LEVEL_OF_VOLATILE_LRU.
 * INVALID: the keyspace would have a policy and no limit.
 *
 * STREAM is the retention of the keyspace's change stream in ms, or 0 for none.
 * A CREATE without it accepts an existing keyspace's. WRONG_VERSION: given
 * below LEVEL_OF_CHANGE_STREAMS. The same holds for the stream's CONTENT, which
 * is PLAIN, or PREVIOUS, DOCUMENTS or both, and LEVEL_OF_DOCUMENT_VALUES.
 *
 * An answer is given when it holds at every node and in every group; UNKNOWN:
 * it was done, but a group has no leader who could know it
 * (node/core/jobs/spread.c).
 *
 *   CREATE  OK, also if it exists with the same settings; EXISTS with others;
 *           INVALID: a name that is not allowed; TOO_LARGE: too many
 *           keyspaces
 *   ALTER   changes the fields given. NO_KEYSPACE. INVALID: limits for a
 *           keyspace that was created without, below LEVEL_OF_EVICTION. From
 *           there on they hold once the groups have counted its keys
 *   DROP    nobody finds it any more, its watches end, its name is free.
 *           NO_KEYSPACE. INVALID: "default". BUSY: many at once
 *   PURGED  internal: a group has removed the data of a dropped keyspace; when
 *           all have the map forgets it
 *
 * LIMITS are about the whole keyspace: so many keys, so many bytes (of keys and
 * values). Each group decides by a share of its own. From level 11 on, shares
 * are reservations, so the whole never exceeds a limit
 * (node/core/order/recount.h). A write that does not fit into the keyspace is
 * refused with QUOTA, after all groups were asked what they hold. One that does
 * not fit into its group's share gets BUSY until that is larger: some
 * milliseconds later, if all groups answer. Deletes are never refused.
 *
 * A keyspace whose keys live together lands in the group that has the fewest of
 * its kind, among those on the node that leads the fewest, as far as its
 * KEYSPACE_CHOICES ids let it choose. Its group alone decides about its limits.
 *
 * The DEFAULT TTL is given to a SET that creates or replaces a key without a
 * deadline of its own or KEEP_TTL; also inside of transactions. From level 11
 * on, so it is to any write that creates a key and does not decide its expiry.
 * Groups know it from their own log and give it when they apply the write.
 *
 * Pure. */
#ifndef PROTO_OP_KEYSPACE_H
#define PROTO_OP_KEYSPACE_H

#include "proto/map/map.h"

enum keyspace_action {
    KEYSPACE_CREATE = 1,
    KEYSPACE_ALTER = 2,
    KEYSPACE_DROP = 3,
    KEYSPACE_PURGED = 4,
};
enum keyspace_set {
    KEYSPACE_SET_KEYS = 1,
    KEYSPACE_SET_BYTES = 2,
    KEYSPACE_SET_TTL = 4,
    KEYSPACE_SET_TOGETHER = 8, /* of CREATE; it stays so */
    KEYSPACE_SET_ATOMIC = 16,
    KEYSPACE_SET_PER_KEY = 32,
    KEYSPACE_SET_MULTI_KEY = KEYSPACE_SET_ATOMIC | KEYSPACE_SET_PER_KEY,
    KEYSPACE_SET_EVICT_NONE = 64,
    KEYSPACE_SET_EVICT_TTL = KEYSPACE_SET_EVICT_NONE << EVICT_TTL,
    KEYSPACE_SET_EVICT_OLDEST = KEYSPACE_SET_EVICT_NONE << EVICT_OLDEST,
    KEYSPACE_SET_EVICT_UNUSED = 1024,
    KEYSPACE_SET_EVICT_VOLATILE_LRU = 2048,
    KEYSPACE_SET_EVICT = KEYSPACE_SET_EVICT_NONE | KEYSPACE_SET_EVICT_TTL |
                         KEYSPACE_SET_EVICT_OLDEST | KEYSPACE_SET_EVICT_UNUSED |
                         KEYSPACE_SET_EVICT_VOLATILE_LRU,
    KEYSPACE_SET_STREAM = 512,
    KEYSPACE_SET_PLAIN = 4096,
    KEYSPACE_SET_PREVIOUS = 8192, /* times an enum change_content */
    KEYSPACE_SET_DOCUMENTS = 16384,
    KEYSPACE_SET_CONTENT =
        KEYSPACE_SET_PLAIN | KEYSPACE_SET_PREVIOUS | KEYSPACE_SET_DOCUMENTS,
    KEYSPACE_SET_ALL = 32767,
};

/* Returns true if `ms` is 0, or between one second and 365 days. */
static inline bool keyspace_stream_is_valid(uint64_t ms)
{
    return !ms || (ms >= 1000 && ms <= UINT64_C(365) * 24 * 3600 * 1000);
}

struct keyspace_change {
    enum keyspace_action action;
    uint32_t set;
    uint64_t keys_max, bytes_max; /* 0: no limit */
    uint64_t default_ttl_ms;      /* 0: none */
    uint32_t keyspace, group;     /* of PURGED */
    uint64_t stream_ms;           /* 0: no change stream */
};

void keyspace_change_encode(const struct keyspace_change *c, struct buf *out);
/* BAD_MESSAGE; INVALID: a client may not ask for it (`client`), or a field
 * beyond its bounds. */
enum status keyspace_change_decode(struct slice bytes, bool client,
                                   struct keyspace_change *out);

/* The name of the policy in `set`, such as "none" or "volatile-lru". */
const char *keyspace_evict_name(uint32_t set);
/* The bit of `set` for the policy of that name; 0: there is none. */
uint32_t keyspace_evict_bit(struct slice name);
/* The bit of `set` for `policy`. */
uint32_t keyspace_policy_bit(enum evict_policy policy);

/* The name of the stream's content in `set`, such as "documents,previous". */
const char *keyspace_content_name(uint32_t set);
/* The bits of `set` for the content of that name; 0: there is none. */
uint32_t keyspace_content_bits(struct slice name);

/* The feature level that `policy` needs. */
unsigned keyspace_policy_level(enum evict_policy policy);

/* Does the map's feature level allow this change? */
bool keyspace_change_fits_level(const struct cluster_map *map,
                                const struct keyspace_change *c);

/* Change `map`, its epoch by one if anything changed. Statuses as above;
 * `*id` is the keyspace's. */
enum status keyspace_apply(struct cluster_map *map, struct slice name,
                           const struct keyspace_change *c, uint32_t *id);

/* A group has left `map`: what only it had not purged yet is dropped now. */
void keyspace_group_gone(struct cluster_map *map);

/* A keyspace of a backup is there again, with the id that it had; `*same`: it
 * was already. EXISTS: another one has its name; TOO_LARGE. The epoch is the
 * caller's to change. It is atomic only if the map's level allows it.
 * WRONG_VERSION: a setting needs a higher level. */
enum status keyspace_restore(struct cluster_map *map,
                             const struct map_keyspace *k, bool *same);

#endif
