/* test_write_set.c - what goes in comes out, in order, without mallocs. */
#include "tests/unit/node/store/fixture.h"

#include "node/store/layout.h"
#include "node/store/write_set.h"

static void expect_next(const struct write_set *w, size_t *at,
                        enum write_op op, const char *key, const char *value)
{
    struct write_record r;

    assert_true(write_set_next(w, at, &r));
    assert_int_equal(r.op, op);
    assert_true(slice_equal(r.key, slice_str(key)));
    assert_true(slice_equal(r.value, slice_str(value)));
}

/* The later of two writes to a key wins only if order is kept. */
TEST(records_come_back_in_order)
{
    struct write_set w = {0};
    struct write_record r;
    size_t at = 0;

    assert_false(write_set_next(&w, &at, &r));
    write_set_put(&w, slice_str("k"), slice_str("v"));
    write_set_delete(&w, slice_str("k"));
    write_set_put(&w, slice_str("k"), slice_str(""));
    write_set_delete_range(&w, slice_str("a"), slice_str("b"));
    memcpy(write_set_put_reserve(&w, slice_str("key"), 3), "val", 3);
    memcpy(write_set_put_in_place(&w, 2, 3), "KKVVV", 5);
    assert_int_equal(write_set_count(&w), 6);
    expect_next(&w, &at, WRITE_PUT, "k", "v");
    expect_next(&w, &at, WRITE_DELETE, "k", "");
    expect_next(&w, &at, WRITE_PUT, "k", "");
    expect_next(&w, &at, WRITE_DELETE_RANGE, "a", "b");
    expect_next(&w, &at, WRITE_PUT, "key", "val");
    expect_next(&w, &at, WRITE_PUT, "KK", "VVV");
    assert_false(write_set_next(&w, &at, &r));
    write_set_release(&w);
}

/* A large value is not copied, and is there as long as a set names it, whoever
 * else has let it go. */
TEST(a_far_value_is_shared)
{
    struct blob *memory = blob_copy(slice_str("not far away"));
    struct write_set w = {0}, more = {0};
    struct write_record r;
    size_t at = 0;

    write_set_put(&w, slice_str("a"), slice_str("near"));
    write_set_put_far(&w, slice_str("b"), slice_of(memory->data + 4, 8),
                      memory);
    write_set_delete(&w, slice_str("c"));
    assert_int_equal(write_set_bytes(&w), w.records.size + 8);
    write_set_append(&more, &w);
    write_set_append(&more, &w);
    assert_int_equal(write_set_bytes(&more), 2 * write_set_bytes(&w));
    blob_unref(memory);
    expect_next(&w, &at, WRITE_PUT, "a", "near");
    assert_true(write_set_next(&w, &at, &r));
    assert_ptr_equal(r.memory, memory);
    assert_ptr_equal(r.value.data, memory->data + 4);
    assert_true(write_set_next(&w, &at, &r));
    assert_null(r.memory);
    write_set_clear(&w);
    assert_int_equal(write_set_bytes(&w), 0);
    write_set_release(&w);
    at = 0;
    for (int i = 0; i < 2; i++) {
        expect_next(&more, &at, WRITE_PUT, "a", "near");
        expect_next(&more, &at, WRITE_PUT, "b", "far away");
        expect_next(&more, &at, WRITE_DELETE, "c", "");
    }
    assert_int_equal(atomic_load(&memory->refs), 2);
    write_set_release(&more);
}

/* A group that has gone quiet would keep the pages of its last step. */
TEST(what_is_done_lets_its_pages_go)
{
    struct blob *page = blob_copy(slice_str("page"));
    struct blob *value = blob_copy(slice_str("value"));
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    struct write_set w = {0};

    write_set_put_far(&w, layout_page_key(key, 0, 1, 2), blob_slice(page),
                      page);
    write_set_put_far(&w, slice_str("d"), blob_slice(value), value);
    write_set_done(&w);
    assert_int_equal(atomic_load(&page->refs), 1);
    assert_int_equal(atomic_load(&value->refs), 2); /* replies point to it */
    write_set_release(&w);
    assert_int_equal(atomic_load(&page->refs), 1);
    assert_int_equal(atomic_load(&value->refs), 1);
    blob_unref(page);
    blob_unref(value);
}

/* RocksDB refuses a batch with an inverted range: one bad range would fail
 * the whole apply. */
TEST(empty_and_inverted_ranges_add_nothing)
{
    struct write_set w = {0};

    write_set_delete_range(&w, slice_str("b"), slice_str("b"));
    write_set_delete_range(&w, slice_str("c"), slice_str("b"));
    assert_int_equal(write_set_count(&w), 0);
    assert_int_equal(write_set_bytes(&w), 0);
    write_set_release(&w);
}

/* A malloc per entry is what the reuse is for. */
TEST(clear_keeps_usual_memory_and_drops_huge)
{
    static uint8_t huge[2 * 1024 * 1024];
    struct write_set w = {0};
    const uint8_t *place;

    write_set_put(&w, slice_str("k"), slice_of(huge, 1000));
    place = w.records.data;
    write_set_clear(&w);
    assert_int_equal(write_set_count(&w), 0);
    assert_int_equal(write_set_bytes(&w), 0);
    write_set_put(&w, slice_str("k"), slice_of(huge, 1000));
    assert_ptr_equal(w.records.data, place);
    write_set_put(&w, slice_str("k"), slice_of(huge, sizeof huge));
    write_set_clear(&w);
    assert_int_equal(w.records.cap, 0);
    write_set_release(&w);
}

/* Several entries' sets may become one batch; none may get lost. */
TEST(append_keeps_both)
{
    struct write_set a = {0}, b = {0}, none = {0};
    size_t at = 0;

    write_set_put(&a, slice_str("1"), slice_str("one"));
    write_set_put(&b, slice_str("2"), slice_str("two"));
    write_set_delete(&b, slice_str("3"));
    write_set_append(&a, &b);
    write_set_append(&a, &none);
    assert_int_equal(write_set_count(&a), 3);
    expect_next(&a, &at, WRITE_PUT, "1", "one");
    expect_next(&a, &at, WRITE_PUT, "2", "two");
    expect_next(&a, &at, WRITE_DELETE, "3", "");
    write_set_release(&a);
    write_set_release(&b);
}

/* To all but the table it is a delete; and no other delete becomes one. */
TEST(a_delete_once_is_a_delete_with_a_mark)
{
    struct write_set w = {0}, copy = {0};
    struct write_record r;
    size_t at = 0;

    write_set_delete(&w, slice_str("k"));
    write_set_delete_once(&w, slice_str("k"));
    write_set_delete(&w, slice_str("k"));
    write_set_append(&copy, &w);
    for (unsigned i = 0; i < 3; i++) {
        assert_true(write_set_next(&copy, &at, &r));
        assert_int_equal(r.op, WRITE_DELETE);
        assert_true(slice_equal(r.key, slice_str("k")));
        assert_null(r.memory);
        assert_int_equal(r.once, i == 1);
    }
    assert_false(write_set_next(&copy, &at, &r));
    write_set_release(&w);
    write_set_release(&copy);
}
