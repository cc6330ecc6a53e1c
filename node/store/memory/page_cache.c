/* page_cache.c - see page_cache.h.
 *
 * A tree's pages are numbered from 0 without large gaps, so the hash table
 * holds RUNS of 64 consecutive pages. A million elements need about a thousand
 * runs, few enough to stay in the CPU cache.
 *
 * Other threads search the table without a lock, in page_cache_share(). The
 * owner unlinks memory, and frees it only once it has seen `searching` at zero.
 * A search that overlaps a change may miss, which is harmless. */
#include "node/store/memory/page_cache.h"

#include <assert.h>
#include <stdlib.h>

enum {
    RUN_PAGES = 64,
    BUCKETS_LEAST = 16,
    PAGE_EXTRA_BYTES = 64, /* blob header and allocator rounding */
    /* Base work per page_cache_tidy(), in list entries or buckets. */
    TIDY_RUNS = 64,
    SWEPT_FOR_WRITE = 32,  /* buckets to sweep per write; 7/8 may be empty */
    PREFETCH_BYTES = 1024, /* the size of a leaf page */
    UNLINKED_MAX = 8192,   /* see page_cache_is_blocked() */
};

struct run {
    uint64_t tree;
    uint32_t keyspace, first;
    struct run *_Atomic next; /* in its bucket */
    _Atomic uint64_t version; /* the cache's, when a page was last added */
    /* A bit for each page. A race may lose an update of `read`. */
    _Atomic uint64_t read;
    uint64_t dirty, present;
    uint32_t clean_bytes, dirty_bytes;
    /* Links of the dirty list; prev_dirty is NULL if not on it. The dead list
     * uses next_dirty too. */
    struct run *next_dirty, **prev_dirty;
    struct blob *_Atomic pages[RUN_PAGES];
};

/* A page or an allocation that a search may still be looking at. */
struct unlinked {
    struct blob *page;
    void *memory;
};

struct page_cache {
    struct row_budget *budget;
    uint64_t seed;
    struct run *_Atomic *_Atomic buckets;
    atomic_size_t n_buckets; /* grows after `buckets` */
    size_t n_runs;
    uint64_t version;      /* counts the changes of pages, cached or not */
    size_t hand;           /* the bucket that is swept next */
    struct run *dirty;
    struct run *dead;      /* removed, and not freed yet */
    /* Size of the clean pages, plus metadata and removed pages not yet
     * freed. */
    uint64_t clean_bytes;
    uint64_t dirty_bytes;
    uint64_t drained_bytes; /* lower bound on bytes shared with memtables */
    size_t written;        /* pages written since page_cache_tidy() */
    uint64_t credit;       /* bytes reserved from the budget */
    atomic_uint searching; /* threads inside page_cache_share() */
    struct buf unlinked;   /* an array of struct unlinked */
};

struct name {
    uint64_t tree;
    uint32_t keyspace, number;
};

static struct name name_of(struct slice key)
{
    assert(layout_is_page_key(key));
    return (struct name){get_be64(key.data + 5), get_be32(key.data + 1),
                         get_be32(key.data + 13)};
}

static struct slice key_of(const struct run *r, unsigned i, uint8_t *at)
{
    return layout_page_key(at, r->keyspace, r->tree, r->first + i);
}

static uint64_t bit(unsigned i)
{
    return UINT64_C(1) << i;
}

static uint32_t weight(const struct blob *page)
{
    return page->size + PAGE_EXTRA_BYTES;
}

/* ---- freeing beside searches ---- */

static void release(struct unlinked u)
{
    blob_unref(u.page);
    if (u.memory) /* free(NULL) takes jemalloc's slow path */
        free(u.memory);
}

static void release_when_unseen(struct page_cache *c, struct unlinked u)
{
    if (atomic_load(&c->searching))
        buf_append(&c->unlinked, &u, sizeof u);
    else
        release(u);
}

