/* script_flush.h - FLUSHDB and FLUSHALL inside a script or MULTI.
 *
 * Only a transaction across groups can flush, so within one group the context
 * stops with CROSS_GROUP. Pure. */
#ifndef NODE_MACHINE_CALLS_SCRIPT_SCRIPT_FLUSH_H
#define NODE_MACHINE_CALLS_SCRIPT_SCRIPT_FLUSH_H

#include "node/machine/calls/script/script_context.h"
#include "proto/op/flushdb.h"

/* Returns true if the sender may use all keys. */
bool script_flush_is_allowed(const struct script_context *c);

/* These append a reply or an error, unless the context stops. */
void script_flush(struct script_context *c, const struct slice *words,
                  uint32_t n, struct buf *answer);
void script_flush_step(struct script_context *c, enum flushdb_kind kind,
                       struct buf *answer);

#endif
