/* test_utf8.c - UTF-8 validation and encoding. */
#include "tests/unit/test.h"

#include "proto/text/utf8.h"

/* Would break: binary values would be sent as text, and be altered. */
TEST(only_well_formed_utf8_is_text)
{
    static const char *const bad[] = {
        "\x80", "\xc0\x80", "\xc3", "\xc3(", "\xe0\x9f\xbf", "\xed\xa0\x80",
        "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80", "\xf5\x80\x80\x80"};

    assert_true(utf8_is_valid(
        slice_str("\xc2\x80\xe0\xa0\x80\xed\x9f\xbf\xf4\x8f\xbf\xbf")));
    for (unsigned i = 0; i < ARRAY_LEN(bad); i++)
        assert_false(utf8_is_valid(slice_str(bad[i])));
}

/* Would break: a JSON escape would be stored as malformed UTF-8. */
TEST(every_scalar_value_encodes_to_one_character)
{
    struct buf out = {0};

    for (uint32_t c = 0; c <= 0x10ffff; c = c == 0xd7ff ? 0xe000 : c + 1) {
        buf_clear(&out);
        utf8_append(&out, c);
        assert_int_equal(utf8_char_size(out.data, out.size), out.size);
    }
    assert_memory_equal(out.data, "\xf4\x8f\xbf\xbf", 4);
    buf_release(&out);
}