static void release_unlinked(struct page_cache *c)
{
    const struct unlinked *v = (const void *)c->unlinked.data;

    if (!v || atomic_load(&c->searching))
        return;
    for (size_t i = 0; i < c->unlinked.size / sizeof *v; i++)
        release(v[i]);
    buf_release(&c->unlinked);
}

/* ---- runs ---- */

static inline struct run *_Atomic *bucket_of(const struct page_cache *c,
                                             struct name n)
{
    uint64_t hash = layout_page_hash(c->seed, n.keyspace, n.tree,
                                     n.number - n.number % RUN_PAGES);
    size_t i = hash & (c->n_buckets - 1); /* load this before `buckets` */

    return atomic_load(&c->buckets) + i; /* GCC's [] is no atomic load */
}

static inline bool holds(const struct run *r, struct name n)
{
    return r->first == n.number - n.number % RUN_PAGES && r->tree == n.tree &&
           r->keyspace == n.keyspace;
}

/* Returns the hash chain link to the run (64 consecutive pages) that holds page
 * `n`. The link is NULL if there is no such run. */
static inline struct run *_Atomic *place_of(const struct page_cache *c,
                                            struct name n)
{
    struct run *_Atomic *at = bucket_of(c, n);

    for (struct run *r; (r = *at) && !holds(r, n);)
        at = &r->next;
    return at;
}

/* Returns the run of page `n`, or NULL. Any thread. */
static inline struct run *find(const struct page_cache *c, struct name n)
{
    struct run *r = *bucket_of(c, n);

    while (r && !holds(r, n))
        r = r->next;
    return r;
}

static void set_read(struct run *r, uint64_t which)
{
    atomic_store_explicit(&r->read, which, memory_order_relaxed);
}

/* Fills an empty place. A search that sees the page sees the version too. */
static void set_page(struct page_cache *c, struct run *r, unsigned i,
                     struct blob *page)
{
    atomic_store_explicit(&r->version, c->version, memory_order_relaxed);
    atomic_store_explicit(&r->pages[i], page, memory_order_release);
    r->present |= bit(i);
}

static void grow(struct page_cache *c)
{
    struct run *_Atomic *old = c->buckets, *next;
    size_t n = c->n_buckets;

    c->buckets = xcalloc(4 * n, sizeof(struct run *));
    c->n_buckets = 4 * n;
    for (size_t i = 0; i < n; i++)
        for (struct run *r = old[i]; r; r = next) {
            next = r->next;
            r->next = NULL;
            *place_of(c, (struct name){r->tree, r->keyspace, r->first}) = r;
        }
    release_when_unseen(c, (struct unlinked){.memory = (void *)old});
}

static struct run *run_for(struct page_cache *c, struct name n)
{
    struct run *_Atomic *at = place_of(c, n), *r = *at;

    if (r)
        return r;
    r = xcalloc(1, sizeof *r);
    r->tree = n.tree;
    r->keyspace = n.keyspace;
    r->first = n.number - n.number % RUN_PAGES;
    *at = r;
    c->clean_bytes += sizeof *r;
    if (++c->n_runs * 2 > c->n_buckets)
        grow(c);
    return r;
}

/* Marks all pages of the run as clean. */
static void mark_clean(struct page_cache *c, struct run *r)
{
    if (!r->prev_dirty)
        return;
    *r->prev_dirty = r->next_dirty;
    if (r->next_dirty)
        r->next_dirty->prev_dirty = r->prev_dirty;
    r->prev_dirty = NULL;
    c->dirty_bytes -= r->dirty_bytes;
    c->clean_bytes += r->dirty_bytes;
    r->clean_bytes += r->dirty_bytes;
    r->dirty = r->dirty_bytes = 0;
}

/* Unlinks the pages at `at` from the hash table; free_dead() frees them
 * later. */
