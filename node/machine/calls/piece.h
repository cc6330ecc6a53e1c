/* piece.h - one piece of a long answer (proto/call/pieces.h).
 *
 * A call runs anew for each piece, on the same records. The elements that it
 * tells by piece_walk() are counted from 0; those of other pieces are passed
 * over unread. What else it appends goes with the element behind it, or with
 * the last one. So a piece costs O(log n) and its own elements, and nothing is
 * remembered between two but a number. Pure. */
#ifndef NODE_MACHINE_CALLS_PIECE_H
#define NODE_MACHINE_CALLS_PIECE_H

#include "node/machine/collection/collection.h"

/* Zero but for what is wanted. */
struct call_piece {
    uint64_t from; /* wanted: from this element on, */
    size_t bytes;  /* ... about so much, and at least one */
    uint64_t next; /* the next piece's `from`; 0: this is the last */

    uint64_t passed;   /* elements of the walks so far */
    size_t weight;     /* of those that were told */
    size_t begin, end; /* in the call's answer */
};

/* As collection_walk(), for a visit that appends each element to the answer.
 * All `n` are there. */
void piece_walk(struct call *c, struct collection *k, uint64_t from, uint64_t n,
                bool backwards, collection_visit *visit, void *arg);

/* The call has ended OK: leave only the piece of `answer`, which was empty. */
void piece_trim(const struct call_piece *p, struct buf *answer);

#endif
