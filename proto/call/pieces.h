/* pieces.h - the answer to a LOOK (calls.h) in pieces, all of one moment.
 *
 * Who sets OPERATION_PIECES takes a long answer piece by piece. The pieces, one
 * behind the other, are the answer's bytes; each ends behind an item. The
 * `version` of a reply is a CURSOR: 0 if that was all. Else the next piece is
 * asked for by the same operation, random bits too, with IF_VERSION and that
 * cursor; so it is routed, and rights are checked, as for any read. Its reply
 * has the cursor that was asked for as `argument`. Asking may be repeated;
 * each copy of a first question has a view and cursors of its own.
 *
 * The leader keeps a view of its store for the reader
 * (node/shell/store/pinned_views.h).
 *   BUSY       to the first question: it keeps as many as it may
 *   NOT_FOUND  to a later one: the view is gone, or another node leads; the
 *              answer can only be read anew
 * The cursor 0 says that no more is wanted; its reply is OK, and empty.
 *
 * Pure. */
#ifndef PROTO_CALL_PIECES_H
#define PROTO_CALL_PIECES_H

#include "proto/op/operation.h"

enum {
    PIECE_FIRST_BYTES = 4 << 20, /* about; a shorter answer is whole */
    PIECE_BYTES = 1 << 20,       /* ... of the others; at least one element */
};

/* Is it a later question than the first? */
static inline bool pieces_goes_on(const struct operation *o)
{
    return o->flags & OPERATION_IF_VERSION;
}

static inline void pieces_ask(struct operation *o, uint64_t cursor)
{
    o->flags |= OPERATION_IF_VERSION;
    o->if_version = cursor;
}

/* Make it a first question again, of another reader. */
static inline void pieces_ask_anew(struct operation *o, uint32_t chance)
{
    o->flags &= ~(uint32_t)OPERATION_IF_VERSION;
    o->if_version = 0;
    o->argument = (uint32_t)o->argument | (uint64_t)chance << 32;
}

#endif
