/* script_store.h - the loaded scripts, stored in the hash EVAL_SCRIPTS_KEY.
 *
 * Each field is a SHA, and its value is the source. They always match, because
 * only this module writes them and it computes the SHA from the source. The
 * field "bytes" holds the total size of the sources. When the store is full,
 * randomly chosen scripts are evicted.
 *
 * Pure; part of a script run. */
#ifndef NODE_MACHINE_CALLS_SCRIPT_SCRIPT_STORE_H
#define NODE_MACHINE_CALLS_SCRIPT_SCRIPT_STORE_H

#include "node/machine/calls/script/script_context.h"

enum {
    SCRIPT_STORE_SOURCE_MAX = 1 << 20,
    SCRIPT_STORE_BYTES_MAX = 32 << 20,
    /* The minimum size charged per script, which limits their number to
     * 8,192. */
    SCRIPT_STORE_LEAST_BYTES = 4096,
};

/* Executes the request in `c->eval` (load, flush, test or fetch scripts) and
 * appends its reply, unless the context is aborted (`c->stop`). */
void script_store_serve(struct script_context *c, struct buf *answer);

#endif
