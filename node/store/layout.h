/* layout.h - what stands in a store: kinds of keys, record formats.
 *
 * Pure; knows nothing of RocksDB. One store holds one group's replica, in ONE
 * ordered key space (one column family), so that one batch is atomic against a
 * flush. The first byte of a key is the record's kind:
 *
 *   'g'                            the group record (exactly one)
 *   's'                            the slot table (exactly one)
 *   'm'                            the cluster map (one, in the meta group)
 *   'a'                            users and roles (at most one, in the meta
 *                                  group; proto/auth/access.h)
 *   'c' pass:u32be storekey        that record changed while its slot moves
 *   'd' keyspace:u32be userkey     a user's record, in the user's key order
 *   'f' keyspace:u32be userkey     the highest fencing token presented, or the
 *                                  reply under an ID (proto/op/guard.h)
 *   'e'                            which epoch of the map the group's members
 *                                  follow (at most one)
 *   'h'                            until when changes are listed with what was
 *                                  before (at most one)
 *   'k' keyspace:u32be             a keyspace's limits and what it holds here
 *   'l' keyspace:u32be [lane:u8]   the slots that a transaction has locked
 *                                  (node/machine/state/locks.h)
 *   'n'                            the number of the group's last tree
 *   'o' keyspace:u32be rank:u64be userkey
 *                                  the order in which keys are evicted
 *                                  (node/machine/state/eviction.h)
 *   'p' id:u64be [number:u32be]    parts of large values
 *                                  (node/machine/state/parts.h)
 *   'q'                            u64: the index of the last flush or purge
 *                                  whose lines 'x' may be left; 0: none is (at
 *                                  most one; level 10; state/expiry.h)
 *   'r' client index part          first results
 *                                  (node/machine/state/sessions.h)
 *   't' keyspace:u32be tree:u64be page:u32be
 *                                  a page of a large collection or string
 *   'u' keyspace:u32be             u64: the version of its last flush by range
 *                                  (node/machine/ops/machine_flush.h)
 *   'v'                            the group's half of a move of slots (at most
 *                                  one; node/machine/move/move.h)
 *   'w' keyspace:u32be tree:u64be  whose tree it is: u8 0, the user's key
 *   'x' deadline:u64be kind:u8 keyspace:u32be userkey
 *                                  a record of that kind may be due then; empty
 *                                  (kind 'H': a field of the hash may be)
 *   'z' version:u64be keyspace:u32be tree:u64be
 *                                  the tree is dead since that version; u32:
 *                                  its pages have numbers below this
 *   '~' letter ...                 history: enum layout_history
 *
 * Other letters are free for later kinds. Integers inside keys are big-endian
 * (byte order is number order); inside values little-endian.
 *
 * A data record's value: format:u8 type:u8 flags:u16 version:u64
 * expire_at_ms:u64, then the user's bytes. In files large ones are two records:
 * large_values.h, which has the kind 1.
 *
 * Bytes read from disk are never trusted: every decode is bounds-checked and
 * answers STATUS_CORRUPT or STATUS_WRONG_VERSION. */
#ifndef NODE_STORE_LAYOUT_H
#define NODE_STORE_LAYOUT_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/limits.h"
#include "proto/op/value_type.h"

enum layout_kind {
    LAYOUT_ACCESS = 'a',
    LAYOUT_MARK = 'c',
    LAYOUT_DATA = 'd',
    LAYOUT_MEMBERS = 'e',
    LAYOUT_FENCE = 'f',
    LAYOUT_GROUP = 'g',
    LAYOUT_REMEMBER = 'h',
    LAYOUT_KEYSPACE = 'k',
    LAYOUT_LOCK = 'l',
    LAYOUT_MAP = 'm',
    LAYOUT_NEXT_TREE = 'n',
    LAYOUT_EVICTION = 'o',
    LAYOUT_PART = 'p',
    LAYOUT_CLEANUP = 'q',
    LAYOUT_SESSION = 'r',
    LAYOUT_SLOTS = 's',
    LAYOUT_PAGE = 't',
    LAYOUT_FLUSH = 'u',
    LAYOUT_MOVE = 'v',
    LAYOUT_OWNER = 'w',
    LAYOUT_DEADLINE = 'x',
    LAYOUT_DEAD = 'z',
    LAYOUT_HISTORY = '~',
};
/* The second byte of a LAYOUT_HISTORY key (level 7; node/machine/history/). */
enum layout_history {
    /* State that a machine loads at start. One of the other letters follows. */
    HISTORY_KEPT = 'K',
    HISTORY_CUT = 'c',    /* the meta group's log of cuts */
    HISTORY_EVENT = 'e',  /* changes for durable watches */
    HISTORY_GATE = 'g',   /* whether the group is read-only */
    HISTORY_IMAGE = 'i',  /* changed records for the archive */
    HISTORY_LEADER = 'l', /* IDs of leaders */
    HISTORY_ROLE = 'r',   /* the meta group's standby_state */
    HISTORY_REPLAY = 'p', /* a standby group's position in the archive */
    HISTORY_SEAL = 's',   /* a group's part of a cut */
};
/* Not a record's kind: that of a line 'x' about the fields of a hash. */
enum { LAYOUT_FIELDS = 'H' };

