/* sst_bounds.h - the keys at which an iterator crosses from one table of a
 * level to the next. checked_iter.c reads these places a second time.
 *
 * Private to node/store. Any thread. */
#ifndef NODE_STORE_ROCKS_SST_BOUNDS_H
#define NODE_STORE_ROCKS_SST_BOUNDS_H

#include <stdatomic.h>
#include <stdbool.h>

#include "node/store/store.h"

/* First and last keys of the tables that have a neighbour there, in order; some
 * may be equal. Never changes. */
struct sst_bounds {
    atomic_uint refs;
    uint64_t version; /* of RocksDB's list of files */
    size_t n;
    struct slice *keys;
    struct buf bytes;
};

/* As they are now; MAY WAIT. Give them back with sst_bounds_unref (NULL is
 * legal).*/
struct sst_bounds *sst_bounds_take(struct store *s);
void sst_bounds_unref(struct sst_bounds *e);

/* How many are below `key`, or with `equal` not above it. */
size_t sst_bounds_before(const struct sst_bounds *e, struct slice key,
                         bool equal);

#endif
