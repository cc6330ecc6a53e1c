/* test_http_body.c - bodies with a length and in chunks. */
#include "tests/unit/test.h"

#include "rpc/text/http_body.h"

static const struct http_request chunked = {.chunked = true};

/* Checks that `text`, split at any byte, parses to the body "hello, world" and
 * leaves the trailing "next" unread. */
static void check_splits(const struct http_request *r, const char *text)
{
    size_t size = strlen(text), end = size - strlen("next"), taken;

    for (size_t at = 0; at < end; at++) {
        struct http_body b = http_body_begin(r);
        struct buf out = {0};
        assert_int_equal(http_body_read(&b, slice_of(text, at), &out, &taken),
                         HTTP_INCOMPLETE);
        assert_int_equal(taken, at);
        assert_int_equal(http_body_read(&b, slice_str(text + at), &out, &taken),
                         HTTP_REQUEST);
        assert_int_equal(at + taken, end);
        assert_true(slice_equal(buf_slice(&out), slice_str("hello, world")));
        buf_release(&out);
    }
}

/* Would break: a value would depend on how TCP splits it. */
TEST(a_body_can_be_split_anywhere)
{
    check_splits(&(struct http_request){.length = 12}, "hello, worldnext");
    check_splits(&chunked, "c\r\nhello, world\r\n0\r\n\r\nnext");
    check_splits(&chunked, "02 ;a=\"b\"\r\nhe\r\nA\r\nllo, world\r\n00;z\r\n"
                           "Digest: x\r\nY: z\r\n\r\nnext");
}

/* Would break: a proxy and the node could disagree on where a request ends. */
TEST(malformed_chunks_are_rejected)
{
    static const char *const bad[] = {
        "\r\n", "-1\r\n", " 1\r\n", "0x1\r\n", "1 1\r\n", "1\n", "1\rx",
        "1;a\nb", "1\r\nab", "1\r\na\n", "0\r\n\n", "0\r\nA: b\n",
        "00000000000000001\r\n"};
    size_t taken;

    for (unsigned i = 0; i < ARRAY_LEN(bad); i++) {
        struct http_body b = http_body_begin(&chunked);
        assert_int_equal(http_body_read(&b, slice_str(bad[i]), NULL, &taken),
                         HTTP_REFUSED);
        assert_non_null(strstr(b.why, "chunk"));
    }
}

/* Would break: a size would wrap around, or extensions would never end. */
TEST(sizes_and_extensions_are_bounded)
{
    struct slice huge = slice_str("1\r\na\r\nffffffffffffffff\r\n");
    struct http_body b = http_body_begin(&chunked);
    size_t taken;

    assert_int_equal(http_body_read(&b, huge, NULL, &taken), HTTP_INCOMPLETE);
    assert_true(b.announced > HTTP_LENGTH_MAX);
    b = http_body_begin(&chunked);
    for (unsigned i = 0; i <= HTTP_BODY_EXTRAS_MAX; i++)
        assert_int_equal(
            http_body_read(&b, slice_str("1;\r\na\r\n"), NULL, &taken),
            i < HTTP_BODY_EXTRAS_MAX ? HTTP_INCOMPLETE : HTTP_REFUSED);
}
