/* restore_split.h - splits a backup, and an archive's log files after it, into
 * the pages of the groups that are being restored (restore.h).
 *
 * Each page ends with an item that holds the next position in the input. The
 * group records that position in its log, and accepts only the page that starts
 * there. A page may span any number of log files.
 *
 * Call init, resume for each group that is RESTORE_COPYING, backup for each
 * item of the backup, log for each file in order, and end. Pure. */
#ifndef PROTO_BACKUP_RESTORE_SPLIT_H
#define PROTO_BACKUP_RESTORE_SPLIT_H

#include "proto/backup/backup_file.h"
#include "proto/backup/copy_item.h"
#include "proto/backup/restore.h"

/* Ordered by its fields, from first to last. */
struct restore_position {
    uint64_t cut;   /* the sequence of a log file; 0 in the backup */
    uint32_t chunk; /* or the part of the log file */
    uint32_t group, item;
};

struct restore_page {
    struct buf items;
    struct buf before, after; /* the group's position */
    unsigned flags;           /* enum restore_flag */
};
void restore_page_release(struct restore_page *p);

/* A group of the new cluster. */
struct restore_target {
    uint32_t group;
    uint16_t slot;                /* one of its slots, for routing */
    bool copying;                 /* otherwise it gets no pages */
    struct restore_position from; /* it already has all earlier items */
    struct restore_page page;     /* being built */
};

struct restore_split {
    /* Set by the caller. */
    uint8_t id[ID_BYTES]; /* identifies the input */
    /* Records of keyspaces that are not listed here are skipped. */
    const struct backup_manifest *catalog;
    bool replays;         /* log files follow; `catalog` is the last one's */
    uint64_t now_ms;      /* to skip expired cached replies; may be 0 */
    size_t page_bytes;    /* only a page with a single record is larger */
    /* Takes the next page for targets[target]. */
    void (*on_page)(void *user, unsigned target, struct restore_page page);
    void *user;

    struct restore_target *targets;
    unsigned n_targets;
    uint16_t target_of[SLOT_COUNT];
    uint64_t keys; /* user keys of the backup, sent or already present */
};

/* Returns true if the records of `keyspace` belong in a cluster with this
 * catalog. */
bool restore_split_wants(const struct backup_manifest *m, uint32_t keyspace);

/* Finds the targets in the new cluster's map. */
void restore_split_init(struct restore_split *s, const struct cluster_map *map);
void restore_split_release(struct restore_split *s);

/* Starts a target at its restore_state.at. Returns false if that is a position
 * in another input. */
MUST_CHECK bool restore_split_resume(struct restore_split *s, unsigned target,
                                     struct slice at);
/* Returns the first log file that any target needs, or 0 for the backup. */
uint64_t restore_split_first_cut(const struct restore_split *s);

void restore_split_backup(struct restore_split *s, const struct copy_item *item,
                          struct restore_position position);
/* Adds a part of a log file (archive_file.h). The file's own items are its last
 * part. Fails with CORRUPT or WRONG_VERSION. */
enum status restore_split_log(struct restore_split *s, uint64_t cut,
                              uint32_t part, struct slice items);
/* Emits each target's last page. */
void restore_split_end(struct restore_split *s);

#endif
