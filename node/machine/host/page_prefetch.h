/* page_prefetch.h - prefetches the records and pages of upcoming calls into the
 * processor's cache.
 *
 * A call on a large collection waits for memory at each page on its path, and
 * only that page names the next one. The prefetcher follows the paths of
 * several calls side by side, one level at a time, so that their waits overlap
 * (memory.h).
 *
 * It is only a hint: it changes nothing, and no call depends on it. It sees the
 * store's caches but not the changes of earlier calls, and it abandons a path
 * where anything is missing or damaged. Pure, except for the peek. */
#ifndef NODE_MACHINE_HOST_PAGE_PREFETCH_H
#define NODE_MACHINE_HOST_PAGE_PREFETCH_H

#include "node/machine/fetched.h"
#include "proto/op/operation.h"

enum {
    PAGE_PREFETCH_CALLS = 8,         /* calls per batch */
    /* At most this many bytes of a call's key, and as many of its arguments,
     * are examined. */
    PAGE_PREFETCH_BYTES = 256,
    PAGE_PREFETCH_PAGES_LEAST = 512, /* smaller trees stay in the CPU cache */
};

/* Zero-initialised is ready. */
struct page_prefetch {
    struct buf noted;
    size_t read;    /* bytes of `noted` already consumed */
    unsigned ahead; /* calls that were prefetched and have not begun */
};

void page_prefetch_release(struct page_prefetch *s);
/* Forget all calls. */
void page_prefetch_clear(struct page_prefetch *s);

/* Queues a copy of an upcoming Redis command or EXEC for prefetching. */
void page_prefetch_note(struct page_prefetch *s, uint32_t keyspace,
                        const struct operation *o);
/* Call when the next queued call starts. Of `peek`, only `expect` is used. Each
 * queued call that never starts leaves prefetching one more call behind, until
 * page_prefetch_clear(). */
void page_prefetch_next(struct page_prefetch *s, const struct peek *peek);

#endif
