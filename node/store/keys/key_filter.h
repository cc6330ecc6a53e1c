/* key_filter.h - a Bloom filter of the keys and deadline rows in a store's
 * files. Private to node/store; see docs/internals/storage.md.
 *
 * The files of an open store gain keys only through flushes, which add them to
 * the filter. All earlier keys come from a background scan. The filter is
 * created and freed only between flushes, so the two together miss no key.
 *
 * It describes the present files. A view must not use it, because the scan
 * omits deleted keys that the view may still see. */
#ifndef NODE_STORE_KEYS_KEY_FILTER_H
#define NODE_STORE_KEYS_KEY_FILTER_H

#include <pthread.h>
#include <stdatomic.h>

#include "proto/base/bytes.h"

struct store;

/* Zeroed, there is no filter. The owner replaces it under the store's lock. */
struct key_filter {
    _Atomic uint64_t *words; /* all bits of a key are in one word */
    uint64_t bytes;
    uint64_t flushed;     /* puts and deletes flushed since its creation */
    atomic_bool complete; /* it may be used */
    uint64_t misses;      /* owner only: see key_filter_missed() */
    pthread_t thread;     /* of the scan */
    bool joinable;
};

/* Builds the filter at once if the store is tiny and has no keys, like that of
 * a new replica. MAY WAIT. */
void key_filter_open(struct store *s);
/* Frees the filter. WAITS for its scan, which stops at `s->closing`. */
void key_filter_release(struct store *s);

/* Returns true if `key` is certainly neither in the files nor in the table
 * that is being flushed. Call it under the store's lock. */
bool key_filter_excludes(struct store *s, struct slice key);

/* Returns true if `key` is certainly not in the files. For the thread of a
 * flush, or under the store's lock. */
bool key_filter_lacks(struct store *s, struct slice key);

/* Records that the running flush writes `key`, or its tombstone. */
void key_filter_flush(struct store *s, struct slice key, bool deleted);

/* Counts a lookup or a tombstone that a better filter might have saved. Owner
 * only. */
void key_filter_missed(struct store *s, struct slice key);

/* Drops a filter that no longer fits the store, and starts to build one once
 * the misses justify a scan. Owner only; never waits. */
void key_filter_maintain(struct store *s);

#endif
