/* reclaim.h - what dead trees have left goes: the command, and looking for it.
 *
 * Deleting a large collection removes one record. Its pages are found later, by
 * a worker of the leader in a view, and go by OP_RECLAIMs, a bounded amount
 * each. There are two walks:
 *
 *   the dead    over the records 'z', which whoever knew what he removed left
 *   the audit   over the records 'w': a plain SET is blind, and a move brings
 *               trees that die on the way. What its key does not name is dead,
 *               if the slot is the group's in that same view: of other slots
 *               the group may have a part only
 *
 * A dead tree never lives again (tree_owner.h), so what a view of any age says
 * is true when it is applied, and nothing is read then. Trees that live on in
 * another group may come back: they go as a move's waste (move_cleanup.h).
 *
 * The value of an OP_RECLAIM is lines, little-endian:
 *
 *   u32 keyspace | u64 tree | u64 version | u32 first | u32 count | u8 last
 *
 * `count` pages go, from `first` on. With `last` the tree has no others: its
 * 'w' goes too, and its 'z' of `version`, unless that is 0. Pure. */
#ifndef NODE_MACHINE_STATE_RECLAIM_H
#define NODE_MACHINE_STATE_RECLAIM_H

#include "node/machine/move/copy_run.h"

enum {
    RECLAIM_SINGLY_MAX = 256, /* pages; more go as a range, and many small
                                 ranges would slow all reads */
    RECLAIM_RANGE_MAX = 4096, /* pages of a line */
    RECLAIM_WORK_MAX = 1024,  /* records of a command, about; a range counts as
                                 RECLAIM_SINGLY_MAX */
    RECLAIM_OWNERS_MAX = 256, /* headers that one look reads */
};

struct reclaim_line {
    uint32_t keyspace;
    uint64_t tree, version;
    uint32_t first, count;
    bool last;
};

void reclaim_add(struct buf *out, const struct reclaim_line *l);
/* The next line; false at the end or on an error (r->failed). */
bool reclaim_next(struct reader *r, struct reclaim_line *out);
/* Is it lines, and nothing else? */
bool reclaim_check(struct slice lines);

/* Walk on from the place `from`, whose first byte says which walk: LAYOUT_DEAD
 * or LAYOUT_OWNER; any beginning of such a key is a place. Append lines to
 * `out`, and clear and fill `next`: where to go on; empty: that was all.
 * CORRUPT, WRONG_VERSION: nothing was appended. */
MUST_CHECK enum status reclaim_run(const struct copy_source *in,
                                   struct slice from, struct buf *out,
                                   struct buf *next);
/* The same as the audit, of these slots, whosever they are. */
MUST_CHECK enum status reclaim_slots(const struct copy_source *in,
                                     const uint8_t slots[MOVE_SLOT_BYTES],
                                     struct slice from, struct buf *out,
                                     struct buf *next);

#endif