enum {
    LAYOUT_DATA_PREFIX_BYTES = 5, /* 'd' and the keyspace */
    LAYOUT_DEADLINE_PREFIX_BYTES = 14, /* 'x', deadline, kind, keyspace */
    LAYOUT_KEYSPACE_KEY_BYTES = 5,
    LAYOUT_OWNER_KEY_BYTES = 13,
    LAYOUT_PAGE_KEY_BYTES = 17,
    LAYOUT_DEAD_KEY_BYTES = 21,
    LAYOUT_KEY_BYTES_MAX = 26 + KEY_BYTES_MAX, /* that of an image */
    LAYOUT_VALUE_HEADER_BYTES = 20,
    /* A value, or a first result that has one inside. */
    LAYOUT_VALUE_BYTES_MAX = VALUE_BYTES_MAX + (2 << 20),
    LAYOUT_MEMBERS_BYTES_MAX = 4096, /* in a group record */
};

/* ---- keys ---- */

/* The one-byte key of a kind that has exactly one record (or at most one:
 * 'a', 'e', 'g', 'h', 's', 'm', 'n', 'q', 'v').
 * Static bytes. */
struct slice layout_single_key(enum layout_kind kind);

/* Write the key of `user_key` in `keyspace` to `at`, which has room for
 * LAYOUT_DATA_PREFIX_BYTES + user_key.size bytes; gives that size. */
static inline size_t layout_data_key(uint8_t *at, uint32_t keyspace,
                                     struct slice user_key)
{
    at[0] = LAYOUT_DATA;
    put_be32(at + 1, keyspace);
    if (user_key.size)
        memcpy(at + LAYOUT_DATA_PREFIX_BYTES, user_key.data, user_key.size);
    return LAYOUT_DATA_PREFIX_BYTES + user_key.size;
}

/* The same, appended to `out` (not cleared first). */
void layout_data_key_append(struct buf *out, uint32_t keyspace,
                            struct slice user_key);

/* Take a data key apart; `user_key` borrows from `key`.
 * STATUS_CORRUPT  it is no data key, or its user key is empty or too long. */
enum status layout_data_key_parse(struct slice key, uint32_t *keyspace,
                                  struct slice *user_key);

/* The same for a key of data or of a fence; `kind` says which. */
enum status layout_user_key_parse(struct slice key, uint8_t *kind,
                                  uint32_t *keyspace, struct slice *user_key);

/* Append the smallest key that is above every key that begins with `prefix`:
 * the exclusive end of a scan. `prefix` is not empty and not only 0xff. */
void layout_prefix_end(struct buf *out, struct slice prefix);

/* Append the exclusive end of all data keys of `keyspace` (the inclusive begin
 * is layout_data_key with an empty user key). */
void layout_keyspace_end(struct buf *out, uint32_t keyspace);

/* What the index of deadlines says: the record of `kind` (LAYOUT_DATA, ...)
 * may be due at `deadline`. The index may have more than is true, never less:
 * a record that was overwritten or deleted leaves its line behind; how it goes
 * is written in node/machine/state/expiry.h. */
struct layout_deadline {
    uint64_t deadline;
    uint8_t kind;
    uint32_t keyspace;
    struct slice user_key;
};

/* Append its key. */
void layout_deadline_key_append(struct buf *out,
                                const struct layout_deadline *d);
/* Take such a key apart; d->user_key borrows from `key`. STATUS_CORRUPT */
enum status layout_deadline_key_parse(struct slice key,
                                      struct layout_deadline *d);

/* Append the key of a fence: shaped like the data key of the same user key. */
void layout_fence_key_append(struct buf *out, uint32_t keyspace,
                             struct slice user_key);

/* The key of a keyspace's own record. */
static inline struct slice layout_keyspace_key(uint8_t *at, uint32_t keyspace)
{
    at[0] = LAYOUT_KEYSPACE;
    put_be32(at + 1, keyspace);
    return slice_of(at, LAYOUT_KEYSPACE_KEY_BYTES);
}

