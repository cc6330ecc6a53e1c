/* test_read_batches.c - how many attempts and reads a command on uncached data
 * takes. */
#include "tests/unit/node/shell/cold.h"

#include "node/shell/cold/read_batches.h"
#include "node/store/store_view.h"

enum { APART = 5, BLOCKS = COLD_KEYS / APART };

/* Simulates a command that needs `enough` records, and reruns it until all are
 * cached. After a miss it stops if `stops_at_miss`, and otherwise keeps
 * requesting records. Returns the number of prefetched records. */
static unsigned walk(struct cold *c, struct read_batches *r, unsigned enough,
                     bool stops_at_miss)
{
    struct store_view *view = store_view_take(c->store);
    struct buf key = {0};
    unsigned found, prefetched = 0;

    do {
        enum status st = STATUS_OK;
        found = 0;
        for (unsigned i = 0; i < BLOCKS && st != STATUS_BUSY; i++) {
            struct store_value v;
            if (r->run.missed ? stops_at_miss : i == enough)
                break;
            st = read_batches_get(r, view, cold_key(&key, i * APART), 1, &v);
            found += st == STATUS_OK;
            store_value_release(&v);
        }
        prefetched += r->batch.count;
    } while (read_batches_next(r, view));
    assert_int_equal(found, enough);
    read_batches_release(r);
    store_view_unref(view);
    buf_release(&key);
    return prefetched;
}

#define FIXTURE_TEST(f) TEST_WITH(f, cold_setup, cold_teardown)

/* Would break: a long range takes quadratic time. */
FIXTURE_TEST(batches_double_and_cache_hits_need_none)
{
    struct read_batches first = {.cold = true}, second = {.cold = true};

    assert_in_range(walk(*state, &first, BLOCKS, false), BLOCKS - 2, BLOCKS);
    assert_int_equal(first.attempt, 5);
    assert_int_equal(walk(*state, &second, BLOCKS, false), 0);
}

/* Would break: LPOS reads a whole list for a match near its head. */
FIXTURE_TEST(a_walk_that_ends_early_reads_one_batch)
{
    struct read_batches r = {.cold = true};

    assert_int_equal(walk(*state, &r, 3, false), READ_POOL_DEPTH);
}

FIXTURE_TEST(dependent_reads_end_up_in_order)
{
    struct read_batches r = {.cold = true};

    assert_int_equal(walk(*state, &r, BLOCKS, true), READ_BATCHES_MAX);
}

/* Would break: 32 elements of 16 MiB are in memory at once. */
FIXTURE_TEST(large_elements_are_read_in_order)
{
    const struct layout_collection head = {
        .tree = 1, .count = 8, .bytes = 8 << 20, .pages = 9};
    const struct layout_value list = {
        .type = LAYOUT_TYPE_LIST, .flags = LAYOUT_TREE, .version = 1};
    uint8_t record[LAYOUT_VALUE_HEADER_BYTES + LAYOUT_TREE_HEAD_BYTES];
    struct read_batches r = {.cold = true};
    struct write_set set = {0};
    struct cold *c = *state;
    struct buf key = {0};

    layout_value_header(record, &list);
    layout_collection_write(record + LAYOUT_VALUE_HEADER_BYTES, &head);
    write_set_put(&set, cold_key(&key, 0), slice_of(record, sizeof record));
    assert_int_equal(store_apply(c->store, &set), STATUS_OK);
    assert_int_equal(walk(c, &r, BLOCKS, false), 0);
    write_set_release(&set);
    buf_release(&key);
}
