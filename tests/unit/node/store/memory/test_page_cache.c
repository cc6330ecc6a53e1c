/* test_page_cache.c - the page cache's correctness and memory budget. */
#include "tests/unit/node/store/fixture.h"

#include <pthread.h>

#include "node/store/memory/page_cache.h"
#include "proto/base/rng.h"

enum { TREES = 3, PAGES = 300, KIB = 1024, SEGMENT = ROW_SEGMENT_BYTES };

static struct row_budget budget;
static struct page_cache *cache;

/* Returns a page key in a static buffer. The last two results stay valid. */
static struct slice key(uint64_t tree, uint32_t page)
{
    static uint8_t room[2][LAYOUT_PAGE_KEY_BYTES];
    static unsigned turn;

    return layout_page_key(room[turn++ % 2], 1, tree, page);
}

static int setup(void **state UNUSED)
{
    budget = (struct row_budget){.bytes_max = (uint64_t)4 * SEGMENT};
    cache = page_cache_new(&budget, 5);
    return 0;
}

static int teardown(void **state UNUSED)
{
    page_cache_free(cache);
    return atomic_load(&budget.bytes) || atomic_load(&budget.caches);
}

static struct blob *page_of(uint32_t mark, size_t size)
{
    struct blob *page = blob_new(size);

    memset(page->data, 0, size);
    put_u32(page->data, mark);
    return page;
}

static void write_page(struct slice k, uint32_t mark, size_t size)
{
    struct blob *page = page_of(mark, size);

    page_cache_write(cache, k, page);
    blob_unref(page);
}

static bool keep_page(struct slice k, uint32_t mark, size_t size)
{
    struct blob *page = page_of(mark, size);
    bool kept = page_cache_keep(cache, k, blob_slice(page));

    blob_unref(page);
    return kept;
}

/* Each page's current marker value (`now`) and the last one drained to the
 * memtable (`below`). 0 means absent. */
struct model {
    uint32_t now[TREES][PAGES], below[TREES][PAGES];
};

static void drained(void *arg, struct slice k, struct blob *page)
{
    struct model *m = arg;
    uint32_t *below = &m->below[get_be64(k.data + 5)][get_be32(k.data + 13)];

    /* Each version of a page is drained at most once. */
    assert_int_not_equal(*below, get_u32(page->data));
    *below = get_u32(page->data);
}

