/* backup_file.h - the file formats of a backup.
 *
 * A backup is a directory with one file per group, `group-N`, and a `manifest`.
 * The manifest is written last, and a backup is invalid without it.
 * Little-endian:
 *
 *   group-N   a sequence of chunks
 *   chunk     "ccchunk" 0 | id[16] | u32 group | u32 number | u32 flags |
 *             u32 size | u32 0 | u32 crc32c | items (copy_item.h), `size` bytes
 *   manifest  "coatcheck backup" | u32 format | u32 crc32c | body
 *   body      id[16] | cluster[16] | base id[16] | u64 created | u64 version |
 *             u64 clock | u64 recovered | u32 flags | u32 next keyspace |
 *             u32 next together | u32 keyspaces | u32 groups |
 *             u32 size, base | keyspaces | groups |
 *             with the flag 2: u32 size, users and roles (access.h) |
 *             with the flag 4: u32 notify-keyspace-events |
 *             with the flag 8: u64 policies
 *   policies  bits 0-2 value limit | 3-5 its peak | 6 follow-clients off |
 *             8-63 size of automatic groups in MiB, or 0 for the default
 *   keyspace  u32 id | u32 flags | u64 keys | u64 bytes | u64 ttl |
 *             u32 size, name; flags: 1 counted, 2 atomic (feature level 6)
 *   group     u32 group | u32 chunks | u64 keys | u64 bytes | u64 version |
 *             u64 clock | u32 size, slots (slot_set.h)
 *
 * A checksum covers the bytes before and after it. Chunks are numbered from 0
 * and carry the backup's id, so a misplaced chunk is detected. A group's file
 * is in store order: user records, fences, keyspaces, cached replies, then
 * trees.
 *
 * An incremental backup lists all keys, but stores only the values that are
 * newer than its base backup. COPY_SAME replaces each other value or whole
 * tree, which is found with the same version in the chain of bases.
 *
 * Every release refuses a `format` above its own. From LEVEL_OF_BACKUP_FORMATS
 * on, that is the feature level that the backup needs. In format 1, a group's
 * file may end with a COPY_FLUSH of no keyspace, which readers skip.
 *
 * Pure. */
#ifndef PROTO_BACKUP_BACKUP_FILE_H
#define PROTO_BACKUP_BACKUP_FILE_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/map/map.h"
#include "proto/slot_set.h"

enum {
    BACKUP_FORMAT = 1, /* below LEVEL_OF_BACKUP_FORMATS */
    BACKUP_CHUNK_HEAD_BYTES = 48,
    BACKUP_CHUNK_BYTES = 4 << 20,      /* target size */
    BACKUP_CHUNK_BYTES_MAX = 160 << 20, /* allows for a large last record */
    BACKUP_MANIFEST_HEAD_BYTES = 24,
    BACKUP_MANIFEST_BYTES_MAX = 64 << 20,
    BACKUP_BASE_BYTES_MAX = 4096,
};

/* ---- chunks ---- */

enum backup_chunk_flag { BACKUP_CHUNK_LAST = 1 /* the group's last chunk */ };

struct backup_chunk {
    uint8_t id[ID_BYTES];
    uint32_t group, number;
    unsigned flags;
    uint32_t size, crc;
};
/* Writes the chunk header for `items`, BACKUP_CHUNK_HEAD_BYTES, to `at`. Sets
 * c->size and c->crc. */
void backup_chunk_head(struct backup_chunk *c, struct slice items, uint8_t *at);
/* Decodes a chunk header without verifying the checksum. Fails with CORRUPT. */
enum status backup_chunk_decode(struct slice head, struct backup_chunk *out);
/* Verifies that `items` match the header's size and checksum, and that each
 * item decodes. */
enum status backup_chunk_check(struct slice head, struct slice items);

/* ---- the manifest ---- */

struct backup_group {
    uint32_t group, chunks;
    uint64_t keys, bytes;    /* number of user keys; file size */
    uint64_t version, clock; /* as in struct backup_view */
    struct slot_set slots;
};

/* BACKUP_CONSISTENT: all groups were backed up at the same point in time. */
enum backup_flag { BACKUP_CONSISTENT = 1 };

/* The cluster's settings that belong to its data rather than to its machines.
 * Zero is the default. Recorded from LEVEL_OF_BACKUP_FORMATS on. */
struct backup_policies {
    struct value_limit value_limit;
    bool ignores_clients;
    uint64_t group_bytes;
};
/* Returns the encoded policies of `map`. */
uint64_t backup_policies_encode(const struct cluster_map *map);
struct backup_policies backup_policies_decode(uint64_t bits);

struct backup_manifest {
    uint8_t id[ID_BYTES], cluster[ID_BYTES];
    uint8_t base_id[ID_BYTES]; /* zero for a full backup */
    char *base;                /* path of the base backup, or NULL; owned */
    uint64_t created_ms;       /* Unix time */
    uint64_t version, clock;   /* maximum over all groups */
    uint64_t recovered;        /* map epoch of the last recovery; 0: none */
    unsigned flags;
    /* The feature level that it needs. Decoded as 0 for BACKUP_FORMAT. */
    unsigned level;
    uint32_t next_keyspace, next_together;
    uint32_t notify;           /* Redis' notify-keyspace-events, as bits */
    uint64_t policies;         /* encoded */
    struct map_keyspace *keyspaces; /* owned; without state and epochs */
    unsigned n_keyspaces;
    struct backup_group *groups;    /* sorted by group; owned */
    unsigned n_groups;
    /* Users and roles; empty if there never were any. */
    struct buf access;
};
void backup_manifest_release(struct backup_manifest *m);
/* A flag that 0.4.0 does not know raises the format, whatever m->level is. */
void backup_manifest_encode(const struct backup_manifest *m, struct buf *out);
/* Returns the `level` of an encoded manifest, without verifying it. */
unsigned backup_manifest_level(struct slice bytes);
/* Fails with CORRUPT, or with WRONG_VERSION for a newer format, which is stored
 * in `*format`. On an error there is nothing to release. On success, every slot
 * belongs to exactly one group. */
enum status backup_manifest_decode(struct slice bytes,
                                   struct backup_manifest *out,
                                   uint32_t *format);
static inline bool backup_has_base(const struct backup_manifest *m)
{
    static const uint8_t none[ID_BYTES];

    return memcmp(m->base_id, none, ID_BYTES) != 0;
}

#endif
