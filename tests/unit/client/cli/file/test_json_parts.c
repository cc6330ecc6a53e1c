/* test_json_parts.c - where JSON's parts end, also when the text does. */
#include "tests/unit/test.h"

#include <jansson.h>
#include <stdlib.h>

#include "client/cli/file/json_parts.h"
#include "proto/base/rng.h"

static const char object[] =
    " {\"a\" : \"x\\\"}\", \"b\":[1,{\"c\":null}],"
    "\"n\":12345678901234567890.10,"
    "\n\"t\":true,\"e\":-0e+5,\"\":{} } rest";

/* Broken: a member's bytes would be taken from beside it, or a number would
 * lose digits. */
TEST(members_are_given_as_they_were_typed)
{
    static const char *const expected[][2] = {
        {"\"a\"", "\"x\\\"}\""}, {"\"b\"", "[1,{\"c\":null}]"},
        {"\"n\"", "12345678901234567890.10"}, {"\"t\"", "true"},
        {"\"e\"", "-0e+5"}, {"\"\"", "{}"}};
    struct slice text = slice_str(object), name, value;
    size_t end = 0, at = 0;

    assert_int_equal(json_skip(text, &end), JSON_WHOLE);
    assert_string_equal(object + end, " rest");
    for (unsigned i = 0; i < ARRAY_LEN(expected); i++) {
        assert_true(json_member(slice_of(text.data, end), &at, &name, &value));
        assert_true(slice_equal(name, slice_str(expected[i][0])));
        assert_true(slice_equal(value, slice_str(expected[i][1])));
    }
    assert_false(json_member(slice_of(text.data, end), &at, &name, &value));
}

/* Broken: a row that goes on in the next piece of the file would be refused,
 * or taken for whole. */
TEST(every_beginning_is_cut)
{
    size_t whole = 0;

    (void)json_skip(slice_str(object), &whole);
    for (size_t n = 0; n < whole; n++) {
        size_t at = 0;
        /* Behind it nothing may be read: the tests run with sanitizers. */
        char *copy = malloc(n + 1);
        memcpy(copy, object, n);
        assert_int_equal(json_skip(slice_of(copy, n), &at), JSON_CUT);
        free(copy);
    }
}

/* Broken: what is no JSON would be stored, or JSON be refused. */
TEST(it_agrees_with_jansson)
{
    static const char *const texts[] = {
        "{}", "[]", "[1]", "[01]", "[1.]", "[.5]", "[-]", "[1e]", "[1e5]",
        "{\"a\"}", "{\"a\":}", "{\"a\":1,}", "[1,]", "[,1]", "[1 2]", "[tru]",
        "[true]", "[\"\t\"]", "{a:1}", "[+1]", "{\"a\":1 \"b\":2}", "[nul]",
        "[-0.5E-3]", "{\"a\":{\"b\":[{}]}}", "[\"\\\\\"]", "]", "[}"};
    struct rng rng = {7};

    for (unsigned i = 0; i < ARRAY_LEN(texts); i++) {
        json_t *j = json_loads(texts[i], 0, NULL);
        size_t at = 0;
        bool whole = json_skip(slice_str(texts[i]), &at) == JSON_WHOLE;
        if (whole != !!j)
            fail_msg("%s", texts[i]);
        json_decref(j);
    }
    for (unsigned i = 0; i < 20000; i++) {
        static const char letters[] = "{}[],:\"0-.e \\tn";
        char text[12] = {0};
        size_t at = 0;
        json_t *j;
        text[0] = '[';
        for (unsigned k = 1; k < 10; k++)
            text[k] = letters[rng_below(&rng, sizeof letters - 1)];
        j = json_loads(text, JSON_DISABLE_EOF_CHECK, NULL);
        /* Only escapes and doubled names are judged later. */
        if (j)
            assert_int_equal(json_skip(slice_str(text), &at), JSON_WHOLE);
        json_decref(j);
    }
}

TEST(a_string_is_what_it_stands_for)
{
    struct buf b = {0};

    assert_true(json_unquote(slice_str("\"a\\u0000\\u00fc\\n\""), &b));
    assert_int_equal(b.size, 5);
    assert_memory_equal(b.data, "a\0\xc3\xbc\n", 5);
    assert_false(json_unquote(slice_str("\"\\ud800\""), &b));
    assert_false(json_unquote(slice_str("\"\\x\""), &b));
    buf_release(&b);
}

TEST(too_deep_is_refused)
{
    char text[1000];
    size_t at = 0;

    memset(text, '[', sizeof text);
    assert_int_equal(json_skip(slice_of(text, sizeof text), &at), JSON_BAD);
}
