/* reclaim.h - finds the pages of dead trees, and encodes their deletion.
 *
 * Deleting a large collection removes only one record. A worker on the leader
 * later finds its pages in a view, and OP_RECLAIM commands delete them in
 * bounded batches. There are two scans:
 *
 *   dead list  the records 'z', written by commands that knowingly removed
 *              a tree
 *   audit      the owner records 'w', because a plain SET overwrites without
 *              reading, and trees can die during a move. A tree is dead if
 *              its key no longer refers to it. Only slots owned in the same
 *              view are audited, as others may be incomplete. The audit waits
 *              at a staged tree until its round has ended
 *
 * A dead tree never revives (tree_owner.h), so a view of any age is safe, and
 * applying reads nothing. Trees that moved to another group may return, so they
 * are deleted as a move's leftovers instead (move_cleanup.h).
 *
 * The value of an OP_RECLAIM is a sequence of lines, little-endian:
 *
 *   u32 keyspace | u64 tree | u64 version | u32 first | u32 count | u8 last
 *
 * A line deletes `count` pages from `first` on. With `last`, it also deletes
 * the tree's 'w' and, unless `version` is 0, its 'z'. Pure. */
#ifndef NODE_MACHINE_STATE_RECLAIM_H
#define NODE_MACHINE_STATE_RECLAIM_H

#include "node/machine/move/copy_run.h"

enum {
    /* Up to this many pages are deleted one by one, because many small range
     * deletions would slow all reads. */
    RECLAIM_SINGLY_MAX = 256,
    RECLAIM_RANGE_MAX = 4096, /* pages per range deletion */
    /* Approximate deletions per command. A range counts as
     * RECLAIM_SINGLY_MAX. */
    RECLAIM_WORK_MAX = 1024,
    /* Keys checked per batch of the scan for unreferenced trees. */
    RECLAIM_OWNERS_MAX = 256,
};

struct reclaim_line {
    uint32_t keyspace;
    uint64_t tree, version;
    uint32_t first, count;
    bool last;
};

void reclaim_add(struct buf *out, const struct reclaim_line *l);
/* Reads the next range of pages to delete. Returns false at the end or on an
 * error (r->failed). */
bool reclaim_next(struct reader *r, struct reclaim_line *out);
/* Returns true if `lines` is a well-formed list of page ranges to delete. */
bool reclaim_check(struct slice lines);

/* Scans for pages of deleted collections from the cursor `from`, and appends
 * the ranges to delete to `out`. Any prefix of a LAYOUT_DEAD or LAYOUT_OWNER
 * key is a cursor, and selects which records are scanned. Sets `next` to the
 * next cursor, or empties it at the end. On CORRUPT or WRONG_VERSION, nothing
 * is appended. */
enum status reclaim_run(const struct copy_source *in, struct slice from,
                        struct buf *out, struct buf *next);
/* Like reclaim_run(), but finds the trees in `slots` that no key refers to,
 * whichever group owns the slots. */
enum status reclaim_slots(const struct copy_source *in,
                          const uint8_t slots[MOVE_SLOT_BYTES],
                          struct slice from, struct buf *out, struct buf *next);

#endif
