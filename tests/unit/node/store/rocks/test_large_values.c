/* test_large_values.c - which records are split into a small head under their
 * key and a separately stored body, and the format of the head. */
#include "tests/unit/test.h"

#include "node/store/rocks/large_values.h"

/* Breaks if a small record needs two reads, or a large one is stored among
 * small ones. */
TEST(only_large_data_lies_apart)
{
    static uint8_t bytes[LARGE_VALUES_BYTES + 1];

    assert_true(
        large_values_is_large(slice_str("d1"), slice_of(bytes, sizeof bytes)));
    assert_false(large_values_is_large(slice_str("d1"),
                                       slice_of(bytes, LARGE_VALUES_BYTES)));
    assert_false(
        large_values_is_large(slice_str("r1"), slice_of(bytes, sizeof bytes)));
}

TEST(a_head_reads_back)
{
    uint8_t begin[LARGE_VALUES_BEGIN_BYTES], head[LARGE_VALUES_HEAD_BYTES];
    struct slice key = slice_str("d1"), got;
    size_t size;

    memset(begin, 7, sizeof begin);
    large_values_head_write(head, 16 << 20, slice_of(begin, sizeof begin));
    assert_true(
        large_values_head_parse(key, slice_of(head, sizeof head), &size, &got));
    assert_int_equal(size, 16 << 20);
    assert_true(slice_equal(got, slice_of(begin, sizeof begin)));
    /* A wrong size, a non-data key or an ordinary record must not parse as the
     * head of a large value. */
    assert_false(large_values_head_parse(key, slice_of(head, sizeof head - 1),
                                         &size, &got));
    assert_false(large_values_head_parse(
        slice_str("f1"), slice_of(head, sizeof head), &size, &got));
    head[0] = LAYOUT_VALUE_FORMAT;
    assert_false(
        large_values_head_parse(key, slice_of(head, sizeof head), &size, &got));
}

/* The separately stored bodies of large values must sort before all records,
 * because scans start after them. */
TEST(bodies_lie_before_all_records)
{
    struct buf a = {0}, b = {0};

    large_values_key(&a, slice_str("d1"));
    large_values_key(&b, slice_str("d2"));
    assert_true(slice_compare(buf_slice(&a), buf_slice(&b)) < 0);
    assert_true(slice_compare(buf_slice(&b), large_values_end()) < 0);
    assert_true(slice_compare(large_values_end(), slice_str("d1")) < 0);
    buf_release(&a);
    buf_release(&b);
}
