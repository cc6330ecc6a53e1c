/* test_json_text.c - JSON strings and base64. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/front/http/json_text.h"

static void check(struct buf *out, const char *text)
{
    assert_true(slice_equal(buf_slice(out), slice_str(text)));
    buf_release(out);
}

/* Would break: a key could end its string, or make the JSON invalid. */
static void strings_are_escaped(void **state)
{
    static const char text[] = "a\"\\\n\0\x1f\xc3\xa9\xffz";
    struct buf out = {0};

    (void)state;
    json_text_string(&out, slice_of(text, sizeof text - 1));
    check(&out, "\"a\\\"\\\\\\n\\u0000\\u001f\xc3\xa9\xef\xbf\xbdz\"");
    json_text_string(&out, slice_of(NULL, 0));
    check(&out, "\"\"");
}

/* Would break: binary values would be sent as text, and be altered. */
static void only_well_formed_utf8_is_text(void **state)
{
    static const char *const bad[] = {
        "\x80", "\xc0\x80", "\xc3", "\xc3(", "\xe0\x9f\xbf", "\xed\xa0\x80",
        "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80", "\xf5\x80\x80\x80"};

    (void)state;
    assert_true(json_text_is_utf8(
        slice_str("\xc2\x80\xe0\xa0\x80\xed\x9f\xbf\xf4\x8f\xbf\xbf")));
    for (unsigned i = 0; i < ARRAY_LEN(bad); i++)
        assert_false(json_text_is_utf8(slice_str(bad[i])));
}

/* Would break: a malformed argument would be stored in part. */
static void base64_is_written_and_read(void **state)
{
    struct buf out = {0};

    (void)state;
    json_text_base64(&out, slice_str("abc\xff"));
    json_text_base64(&out, slice_str(""));
    check(&out, "\"YWJj/w==\"\"\"");
    assert_true(json_text_from_base64(&out, slice_str("YWJj/w==")));
    assert_false(json_text_from_base64(&out, slice_str("YWJj!")));
    assert_false(json_text_from_base64(&out, slice_of("YWJj\0", 5)));
    check(&out, "abc\xff");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(strings_are_escaped),
        cmocka_unit_test(only_well_formed_utf8_is_text),
        cmocka_unit_test(base64_is_written_and_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