static void retire_run(struct page_cache *c, struct run *_Atomic *at)
{
    struct run *r = *at;

    mark_clean(c, r);
    *at = r->next;
    r->next_dirty = c->dead;
    c->dead = r;
    c->n_runs--;
}

static void drop(struct page_cache *c, struct run *r, uint64_t which)
{
    for (which &= r->present; which; which &= which - 1) {
        unsigned i = (unsigned)__builtin_ctzll(which);
        struct blob *page = atomic_exchange(&r->pages[i], NULL);
        uint32_t bytes = weight(page);
        if (r->dirty & bit(i)) {
            r->dirty_bytes -= bytes;
            c->dirty_bytes -= bytes;
        } else {
            r->clean_bytes -= bytes;
            c->clean_bytes -= bytes;
            /* A memtable may have shared this page, so reduce drained_bytes to
             * keep it a lower bound. */
            page_cache_flushed(c, bytes);
        }
        release_when_unseen(c, (struct unlinked){.page = page});
        r->present &= ~bit(i);
        r->dirty &= ~bit(i);
    }
}

static void free_dead(struct page_cache *c, size_t most)
{
    for (; c->dead && most; most--) {
        struct run *r = c->dead;
        c->dead = r->next_dirty;
        drop(c, r, r->present);
        c->clean_bytes -= sizeof *r;
        release_when_unseen(c, (struct unlinked){.memory = r});
    }
}

/* ---- the budget ---- */

/* Caps `bytes` of unflushed pages at two thirds of the caches' shared
 * budget. */
static uint64_t usable(const struct page_cache *c, uint64_t bytes)
{
    uint64_t most = c->budget->bytes_max / 3 * 2;

    return MIN_OF(bytes, most);
}

/* Returns how many of the unflushed `bytes` are paid for by `credit`, the bytes
 * reserved from the shared budget. A quarter is left for clean pages. */
static uint64_t covered(const struct page_cache *c, uint64_t bytes,
                        uint64_t credit)
{
    return usable(c, MIN_OF(bytes, credit)) / 4 * 3;
}

static uint64_t clean_room(const struct page_cache *c, uint64_t credit)
{
    return credit - covered(c, c->dirty_bytes, credit);
}

/* Returns true if the cache may reserve more memory for dirty pages. Beyond its
 * fair share it may use only idle memory, or it would take back what it has
 * just given up for another cache. */
static bool may_borrow(const struct page_cache *c)
{
    const struct row_budget *b = c->budget;

    return c->credit * atomic_load(&b->caches) < b->bytes_max ||
           atomic_load(&b->bytes) + 2 * (uint64_t)ROW_SEGMENT_BYTES <=
               b->bytes_max;
}

/* Adjusts the bytes reserved from the shared budget to cover the clean bytes
 * plus `more` and, if possible, the dirty bytes. Returns true if the clean
 * bytes plus `more` fit. */
static bool adjust_credit(struct page_cache *c, uint64_t more)
{
    uint64_t before = c->credit, need = c->clean_bytes + more;
    uint64_t all = need + usable(c, c->dirty_bytes);
    uint64_t enough = (all + ROW_SEGMENT_BYTES - 1) / ROW_SEGMENT_BYTES *
                      ROW_SEGMENT_BYTES;

    while ((c->credit < need || (c->credit < all && may_borrow(c))) &&
           row_budget_take(c->budget, ROW_SEGMENT_BYTES, c->credit))
        c->credit += ROW_SEGMENT_BYTES;
    if (c->credit > enough) {
        atomic_fetch_sub(&c->budget->bytes, c->credit - enough);
        c->credit = enough;
    }
    /* The budget is shared fairly among the caches that have reserved any. */
    if (!before != !c->credit)
        atomic_fetch_add(&c->budget->caches, c->credit ? 1U : -1U);
    return clean_room(c, c->credit) >= need;
}

/* CLOCK eviction: drops clean pages that were not read since the hand last
 * passed. Stops at `bytes` clean bytes, or after `most` buckets. */
