/* test_base64.c - base64 and its variants. */
#include "tests/unit/test.h"

#include "proto/text/base64.h"

/* A NULL `bytes` means that `text` must be rejected. */
static void decodes(const char *text, unsigned flags, const char *bytes)
{
    struct buf out = {0};

    assert_int_equal(base64_decode(slice_str(text), flags, &out), !!bytes);
    assert_true(slice_equal(buf_slice(&out), slice_str(bytes ? bytes : "")));
    buf_release(&out);
}

static void round_trip(const char *bytes, unsigned flags, const char *text)
{
    struct buf out = {0};

    base64_encode(slice_str(bytes), flags, &out);
    assert_true(slice_equal(buf_slice(&out), slice_str(text)));
    buf_release(&out);
    decodes(text, flags, bytes);
}

/* Would break: existing dumps and cursors could no longer be read. */
TEST(both_alphabets_round_trip)
{
    round_trip("", 0, "");
    round_trip("abc", 0, "YWJj");
    round_trip("abc\xff", 0, "YWJj/w==");
    round_trip("\xfb\xff", 0, "+/8=");
    round_trip("abc\xff", BASE64_URL, "YWJj_w");
    round_trip("\xfb\xff", BASE64_URL, "-_8");
}

/* Would break: a malformed argument would be stored in part. */
TEST(malformed_text_appends_nothing)
{
    static const char *const bad[] = {"YWJj!", "YQ",    "YQ=",  "YQ===",
                                      "A===",  "YWJj=", "Y=Q=", "-_8="};
    const unsigned lenient = BASE64_SKIP_SPACE | BASE64_ANY_PAD_BITS;
    struct buf out = {0};

    for (unsigned i = 0; i < ARRAY_LEN(bad); i++)
        decodes(bad[i], lenient, NULL);
    assert_false(base64_decode(slice_of("YWJj\0", 5), lenient, &out));
    buf_release(&out);
    decodes("YQ==", BASE64_URL, NULL);
    decodes("YWJjA", BASE64_URL, NULL);
}

/* Would break: HTTP or `load` would accept a different set of texts. */
TEST(each_flag_relaxes_one_rule)
{
    decodes(" Y\r\nQ= =\t", BASE64_SKIP_SPACE, "a");
    decodes("YQ==\n", BASE64_ANY_PAD_BITS, NULL);
    decodes("YR==", BASE64_ANY_PAD_BITS, "a");
    decodes("YR==", BASE64_SKIP_SPACE, NULL);
}
