/* replay_split.h - splits log files into the pages of a standby's groups
 * (replay.h).
 *
 * Call init, and resume for every target. Then, for each run of consecutive
 * files: file and its parts for each of them, and flush. The run is applied
 * when all pages have been answered with OK. If they hold reads back, show must
 * follow then. After NOT_MET, resume and start again at the run's first file:
 * items that a group has are skipped.
 *
 * Send each target's pages in order. A page may span any number of files. It
 * ends within a slot only if the slot's changes in one file exceed a page;
 * reads of that slot wait until the rest has arrived. The splitter holds at
 * most one page per target. Pure. */
#ifndef CLIENT_AGENT_REPLAY_SPLIT_H
#define CLIENT_AGENT_REPLAY_SPLIT_H

#include "proto/archive/archive_file.h"
#include "proto/backup/backup_file.h"
#include "proto/standby/replay.h"

struct replay_target {
    uint32_t group;
    uint16_t slot;               /* one of its slots, for routing */
    struct replay_position from; /* where its next page starts */
    struct buf items;            /* of that page */
};

struct replay_split {
    /* Set by the caller, who may change them between files. */
    uint64_t epoch; /* the cluster's role epoch */
    /* The catalog that the meta group has applied for this run. Records of
     * keyspaces that it does not list are skipped. If it is NULL, the groups'
     * leaders skip them. */
    const struct backup_manifest *catalog;
    bool holds;        /* the cluster has LEVEL_OF_STANDBY_CUTS */
    size_t page_bytes; /* only a page with a single record is much larger */
    /* Takes the next request for targets[target]: an OP_RESTORE's value. */
    void (*on_page)(void *user, unsigned target, struct buf request);
    void *user;

    struct replay_target *targets;
    unsigned n_targets;

    /* Private, and zero before init. */
    uint16_t target_of[SLOT_COUNT];
    struct replay_position next;
    uint64_t version;
    uint16_t slot;                     /* of the last item */
    struct replay_position slot_start; /* its first item in this file */
    size_t slot_offset;                /* of that item in its target's page */
};

/* Finds the targets in the standby's map. */
void replay_split_init(struct replay_split *s, const struct cluster_map *map);
void replay_split_release(struct replay_split *s);

/* Starts a target at the position that its group has reported. */
void replay_split_resume(struct replay_split *s, unsigned target,
                         struct replay_position position);

/* Starts a file. `generation` is that of its timeline
 * (archive_parse_timeline()). */
void replay_split_file(struct replay_split *s, uint32_t generation,
                       const struct archive_log *log);
/* Adds the file's next part. Its own items are its last part. Fails with
 * CORRUPT or WRONG_VERSION. */
enum status replay_split_part(struct replay_split *s, struct slice items);
/* Call after a file's last part. Emits a page, possibly without records, for
 * each target that has not reached the end of that file. */
void replay_split_flush(struct replay_split *s);
/* Emits a REPLAY_SHOW of that file's end for each target. */
void replay_split_show(struct replay_split *s);

#endif
