/* read_lines.h - keeps a connection's reads behind one that has no view yet.
 *
 * A long read that waits for a worker without its view will see a later state.
 * Its connection's later reads must not see an earlier one, so they wait in a
 * LINE until it has ended (SAFETY, Reads).
 *
 * Pure. The shard's read pool bounds the lines. A zeroed struct is empty. */
#ifndef NODE_CORE_REQUEST_READ_READ_LINES_H
#define NODE_CORE_REQUEST_READ_READ_LINES_H

#include <sys/queue.h>

#include "node/core/event.h"

struct read_lines {
    unsigned n;
    LIST_HEAD(, read_line) buckets[509];
};

/* Stops the later reads of `from`, until read_lines_resume(). */
void read_lines_stop(struct read_lines *t, struct origin from);
/* Returns true, and copies `e`, if this EFFECT_READ must wait. */
bool read_lines_hold(struct read_lines *t, const struct effect *e);
/* Passes the held reads of `from` to `run`, in order, until that stops the line
 * again. Reads that arrive meanwhile join its end. */
void read_lines_resume(struct read_lines *t, struct origin from,
                       void (*run)(void *arg, const struct effect *e),
                       void *arg);

#endif
