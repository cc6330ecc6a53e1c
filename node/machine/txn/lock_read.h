/* lock_read.h - reads the records that an OP_LOCK names (proto/op/round.h).
 *
 * Pure, except for what `read` and `walk` do; any thread. */
#ifndef NODE_MACHINE_TXN_LOCK_READ_H
#define NODE_MACHINE_TXN_LOCK_READ_H

#include "node/machine/calls/read_call.h"

/* Append the value of the reply to `out`. `l->locked` are the slots that the
 * round holds. INCOMPLETE: on a loop, a worker has to. Else as `read` ends. */
MUST_CHECK enum status lock_read_run(const struct read_call *l,
                                     enum read_call_where where,
                                     scratch_host_read *read,
                                     scratch_host_walk *walk, void *arg,
                                     struct buf *out);

#endif
