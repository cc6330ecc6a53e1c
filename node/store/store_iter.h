/* store_iter.h - walking a view in key order, forward or backward.
 *
 *     struct store_iter *it = store_iter_new(view, &options);
 *     for (store_iter_first(it); store_iter_valid(it); store_iter_next(it))
 *         ... store_iter_key(it), store_iter_value(it) ...
 *     status = store_iter_status(it);
 *     store_iter_free(it);
 *
 * An iterator becomes invalid at its bounds AND on errors: look at the status
 * behind the last loop. After an error it stays so, wherever it seeks. Used by
 * the thread that makes it. Holds a reference to its view. */
#ifndef NODE_STORE_STORE_ITER_H
#define NODE_STORE_STORE_ITER_H

#include "node/store/store_view.h"

struct store_iter;

/* A STORE_CACHE_ONLY iterator never waits. It ends with INCOMPLETE where it
 * would need the disk, or after this many tombstones in memory or in the files.
 *
 * Use it only where no range was ever deleted, or where the caller can
 * recognize deleted records. It ignores the files' range tombstones, because
 * RocksDB can otherwise drop a cache miss and omit keys (checked_iter.h). */
enum { STORE_ITER_TOMBSTONES_MAX = 256 };

struct store_iter_options {
    struct slice lower;   /* inclusive; empty: from the first key */
    struct slice upper;   /* exclusive; empty: to the last key */
    enum store_tier tier; /* STORE_ANY, or see above */
    size_t want;          /* so many first bytes of a value are enough; 0: all.
                           * Large values are not read then: store_get_some */
    bool keep_cache;      /* do not put what is read into the block cache:
                           * for scans of everything */
    bool cache_range;     /* the scan may be repeated (cached_iter.h); only
                           * for the owner of an open store */
};

/* A new iterator, not positioned (invalid). Copies the bounds. MAY WAIT. Give
 * it back with store_iter_free (NULL is legal). */
struct store_iter *store_iter_new(struct store_view *v,
                                  const struct store_iter_options *options);
void store_iter_free(struct store_iter *it);

/* Position at the first key, the last key, the first key >= `key`, the last
 * key <= `key`; all within the bounds. With STORE_ANY they MAY WAIT, as may
 * next and prev. */
void store_iter_first(struct store_iter *it);
void store_iter_last(struct store_iter *it);
void store_iter_seek(struct store_iter *it, struct slice key);
void store_iter_seek_back(struct store_iter *it, struct slice key);

bool store_iter_valid(const struct store_iter *it);

/* Asserts that it is valid. */
void store_iter_next(struct store_iter *it);
void store_iter_prev(struct store_iter *it);

/* Key and value here; asserts that it is valid. Borrowed until it moves. */
struct slice store_iter_key(const struct store_iter *it);
struct slice store_iter_value(const struct store_iter *it);
/* Of the whole value, of which options.want may leave the beginning. */
size_t store_iter_size(const struct store_iter *it);

/* OK (a bound was reached), INCOMPLETE, STALLED, CORRUPT or IO_ERROR. */
enum status store_iter_status(const struct store_iter *it);

#endif
