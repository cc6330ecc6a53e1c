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
    struct slice key;   /* current key; empty at a bound or before a seek */
    enum status status; /* the first error, or OK */

    struct store *store;
    struct key_gaps *gaps;
    struct store_iter_options o;
    bool reads_ahead;
    rocksdb_iterator_t *it;
    rocksdb_readoptions_t *options;
    rocksdb_perfcontext_t *counts; /* this thread's RocksDB counters */
    uint64_t reads, seeks;         /* values from `counts` before this move */
    uint64_t tombstones;           /* likewise, before the first move */
    struct buf from;               /* where this move began */
    bool back;                     /* this move is backward */
    /* RocksDB may have dropped an error while reading ahead in the previous
     * move, so the next move must be rechecked. */
    bool doubted;
    struct sst_bounds *edges; /* NULL with STORE_CACHE_ONLY */
    /* Number of `edges` (SST file boundaries) below the current position. */
    size_t edge;
};

/* Opens an iterator over the files of `base`. Both bounds must be non-empty.
 * They and `base` are borrowed until the iterator is closed. `o->want` is
 * ignored. `ahead` is the readahead size in bytes, or 0 for RocksDB's
 * default. */
struct store_base;
void checked_iter_open(struct checked_iter *w, struct store *s,
                       const struct store_base *base,
                       const struct store_iter_options *o, size_t ahead);
void checked_iter_close(struct checked_iter *w);

/* Seeks to the first key >= `key` or, if `back`, to the last key <= `key`. */
void checked_iter_seek(struct checked_iter *w, struct slice key, bool back);
/* Seeks to the last key within the bounds. */
void checked_iter_last(struct checked_iter *w);
/* Moves one key in the direction of the last seek. Requires a current key. */
void checked_iter_step(struct checked_iter *w);

/* Returns the current value. Like w->key, it is valid until the next move. */
struct slice checked_iter_value(const struct checked_iter *w);

#endif
