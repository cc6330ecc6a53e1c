/* page_cache.h - the pages of large collections (layout.h) that are in memory.
 *
 * A call reads a few pages of a kilobyte and changes a few bytes of them. So
 * here a page is shared and never copied: a blob, which gives way to the next
 * one when the page is written. It is CLEAN if tables or files have it too, and
 * DIRTY if it is only here: then it stays until page_cache_drain(). However
 * often a page changes, a table hears of it once for each view or flush.
 *
 * Exact as the row cache is, with which clean pages share a budget: those that
 * were not read lately go first. Unflushed pages may use up to half of that
 * budget, too. The rest of them is the store's to bound.
 *
 * Keys are those of pages (layout_is_page_key), but for the ends of ranges.
 *
 * Pure. All is called under the store's lock, but for page_cache_get() and
 * page_cache_glimpse(); and by its owner, but for page_cache_drain(). */
#ifndef NODE_STORE_MEMORY_PAGE_CACHE_H
#define NODE_STORE_MEMORY_PAGE_CACHE_H

#include "node/store/layout.h"
#include "node/store/memory/row_cache.h"
#include "proto/base/blob.h"

enum {
    PAGE_CACHE_BYTES_MAX = 8 * 1024, /* of a page that is kept */
    PAGE_CACHE_EXPECT_MAX = 32,
};

struct page_cache;

/* An empty one, which takes no memory to speak of. */
struct page_cache *page_cache_new(struct row_budget *budget, uint64_t seed);
void page_cache_free(struct page_cache *c);

/* Borrowed until the next change; NULL: look elsewhere. */
struct blob *page_cache_get(struct page_cache *c, struct slice key);

/* These will be written soon: have the processor fetch what that needs, for all
 * at once (memory.h). At most PAGE_CACHE_EXPECT_MAX. */
void page_cache_expect(const struct page_cache *c, const struct slice *keys,
                       unsigned n);
/* The same of any number that will be read. `seen` gets each, or nothing;
 * borrowed until the next change. Counts as no read. */
void page_cache_glimpse(const struct page_cache *c, const struct slice *keys,
                        unsigned n, struct slice *seen);

/* The page, which is not here, was read elsewhere: keep a copy if there is
 * room. Gives it, borrowed, or NULL. */
struct blob *page_cache_keep(struct page_cache *c, struct slice key,
                             struct slice value);

/* The page is this from now on, and dirty; it is not too large. Takes a
 * reference. */
void page_cache_write(struct page_cache *c, struct slice key,
                      struct blob *page);

/* It is changed otherwise, as are all in [begin, end): forget it, dirty or not.
 * A range takes little time however many it has; their memory goes later. */
void page_cache_remove(struct page_cache *c, struct slice key);
void page_cache_remove_range(struct page_cache *c, struct slice begin,
                             struct slice end);

/* Visit each dirty page, borrowed; it is clean afterwards. */
typedef void page_cache_visit(void *arg, struct slice key, struct blob *page);
void page_cache_drain(struct page_cache *c, page_cache_visit *visit, void *arg);

bool page_cache_is_dirty(const struct page_cache *c, struct slice key);
uint64_t page_cache_dirty_bytes(const struct page_cache *c);
/* Tables no longer share so many bytes of the pages that were drained. */
void page_cache_flushed(struct page_cache *c, uint64_t bytes);
/* The bytes of unflushed pages, dirty or drained, that the cache's budget pays
 * for: at most three quarters of them. */
uint64_t page_cache_covered_bytes(const struct page_cache *c);

/* Give back some of what was removed, or is beyond the budget, or is needed by
 * other caches: a millisecond's work, and more for each page that was written
 * since the last time. Cheap if there is none. */
void page_cache_tidy(struct page_cache *c);

#endif
