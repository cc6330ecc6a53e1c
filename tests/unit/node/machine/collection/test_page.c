/* test_page.c - pages: packed arrays of strings. */
#include "tests/unit/test.h"

#include "node/machine/collection/page.h"
#include "proto/base/rng.h"

TEST(a_page_has_the_documented_format)
{
    uint8_t data[16];
    struct page p;

    page_init(&p, data, sizeof data, 3);
    assert_true(page_splice(&p, data, 0, 0, slice_str("cde")));
    assert_true(page_splice(&p, data, 0, 0, slice_str("ab")));
    assert_memory_equal(data, "\3\0\2\0\2\0\5\0abcde\0\0\0", 16);
    assert_false(page_splice(&p, data, 2, 0, slice_str("fg"))); /* no room */
    assert_false(page_splice(&p, data, 1, 2, slice_str("f")));
    assert_true(page_splice(&p, data, 0, 1, (struct slice){0}));
    assert_memory_equal(data, "\3\0\1\0\3\0cde\0\0\0\0\0\0\0", 16);
}

TEST(sizes_are_padded_to_few)
{
    assert_int_equal(page_padded(4), 16);
    assert_int_equal(page_padded(128), 128);
    assert_int_equal(page_padded(129), 160);
    assert_int_equal(page_padded(1024), 1024);
    assert_int_equal(page_padded(1025), 1280);
    assert_int_equal(page_padded(PAGE_BYTES_MAX), PAGE_BYTES_MAX + 1);
}

/* Checks the page against `sizes`. Each string is filled with its own size. */
static void assert_page(const struct page *p, const uint8_t *sizes, uint32_t n)
{
    struct page again = {0};

    assert_true(page_open(slice_of(p->data, p->size), 0, &again));
    assert_int_equal(again.n, n);
    assert_int_equal(again.used, p->used);
    for (uint32_t i = 0; i < n; i++) {
        struct slice s = page_string(p, i);
        assert_int_equal(s.size, sizes[i]);
        assert_true(s.data[0] == sizes[i] && s.data[s.size - 1] == sizes[i]);
    }
}

TEST(any_splices_and_appends_agree_with_an_array)
{
    uint8_t data[4096], other[8192], sizes[128], string[40];
    struct rng r = {1};
    struct page p, q;
    uint32_t n = 0;

    page_init(&p, data, sizeof data, 0);
    for (int i = 0; i < 5000; i++) {
        uint32_t at = (uint32_t)rng_below(&r, n + 1);
        uint32_t drop = n < 60 && i % 4 ? 0 : rng_below(&r, n - at + 1) % 6;
        uint8_t size = n < 60 ? (uint8_t)rng_below(&r, sizeof string) : 0;
        memset(string, size, size);
        assert_true(page_splice(&p, data, at, drop, slice_of(string, size)));
        memmove(sizes + at + !!size, sizes + at + drop, n - at - drop);
        if (size)
            sizes[at] = size;
        n += !!size - drop;
        assert_page(&p, sizes, n);

        page_init(&q, other, sizeof other, 0);
        assert_true(page_append(&q, other, &p, 0));
        assert_true(page_append(&q, other, &p, at));
        memcpy(sizes + n, sizes + at, n - at);
        assert_page(&q, sizes, 2 * n - at);
    }
}

TEST(damage_is_found_where_it_is_met)
{
    uint8_t data[16] = "\0\0\3\0\1\0\77\0\3\0abc";
    struct page p = {0};

    assert_false(page_open(slice_of(data, 3), 0, &p));
    assert_false(page_open(slice_of(data, 9), 0, &p));
    assert_false(page_open(slice_of(data, 12), 0, &p));
    assert_false(page_open(slice_of(data, 16), 1, &p));
    assert_true(page_open(slice_of(data, 16), 0, &p));
    assert_int_equal(page_string(&p, 0).size, 1);
    assert_int_equal(page_string(&p, 1).size, 0);
    assert_int_equal(page_string(&p, 2).size, 0);
    assert_false(page_splice(&p, data, 1, 1, slice_str("x")));
    assert_false(page_splice(&p, data, 2, 1, slice_str("x")));
}
