/* lock_read.h - reads the records that an OP_LOCK names (proto/op/round.h).
 *
 * Pure, except for what `read` and `walk` do; any thread. */
#ifndef NODE_MACHINE_TXN_LOCK_READ_H
#define NODE_MACHINE_TXN_LOCK_READ_H

#include "node/machine/calls/read_call.h"

/* Reads the records that a transaction coordinator has requested, and appends
 * them to `out`. `l->locked` holds the slots that it has locked. Returns
 * INCOMPLETE if the read must move from the event loop to a worker, and passes
 * on errors from `read`. */
enum status lock_read_run(const struct read_call *l, enum read_call_where where,
                          scratch_host_read *read, scratch_host_walk *walk,
                          void *arg, struct buf *out);

#endif
