/* test_paged_string.c - the stored format of paged strings. */
#include "tests/unit/node/core/core_test.h"

#include "node/machine/paged_string.h"

/* 20,000 bytes in tree 9, of which the pages 1 and 4 are stored. */
static const uint8_t body[] = {[0] = 9,     [8] = 5,  [16] = 0x20,
                               [17] = 0x4e, [24] = 5, [28] = 0x12};

TEST(the_format_is_fixed_and_checked)
{
    static const struct {
        uint8_t at, value;
    } damage[] = {{0, 0}, {17, 1}, {20, 1}, {24, 6}, {28, 0x32}};
    uint8_t copy[PAGED_STRING_BODY_MAX];
    struct paged_string s;

    assert_int_equal(paged_string_parse(slice_of(body, sizeof body), &s), 0);
    assert_int_equal(s.size, 20000);
    assert_true(
        slice_equal(paged_string_body(&s, copy), slice_of(body, sizeof body)));
    for (size_t n = 0; n < sizeof body; n++)
        assert_int_equal(paged_string_parse(slice_of(body, n), &s),
                         STATUS_CORRUPT);
    for (size_t i = 0; i < ARRAY_LEN(damage); i++) {
        memcpy(copy, body, sizeof body);
        copy[damage[i].at] = damage[i].value;
        assert_int_equal(paged_string_parse(slice_of(copy, sizeof body), &s),
                         STATUS_CORRUPT);
    }
}

struct source {
    enum status status;
    size_t size;
    unsigned reads;
};

static enum status read_page(void *arg, uint64_t tree UNUSED,
                             uint32_t page UNUSED, struct slice *out)
{
    static const char text[STRING_PAGE_BYTES] = "abc";
    struct source *from = arg;

    from->reads++;
    *out = slice_of(text, from->size);
    return from->status;
}

TEST(holes_are_zero_but_lost_pages_are_damage)
{
    static uint8_t out[30000];
    struct source good = {STATUS_OK, 2}, cold = {STATUS_INCOMPLETE};
    struct source bad[] = {{STATUS_NOT_FOUND}, {STATUS_OK, 0},
                           {STATUS_OK, STRING_PAGE_BYTES}};
    struct paged_string s;

    assert_int_equal(paged_string_parse(slice_of(body, sizeof body), &s), 0);
    memset(out, 1, sizeof out);
    assert_int_equal(paged_string_read(&s, 4095, 4, out, read_page, &good), 0);
    assert_memory_equal(out, "\0ab\0\1", 5);
    assert_int_equal(
        paged_string_read(&s, 0, sizeof out, out, read_page, &cold),
        STATUS_INCOMPLETE);
    assert_int_equal(cold.reads, 2);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_int_equal(
            paged_string_read(&s, 0, s.size, out, read_page, &bad[i]),
            STATUS_CORRUPT);
}
