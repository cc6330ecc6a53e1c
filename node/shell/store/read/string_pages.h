/* string_pages.h - reads the pages of a paged string from a store.
 *
 * A worker reads the record and its pages from one view, and the event loop
 * reads them between two applies. So a value never mixes two versions. */
#ifndef NODE_SHELL_STORE_READ_STRING_PAGES_H
#define NODE_SHELL_STORE_READ_STRING_PAGES_H

#include "node/machine/flat_record.h"
#include "node/shell/store/read/inline_reads.h"
#include "node/store/store.h"

struct string_pages {
    struct store *store;
    const struct store_view *view; /* set when reading on a worker */
    struct inline_reads *near;     /* set when reading on the event loop */
    uint32_t keyspace;
    bool incomplete;
    struct inline_reads timer; /* detects when a worker's reads block */
    uint64_t tree;             /* the tree whose pages were prefetched */
    uint32_t prefetched;       /* first page that was not prefetched */
    struct store_value page; /* the last page read; the caller releases it */
};

/* Reads one page. `arg` is a struct string_pages. */
paged_string_source string_pages_read;

/* Replaces `value`, the record of a string that is stored in pages, with one
 * that contains the whole string, or releases it on an error. Releases
 * `p->page`.
 *
 * On the event loop, returns STATUS_INCOMPLETE if a worker must do the read.
 * May also return STATUS_CORRUPT or an error of the store. */
enum status string_pages_flatten(struct string_pages *p,
                                 struct store_value *value);

#endif
