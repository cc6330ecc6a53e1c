/* page_cache.h - caches the pages of large collections (layout.h).
 *
 * A call reads a few 1 KiB pages and changes a few bytes. So pages are shared
 * blobs that are never copied, and a write replaces the blob. A page is CLEAN
 * if a memtable or file also has it. Otherwise it is DIRTY, and stays until
 * page_cache_drain(). However often a page changes, it enters the memtable only
 * once per view or flush.
 *
 * Like the row cache, this cache is never stale. Clean pages share the row
 * cache's budget, and those not read recently are evicted first. Unflushed
 * pages may use up to half of that budget too; the store must bound the rest.
 *
 * All keys except range bounds must satisfy layout_is_page_key().
 *
 * Pure. Functions that change the cache need the store's lock. All except
 * page_cache_drain() and page_cache_share() run on the store's own thread. */
#ifndef NODE_STORE_MEMORY_PAGE_CACHE_H
#define NODE_STORE_MEMORY_PAGE_CACHE_H

#include "node/store/layout.h"
#include "node/store/memory/row_cache.h"
#include "proto/base/blob.h"

enum {
    PAGE_CACHE_BYTES_MAX = 8 * 1024, /* larger pages are not cached */
    PAGE_CACHE_EXPECT_MAX = 32,
};

struct page_cache;

/* Returns an empty cache, which uses almost no memory. */
struct page_cache *page_cache_new(struct row_budget *budget, uint64_t seed);
void page_cache_free(struct page_cache *c);

/* Returns the page, borrowed until the cache changes, or NULL on a miss. */
struct blob *page_cache_get(struct page_cache *c, struct slice key);

/* Returns a number that grows with each write or removal. */
uint64_t page_cache_version(const struct page_cache *c);
/* Gives a reference to the page as it was at that `version`, or returns NULL.
 * It also misses once one of 64 neighbors has been written. Any thread. It
 * takes no lock, so neither the caller nor the store's thread waits. */
struct blob *page_cache_share(struct page_cache *c, struct slice key,
                              uint64_t version);
/* Returns true if writes must pause, because a thread that was preempted in
 * page_cache_share() keeps thousands of replaced pages from being freed. */
bool page_cache_is_blocked(struct page_cache *c);

/* Prefetches into the CPU cache (memory.h) what writing these pages will touch.
 * `n` is at most PAGE_CACHE_EXPECT_MAX. */
void page_cache_expect(const struct page_cache *c, const struct slice *keys,
                       unsigned n);
/* Prefetches any number of pages for reading. Sets seen[i] to each page,
 * borrowed until the cache changes, or to an empty slice. Does not mark them as
 * read. */
void page_cache_peek(const struct page_cache *c, const struct slice *keys,
                     unsigned n, struct slice *seen);

/* Caches a clean copy of a page that is not cached yet. Returns the copy,
 * borrowed, or NULL if there is no room. */
struct blob *page_cache_keep(struct page_cache *c, struct slice key,
                             struct slice value);

/* Stores `page`, of at most PAGE_CACHE_BYTES_MAX, as dirty. Adds a
 * reference. */
void page_cache_write(struct page_cache *c, struct slice key,
                      struct blob *page);

/* Remove one page, or all pages in [begin, end), even if dirty. Removing a
 * range is fast, because its memory is freed later. */
void page_cache_remove(struct page_cache *c, struct slice key);
void page_cache_remove_range(struct page_cache *c, struct slice begin,
                             struct slice end);

/* Calls `visit` for each dirty page, which it borrows, and marks them clean. */
typedef void page_cache_visit(void *arg, struct slice key, struct blob *page);
void page_cache_drain(struct page_cache *c, page_cache_visit *visit, void *arg);

bool page_cache_is_dirty(const struct page_cache *c, struct slice key);
uint64_t page_cache_dirty_bytes(const struct page_cache *c);
/* Reports that the memtables have released `bytes` of the pages that they got
 * from page_cache_drain(). */
void page_cache_flushed(struct page_cache *c, uint64_t bytes);
/* Returns how many bytes of unflushed pages count against the cache's budget
 * instead of the memtables': at most three quarters of them. */
uint64_t page_cache_covered_bytes(const struct page_cache *c);

/* Frees some of the memory that belongs to removed pages, exceeds the budget,
 * or is needed by other caches. Works for about a millisecond, plus some time
 * per page written since the last call. Cheap if there is nothing to free. */
void page_cache_tidy(struct page_cache *c);

#endif
