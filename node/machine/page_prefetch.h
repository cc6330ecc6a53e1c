/* page_prefetch.h - having the records and pages of the next calls fetched from
 * memory.
 *
 * A call on a large collection waits for memory at each page of its way, and
 * only that page names the next one. The scout goes the ways of several calls
 * side by side, a level at a time, so that they wait together (memory.h).
 *
 * It is a hint: it changes nothing, and no call depends on it. It sees what the
 * store's caches have, not what the calls before have made of that, and gives a
 * way up where anything is missing or damaged. Pure, but for the peek. */
#ifndef NODE_MACHINE_PAGE_PREFETCH_H
#define NODE_MACHINE_PAGE_PREFETCH_H

#include "node/machine/fetched.h"
#include "proto/op/operation.h"

enum {
    PAGE_PREFETCH_CALLS = 8,         /* at a time */
    PAGE_PREFETCH_BYTES = 256,       /* of a key, and of words; more is not
                                        looked at */
    PAGE_PREFETCH_PAGES_LEAST = 512, /* fewer stay in the processor's cache */
};

/* Zero-initialised is ready. */
struct page_prefetch {
    struct buf noted;
    size_t read;    /* of that */
    unsigned ahead; /* calls that were scouted for and have not begun */
};

void page_prefetch_release(struct page_prefetch *s);
/* Forget all calls. */
void page_prefetch_clear(struct page_prefetch *s);

/* This CALL, LOOK or EXEC comes behind those noted so far. Copies. */
void page_prefetch_note(struct page_prefetch *s, uint32_t keyspace,
                        const struct operation *o);
/* The next of them begins, if there is one. Uses only `expect` of the peek.
 * For each that never begins it lags by one call, until it is cleared. */
void page_prefetch_next(struct page_prefetch *s, const struct peek *peek);

#endif