static void remove_some(struct model *m, struct rng *rng)
{
    unsigned from = (unsigned)rng_below(rng, (uint64_t)TREES * PAGES);
    unsigned n = 1 + (unsigned)rng_below(rng, 200);
    unsigned to = MIN_OF(from + n, (unsigned)TREES * PAGES);

    page_cache_remove_range(cache, key(from / PAGES, from % PAGES),
                            key(to / PAGES, to % PAGES));
    for (; from < to; from++)
        m->now[from / PAGES][from % PAGES] =
            m->below[from / PAGES][from % PAGES] = 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Breaks if a stale page is read, or a written page never reaches the
 * memtable. */
FIXTURE_TEST(random_histories_lose_nothing)
{
    static struct model m;
    struct rng rng;

    rng_init(&rng, 1);
    for (uint32_t mark = 1; mark < 200000; mark++) {
        uint64_t tree = rng_below(&rng, TREES), what = rng_below(&rng, 1000);
        uint32_t n = (uint32_t)rng_below(&rng, PAGES), *now = &m.now[tree][n];
        size_t size = 4 + rng_below(&rng, (uint64_t)6 * KIB);
        const struct blob *page = page_cache_get(cache, key(tree, n));

        assert_int_equal(page ? get_u32(page->data) : m.below[tree][n], *now);
        if (what < 300) {
            write_page(key(tree, n), *now = mark, size);
        } else if (what < 330) {
            page_cache_remove(cache, key(tree, n));
            *now = m.below[tree][n] = 0;
        } else if (what < 331) {
            remove_some(&m, &rng);
        } else if (what < 334) {
            page_cache_drain(cache, drained, &m);
            assert_memory_equal(m.now, m.below, sizeof m.now);
            assert_int_equal(page_cache_dirty_bytes(cache), 0);
        } else if (what < 400) {
            page_cache_tidy(cache);
        } else if (!page && *now) {
            keep_page(key(tree, n), *now, size);
        }
        assert_true(atomic_load(&budget.bytes) <= budget.bytes_max);
    }
}

static unsigned count_kept(uint32_t pages)
{
    unsigned n = 0;

    for (uint32_t i = 0; i < pages; i++)
        n += page_cache_get(cache, key(1, i)) != NULL;
    return n;
}

FIXTURE_TEST(what_is_read_stays_while_others_pass)
{
    assert_true(keep_page(key(0, 0), 1, KIB));
    for (uint32_t i = 0; i < 20000; i++) {
        assert_non_null(page_cache_get(cache, key(0, 0)));
        keep_page(key(1, i), 2, KIB);
    }
    assert_in_range(count_kept(20000), 500, budget.bytes_max / KIB);
    assert_false(keep_page(key(2, 0), 3, PAGE_CACHE_BYTES_MAX + 1));
}

static void ignore(void *arg UNUSED, struct slice k UNUSED,
                   struct blob *page UNUSED)
{
}

FIXTURE_TEST(dirty_pages_stay_beyond_the_budget)
{
    for (uint32_t i = 0; i < 5000; i++) {
        write_page(key(1, i), 1, KIB);
        page_cache_tidy(cache);
    }
    assert_int_equal(count_kept(5000), 5000);
    assert_in_range(page_cache_dirty_bytes(cache), 5000 * KIB, 5500 * KIB);
    page_cache_drain(cache, ignore, NULL);
    for (unsigned i = 0; i < 100; i++)
        page_cache_tidy(cache);
    assert_in_range(count_kept(5000), 500, budget.bytes_max / KIB);
}

/* Breaks if unread pages stay cached far beyond the budget. */
FIXTURE_TEST(a_load_of_many_trees_keeps_to_the_budget)
{
    enum { STEP = 128, FLUSH = 20 * STEP, SIZE = 4 * KIB };
    struct blob *page = page_of(1, SIZE);

    for (uint64_t tree = 1; tree < 100000; tree++) {
        page_cache_write(cache, key(tree, 0), page);
        if (tree % STEP == 0)
            page_cache_tidy(cache);
        if (tree % FLUSH == 0)
            page_cache_drain(cache, ignore, NULL);
        assert_true(atomic_load(&page->refs) < 2 * FLUSH);
    }
    blob_unref(page);
}

/* Freeing a large collection in one step would stall the event loop. */
FIXTURE_TEST(a_range_is_freed_bit_by_bit)
{
    enum { MANY = 20000 };
    struct blob *page = page_of(1, 4);

    for (uint32_t i = 0; i < MANY; i++)
        page_cache_write(cache, key(1, i), page);
    page_cache_tidy(cache);
    page_cache_remove_range(cache, slice_str("a"), slice_str("z"));
    assert_int_equal(count_kept(MANY), 0);
    assert_int_equal(page_cache_dirty_bytes(cache), 0);
    page_cache_tidy(cache);
    assert_in_range(atomic_load(&page->refs), MANY / 2, MANY);
    for (unsigned i = 0; i < 10; i++)
        page_cache_tidy(cache);
    assert_int_equal(atomic_load(&page->refs), 1);
    assert_int_equal(atomic_load(&budget.bytes), 0);
    blob_unref(page);
}

FIXTURE_TEST(dirty_pages_give_borrowed_memory_back)
{
    struct row_cache *rows;
    struct blob *value = page_of(1, KIB);

    budget.bytes_max = (uint64_t)48 * SEGMENT;
    rows = row_cache_new(&budget, 1);
    for (uint32_t i = 0; i < 20000; i++)
        page_cache_write(cache, key(1, i), value);
    page_cache_tidy(cache);
    assert_int_equal(page_cache_covered_bytes(cache), 24 * SEGMENT);
    for (uint32_t i = 0; i < 20000; i++) {
        row_cache_put(rows, key(2, i), blob_slice(value));
        page_cache_tidy(cache);
    }
    assert_in_range(page_cache_covered_bytes(cache), 16 * SEGMENT,
                    20 * SEGMENT);
    assert_true(keep_page(key(3, 0), 1, KIB)); /* clean pages still fit */
    row_cache_free(rows);
    blob_unref(value);
}

/* Breaks if the cache that fills first keeps all memory permanently. */
FIXTURE_TEST(pages_and_rows_share_the_budget)
{
    struct row_cache *rows;
    struct blob *value = page_of(1, KIB);

    budget.bytes_max = (uint64_t)16 * SEGMENT;
    rows = row_cache_new(&budget, 1);
    for (uint32_t i = 0; i < 10000; i++)
        keep_page(key(1, i), 1, KIB);
    for (uint32_t i = 0; i < 10000; i++) {
        row_cache_put(rows, key(2, i), blob_slice(value));
        page_cache_tidy(cache);
    }
    assert_in_range(row_cache_count(rows), 4 * SEGMENT / KIB,
                    9 * SEGMENT / KIB);
    assert_in_range(count_kept(10000), 6 * SEGMENT / KIB, 10 * SEGMENT / KIB);
    row_cache_free(rows);
    blob_unref(value);
}

static uint32_t shared_mark(uint64_t tree, uint32_t number, uint64_t version)
{
    uint8_t room[LAYOUT_PAGE_KEY_BYTES];
    struct blob *page = page_cache_share(
        cache, layout_page_key(room, 1, tree, number), version);
    uint32_t mark = page ? get_u32(page->data) : 0;

    blob_unref(page);
    return mark;
}

/* Breaks if a view sees a later page, however that came into the cache. */
FIXTURE_TEST(only_pages_of_that_version_are_shared)
{
    uint64_t version;

    for (uint64_t tree = 0; tree < 4; tree++)
        write_page(key(tree, 0), 1, KIB);
    version = page_cache_version(cache);
    page_cache_remove(cache, key(1, 0));
    keep_page(key(1, 0), 2, KIB);
    assert_int_equal(shared_mark(1, 0, version), 0);
    version = page_cache_version(cache);
    page_cache_remove_range(cache, key(2, 0), key(2, 9));
    keep_page(key(2, 0), 2, KIB);
    assert_int_equal(shared_mark(2, 0, version), 0);
    version = page_cache_version(cache);
    write_page(key(3, 0), 2, KIB);
    assert_int_equal(shared_mark(3, 0, version), 0);
    assert_int_equal(shared_mark(0, 0, version), 1);
    assert_int_equal(shared_mark(3, 0, page_cache_version(cache)), 2);
}

/* Each page holds the version at which it was written. */
struct race {
    _Atomic uint64_t version;
    atomic_uint trees, hits, wrong;
    atomic_bool over;
};

static void *search(void *arg)
{
    struct race *x = arg;

    for (uint32_t i = 0; !x->over; i++) {
        uint64_t version = x->version;
        uint32_t mark = shared_mark(i % x->trees, i % 2, version);
        x->hits += mark != 0;
        x->wrong += mark > version;
    }
    return NULL;
}

/* Under a sanitizer, this also finds races and uses of freed memory while the
 * table grows, and pages are replaced, evicted and removed. */
FIXTURE_TEST(threads_search_while_the_owner_writes)
{
    struct race x = {.trees = 1};
    pthread_t threads[2];
    struct rng rng;

    rng_init(&rng, 2);
    for (unsigned i = 0; i < ARRAY_LEN(threads); i++)
        assert_int_equal(pthread_create(&threads[i], NULL, search, &x), 0);
    for (unsigned i = 0; i < 100000 || !x.hits; i++) {
        unsigned trees = 1 + i / 64 % 2000;
        uint64_t tree = rng_below(&rng, trees);
        x.trees = trees;
        if (i % 7 == 0)
            page_cache_remove_range(cache, key(tree, 0), key(tree, 9));
        else
            write_page(key(tree, i % 2),
                       (uint32_t)page_cache_version(cache) + 1, KIB);
        x.version = page_cache_version(cache);
        if (i % 100 == 0) {
            page_cache_drain(cache, ignore, NULL);
            page_cache_tidy(cache);
        }
    }
    x.over = true;
    for (unsigned i = 0; i < ARRAY_LEN(threads); i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(x.wrong, 0);
    assert_false(page_cache_is_blocked(cache));
}
