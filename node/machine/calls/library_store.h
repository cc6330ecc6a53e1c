/* library_store.h - executes the subcommands of FUNCTION on the key
 * EVAL_LIBRARIES_KEY (library_set.h).
 *
 * A change rewrites the whole value, so it is atomic, and the key's version
 * identifies the set of libraries.
 *
 * Pure; part of a script run. */
#ifndef NODE_MACHINE_CALLS_LIBRARY_STORE_H
#define NODE_MACHINE_CALLS_LIBRARY_STORE_H

#include "node/machine/calls/script_context.h"

/* Execute the context's evaluation, which is a request to the library store,
 * and append the reply, unless the context stops. */
void library_store_serve(struct script_context *c, struct buf *answer);

#endif
