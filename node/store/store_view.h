/* store_view.h - a frozen state of a store, for readers on other threads.
 *
 * A view is what the store held between two store_apply calls. It stays so,
 * whatever is applied, deleted, flushed or compacted meanwhile, until its last
 * reference is given back. It holds a reference to its store.
 *
 * Thread rules: taken by the store's owner; referenced, read (store_get with
 * it, iterators on it) and given back on any thread, also several at a time.
 *
 * Held views pin old versions on disk, and flushed tables in memory. The
 * store's budgets do not count those tables: whoever keeps views must consult
 * store_views_pinned_bytes(). */
#ifndef NODE_STORE_STORE_VIEW_H
#define NODE_STORE_STORE_VIEW_H

#include "node/store/store.h"

/* The view of the state as of the last store_apply; gives a reference. Owner
 * only. Cheap when nothing was applied since the last call (the same view is
 * given again); otherwise about a microsecond. */
struct store_view *store_view_take(struct store *s);
/* A view that is good for reading ONLY these keys. A whole view keeps a version
 * of every dirty page until the next flush, and so brings that flush closer. */
struct store_view *store_view_take_for(struct store *s,
                                       const struct slice *keys, size_t n);

/* One more reference; gives `v` back. */
struct store_view *store_view_ref(struct store_view *v);

/* Give a reference back. NULL is legal. Does not wait, except that the last
 * reference to a closed store closes it (see store.h). */
void store_view_unref(struct store_view *v);

/* The store it is a view of; borrowed. */
struct store *store_view_store(const struct store_view *v);

/* Gives a reference to the view's page if the page cache has it, else NULL.
 * Quicker than store_get(), which also tries this first. */
struct blob *store_view_page(const struct store_view *v, struct slice key);
/* Returns the capacity of the node's row and page caches. */
uint64_t store_view_cache_bytes(const struct store_view *v);

/* Returns true if the store has flushed since the view was taken. */
bool store_view_is_outdated(const struct store_view *v);
/* Returns the size of the flushed tables that readers keep in memory. */
uint64_t store_views_pinned_bytes(const struct store_env *e);

/* Close `*s` (NULL is legal) for who needs its directory afterwards. False:
 * somebody still reads it; call again later, with the same `*closed`, which is
 * false at first. True: it is gone, and `*s` NULL. WAITS for the disk. */
MUST_CHECK bool store_close_last(struct store **s, bool *closed);

#endif
