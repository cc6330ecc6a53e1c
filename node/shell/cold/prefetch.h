/* prefetch.h - reads a batch of records into the block cache, concurrently.
 *
 * It keeps no result and reports no error: whoever needs the records reads them
 * afterwards, in order. Of a large string, it reads only the head.
 *
 * A page can hold a 16 MiB element, and its size is unknown until it is read.
 * So each page that is being read counts against BUDGET_LARGE_READS as if it
 * were the largest of those seen or expected recently. */
#ifndef NODE_SHELL_COLD_PREFETCH_H
#define NODE_SHELL_COLD_PREFETCH_H

#include "node/shell/cold/read_pool.h"
#include "node/store/store.h"

enum { PREFETCH_LARGE_BYTES = 128 << 10 };

/* Zero-initialised is empty. One thread uses it at a time. */
struct prefetch {
    unsigned count;
    /* Private. */
    struct read_task task;
    struct store *store;
    struct buf keys, items;
    bool has_pages;
    void (*done)(void *arg);
    void *arg;
};

/* Copies the key. `want` is as for store_get_some(). */
void prefetch_add(struct prefetch *p, struct slice key, size_t want);
/* Makes it empty. */
void prefetch_release(struct prefetch *p);

/* Read a batch that is not empty, release it, and call `done` on any thread. */
void prefetch_start(struct prefetch *p, struct store *store,
                    void (*done)(void *arg), void *arg);
/* Read a batch and release it. WAITS for the disk. */
void prefetch_wait(struct prefetch *p, struct store *store);

/* A record was read. Is it a large page, or the record of a collection whose
 * pages are large on average? Such sizes are then expected. Any thread. */
bool prefetch_observe(struct slice key, struct slice record);

#endif
