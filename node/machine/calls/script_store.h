/* script_store.h - the scripts that were loaded: one hash, EVAL_SHELF_KEY.
 *
 * A field is a SHA and its value the source. That is so because both are
 * written here alone, where the SHA is made of the source. The field "bytes" is
 * the sum of their sizes. When it is full, scripts that chance picks go.
 *
 * Pure; a part of a script run. */
#ifndef NODE_MACHINE_CALLS_SCRIPT_STORE_H
#define NODE_MACHINE_CALLS_SCRIPT_STORE_H

#include "node/machine/calls/script_context.h"

enum {
    SCRIPT_STORE_SOURCE_MAX = 1 << 20,
    SCRIPT_STORE_BYTES_MAX = 32 << 20,
    SCRIPT_STORE_LEAST_BYTES = 4096, /* a script counts as that: 8,192 at
                                        most */
};

/* Do what the script context's evaluation says, one of the shelf's, and append
 * the answer; unless the script context stops. */
void script_store_serve(struct script_context *c, struct buf *answer);

#endif
