/* checked_iter.h - a RocksDB iterator that detects errors and keeps them.
 *
 * RocksDB's iterator forgets an error at the next seek. Releases before 8.7
 * also drop an error that occurs between two tables of a level, or just before
 * they skip a deleted range: the iteration continues without the rest of that
 * level, and reports success. So this iterator reads such places a second time,
 * with code that ignores deleted ranges and drops no errors. This works because
 * damage is permanent and stays in its table: no compaction gets past it.
 * Transient errors are detected through errno.
 *
 * Still undetected with those releases: a damaged block among records that a
 * range in the same table deletes, or far from both ends of one skip.
 *
 * Private to node/store. Used by the thread that opens it; all calls MAY
 * WAIT. */
#ifndef NODE_STORE_ROCKS_CHECKED_ITER_H
#define NODE_STORE_ROCKS_CHECKED_ITER_H

#include <rocksdb/c.h>

#include "node/store/store_iter.h"

struct checked_iter {
    struct slice key;   /* where it stands; no bytes: at a bound, or nowhere */
    enum status status; /* of the first error */

    struct store *store;
    struct key_gaps *gaps;
    struct store_iter_options o;
    bool reads_ahead;
    rocksdb_iterator_t *it;
    rocksdb_readoptions_t *options;
    rocksdb_perfcontext_t *counts; /* the thread's */
    uint64_t reads, seeks;         /* of them, before this move */
    struct buf from;               /* where this move began */
    bool back;                     /* ... and its direction */
    bool doubted;                  /* the move before has looked ahead so */
    struct sst_bounds *edges;
    size_t edge;                   /* so many lie below the position */
};

/* Over the files of `base`. Both bounds have bytes; they and the base are
 * borrowed until it is closed. `o->want` means nothing here. `ahead`: so many
 * bytes of a file are read at once; 0: as RocksDB likes. */
struct store_base;
void checked_iter_open(struct checked_iter *w, struct store *s,
                       const struct store_base *base,
                       const struct store_iter_options *o, size_t ahead);
void checked_iter_close(struct checked_iter *w);

/* To the first key >= `key`, or `back` to the last one <= it; within bounds. */
void checked_iter_seek(struct checked_iter *w, struct slice key, bool back);
/* To the last key. */
void checked_iter_last(struct checked_iter *w);
/* It stands at a key: one further, in the direction of the last seek. */
void checked_iter_step(struct checked_iter *w);

/* Of w->key; as that, borrowed until it moves. */
struct slice checked_iter_value(const struct checked_iter *w);

#endif
