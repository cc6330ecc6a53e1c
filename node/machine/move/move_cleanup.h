/* move_cleanup.h - deletes the keys that a slot move has left in a group that
 * does not own their slots.
 *
 * Keys are not ordered by slot, so they have to be searched for. A worker on
 * the leader scans a view whose record 'v' says that there are leftover keys
 * (move_has_leftovers()). The keys that it finds go into the group's log as
 * OP_DISCARD, page by page, and are deleted without notification. In counted
 * keyspaces their sizes are read, because a recovery may return the remaining
 * keys to the group (move.h, `held`). CLEAN requires a scan from the first key
 * to the last that finds nothing.
 *
 * In an OP_DISCARD, `argument` is the move. `value` lists the store keys of
 * records 'd' and 'f' and of their index lines 'x', each as u32 size | key. In
 * place of a key there may be 't' followed by lines about trees (reclaim.h).
 * The result is NOT_MET if the move is not the current one or has no leftover
 * keys yet, so a late command cannot harm slots that have come back. Pure. */
#ifndef NODE_MACHINE_MOVE_MOVE_CLEANUP_H
#define NODE_MACHINE_MOVE_MOVE_CLEANUP_H

#include "node/machine/move/copy_run.h"

enum { MOVE_CLEANUP_BYTES = 32 * 1024 };

/* Scans for keys that the slot move `move` has left behind, from the store key
 * `from` (empty: the start). Appends those found to `out`, as the value of an
 * OP_DISCARD. Sets `next` to the key at which to continue, or empties it at the
 * end. Move 0 runs reclaim_run() instead. Returns NOT_MET if this view has no
 * leftovers of the move, or CORRUPT or WRONG_VERSION. */
enum status move_cleanup_run(const struct copy_source *in, uint64_t move,
                             struct slice from, struct buf *out,
                             struct buf *next);

/* Reads the next key of an OP_DISCARD. Returns false at the end or on an error
 * (r->failed). */
bool move_cleanup_next(struct reader *r, struct slice *key);
/* Returns true if `key`, from move_cleanup_next(), is not a key but a list of
 * tree pages to delete (reclaim.h). */
bool move_cleanup_lines(struct slice key, struct slice *lines);
/* Gets the slot of a store key. Returns false if it has none; such a key is
 * never discarded. */
bool move_cleanup_slot(struct slice key, uint16_t *slot);

#endif
