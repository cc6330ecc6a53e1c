/* test_doc.c - parsing, formatting and comparing documents. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "proto/json/doc_edit.h"
#include "proto/json/doc_parse.h"

static struct doc_budget plenty = {SIZE_MAX / 2};

/* Returns the compact text, or the error after its offset. */
static const char *parsed(const char *text)
{
    static char out[2048];
    struct doc_parsed p = doc_parse(&plenty, slice_str(text), (void *)out);

    if (p.error)
        snprintf(out, sizeof out, "%zu: %s", p.at, p.error);
    else
        out[p.value.size] = 0;
    return out;
}

#define assert_parsed(text, to) assert_string_equal(parsed(text), to)

TEST(order_and_digits_are_kept)
{
    assert_parsed(" { \"z\" : [ 1.0 ,\n-0, 1E+2 ] , \"a\" : { } }\t",
                  "{\"z\":[1.0,-0,1E+2],\"a\":{}}");
    assert_parsed("18446744073709551617", "18446744073709551617");
    assert_parsed("1e-999", "1e-999");
}

/* Would break: a document that grew by edits is dumped, but cannot be loaded.
 * The largest one gets a budget of eight times its size. */
TEST(large_numbers_cost_no_more_than_others)
{
    struct slice text = slice_str("[1e300,-1e300,1.7976931348623157e308]");
    uint8_t room[64];

    assert_null(
        doc_parse(&(struct doc_budget){8 * text.size}, text, room).error);
}

TEST(equal_strings_have_equal_bytes)
{
    assert_parsed("\"\\u0041\\/\\u00e9\\ud83d\\ude00\"", "\"A/é😀\"");
    assert_parsed("\"12345678\\u000A\\u001F\\u0000\\u0022\\\\\"",
                  "\"12345678\\n\\u001f\\u0000\\\"\\\\\"");
    assert_parsed("{\"a\":1, \"b\":{\"x\":1,\"x\":22 },\"\\u0061\":[3]}",
                  "{\"a\":[3],\"b\":{\"x\":22}}");
}

TEST(errors_have_a_position)
{
    char deep[2 * DOC_DEPTH_MAX + 2] = "";

    assert_parsed("", "0: expected a value");
    assert_parsed("[1,]", "3: expected a value");
    assert_parsed("[01]", "2: expected ',' or ']'");
    assert_parsed("[1.]", "1: invalid number");
    assert_parsed("[NaN]", "1: expected a value");
    assert_parsed("[-1e+309]", "1: number out of range");
    assert_parsed("{a:1}", "1: expected a name in double quotes");
    assert_parsed("{\"a\" 1}", "5: expected ':'");
    assert_parsed("{\"a\":1", "6: expected ',' or '}'");
    assert_parsed("1 2", "2: unexpected text after the value");
    assert_parsed("[\"\\ud800\"]", "1: unpaired surrogate in a string");
    assert_parsed("[\"1234\xff 67890\"]", "1: invalid UTF-8");
    assert_parsed("\"\\'\"", "1: invalid escape");
    assert_parsed("\"a\nb\"", "2: control character or unterminated string");
    memset(deep, ']', sizeof deep - 1);
    memset(deep, '[', DOC_DEPTH_MAX + 1);
    assert_parsed(deep + 1, deep + 1);
    assert_parsed(deep, "128: nested more than 128 levels deep");
}

static void assert_text(struct buf *out, const char *expected)
{
    buf_u8(out, 0);
    assert_string_equal((char *)out->data, expected);
    buf_release(out);
}

TEST(formatting_leaves_strings_alone)
{
    const struct doc_style style = {slice_str(">"), slice_str("|"),
                                    slice_str("_")};
    struct slice text = slice_str("{\"a:\":[1,\"\\\",]\",{}]}");
    struct buf out = {0};

    assert_false(doc_format(&plenty, text, &style, text.size, &out));
    buf_clear(&out);
    assert_true(doc_format(&plenty, text, &style, 100, &out));
    assert_text(&out, "{|>\"a:\":_[|>>1,|>>\"\\\",]\",|>>{}|>]|}");
}

TEST(values_are_compared_exactly)
{
    struct slice x = slice_str("{\"a\":[3],\"b\":null}");
    struct slice y = slice_str("{\"b\":null,\"a\":[3.0]}");

    assert_true(doc_equal(&plenty, x, y, false));
    assert_false(doc_equal(&plenty, x, y, true));
    assert_true(doc_order(&plenty, slice_str("9007199254740993"),
                          slice_str("9007199254740992")) > 0);
    assert_true(doc_order(&plenty, slice_str("\"\\n\""), slice_str("\"A\"")) <
                0);
}

TEST(a_merge_keeps_the_order)
{
    struct buf out = {0};

    doc_merge(&plenty, slice_str("{\"z\":1,\"y\":2,\"x\":[3]}"),
              slice_str("{\"n\":4,\"x\":{\"a\":null},\"y\":null}"), &out);
    assert_text(&out, "{\"z\":1,\"x\":{},\"n\":4}");
}
