/* transfer.h - a collection that is too large for one ASSIGN, on its way to the
 * group of the key that gets it (level 9).
 *
 * Its pages are those that the pass has written, and for the other numbers
 * those of a stored tree, the `base`. Before the DECIDE, the coordinator copies
 * them in batches into a new tree, which no key names yet (core/txn/staging.c):
 *
 *   1. create the tree                       transfer_new_tree()
 *   2. fetch the next pages of the base      transfer_ask()
 *   3. merge and stage them; repeat from 2   transfer_fill()
 *   4. complete the round's writes           transfer_finish()
 *
 * The base cannot change, because its key is locked. Pure. */
#ifndef NODE_MACHINE_TXN_TRANSFER_H
#define NODE_MACHINE_TXN_TRANSFER_H

#include "node/machine/calls/script/script_run.h"

struct transfer {
    struct transfer *next; /* the one that the pass made before it */
    unsigned source, target; /* participants; see remote.h */
    uint64_t base;           /* 0: none */
    uint32_t pages;          /* all page numbers are below this */
    struct buf key;
    /* The pages that the pass wrote, as sorted assign_parts. A removed page has
     * a size, but no bytes. */
    struct buf written;
    /* Where the piece of its ASSIGN_RECORD lies in the target's writes. That
     * call ends a segment. */
    size_t piece_at, piece_end;

    uint64_t tree;       /* the new tree; 0 until it exists */
    uint32_t done;       /* pages below this have been in a batch */
    uint32_t window;     /* page numbers in the next batch; 0: the first */
    uint32_t last_page;  /* the highest existing one below `done` */
    size_t taken;        /* bytes of `written` below `done` */
    /* Segments (proto/op/round.h). The caller stages each of `batch` with its
     * own COMMIT, and empties it. `rewrites` has an ASSIGN_REWRITE for each
     * batch. */
    struct buf batch, rewrites;
    size_t staged; /* bytes of `batch` */
};

/* Frees the run's transfers. */
void transfers_free(struct script_run *r);

/* These work on the first of the run's transfers. */

/* Appends the operations of the COMMIT that creates the tree. */
void transfer_new_tree(const struct script_run *r, struct buf *out);
/* Appends the items of a LOCK for the next pages of the base. */
void transfer_ask(const struct script_run *r, struct buf *out);
/* Makes the next batch, which may be empty. `records` are those of that LOCK's
 * reply, and are ignored without a base. Returns false if they are
 * malformed. */
MUST_CHECK bool transfer_fill(struct script_run *r, struct slice records);
/* Names the tree in the run's writes, and frees the transfer. All its pages
 * must be staged. */
void transfer_finish(struct script_run *r);

#endif
