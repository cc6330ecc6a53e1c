/* library_store.h - executes the subcommands of FUNCTION on the key
 * EVAL_LIBRARIES_KEY (library_set.h).
 *
 * A change rewrites the whole value, so it is atomic, and the key's version
 * identifies the set of libraries.
 *
 * Pure; part of a script run. */
#ifndef NODE_MACHINE_CALLS_SCRIPT_LIBRARY_STORE_H
#define NODE_MACHINE_CALLS_SCRIPT_LIBRARY_STORE_H

#include "node/machine/calls/script/script_context.h"

/* Executes the FUNCTION subcommand in `c->eval` and appends its reply, unless
 * the context is aborted (`c->stop`). */
void library_store_serve(struct script_context *c, struct buf *answer);

#endif