static void sweep(struct page_cache *c, uint64_t bytes, size_t most)
{
    for (; most && c->clean_bytes > bytes; most--) {
        struct run *_Atomic *at = &c->buckets[c->hand++ & (c->n_buckets - 1)];
        while (*at) {
            struct run *r = *at;
            drop(c, r, ~(r->read | r->dirty));
            set_read(r, 0);
            if (r->present) {
                at = &r->next;
                continue;
            }
            retire_run(c, at);
            free_dead(c, 1);
        }
    }
}

/* Evicts in proportion to the pages written since the last call. Written pages
 * stay cached even if there is no room, so eviction has to outpace the
 * writes. */
void page_cache_tidy(struct page_cache *c)
{
    size_t written = c->written;

    release_unlinked(c);
    if (!c->clean_bytes && !c->credit)
        return;
    c->written = 0;
    free_dead(c, TIDY_RUNS + written);
    if (!adjust_credit(c, 0) && !c->dead) {
        sweep(c, clean_room(c, c->credit),
              MIN_OF(TIDY_RUNS + SWEPT_FOR_WRITE * written, 2 * c->n_buckets));
    } else if (row_budget_is_wanted(c->budget, c->credit)) {
        atomic_store(&c->budget->wanted, false);
        atomic_fetch_sub(&c->budget->bytes, ROW_SEGMENT_BYTES);
        c->credit -= ROW_SEGMENT_BYTES;
        sweep(c, clean_room(c, c->credit), TIDY_RUNS);
        (void)adjust_credit(c, 0);
    }
}

/* ---- the interface ---- */

struct page_cache *page_cache_new(struct row_budget *budget, uint64_t seed)
{
    struct page_cache *c = xcalloc(1, sizeof *c);

    c->budget = budget;
    c->seed = seed;
    c->n_buckets = BUCKETS_LEAST;
    c->buckets = xcalloc(c->n_buckets, sizeof(struct run *));
    return c;
}

void page_cache_free(struct page_cache *c)
{
    if (!c)
        return;
    for (size_t i = 0; i < c->n_buckets; i++)
        while (c->buckets[i])
            retire_run(c, &c->buckets[i]);
    free_dead(c, SIZE_MAX);
    release_unlinked(c);
    assert(!c->clean_bytes && !c->dirty_bytes);
    (void)adjust_credit(c, 0);
    free((void *)c->buckets);
    free(c);
}

struct blob *page_cache_get(struct page_cache *c, struct slice key)
{
    struct name n = name_of(key);
    struct run *r = find(c, n);
    struct blob *page = r ? r->pages[n.number % RUN_PAGES] : NULL;

    if (page) { /* prefetch the page, which the caller will search */
        memory_prefetch(page, PREFETCH_BYTES);
        set_read(r, r->read | bit(n.number % RUN_PAGES));
    }
    return page;
}

uint64_t page_cache_version(const struct page_cache *c)
{
    return c->version;
}

/* A cached page is current. If it was added no later than `version`, it has
 * been current ever since. */
struct blob *page_cache_share(struct page_cache *c, struct slice key,
                              uint64_t version)
{
    struct name n = name_of(key);
    unsigned i = n.number % RUN_PAGES;
    struct blob *page;
    struct run *r;

    atomic_fetch_add(&c->searching, 1);
    r = find(c, n);
    page = r ? r->pages[i] : NULL;
    if (page)
        memory_prefetch(page, PREFETCH_BYTES);
    page = page && r->version <= version ? blob_ref(page) : NULL;
    if (page && !(r->read & bit(i)))
        set_read(r, r->read | bit(i));
    atomic_fetch_sub(&c->searching, 1);
    return page;
}

bool page_cache_is_blocked(struct page_cache *c)
{
    release_unlinked(c);
    return c->unlinked.data &&
           c->unlinked.size > UNLINKED_MAX * sizeof(struct unlinked);
}

