/* test_page_bits.c - runs of bits, and their items. */
#include "tests/unit/test.h"

#include "proto/backup/copy_item.h"
#include "proto/backup/page_bits.h"
#include "proto/base/rng.h"

enum { PAGE = 1032 };

TEST(runs_restore_a_page_at_any_density)
{
    uint8_t was[PAGE] = {0}, now[PAGE] = {0};
    struct buf runs = {0};
    struct rng rng;

    rng_init(&rng, 1);
    for (unsigned n = 1; n < 2000; n *= 2) {
        for (unsigned i = 0; i < n; i++)
            now[rng_below(&rng, PAGE)] |= 1u << rng_below(&rng, 8);
        buf_clear(&runs);
        assert_false(page_bits_encode(now, slice_of(was, PAGE), &runs));
        assert_int_equal(runs.size, 0);
        assert_true(page_bits_encode(was, slice_of(now, PAGE), &runs));
        assert_in_range(runs.size, 1, MIN_OF(5 * n, PAGE + 4u));
        assert_in_range(page_bits_end(buf_slice(&runs)), 1, PAGE);
        page_bits_apply(buf_slice(&runs), was);
        assert_memory_equal(was, now, PAGE);
    }
    buf_release(&runs);
}

static enum status read_item(const char *key, const char *value, size_t size)
{
    struct copy_item i = {COPY_BITS, 0, slice_str(key), slice_of(value, size)};
    struct buf bytes = {0};
    struct reader in;
    enum status st;

    copy_item_append(&i, &bytes);
    in = reader_of(buf_slice(&bytes));
    st = copy_item_read(&in, &i);
    buf_release(&bytes);
    return st;
}

TEST(an_item_has_whole_runs_for_a_page)
{
    static const char page[] = "t1234123456781234", value[] = "\0\0\7\0\1\0x";

    assert_int_equal(read_item(page, value, 7), STATUS_OK);
    for (size_t size = 0; size < 7; size++)
        assert_int_equal(read_item(page, value, size), STATUS_CORRUPT);
    assert_int_equal(read_item(page, "\0\0\xff\xff\1\0x", 7), STATUS_CORRUPT);
    assert_int_equal(read_item("t123412345678", value, 7), STATUS_CORRUPT);
    assert_int_equal(read_item("d1234123456781234", value, 7), STATUS_CORRUPT);
}
