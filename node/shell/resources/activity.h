/* activity.h - collects a node's load and its slow requests from all loops. */
#ifndef NODE_SHELL_RESOURCES_ACTIVITY_H
#define NODE_SHELL_RESOURCES_ACTIVITY_H

#include "node/shell/loop.h"
#include "proto/codec/activity.h"

/* The process's resident memory; 0 without /proc. Any thread. */
uint64_t activity_resident_bytes(void);

/* Adds a request that just ended to the slow log, and counts it for
 * `frontend`. */
void activity_note_slow(struct loop *l, unsigned frontend,
                        struct slow_request *r);

/* Collects the load of all loops. `done` is called on `l`, maybe before this
 * returns. It gets `to` back, and borrows `a`, which has what `q` asks for.
 * No key in its TopReport is hidden yet. */
typedef void activity_done(struct loop *l, struct origin to,
                           const struct activity *a);
void activity_gather(struct loop *l, struct activity_request q,
                     struct origin to, activity_done *done);

#endif
