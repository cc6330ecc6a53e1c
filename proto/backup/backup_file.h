/* backup_file.h - the files of a backup: their bytes.
 *
 * A backup is a folder with one file for each group, `group-N`, and `manifest`,
 * which is written last: without it there is no backup. Little-endian:
 *
 *   group-N   chunks, one behind the other
 *   chunk     "ccchunk" 0 | id[16] | u32 group | u32 number | u32 flags |
 *             u32 size | u32 0 | u32 crc32c | items (copy_item.h), `size` bytes
 *   manifest  "coatcheck backup" | u32 format | u32 crc32c | body
 *   body      id[16] | cluster[16] | base id[16] | u64 created | u64 version |
 *             u64 clock | u64 recovered | u32 flags | u32 next keyspace |
 *             u32 next together | u32 keyspaces | u32 groups |
 *             u32 size, base | keyspaces | groups |
 *             with the flag 2: u32 size, users and roles (access.h) |
 *             with the flag 4: u32 notify-keyspace-events
 *   keyspace  u32 id | u32 flags | u64 keys | u64 bytes | u64 ttl |
 *             u32 size, name; flags: 1 counted, 2 atomic (feature level 6)
 *   group     u32 group | u32 chunks | u64 keys | u64 bytes | u64 version |
 *             u64 clock | u32 size, slots (slot_set.h)
 *
 * A checksum is of all bytes but itself: those before it, then those behind it.
 * Chunks are numbered from 0 on and have the backup's id, so none can take
 * another's place. The keys of a group's file are in the order of its store:
 * all records of users, then fences, keyspaces, first results, and trees.
 *
 * A backup with a BASE has all keys, but values only where these are younger
 * than the base: COPY_SAME stands for the others, whose value is in the base,
 * or in that one's base, with the same version. So it does for a whole tree.
 *
 * Pure. */
#ifndef PROTO_BACKUP_BACKUP_FILE_H
#define PROTO_BACKUP_BACKUP_FILE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/map/map.h"
#include "proto/slot_set.h"

enum {
    BACKUP_FORMAT = 1,
    BACKUP_CHUNK_HEAD_BYTES = 48,
    BACKUP_CHUNK_BYTES = 4 << 20,      /* usual; */
    BACKUP_CHUNK_BYTES_MAX = 32 << 20, /* ... with a large record at its end */
    BACKUP_MANIFEST_HEAD_BYTES = 24,
    BACKUP_MANIFEST_BYTES_MAX = 64 << 20,
    BACKUP_BASE_BYTES_MAX = 4096,
};

/* ---- chunks ---- */

enum backup_chunk_flag { BACKUP_CHUNK_LAST = 1 /* of its group */ };

struct backup_chunk {
    uint8_t id[ID_BYTES];
    uint32_t group, number;
    unsigned flags;
    uint32_t size, crc;
};
/* The head of a chunk with these items, BACKUP_CHUNK_HEAD_BYTES at `at`;
 * c->size and c->crc are set here. */
void backup_chunk_head(struct backup_chunk *c, struct slice items, uint8_t *at);
/* Read a head; nothing is checked but its form. CORRUPT */
MUST_CHECK enum status backup_chunk_decode(struct slice head,
                                           struct backup_chunk *out);
/* Are these the items that the head was written for? And can each be read? */
MUST_CHECK enum status backup_chunk_check(struct slice head,
                                          struct slice items);

/* ---- the manifest ---- */

struct backup_group {
    uint32_t group, chunks;
    uint64_t keys, bytes;    /* users' keys; the file's size */
    uint64_t version, clock; /* as struct backup_view */
    struct slot_set slots;
};

enum backup_flag { BACKUP_CONSISTENT = 1 /* all groups at one moment */ };

struct backup_manifest {
    uint8_t id[ID_BYTES], cluster[ID_BYTES];
    uint8_t base_id[ID_BYTES]; /* zero: it needs no other */
    char *base;                /* where that one was; owned; NULL: none */
    uint64_t created_ms;       /* since 1970 */
    uint64_t version, clock;   /* the highest of all groups */
    uint64_t recovered;        /* as the cluster map said */
    unsigned flags;
    uint32_t next_keyspace, next_together;
    uint32_t notify;           /* as the cluster map has it */
    struct map_keyspace *keyspaces; /* state and epochs are not kept; owned */
    unsigned n_keyspaces;
    struct backup_group *groups;    /* sorted by group; owned */
    unsigned n_groups;
    struct buf access;              /* empty: the cluster never had users */
};
void backup_manifest_release(struct backup_manifest *m);
void backup_manifest_encode(const struct backup_manifest *m, struct buf *out);
/* CORRUPT; WRONG_VERSION: a format that is not known: `*format` says which. On
 * an error there is nothing to release. What is OK has every slot in one of its
 * groups, and one only. */
MUST_CHECK enum status backup_manifest_decode(struct slice bytes,
                                              struct backup_manifest *out,
                                              uint32_t *format);
static inline bool backup_has_base(const struct backup_manifest *m)
{
    static const uint8_t none[ID_BYTES];

    return memcmp(m->base_id, none, ID_BYTES) != 0;
}

#endif
