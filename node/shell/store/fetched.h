/* fetched.h - what a step of entries has to know of the store, read for FETCH.
 *
 * A pinned record holds its whole block, however little of it was wanted, or
 * however small it is beside its neighbours. So only what is large and wanted
 * whole stays pinned; of all others the wanted bytes are copied. What is held
 * is what FETCH counts (event.h), and one record more while it is read.
 *
 * Used by one thread at a time. */
#ifndef NODE_SHELL_STORE_FETCHED_H
#define NODE_SHELL_STORE_FETCHED_H

#include "node/core/event.h"
#include "node/shell/store/read/inline_reads.h"
#include "node/store/store.h"

enum { FETCHED_PIN_MIN = 16 * 1024 }; /* a block ends behind such a record */

enum { FETCHED_BATCH_KEYS = 256 };

struct prefetch;

struct fetched_records {
    const struct slice *keys;    /* these two: the effect's */
    const uint32_t *want;
    unsigned n;
    size_t bytes_max;
    bool some;
    bool prefetches;             /* each batch before it is read; WAITS */
    struct fetched *records;     /* the answers */
    struct store_value *values;  /* those that are pinned */
    struct buf copies;
    size_t *copied;              /* where in it the others begin */
};

struct fetched_records fetched_of(const struct effect *e);
void fetched_free(struct fetched_records *f);
/* Of the FETCHED_BATCH_KEYS keys from `first` on, add those to `batch` that
 * only the store's files can have. `view` is as below. */
void fetched_batch(const struct fetched_records *f, unsigned first,
                   struct store *store, const struct store_view *view,
                   struct prefetch *batch);
/* Read all of them: a worker in `view`, or (NULL) the loop that has `near`. As
 * store_get(); anything but OK: nothing is held, and it may be tried again. */
enum status fetched_read(struct fetched_records *f, struct store *store,
                         const struct store_view *view,
                         struct inline_reads *near);

#endif
