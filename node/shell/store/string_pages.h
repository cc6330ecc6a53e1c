/* string_pages.h - reads the pages of a paged string from a store.
 *
 * A worker reads the record and its pages from one view, and the event loop
 * reads them between two applies. So a value never mixes two versions. */
#ifndef NODE_SHELL_STORE_STRING_PAGES_H
#define NODE_SHELL_STORE_STRING_PAGES_H

#include "node/machine/flat_record.h"
#include "node/shell/store/inline_reads.h"
#include "node/store/store.h"

struct string_pages {
    struct store *store;
    const struct store_view *view; /* on a worker */
    struct inline_reads *near;     /* on the event loop */
    uint32_t keyspace;
    bool incomplete;
    struct inline_reads timer; /* of a worker's reads */
    uint64_t tree;             /* whose pages were prefetched, */
    uint32_t prefetched;       /* ... up to before this one */
    struct store_value page; /* the last one read; the owner releases it */
};

/* Its `arg` is a struct string_pages. */
paged_string_source string_pages_read;

/* Replace `value`, a whole paged record, by its flat form, or release it on an
 * error. Releases `p->page`.
 *
 * STATUS_INCOMPLETE  on the event loop: a worker has to do it
 * STATUS_CORRUPT, or an error of the store */
MUST_CHECK enum status string_pages_flatten(struct string_pages *p,
                                            struct store_value *value);

#endif
