/* pieces.h - fetching a long LOOK answer (calls.h) in pieces from one view.
 *
 * A client sets OPERATION_PIECES to accept pieces. They concatenate to the
 * answer, and each ends at an item boundary. A reply's `version` is the cursor
 * of the next piece, or 0 after the last. The client fetches that piece by
 * sending the same operation, including its random seed, with IF_VERSION and
 * the cursor, so it is routed and authorized like any read. The reply echoes
 * the cursor in `argument`. Requests may be retried; each copy of a first
 * request gets its own view and cursors.
 *
 * The leader pins a view of its store for the reader
 * (node/core/pinned_views.h). Errors:
 *   BUSY       first request: the leader has too many views
 *   NOT_FOUND  later request: the view is gone or the leader has changed, so
 *              the client must start over
 *
 * A request with cursor 0 ends the read early, and gets an empty OK reply.
 *
 * Pure. */
#ifndef PROTO_CALL_PIECES_H
#define PROTO_CALL_PIECES_H

#include "proto/op/operation.h"

enum {
    /* The approximate size of the first piece. Shorter answers are not
     * split. */
    PIECE_FIRST_BYTES = 4 << 20,
    PIECE_BYTES = 1 << 20,       /* later pieces; at least one element each */
};

/* Returns true if `o` requests a piece after the first. */
static inline bool pieces_is_continuation(const struct operation *o)
{
    return o->flags & OPERATION_IF_VERSION;
}

static inline void pieces_set_cursor(struct operation *o, uint64_t cursor)
{
    o->flags |= OPERATION_IF_VERSION;
    o->if_version = cursor;
}

/* Makes `o` request a long reply from its start again. The new seed makes the
 * server treat it as a new reader. */
static inline void pieces_restart(struct operation *o, uint32_t seed)
{
    o->flags &= ~(uint32_t)OPERATION_IF_VERSION;
    o->if_version = 0;
    o->argument = (uint32_t)o->argument | (uint64_t)seed << 32;
}

#endif
