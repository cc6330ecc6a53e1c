/* sst_bounds.h - the keys at which an iterator crosses from one table of a
 * level to the next. checked_iter.c reads these places a second time.
 *
 * Private to node/store. Any thread. */
#ifndef NODE_STORE_ROCKS_SST_BOUNDS_H
#define NODE_STORE_ROCKS_SST_BOUNDS_H

#include <stdatomic.h>

#include "node/store/store.h"

/* The sorted keys on both sides of each boundary between adjacent tables. May
 * contain duplicates. Immutable. */
struct sst_bounds {
    atomic_uint refs;
    uint64_t version; /* version of RocksDB's file list */
    size_t n;
    struct slice *keys;
    struct buf bytes;
};

/* Returns the current boundaries; may block. Release them with
 * sst_bounds_unref(), which accepts NULL. */
struct sst_bounds *sst_bounds_take(struct store *s);
void sst_bounds_unref(struct sst_bounds *e);

/* Returns the number of boundaries < `key`, or <= `key` if `equal`. */
size_t sst_bounds_before(const struct sst_bounds *e, struct slice key,
                         bool equal);

#endif