/* The keys of what belongs to a tree. */
static inline struct slice layout_page_key(uint8_t *at, uint32_t keyspace,
                                           uint64_t tree, uint32_t page)
{
    at[0] = LAYOUT_PAGE;
    put_be32(at + 1, keyspace);
    put_be64(at + 5, tree);
    put_be32(at + 13, page);
    return slice_of(at, LAYOUT_PAGE_KEY_BYTES);
}

static inline bool layout_is_page_key(struct slice key)
{
    return key.size == LAYOUT_PAGE_KEY_BYTES && key.data[0] == LAYOUT_PAGE;
}

/* For tables in memory. No client chooses these numbers, so it is cheap. */
static inline uint64_t layout_page_hash(uint64_t seed, uint32_t keyspace,
                                        uint64_t tree, uint32_t page)
{
    const uint64_t odd = 0x9e3779b97f4a7c15U;
    uint64_t h = (seed ^ tree) * odd + ((uint64_t)keyspace << 32 | page);

    h = (h ^ h >> 32) * odd;
    return h ^ h >> 32;
}

static inline struct slice layout_owner_key(uint8_t *at, uint32_t keyspace,
                                            uint64_t tree)
{
    at[0] = LAYOUT_OWNER;
    put_be32(at + 1, keyspace);
    put_be64(at + 5, tree);
    return slice_of(at, LAYOUT_OWNER_KEY_BYTES);
}

static inline struct slice layout_dead_key(uint8_t *at, uint64_t version,
                                           uint32_t keyspace, uint64_t tree)
{
    at[0] = LAYOUT_DEAD;
    put_be64(at + 1, version);
    put_be32(at + 9, keyspace);
    put_be64(at + 13, tree);
    return slice_of(at, LAYOUT_DEAD_KEY_BYTES);
}

/* ---- values of data records ---- */

enum {
    LAYOUT_VALUE_FORMAT = 1,
    LAYOUT_VALUE_APART = 2, /* in files only: large_values.h */
    LAYOUT_VALUE_TYPED = 3, /* of all other types: programs that do not know
                               them refuse it */
};

/* Only in records: a string in pages (node/machine/paged_string.h). */
enum { LAYOUT_TYPE_PAGED = 128 };

/* The type that clients see of a record. */
static inline uint8_t layout_public_type(uint8_t type)
{
    return type == LAYOUT_TYPE_PAGED ? LAYOUT_TYPE_BYTES : type;
}

enum layout_flag {
    LAYOUT_TREE = 1, /* a collection that has pages; else it is packed */
    LAYOUT_FIELD_DEADLINES = 2, /* a hash with fields that expire; see below */
    LAYOUT_LONG_MEMBERS = 4, /* a sorted set with members above 4 KiB (feature
                                level 7) */
};

struct layout_value {
    uint8_t type;          /* enum layout_type, or LAYOUT_TYPE_PAGED */
    uint16_t flags;        /* enum layout_flag */
    uint64_t version;      /* grows with every change of the key */
    uint64_t expire_at_ms; /* on the group clock; 0 is never */
    struct slice bytes;    /* the user's value; borrowed */
};

/* Write the LAYOUT_VALUE_HEADER_BYTES that stand before v->bytes. */
static inline void layout_value_header(uint8_t *at,
                                       const struct layout_value *v)
{
    at[0] = v->type ? LAYOUT_VALUE_TYPED : LAYOUT_VALUE_FORMAT;
    at[1] = v->type;
    put_u16(at + 2, v->flags);
    put_u64(at + 4, v->version);
    put_u64(at + 12, v->expire_at_ms);
}

/* Take a data record's value apart; `out->bytes` borrows from `value`.
 *
 * STATUS_CORRUPT        shorter than a header
 * STATUS_WRONG_VERSION  a format this program does not know */
enum status layout_value_parse(struct slice value, struct layout_value *out);

/* ---- hashes with LAYOUT_FIELD_DEADLINES (feature level 6) ----
 *
 * Such a body has in front
 *
 *   u64 due  the earliest deadline of a field; it has a line in the index
 *   u64 end  the latest, if all fields have one; else 0
 *
 * From `end` on the key is absent, whatever its own deadline says. */
enum {
    LAYOUT_FIELDS_BYTES = 16,
    /* So much of a record tells whether it has expired. */
    LAYOUT_EXPIRY_BYTES = LAYOUT_VALUE_HEADER_BYTES + LAYOUT_FIELDS_BYTES,
};

/* These two give 0 for any other record. */
static inline uint64_t layout_fields_due(uint16_t flags, struct slice body)
{
    return flags & LAYOUT_FIELD_DEADLINES && body.size >= LAYOUT_FIELDS_BYTES
               ? get_u64(body.data)
               : 0;
}

