/* cached_iter.h - an iterator over a view's files that caches a range's head.
 *
 * Programs ask for the same short range again and again, such as the latest
 * points of a series. The second scan of a range stores the records that it
 * reads in the row cache, and later scans open RocksDB's iterator only if they
 * need more. No write invalidates those records: they belong to one snapshot of
 * the files (struct store_base), and the memtables are merged above them.
 *
 * Without options.cache_range, this is a plain skipping_iter.h, whose contract
 * applies. Private to node/store. */
#ifndef NODE_STORE_ROCKS_CACHED_ITER_H
#define NODE_STORE_ROCKS_CACHED_ITER_H

#include "node/store/tombstones/skipping_iter.h"

struct cached_iter {
    struct slice key; /* empty at a bound or before a seek */

    enum {
        CACHED_ITER_NEW,
        CACHED_ITER_REPLAYING,
        CACHED_ITER_RECORDING,
        CACHED_ITER_UNCACHED,
    } state;
    const struct store_view *view;
    struct store_iter_options options;
    bool back;
    struct skipping_iter below; /* zero until it is needed */
    struct buf name, entry;     /* key and value in the row cache */
    bool changed;               /* `entry` differs from the cache's */
    struct reader unread;       /* in `entry`, while replaying */
    struct slice value;         /* likewise */
};

void cached_iter_open(struct cached_iter *it, const struct store_view *v,
                      const struct store_iter_options *o);
void cached_iter_close(struct cached_iter *it);

void cached_iter_seek(struct cached_iter *it, struct slice key, bool back);
void cached_iter_step(struct cached_iter *it, bool deleted);

static inline struct slice cached_iter_value(const struct cached_iter *it)
{
    return it->state == CACHED_ITER_REPLAYING
               ? it->value
               : checked_iter_value(&it->below.files);
}

static inline enum status cached_iter_status(const struct cached_iter *it)
{
    return it->below.files.status;
}

#endif
