/* move_cleanup.h - what a move has left in a group that does not own the slots.
 *
 * Keys do not lie by slot, so somebody has to walk: a worker of the leader,
 * over a view whose record 'v' says that there is waste (move_has_waste()).
 * What it finds goes into the group's log as OP_DISCARD, page by page, and is
 * deleted there without being told. Of counted keyspaces the sizes are read: a
 * recovery may make what is left the group's again (move.h, `held`). A walk
 * from the first key to the last one that finds nothing is what CLEAN asks for.
 *
 * An OP_DISCARD: `argument` is the move; `value` the store keys, of records 'd'
 * and 'f' and of their lines 'x', each as u32 size | key; in the place of a key
 * may stand 't' and lines about trees (reclaim.h). Of another move than the one
 * under way, or before that has waste: NOT_MET; so what is late does no harm to
 * slots that have come back. Pure. */
#ifndef NODE_MACHINE_MOVE_MOVE_CLEANUP_H
#define NODE_MACHINE_MOVE_MOVE_CLEANUP_H

#include "node/machine/move/copy_run.h"

enum { MOVE_CLEANUP_BYTES = 32 * 1024 };

/* Walk on from the store key `from` (empty: from the first one); append the
 * value of an OP_DISCARD to `out`, nothing if there is nothing to discard, and
 * clear and fill `next`: where to go on; empty: that was all.
 * Move 0: dead trees, as reclaim_run().
 * NOT_MET: this view has no waste of this move. CORRUPT, WRONG_VERSION */
MUST_CHECK enum status move_cleanup_run(const struct copy_source *in,
                                        uint64_t move, struct slice from,
                                        struct buf *out, struct buf *next);

/* Reading it: the next key; false at the end or on an error (r->failed). */
bool move_cleanup_next(struct reader *r, struct slice *key);
/* Is what move_cleanup_next() gave lines about trees? */
bool move_cleanup_lines(struct slice key, struct slice *lines);
/* The slot of a store key; false: it has none, and is never discarded. */
bool move_cleanup_slot(struct slice key, uint16_t *slot);

#endif