/* Looks up `n` pages. Each step of a lookup can miss the CPU cache, so it is
 * prefetched for all keys together. On return, the first cache line of each
 * page is being prefetched. */
static void find_all(const struct page_cache *c, const struct slice *keys,
                     unsigned n, const struct blob **pages)
{
    struct run *_Atomic *buckets[PAGE_CACHE_EXPECT_MAX];
    struct name names[PAGE_CACHE_EXPECT_MAX];

    assert(n <= PAGE_CACHE_EXPECT_MAX);
    for (unsigned i = 0; i < n; i++) {
        names[i] = name_of(keys[i]);
        buckets[i] = bucket_of(c, names[i]);
        memory_prefetch_line((const void *)buckets[i]);
    }
    for (unsigned i = 0; i < n; i++) {
        const struct run *r = *buckets[i];
        if (!r)
            continue;
        MEMORY_PREFETCH_MEMBERS(r, tree, prev_dirty);
        memory_prefetch_line(
            (const void *)&r->pages[names[i].number % RUN_PAGES]);
    }
    for (unsigned i = 0; i < n; i++) {
        const struct run *r = find(c, names[i]);
        pages[i] = r ? r->pages[names[i].number % RUN_PAGES] : NULL;
        memory_prefetch_line(pages[i]);
    }
}

void page_cache_expect(const struct page_cache *c, const struct slice *keys,
                       unsigned n)
{
    const struct blob *pages[PAGE_CACHE_EXPECT_MAX];

    find_all(c, keys, n, pages);
}

void page_cache_peek(const struct page_cache *c, const struct slice *keys,
                     unsigned n, struct slice *seen)
{
    const struct blob *pages[PAGE_CACHE_EXPECT_MAX];

    for (unsigned part; n; n -= part, keys += part, seen += part) {
        part = MIN_OF(n, (unsigned)PAGE_CACHE_EXPECT_MAX);
        find_all(c, keys, part, pages);
        for (unsigned i = 0; i < part; i++) {
            seen[i] = blob_slice(pages[i]);
            memory_touch(seen[i].data, MIN_OF(seen[i].size, PREFETCH_BYTES));
        }
    }
}

struct blob *page_cache_keep(struct page_cache *c, struct slice key,
                             struct slice value)
{
    uint64_t most = value.size + PAGE_EXTRA_BYTES + sizeof(struct run);
    struct name n = name_of(key);
    unsigned i = n.number % RUN_PAGES;
    struct run *r;

    if (value.size > PAGE_CACHE_BYTES_MAX)
        return NULL;
    if (!adjust_credit(c, most)) {
        uint64_t room = clean_room(c, c->credit);

        free_dead(c, 1);
        if (room >= most)
            sweep(c, room - most, TIDY_RUNS);
        if (c->clean_bytes + most > room)
            return NULL;
    }
    r = run_for(c, n);
    assert(!r->pages[i]);
    set_page(c, r, i, blob_copy(value));
    set_read(r, r->read & ~bit(i));
    r->clean_bytes += weight(r->pages[i]);
    c->clean_bytes += weight(r->pages[i]);
    return r->pages[i];
}

void page_cache_write(struct page_cache *c, struct slice key, struct blob *page)
{
    struct name n = name_of(key);
    struct run *r = run_for(c, n);
    unsigned i = n.number % RUN_PAGES;

    assert(page->size <= PAGE_CACHE_BYTES_MAX);
    blob_ref(page);
    drop(c, r, bit(i));
    c->version++;
    set_page(c, r, i, page);
    r->dirty |= bit(i);
    r->dirty_bytes += weight(page);
    c->dirty_bytes += weight(page);
    c->written++;
    if (r->prev_dirty)
        return;
    r->next_dirty = c->dirty;
    if (c->dirty)
        c->dirty->prev_dirty = &r->next_dirty;
    r->prev_dirty = &c->dirty;
    c->dirty = r;
}