static inline uint64_t layout_fields_end(uint16_t flags, struct slice body)
{
    return layout_fields_due(flags, body) ? get_u64(body.data + 8) : 0;
}

/* When the key expires, by its own deadline or with its last field; 0: never.*/
static inline uint64_t layout_value_end(const struct layout_value *v)
{
    uint64_t end = layout_fields_end(v->flags, v->bytes);

    return end && (!v->expire_at_ms || end < v->expire_at_ms) ? end
                                                              : v->expire_at_ms;
}

static inline bool layout_value_expired(const struct layout_value *v,
                                        uint64_t clock_ms)
{
    uint64_t end = layout_value_end(v);

    return end && end <= clock_ms;
}

/* ---- collections ---- */

/* How a collection's body begins. Who knows that much can count, delete and
 * expire it; the rest is node/machine/collection/collection.c's.
 *
 *   packed  u16 count | u16 bytes
 *   tree    u64 tree | u64 count | u64 bytes | u32 pages */
struct layout_collection {
    uint64_t tree;  /* its id, group << 40 | number; 0: it is packed */
    uint64_t count; /* of elements */
    uint64_t bytes; /* what quotas count: of each element its name, value and
                       score or deadline, and 4 */
    uint32_t pages; /* their numbers are below this; some may have gone */
};
enum { LAYOUT_PACKED_HEAD_BYTES = 4, LAYOUT_TREE_HEAD_BYTES = 28 };
/* So much of any record is enough for layout_value_check(). */
enum { LAYOUT_HEADS_BYTES = LAYOUT_EXPIRY_BYTES + LAYOUT_TREE_HEAD_BYTES };

/* Of a value that is no flat string. STATUS_CORRUPT: too short. */
enum status layout_collection_parse(uint16_t flags, struct slice body,
                                    struct layout_collection *out);
/* Can a data record that begins so be read, a collection's head too? As
 * layout_value_parse(). */
enum status layout_value_check(struct slice record);
/* The public type as one static byte. */
struct slice layout_type_byte(enum layout_type type);
/* What quotas count of the value in a data record of `size` bytes that begins
 * so, and which layout_value_check() likes. */
uint64_t layout_weight(struct slice record, size_t size);
/* Write it to `at`; gives its size. */
size_t layout_collection_write(uint8_t *at, const struct layout_collection *c);

/* ---- fences ---- */

enum { LAYOUT_FENCE_FORMAT = 1, LAYOUT_ONCE_FORMAT, LAYOUT_FENCE_BYTES = 24 };

/* u8 format | 7 x 0 | u64 fence | u64 drop after. The record of an ID (level
 * 11) has the fence 0, and then: fingerprint [16] | an operation_reply. */
struct layout_fence {
    uint64_t fence;         /* the highest token presented for the key */
    uint64_t drop_after_ms; /* on the group clock; indexed as a deadline */
};

/* Write LAYOUT_FENCE_BYTES to `at`. */
void layout_fence_write(uint8_t *at, const struct layout_fence *f);
/* Of either format; LAYOUT_FENCE_BYTES of it are enough.
 * STATUS_CORRUPT, STATUS_WRONG_VERSION */
enum status layout_fence_parse(struct slice value, struct layout_fence *out);

/* ---- the group record ---- */

/* How far this store has applied the group's log. Written in the same batch as
 * every applied entry, of whatever type, so that store and index never part.
 * `members` is opaque here (raft/ encodes it). */
struct group_record {
    uint64_t applied_index;
    uint64_t applied_term;  /* the term of that entry */
    uint64_t change_index;  /* the last CHANGE entry's index; 0: none yet */
    uint64_t clock_ms;      /* the group clock after that entry */
    uint32_t format_level;  /* the committed feature level */
    struct slice members;   /* as that CHANGE set them; borrowed;
                             * at most LAYOUT_MEMBERS_BYTES_MAX */
};

/* Bytes that group_record_encode writes. */
size_t group_record_bytes(const struct group_record *r);

/* Write the record (with its CRC) to `at`, which has group_record_bytes(r) of
 * room; for write_set_put_reserve. */
void group_record_write(uint8_t *at, const struct group_record *r);

/* Append the record to `out` (not cleared first). */
void group_record_encode(const struct group_record *r, struct buf *out);

/* Take a record apart; `out->members` borrows from `bytes`.
 *
 * STATUS_CORRUPT        too short, too long, or the CRC does not match
 * STATUS_WRONG_VERSION  a format this program does not know */
enum status group_record_decode(struct slice bytes, struct group_record *out);

#endif
