/* test_json_text.c - JSON strings and base64. */
#include "tests/unit/test.h"

#include "node/front/http/json_text.h"

static void check(struct buf *out, const char *text)
{
    assert_true(slice_equal(buf_slice(out), slice_str(text)));
    buf_release(out);
}

/* Would break: a key could end its string, or make the JSON invalid. */
TEST(strings_are_escaped)
{
    static const char text[] = "a\"\\\n\0\x1f\xc3\xa9\xffz";
    struct buf out = {0};

    json_text_string(&out, slice_of(text, sizeof text - 1));
    check(&out, "\"a\\\"\\\\\\n\\u0000\\u001f\xc3\xa9\xef\xbf\xbdz\"");
    json_text_string(&out, slice_of(NULL, 0));
    check(&out, "\"\"");
}

/* Would break: a client could not decode a binary value. */
TEST(base64_is_padded_and_quoted)
{
    struct buf out = {0};

    json_text_base64(&out, slice_str("abc\xff"));
    json_text_base64(&out, slice_str(""));
    check(&out, "\"YWJj/w==\"\"\"");
}