void page_cache_remove(struct page_cache *c, struct slice key)
{
    struct name n = name_of(key);
    struct run *_Atomic *at = place_of(c, n);

    c->version++;
    if (!*at)
        return;
    drop(c, *at, bit(n.number % RUN_PAGES));
    if (!(*at)->present) {
        retire_run(c, at);
        free_dead(c, 1);
    }
}

/* Removes the pages in [begin, end) from the hash table entry at `at`. Returns
 * false if the whole entry was removed, so that `*at` is now its successor. */
static bool remove_within(struct page_cache *c, struct run *_Atomic *at,
                          struct slice begin, struct slice end)
{
    uint8_t room[LAYOUT_PAGE_KEY_BYTES];
    struct run *r = *at;
    uint64_t which = 0;

    if (slice_compare(key_of(r, RUN_PAGES - 1, room), begin) < 0 ||
        slice_compare(key_of(r, 0, room), end) >= 0)
        return true;
    if (slice_compare(key_of(r, 0, room), begin) < 0 ||
        slice_compare(key_of(r, RUN_PAGES - 1, room), end) >= 0) {
        for (unsigned i = 0; i < RUN_PAGES; i++)
            if (slice_compare(key_of(r, i, room), begin) >= 0 &&
                slice_compare(key_of(r, i, room), end) < 0)
                which |= bit(i);
        drop(c, r, which);
        if (r->present)
            return true;
    }
    retire_run(c, at);
    return false;
}

void page_cache_remove_range(struct page_cache *c, struct slice begin,
                             struct slice end)
{
    if (begin.data[0] > LAYOUT_PAGE || end.data[0] < LAYOUT_PAGE)
        return;
    c->version++;
    if (layout_is_page_key(begin) && layout_is_page_key(end)) {
        struct name n = name_of(begin), behind = name_of(end);
        uint32_t first = n.number / RUN_PAGES, last = behind.number / RUN_PAGES;
        if (n.tree == behind.tree && n.keyspace == behind.keyspace &&
            last - first < c->n_buckets) {
            for (uint32_t i = first; i <= last; i++) {
                struct run *_Atomic *at;
                n.number = i * RUN_PAGES;
                at = place_of(c, n);
                if (*at)
                    remove_within(c, at, begin, end);
            }
            return;
        }
    }
    for (size_t i = 0; i < c->n_buckets; i++)
        for (struct run *_Atomic *at = &c->buckets[i]; *at;)
            if (remove_within(c, at, begin, end))
                at = &(*at)->next;
}

void page_cache_drain(struct page_cache *c, page_cache_visit *visit, void *arg)
{
    uint8_t room[LAYOUT_PAGE_KEY_BYTES];

    c->drained_bytes += c->dirty_bytes;
    while (c->dirty) {
        struct run *r = c->dirty;
        for (uint64_t left = r->dirty; left; left &= left - 1)
            memory_prefetch_line(r->pages[__builtin_ctzll(left)]);
        for (uint64_t left = r->dirty; left; left &= left - 1) {
            unsigned i = (unsigned)__builtin_ctzll(left);
            visit(arg, key_of(r, i, room), r->pages[i]);
        }
        mark_clean(c, r);
    }
}

void page_cache_flushed(struct page_cache *c, uint64_t bytes)
{
    c->drained_bytes -= MIN_OF(c->drained_bytes, bytes);
}

uint64_t page_cache_covered_bytes(const struct page_cache *c)
{
    return c->credit ? covered(c, c->dirty_bytes + c->drained_bytes, c->credit)
                     : 0;
}

bool page_cache_is_dirty(const struct page_cache *c, struct slice key)
{
    struct name n = name_of(key);
    const struct run *r = find(c, n);

    return r && r->dirty & bit(n.number % RUN_PAGES);
}

uint64_t page_cache_dirty_bytes(const struct page_cache *c)
{
    return c->dirty_bytes;
}
