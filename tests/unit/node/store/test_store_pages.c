/* test_store_pages.c - dirty pages in the page cache behave like other records
 * for gets, views, flushes and budgets. */
#include "tests/unit/node/store/fixture.h"

#include "node/store/store_private.h"
#include "proto/base/rng.h"

enum { PAGES = 150, KIB = 1024, MIB = 1024 * KIB };

/* Returns a page key in a static buffer. The last two results stay valid. */
static struct slice key(uint32_t page)
{
    static uint8_t room[2][LAYOUT_PAGE_KEY_BYTES];
    static unsigned turn;

    return layout_page_key(room[turn++ % 2], 0, 7, page);
}

static void add_page(struct write_set *w, uint32_t page, uint32_t mark,
                     size_t size, bool shared)
{
    struct blob *b = blob_new(size);

    memset(b->data, 0, size);
    put_u32(b->data, mark);
    if (shared)
        write_set_put_far(w, key(page), blob_slice(b), b);
    else
        write_set_put(w, key(page), blob_slice(b));
    blob_unref(b);
}

static void apply(struct store *s, struct write_set *w)
{
    assert_int_equal(store_apply(s, w), STATUS_OK);
    write_set_release(w);
}

/* Returns the marker value in a page, or 0 if the page is absent. */
static uint32_t mark_of(struct store *s, const struct store_view *view,
                        uint32_t page)
{
    struct store_value v;
    enum status st = store_get(s, view, key(page), STORE_ANY, &v);
    uint32_t mark = st == STATUS_OK ? get_u32(v.bytes.data) : 0;

    assert_true(st == STATUS_OK || st == STATUS_NOT_FOUND);
    store_value_release(&v);
    return mark;
}

static void assert_all(struct store *s, const struct store_view *view,
                       const uint32_t *marks)
{
    for (uint32_t i = 0; i < PAGES; i++)
        assert_int_equal(mark_of(s, view, i), marks[i]);
}

static void add_random(struct write_set *w, struct rng *rng, uint32_t *marks,
                       uint32_t mark)
{
    uint32_t page = (uint32_t)rng_below(rng, PAGES), end = page + 1;
    uint64_t what = rng_below(rng, 100);

    /* Write a page: shared as by a command or copied as by a slot move, and
     * sometimes too large for the cache. */
    if (what < 85) {
        add_page(w, page, mark, what < 80 ? 100 : 9 * KIB, what % 8);
        marks[page] = mark;
        return;
    }
    if (what < 98) {
        write_set_delete(w, key(page));
    } else {
        end += (uint32_t)rng_below(rng, PAGES - page);
        write_set_delete_range(w, key(page), key(end));
    }
    memset(marks + page, 0, (end - page) * sizeof *marks);
}

#define STORE_TEST(f) TEST_WITH(f, fixture_setup, fixture_teardown)

/* Breaks if a read, a backup or a restart misses an acknowledged change. */
STORE_TEST(random_histories_agree_with_an_array)
{
    struct fixture *f = *state;
    uint32_t now[PAGES] = {0}, seen[PAGES], flushed[PAGES] = {0}, mark = 0;
    struct store_view *view = NULL;
    struct rng rng;

    rng_init(&rng, 3);
    for (unsigned round = 0; round < 4000; round++) {
        uint32_t page = (uint32_t)rng_below(&rng, PAGES);
        uint64_t what = rng_below(&rng, 1000);
        struct write_set w = {0};

        for (uint64_t n = rng_below(&rng, 4); n; n--)
            add_random(&w, &rng, now, ++mark);
        apply(f->store, &w);
        assert_int_equal(mark_of(f->store, NULL, page), now[page]);
        if (what < 30 && view) {
            assert_all(f->store, view, seen);
            store_view_unref(view);
            view = NULL;
        } else if (what < 30) {
            view = store_view_take(f->store);
            memcpy(seen, now, sizeof now);
        } else if (what < 34) {
            assert_int_equal(store_flush_wait(f->store), STATUS_OK);
            memcpy(flushed, now, sizeof now);
        } else if (what < 37 && !view) {
            fixture_reopen(f);
            memcpy(now, flushed, sizeof now);
            assert_all(f->store, NULL, now);
        }
    }
    store_view_unref(view);
}

/* Breaks if peeking at the caches misses a cached page, returns the wrong page,
 * or reads files. */
