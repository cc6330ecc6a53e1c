/* store_view.c - see store_view.h. */
#include "node/store/store_view.h"

#include <assert.h>
#include <stdlib.h>

#include "node/store/rocks/key_gaps.h"
#include "node/store/store_private.h"
#include "node/store/tombstones/dead_runs.h"

struct store_base *store_base_new(struct store *s)
{
    struct store_base *b = xcalloc(1, sizeof *b);

    atomic_init(&b->refs, 1);
    b->store = s;
    b->number = s->base ? s->base->number + 1 : 0;
    b->snapshot = rocksdb_create_snapshot(s->db);
    b->gaps = key_gaps_new();
    b->dead_runs = dead_runs_new();
    b->read_any = rocksdb_readoptions_create();
    rocksdb_readoptions_set_snapshot(b->read_any, b->snapshot);
    b->read_cache = rocksdb_readoptions_create();
    rocksdb_readoptions_set_snapshot(b->read_cache, b->snapshot);
    store_set_cache_only(b->read_cache);
    return b;
}

struct store_base *store_base_ref(struct store_base *b)
{
    atomic_fetch_add(&b->refs, 1);
    return b;
}

void store_base_unref(struct store_base *b)
{
    if (!b || atomic_fetch_sub(&b->refs, 1) > 1)
        return;
    rocksdb_readoptions_destroy(b->read_any);
    rocksdb_readoptions_destroy(b->read_cache);
    rocksdb_release_snapshot(b->store->db, b->snapshot);
    key_gaps_free(b->gaps);
    dead_runs_free(b->dead_runs);
    free(b);
}

/* Under the lock. `whole`: with the pages that only their cache has. */
static struct store_view *view_new(struct store *s, bool whole)
{
    struct store_view *v = xcalloc(1, sizeof *v);

    atomic_init(&v->refs, 1);
    v->store = store_ref(s);
    if (atomic_load(&s->active_bytes))
        v->active =
            table_view_take(whole ? store_table_whole(s) : store_table(s));
    if (s->immutable)
        v->immutable = table_view_ref(s->immutable_view);
    v->number = ++s->views_taken;
    v->written_bytes = s->written_bytes;
    v->page_version = page_cache_version(s->pages);
    v->base = store_base_ref(s->base);
    atomic_fetch_add(&s->views, 1);
    return v;
}

struct store_view *store_view_take(struct store *s)
{
    struct store_view *v;

    pthread_mutex_lock(&s->lock);
    if (!s->view_now) /* store_apply and store_close forget it */
        s->view_now = view_new(s, true);
    v = store_view_ref(s->view_now);
    pthread_mutex_unlock(&s->lock);
    return v;
}

struct store_view *store_view_take_for(struct store *s,
                                       const struct slice *keys, size_t n)
{
    struct store_view *v = NULL;
    bool whole;

    pthread_mutex_lock(&s->lock);
    whole = !page_cache_dirty_bytes(s->pages);
    for (size_t i = 0; i < n && !whole; i++)
        whole = layout_is_page_key(keys[i]) &&
                page_cache_is_dirty(s->pages, keys[i]);
    if (!whole)
        v = view_new(s, false);
    pthread_mutex_unlock(&s->lock);
    return v ? v : store_view_take(s);
}

struct store_view *store_view_ref(struct store_view *v)
{
    unsigned before = atomic_fetch_add(&v->refs, 1);

    assert(before > 0);
    (void)before;
    return v;
}

void store_view_unref(struct store_view *v)
{
    unsigned before;

    if (!v)
        return;
    before = atomic_fetch_sub(&v->refs, 1);
    assert(before > 0);
    if (before > 1)
        return;
    table_view_unref(v->active);
    table_view_unref(v->immutable);
    store_base_unref(v->base);
    atomic_fetch_sub(&v->store->views, 1);
    store_unref(v->store);
    free(v);
}

struct store *store_view_store(const struct store_view *v)
{
    return v->store;
}

struct blob *store_view_page(const struct store_view *v, struct slice key)
{
    return layout_is_page_key(key)
               ? page_cache_share(v->store->pages, key, v->page_version)
               : NULL;
}

uint64_t store_view_cache_bytes(const struct store_view *v)
{
    return v->store->env->rows.bytes_max;
}

bool store_view_is_outdated(const struct store_view *v)
{
    bool outdated;

    pthread_mutex_lock(&v->store->lock);
    outdated = v->base != v->store->base;
    pthread_mutex_unlock(&v->store->lock);
    return outdated;
}

uint64_t store_views_pinned_bytes(const struct store_env *e)
{
    return atomic_load(&e->pinned_bytes);
}

bool store_close_last(struct store **s, bool *closed)
{
    if (*s && !*closed) {
        store_close(store_ref(*s));
        *closed = true;
    }
    if (*s && atomic_load(&(*s)->refs) > 1)
        return false;
    store_unref(*s);
    *s = NULL;
    return true;
}
