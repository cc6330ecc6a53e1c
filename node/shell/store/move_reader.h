/* move_reader.h - reads, on workers, the records that a slot move copies or
 * leaves behind, and those that eviction needs. */
#ifndef NODE_SHELL_STORE_MOVE_READER_H
#define NODE_SHELL_STORE_MOVE_READER_H

#include "node/machine/move/copy_run.h"
#include "proto/base/time.h"

struct effect;
struct loop;
struct store_iter;
struct store_value;
struct store_view;

/* A view as what copy_run() and move_cleanup_run() walk over, on a worker.
 * Large values are read when they are asked for, not when they are passed
 * by. */
struct copy_walk {
    struct store_view *view; /* borrowed */
    bool heads;              /* the beginning of a value is enough */
    struct slice upper;      /* it ends before this key; empty: at the last */
    /* private */
    struct store_iter *it;
    struct store_value *whole;
    instant end;
    enum status status;
};
struct copy_source copy_walk_begin(struct copy_walk *w);
/* `ran`: what came of it. That, or what went wrong with reading: then nothing
 * that was made of it counts. */
MUST_CHECK enum status copy_walk_end(struct copy_walk *w, enum status ran);

/* EFFECT_COPY; answered by EVENT_COPIED. */
void move_reader_begin(struct loop *l, const struct effect *e);

#endif