STORE_TEST(a_glimpse_shows_what_the_caches_have)
{
    struct fixture *f = *state;
    uint8_t room[PAGES][LAYOUT_PAGE_KEY_BYTES];
    const struct slice rows[] = {slice_str("read"), slice_str("unread")};
    struct slice keys[PAGES], seen[PAGES];
    struct write_set w = {0};
    struct store_value v;

    for (uint32_t i = 0; i < PAGES; i++) {
        keys[i] = layout_page_key(room[i], 0, 7, i * 5);
        add_page(&w, i * 5, i, 4 + (size_t)i * 20, i % 50 < 20);
    }
    write_set_put(&w, rows[0], slice_str("value"));
    write_set_put(&w, rows[1], slice_str("value"));
    apply(f->store, &w);
    store_glimpse(f->store, keys, PAGES, seen);
    for (uint32_t i = 0; i < PAGES; i++) {
        assert_int_equal(seen[i].size, i % 50 < 20 ? 4 + i * 20 : 0);
        assert_true(!seen[i].size || get_u32(seen[i].data) == i);
        assert_true(
            slice_equal(blob_slice(store_page(f->store, keys[i])), seen[i]));
    }
    assert_int_equal(store_get(f->store, NULL, rows[0], STORE_OWN, &v),
                     STATUS_OK);
    store_value_release(&v);
    store_glimpse(f->store, rows, 2, seen);
    assert_true(slice_equal(seen[0], slice_str("value")));
    assert_int_equal(seen[1].size, 0);
    assert_null(store_page(f->store, rows[0]));
}

/* A view taken for only some keys shows their pages as they were at that time.
 * A worker that fetched a stale page would make its replica diverge. */
STORE_TEST(views_for_some_keys_agree_with_an_array)
{
    struct fixture *f = *state;
    uint32_t now[PAGES] = {0}, mark = 0;
    struct rng rng;

    rng_init(&rng, 4);
    for (unsigned round = 1; round <= 4000; round++) {
        uint32_t page = (uint32_t)rng_below(&rng, PAGES - 1);
        const uint32_t seen[] = {now[page], now[page + 1]};
        const struct slice keys[] = {key(page), key(page + 1)};
        struct store_view *view = store_view_take_for(f->store, keys, 2);
        struct write_set w = {0};

        if (round % 50 == 0) { /* also take a full view of the same state */
            struct store_view *whole = store_view_take(f->store);
            assert_all(f->store, whole, now);
            store_view_unref(whole);
        }
        for (uint64_t n = rng_below(&rng, 8); n; n--)
            add_random(&w, &rng, now, ++mark);
        apply(f->store, &w);
        if (round % 700 == 0 && !store_flush_busy(f->store))
            assert_int_equal(store_flush_begin(f->store), STATUS_OK);
        assert_int_equal(mark_of(f->store, view, page), seen[0]);
        assert_int_equal(mark_of(f->store, view, page + 1), seen[1]);
        store_view_unref(view);
    }
    assert_int_equal(store_flush_wait(f->store), STATUS_OK);
    assert_all(f->store, NULL, now);
}

/* Would break: a hot page fills the memtable, or causes early flushes. */
STORE_TEST(images_of_a_page_overwrite_each_other)
{
    struct store *s = ((struct fixture *)*state)->store;

    for (unsigned i = 0; i < 1000; i++) {
        struct blob *page = blob_new(KIB);
        struct write_set w = {0};
        memset(page->data, (int)i, KIB);
        write_set_put_far(&w, slice_str("~image"), blob_slice(page), page);
        blob_unref(page);
        apply(s, &w);
    }
    assert_in_range(atomic_load(&s->table_bytes), KIB, 8 * KIB);
    assert_in_range(atomic_load(&s->unflushed_bytes), 0, 64 * KIB);
}

STORE_TEST(a_page_is_not_copied)
{
    struct store *s = ((struct fixture *)*state)->store;
    struct blob *page = blob_copy(slice_str("some page"));
    struct write_set w = {0};
    struct store_value v;

    write_set_put_far(&w, key(1), blob_slice(page), page);
    apply(s, &w);
    assert_int_equal(store_get(s, NULL, key(1), STORE_OWN, &v), STATUS_OK);
    assert_ptr_equal(v.page, page);
    store_value_release(&v);
    add_page(&w, 1, 5, 100, true);
    apply(s, &w);
    /* The store has released the old page. */
    assert_int_equal(atomic_load(&page->refs), 1);
    blob_unref(page);
}

/* Breaks if workers read cached pages from the files, or see later writes. */
STORE_TEST(a_view_uses_the_cached_pages_that_have_not_changed)
{
    struct store *s = ((struct fixture *)*state)->store;
    uint32_t marks[PAGES];
    struct write_set w = {0};
    struct store_view *view;

    for (uint32_t i = 0; i < PAGES; i++)
        add_page(&w, i, marks[i] = i + 1, 100, true);
    apply(s, &w);
    assert_int_equal(store_flush_wait(s), STATUS_OK);
    view = store_view_take(s);
    s->env->file_reads = 0;
    assert_all(s, view, marks);
    assert_int_equal(s->env->file_reads, 0);
    add_page(&w, PAGES - 1, 999, 100, true);
    apply(s, &w);
    assert_all(s, view, marks);
    assert_in_range(s->env->file_reads, 1, 64);
    store_view_unref(view);
}

/* Breaks if a large sorted set is flushed over and over, or its dirty pages
 * grow without bound. */
