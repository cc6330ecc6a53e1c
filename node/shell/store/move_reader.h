/* move_reader.h - reads, on workers, the records that a slot move copies or
 * leaves behind, and those that eviction and change streams need. */
#ifndef NODE_SHELL_STORE_MOVE_READER_H
#define NODE_SHELL_STORE_MOVE_READER_H

#include "node/machine/move/copy_run.h"
#include "proto/base/time.h"

struct effect;
struct loop;
struct store_iter;
struct store_value;
struct store_view;

/* Adapts a view for copy_run() and move_cleanup_run(), on a worker. Large
 * values are read on request, not when the iterator passes them. */
struct copy_walk {
    struct store_view *view; /* borrowed */
    bool heads;              /* read only the header of each value */
    struct slice upper;      /* exclusive upper bound; empty for none */
    /* private */
    struct store_iter *it;
    struct store_value *whole;
    instant end;
    enum status status;
};
struct copy_source copy_walk_begin(struct copy_walk *w);
/* Frees the iterator. Returns a read error if there was one, in which case the
 * output must be discarded. Otherwise returns the caller's status `ran`. */
enum status copy_walk_end(struct copy_walk *w, enum status ran);

/* Starts reading a batch of records on a worker (EFFECT_COPY). EVENT_COPIED
 * reports the result. */
void move_reader_begin(struct loop *l, const struct effect *e);

#endif
