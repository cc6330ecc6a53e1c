/* test_json_scan.c - the tokens of JSON. */
#include "tests/unit/test.h"

#include "proto/text/json_scan.h"

static void number(const char *text, bool valid, size_t end)
{
    size_t at = json_blanks(slice_str(text), 0);

    assert_int_equal(json_scan_number(slice_str(text), &at), valid);
    assert_int_equal(at, end);
}

static void string(const char *text, enum json_scan_result result, size_t end,
                   const char *decoded)
{
    struct buf out = {0};
    size_t at = 0;

    assert_int_equal(json_scan_string(slice_str(text), &at, &out), result);
    assert_int_equal(at, end);
    assert_true(!decoded || slice_equal(buf_slice(&out), slice_str(decoded)));
    buf_release(&out);
}

/* Would break: a number would be truncated, or a malformed one accepted. */
TEST(numbers_follow_the_grammar)
{
    number(" \t\r\n-10.5E+3,", true, 12);
    number("01", true, 1);
    number("+1", false, 0);
    number("1.e3", false, 2);
    number("1e+-3", false, 3);
}

/* Would break: a key with escapes would be stored under another name. */
TEST(escapes_are_decoded)
{
    string("a\\n\\\"\\u00E9\",", JSON_SCAN_OK, 12, "a\n\"\xc3\xa9");
    string("\\ud83d\\ude00\"", JSON_SCAN_OK, 13, "\xf0\x9f\x98\x80");
    string("\\ud83d\\u0078\"", JSON_SCAN_REPLACED, 13, "\xef\xbf\xbdx");
}

/* Would break: an error message would have the wrong cause or offset. */
TEST(malformed_strings_report_their_error)
{
    string("\xff\"", JSON_SCAN_NOT_UTF8, 1, NULL);
    string("a\\", JSON_SCAN_BAD_ESCAPE, 1, NULL);
    string("\\u12g4\"", JSON_SCAN_BAD_ESCAPE, 4, NULL);
    string("a\n\"", JSON_SCAN_UNTERMINATED, 1, NULL);
    string("ab", JSON_SCAN_UNTERMINATED, 2, NULL);
}