TEST(pages_count_for_the_node_alone)
{
    struct write_set w = {0};
    struct store_stats stats;
    struct fixture f;
    uint32_t n = 0;

    fixture_init(&f, &(struct store_env_options){
        .row_cache_bytes = 1, /* no memory to lend to dirty pages */
        .group_flush_bytes = MIB, .node_flush_bytes = (uint64_t)8 * MIB});
    fixture_open(&f);
    for (uint32_t i = 0; i < 20000; i++) {
        add_page(&w, i % 4000, i, KIB, true);
        apply(f.store, &w);
    }
    store_view_unref(store_view_take(f.store));
    assert_false(store_flush_wanted(f.store));
    for (; !store_flush_wanted(f.store); n++) {
        add_page(&w, n, n, KIB, true);
        apply(f.store, &w);
    }
    assert_in_range(n, 3000, 4200);
    for (; n < 20000; n++) {
        add_page(&w, n, n, KIB, true);
        if (store_apply(f.store, &w) == STATUS_STALLED)
            break;
        write_set_clear(&w);
    }
    assert_in_range(n, 7000, 8300); /* stalls before other stores do */
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    store_stats(f.store, &stats);
    assert_int_equal(stats.memtable_bytes, 0);
    write_set_release(&w);
    fixture_release(&f);
}

/* Writes `pages` pages round-robin, and returns the number of writes until the
 * store wants a flush, at most 20,000. */
static uint32_t writes_until_flush(uint32_t pages, bool views)
{
    struct write_set w = {0};
    struct fixture f;
    uint32_t n = 0;

    fixture_init(&f, &(struct store_env_options){
        .row_cache_bytes = (uint64_t)8 * MIB,
        .node_flush_bytes = (uint64_t)4 * MIB});
    fixture_open(&f);
    for (; n < 20000 && !store_flush_wanted(f.store); n++) {
        add_page(&w, n % pages, n, KIB, true);
        apply(f.store, &w);
        if (views && n % 100 == 0)
            store_view_unref(store_view_take(f.store));
    }
    assert_true(store_env_needs(f.env) >= (uint64_t)MIN_OF(n, pages) * KIB);
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    assert_int_equal(page_cache_covered_bytes(f.store->pages), 0);
    fixture_release(&f);
    return n;
}

/* Would break: a set that fits into memory is flushed over and over. */
TEST(unflushed_pages_use_half_of_the_cache)
{
    assert_int_equal(writes_until_flush(7000, false), 20000);
    assert_in_range(writes_until_flush(20000, false), 7000, 8192);
    assert_in_range(writes_until_flush(20000, true), 6000, 8192);
    /* Old versions exist only in the memtable, so they are not charged to the
     * cache. */
    assert_in_range(writes_until_flush(100, true), 3000, 4200);
}

/* Would break: each view taken for a disk read copies all dirty pages to the
 * memtable, not only those that it needs. */
STORE_TEST(a_view_for_some_keys_leaves_other_pages_dirty)
{
    struct store *s = ((struct fixture *)*state)->store;
    struct write_set w = {0};

    add_page(&w, 1, 1, 100, true);
    apply(s, &w);
    assert_int_equal(store_flush_wait(s), STATUS_OK);
    add_page(&w, 2, 2, 100, false);
    add_page(&w, 3, 3, 100, true);
    apply(s, &w);
    for (uint32_t page = 1; page <= 3; page++) {
        struct slice k = key(page);
        struct store_view *view = store_view_take_for(s, &k, 1);

        assert_int_equal(page_cache_is_dirty(s->pages, key(3)), page < 3);
        add_page(&w, page, 9, 100, true);
        apply(s, &w);
        assert_int_equal(mark_of(s, view, page), page);
        store_view_unref(view);
    }
}

/* Would break: idle groups keep the memory that a busy collection needs. */
TEST(records_are_flushed_before_pages)
{
    struct write_set w = {0};
    struct store_stats stats;
    struct fixture f, idle;
    struct store_env *own;

    fixture_init(&f, &(struct store_env_options){
        .row_cache_bytes = 1, .node_flush_bytes = (uint64_t)4 * MIB});
    fixture_init(&idle, NULL);
    own = idle.env;
    idle.env = f.env;
    fixture_open(&f);
    fixture_open(&idle);
    for (uint32_t i = 0; i < 4200; i++) {
        add_page(&w, i, i, KIB, i >= 1000);
        apply(i < 1000 ? idle.store : f.store, &w);
    }
    assert_false(store_flush_wanted(f.store));
    assert_true(store_flush_wanted(idle.store));
    assert_int_equal(store_flush_wait(idle.store), STATUS_OK);
    store_stats(idle.store, &stats);
    assert_in_range(stats.table_bytes, 1, MIB / 4); /* it was compressed */
    idle.env = own;
    fixture_release(&idle);
    fixture_release(&f);
}

/* Breaks if deleting a collection evicts unrelated keys from the row cache. */
STORE_TEST(a_range_of_pages_leaves_other_rows)
{
    struct store *s = ((struct fixture *)*state)->store;
    struct write_set w = {0};

    put(s, "d-key", "v");
    expect(s, NULL, "d-key", "v");
    write_set_delete_range(&w, key(0), key(UINT32_MAX));
    apply(s, &w);
    assert_int_equal(row_cache_count(s->rows), 1);
}
