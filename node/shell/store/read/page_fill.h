/* page_fill.h - brings the pages that a long read missed into the page cache.
 *
 * Only a store's event loop may add pages. So a worker lists the keys that it
 * missed, and the loop later reads them again, a few per iteration and only
 * from memory. It gets their current contents, whatever was written meanwhile.
 *
 * A read lists only pages among its first bytes, up to an eighth of the cache.
 * However large it is and however often it runs, it evicts no more than that.
 *
 * A zeroed struct is an empty list. One thread uses it at a time. */
#ifndef NODE_SHELL_STORE_READ_PAGE_FILL_H
#define NODE_SHELL_STORE_READ_PAGE_FILL_H

#include "node/store/store_view.h"

struct loop;

struct page_fill {
    struct buf missed; /* each: u32 group | key */
    uint64_t bytes;    /* of the pages read, cached or not */
};

/* Records that `value` was read from `view`. Ignores keys other than pages. */
void page_fill_note(struct page_fill *f, const struct store_view *view,
                    struct slice key, const struct store_value *value);
void page_fill_release(struct page_fill *f);

/* Moves a finished read's list to its loop's `queue`. Drops the list if it is
 * short or the queue is full. */
void page_fill_enqueue(struct page_fill *queue, struct page_fill *f);
/* Caches the next few pages of the queue. Never waits for the disk. */
void page_fill_step(struct page_fill *queue, const struct loop *l);

#endif
