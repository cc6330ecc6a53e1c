/* test_scan.c - requests for a page, and pages, as bytes. */
#include <stdlib.h>
#include <string.h>

#include "tests/unit/test.h"

#include "proto/op/scan.h"

TEST(a_request_comes_back_as_it_was)
{
    struct scan s = {
        .group = 3,
        .flags = SCAN_REVERSE | SCAN_KEYS_ONLY,
        .keys_max = 10,
        .bytes_max = 4096,
        .key = slice_str("{tag}"),
        .begin = slice_str("a"),
        .end = slice_str("zz"),
        .pattern = slice_str("*x*"),
    };
    struct scan out;
    struct buf b = {0};

    scan_encode(&s, &b);
    assert_int_equal(scan_decode(buf_slice(&b), &out), STATUS_OK);
    assert_int_equal(out.group, 3);
    assert_int_equal(out.flags, s.flags);
    assert_int_equal(out.keys_max, 10);
    assert_int_equal(out.bytes_max, 4096);
    assert_true(slice_equal(out.key, s.key));
    assert_true(slice_equal(out.begin, s.begin));
    assert_true(slice_equal(out.end, s.end));
    assert_true(slice_equal(out.pattern, s.pattern));
    for (size_t n = 0; n < b.size; n++)
        assert_int_equal(scan_decode(slice_of(b.data, n), &out),
                         STATUS_BAD_MESSAGE);
    buf_u8(&b, 0);
    assert_int_equal(scan_decode(buf_slice(&b), &out), STATUS_BAD_MESSAGE);
    buf_release(&b);
}

static enum status checked(const struct scan *s)
{
    struct buf b = {0};
    struct scan out;
    enum status st;

    scan_encode(s, &b);
    st = scan_decode(buf_slice(&b), &out);
    if (st == STATUS_OK)
        assert_int_not_equal(out.bytes_max, 0);
    buf_release(&b);
    return st;
}

TEST(what_is_out_of_range_is_refused)
{
    static uint8_t much[SCAN_BOUND_BYTES_MAX + 1];

    assert_int_equal(checked(&(struct scan){.group = 1}), STATUS_OK);
    assert_int_equal(checked(&(struct scan){.key = slice_str("k")}),
                     STATUS_OK);
    assert_int_equal(checked(&(struct scan){.group = 0}), STATUS_KEY_EMPTY);
    assert_int_equal(checked(&(struct scan){.group = 1, .flags = 64}),
                     STATUS_INVALID);
    assert_int_equal(
        checked(&(struct scan){.group = 1,
                               .bytes_max = SCAN_PAGE_BYTES_MAX + 1}),
        STATUS_INVALID);
    assert_int_equal(
        checked(&(struct scan){.group = 1,
                               .begin = slice_of(much, sizeof much)}),
        STATUS_INVALID);
    assert_int_equal(
        checked(&(struct scan){.group = 1, .pattern = slice_of(much, 257)}),
        STATUS_INVALID);
    assert_int_equal(
        checked(&(struct scan){.group = 1, .pattern = slice_str("x[a")}),
        STATUS_INVALID);
}

TEST(the_end_of_a_prefix_is_above_all_its_keys)
{
    struct buf b = {0};

    scan_prefix_end(slice_str("ab"), &b);
    assert_true(slice_equal(buf_slice(&b), slice_str("ac")));
    buf_clear(&b);
    scan_prefix_end(slice_str("a\xff\xff"), &b);
    assert_true(slice_equal(buf_slice(&b), slice_str("b")));
    buf_clear(&b);
    scan_prefix_end(slice_str("\xff\xff"), &b);
    scan_prefix_end(slice_str(""), &b);
    assert_int_equal(b.size, 0);
    buf_release(&b);
}

static void write_page(struct buf *b, bool values)
{
    struct scan_writer w;
    struct scan_record a = {.key = slice_str("a"), .value = slice_str("one"),
                            .value_size = 3, .version = 7, .expire_at = 9};
    struct scan_record c = {.key = slice_str("bb"), .value = slice_str(""),
                            .version = 8};

    scan_writer_begin(&w, b, values);
    scan_writer_add(&w, &a);
    scan_writer_add(&w, &c);
    scan_writer_end(&w, &(struct scan_page){
        .flags = SCAN_PAGE_MORE, .counted = 5, .index = 11, .clock_ms = 12,
        .ownership = 13, .next = slice_str("bc")});
}

TEST(a_page_comes_back_as_it_was)
{
    for (unsigned values = 0; values < 2; values++) {
        struct buf b = {0};
        struct scan_page p;
        struct scan_record r;
        buf_append(&b, "before", 6);
        write_page(&b, values);
        assert_int_equal(
            scan_page_decode(slice_of(b.data + 6, b.size - 6), &p),
            STATUS_OK);
        assert_int_equal(p.flags & SCAN_PAGE_MORE, SCAN_PAGE_MORE);
        assert_int_equal(p.records, 2);
        assert_int_equal(p.counted, 5);
        assert_int_equal(p.index, 11);
        assert_int_equal(p.clock_ms, 12);
        assert_int_equal(p.ownership, 13);
        assert_true(slice_equal(p.next, slice_str("bc")));
        assert_true(scan_page_record(&p, &r));
        assert_true(slice_equal(r.key, slice_str("a")));
        assert_true(slice_equal(r.value, slice_str(values ? "one" : "")));
        assert_int_equal(r.value_size, 3);
        assert_int_equal(r.version, 7);
        assert_int_equal(r.expire_at, 9);
        assert_true(scan_page_record(&p, &r));
        assert_true(slice_equal(r.key, slice_str("bb")));
        assert_false(scan_page_record(&p, &r));
        assert_false(p.rows.failed);
        buf_release(&b);
    }
}

/* A page from a node of another mind must not make us read behind it. */
TEST(a_cut_page_is_noticed)
{
    struct buf b = {0};

    write_page(&b, true);
    for (size_t n = 0; n < b.size; n++) {
        struct scan_page p;
        struct scan_record r;
        unsigned records = 0;
        if (scan_page_decode(slice_of(b.data, n), &p) != STATUS_OK)
            continue;
        while (scan_page_record(&p, &r))
            records++;
        assert_true(p.rows.failed || records < 2 ||
                    !slice_equal(p.next, slice_str("bc")));
    }
    buf_release(&b);
}

/* Broken: two groups that own a slot, or none, would look like one. */
TEST(ownership_tells_sets_of_slots_apart)
{
    uint64_t all = 0;

    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        uint64_t one = scan_ownership_of((uint16_t)s);
        assert_true(one != 0);
        all ^= one;
    }
    assert_true(all != 0);
    assert_true(scan_ownership_of(1) != scan_ownership_of(2));
}

TEST(a_type_is_known_by_its_name_in_any_case)
{
    assert_true(scan_type_is(0, slice_str("string")));
    assert_true(scan_type_is(0, slice_str("STRing")));
    assert_false(scan_type_is(0, slice_str("strin")));
    assert_false(scan_type_is(0, slice_of("string", sizeof "string")));
    assert_false(scan_type_is(0, slice_str("")));
}
