/* test_page_fill.c - long reads use the page cache, and fill it moderately. */
#include "tests/unit/node/shell/bare.h"

#include "node/shell/store/read/read_calls.h"
#include "node/shell/store/stores.h"
#include "node/store/store_private.h"

enum { GROUP = 3, KIB = 1024, CACHE_PAGES = 4096, SMALL = 300, HUGE = 10000 };

static struct loop *loop;
static struct store *store;

static struct slice key(uint64_t tree, uint32_t page)
{
    static uint8_t room[LAYOUT_PAGE_KEY_BYTES];

    return layout_page_key(room, 0, tree, page);
}

/* Writes pages that bypass the cache. Each starts with `mark`. */
static void add_tree(struct write_set *w, uint64_t tree, uint32_t pages,
                     uint8_t mark)
{
    for (uint32_t i = 0; i < pages; i++)
        memset(write_set_put_reserve(w, key(tree, i), KIB), mark, KIB);
}

static int setup(void **state)
{
    struct bare *b = bare_setup(state);
    uint8_t id[WAL_INSTALL_ID_BYTES];
    struct write_set w = {0};

    b->n.env = store_env_new(&(struct store_env_options){
        .row_cache_bytes = (uint64_t)CACHE_PAGES * KIB});
    loop = &b->n.loops[0];
    loop->stores = stores_new(loop);
    add_tree(&w, 1, SMALL, 'a');
    add_tree(&w, 2, HUGE, 'a');
    assert_int_equal(stores_create(&b->n, GROUP, &w, b->error), STATUS_OK);
    assert_int_equal(stores_open(loop, GROUP, id, b->error), STATUS_OK);
    write_set_release(&w);
    store = stores_find(loop, GROUP);
    return 0;
}

static int teardown(void **state)
{
    stores_close(loop);
    store_env_free(((struct bare *)*state)->n.env);
    return bare_teardown(state);
}

/* Reads pages as a worker's call does. Returns how many came from the files. */
static unsigned read_tree(uint64_t tree, uint32_t pages, uint8_t mark)
{
    struct store_reader r = store_reader_of(store_view_take(store));
    unsigned before = store->env->file_reads;
    struct page_fill fill = {0};

    r.fill = &fill;
    for (uint32_t i = 0; i < pages; i++) {
        struct slice page = blob_slice(store_reader_share(&r, key(tree, i)));
        size_t size;
        if (!page.size)
            assert_int_equal(
                store_reader_read(&r, key(tree, i), UINT32_MAX, &page, &size),
                STATUS_OK);
        assert_int_equal(page.data[0], mark);
    }
    store_reader_release(&r);
    store_view_unref(r.view);
    page_fill_enqueue(stores_page_fill(loop), &fill);
    return store->env->file_reads - before;
}

static unsigned run_turns(void)
{
    unsigned turns = 0;

    for (; stores_want_turn(loop); turns++)
        stores_turn(loop);
    return turns;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(a_second_run_reads_no_files)
{
    assert_int_equal(read_tree(1, SMALL, 'a'), SMALL);
    assert_true(run_turns() >= SMALL / 100);
    assert_int_equal(read_tree(1, SMALL, 'a'), 0);
    assert_int_equal(run_turns(), 0);
}

/* Breaks if one scan, or its repetition, displaces the pages of others. */
FIXTURE_TEST(a_huge_read_takes_an_eighth_of_the_cache)
{
    read_tree(1, SMALL, 'a');
    run_turns();
    for (unsigned run = 0; run < 10; run++) {
        assert_int_equal(read_tree(2, HUGE, 'a'),
                         run ? HUGE - CACHE_PAGES / 8 : HUGE);
        run_turns();
    }
    assert_int_equal(read_tree(1, SMALL, 'a'), 0);
}

/* Breaks if the worker's old pages enter the cache, and replicas diverge. */
FIXTURE_TEST(pages_that_changed_meanwhile_are_cached_as_they_are_now)
{
    struct write_set w = {0};

    read_tree(1, SMALL, 'a');
    add_tree(&w, 1, SMALL - 1, 'b');
    write_set_delete(&w, key(1, SMALL - 1));
    assert_int_equal(store_apply(store, &w), STATUS_OK);
    write_set_release(&w);
    run_turns();
    assert_int_equal(store_page(store, key(1, 0))->data[0], 'b');
    assert_null(store_page(store, key(1, SMALL - 1)));
    read_tree(1, SMALL - 1, 'b');
}

FIXTURE_TEST(short_reads_and_removed_stores_leave_no_work)
{
    read_tree(1, 3, 'a');
    assert_false(stores_want_turn(loop));
    read_tree(1, SMALL, 'a');
    store_close(stores_take(loop, GROUP));
    assert_true(run_turns() > 0);
}
