/* test_http.c - parsing and rejecting requests, and writing responses. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "rpc/text/http.h"

#define GET "GET / HTTP/1.1\r\nHost: a\r\n"
#define CHUNKED "Transfer-Encoding: chunked\r\n"

static struct http_request r;
static bool large;

static void assert_text(struct slice got, const char *want)
{
    assert_true(slice_equal(got, slice_str(want)));
}

static void must_read(const char *text)
{
    size_t size = 0;

    assert_int_equal(http_parse(slice_str(text), large, &r, &size),
                     HTTP_REQUEST);
    assert_int_equal(size, strlen(text));
}

static void must_refuse(struct slice bytes, unsigned code, const char *why)
{
    size_t size;

    if (http_parse(bytes, large, &r, &size) != HTTP_REFUSED || r.code != code ||
        !strstr(r.why, why))
        fail_msg("%.60s: %u %s", (const char *)bytes.data, r.code,
                 r.why ? r.why : "taken");
}

/* Would break: a probe, a scraper or a browser would not be understood. */
TEST(a_request_is_taken_apart)
{
    struct slice value;

    must_read("\r\nPOST /a%20b/%41?x=1&groups=2&flag HTTP/1.1\r\n"
              "hOsT: \t[::1]:7413 \r\nCookie: old=\xff\r\nEmpty:\r\n"
              "Content-Length: 003\r\n\r\n");
    assert_int_equal(r.method, HTTP_POST);
    assert_string_equal(r.path, "/a b/A");
    assert_text(r.host, "::1");
    assert_text(r.authority, "[::1]:7413");
    assert_int_equal(r.length, 3);
    assert_false(r.last);
    assert_true(http_field(&r, "cookie", &value));
    assert_text(value, "old=\xff");
    assert_false(http_field(&r, "cook", &value));
    assert_true(http_parameter(&r, "groups", &value));
    assert_text(value, "2");
    assert_true(http_parameter(&r, "flag", &value));
    assert_text(value, "");
    assert_false(http_parameter(&r, "group", &value));
    must_read("get / HTTP/1.0\r\n\r\n");
    assert_int_equal(r.method, HTTP_OTHER);
    must_read("HEAD http://b.example:80/livez HTTP/1.1\r\nHost: a\r\n\r\n");
    assert_string_equal(r.path, "/livez");
    assert_text(r.host, "b.example");
    must_read("GET HTTP://b?q HTTP/1.1\r\nHost: b\r\n\r\n");
    assert_string_equal(r.path, "/");
}

/* Breaks if a client that waits for the connection to close hangs. */
TEST(connection_close_is_recognized)
{
    must_read(GET "Connection: TE, Close\r\n\r\n");
    assert_true(r.last);
    must_read(GET "Connection: keep-alive\r\nX: close\r\n\r\n");
    assert_false(r.last);
    must_read("GET /readyz HTTP/1.0\r\n\r\n");
    assert_true(r.last);
    assert_int_equal(r.host.size, 0);
    must_read("GET / HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n");
    assert_false(r.last);
}

/* Breaks if the result depends on how TCP splits the request. */
TEST(every_beginning_is_incomplete)
{
    static const char two[] = "\r\n" GET "Content-Length: 2\r\n\r\nab" GET;
    size_t whole = strlen(two) - strlen("ab" GET), size;

    for (size_t n = 1; n < whole; n++) {
        uint8_t *exact = memcpy(xmalloc(n), two, n);
        assert_int_equal(http_parse(slice_of(exact, n), large, &r, &size),
                         HTTP_INCOMPLETE);
        assert_in_range(size, n + 1, whole);
        free(exact);
    }
    assert_int_equal(http_parse(slice_str(two), large, &r, &size),
                     HTTP_REQUEST);
    assert_int_equal(size, whole);
}

/* Breaks if a malformed request is accepted, such as one that a proxy would
 * parse differently, or if the error omits the cause. */
TEST(bad_requests_are_refused_with_their_cause)
{
    static const struct {
        const char *text;
        unsigned code;
        const char *why;
    } cases[] = {
        {"GET / HTTP/1.1\r\n\r\n", 400, "Host is missing"},
        {GET "Host: b\r\n\r\n", 400, "Host is given twice"},
        {"GET / HTTP/1.1\r\nHost:\r\n\r\n", 400, "the host is not"},
        {"GET / HTTP/1.1\r\nHost: a@b\r\n\r\n", 400, "the host is not"},
        {"GET / HTTP/1.1\r\nHost: a:x\r\n\r\n", 400, "the host is not"},
        {"GET / HTTP/1.1\r\nHost: [::1\r\n\r\n", 400, "the host is not"},
        {"GET /a%0 HTTP/1.1\r\n", 400, "hexadecimal"},
        {"GET /a%g0 HTTP/1.1\r\n", 400, "hexadecimal"},
        {"GET /?\x7f HTTP/1.1\r\n", 400, "percent-encoded"},
        {"GET a HTTP/1.1\r\n", 400, "begin with /"},
        {"GET  / HTTP/1.1\r\n", 400, "first line"},
        {"PING\r\n", 400, "not HTTP"},
        {"GET /\r\n", 400, "first line"},
        {"GET / HTTP/1.1\n", 400, "CR LF"},
        {"PRI * HTTP/2.0\r\n", 505, "HTTP/1.1"},
        {"\x16\x03\x01", 400, "TLS"},
        {"\x01", 400, "not HTTP"},
        {GET "X : y\r\n", 400, "NAME: VALUE"},
        {GET "X: y\r\n folded\r\n", 400, "NAME: VALUE"},
        {GET "X: y\rZ: z\r\n", 400, "control character"},
        {GET "Content-Length: 1\r\nContent-Length: 1\r\n\r\n", 400, "twice"},
        {GET "Content-Length: 1, 2\r\n\r\n", 400, "not a number"},
        {GET "Content-Length: -1\r\n\r\n", 400, "not a number"},
        {GET "Content-Length:\r\n\r\n", 400, "not a number"},
        {GET CHUNKED "Content-Length: 1\r\n\r\n", 400, "Content-Length"},
        {"PUT / HTTP/1.0\r\n" CHUNKED "\r\n", 400, "HTTP/1.0"},
        {GET CHUNKED CHUNKED "\r\n", 501, "Transfer-Encoding"},
        {GET "Transfer-Encoding: gzip, chunked\r\n\r\n", 501, "chunked"},
        {GET "Expect: more\r\n\r\n", 417, "Expect"},
    };

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++)
        must_refuse(slice_str(cases[i].text), cases[i].code, cases[i].why);
}

/* Returns `front`, `times` copies of `part`, and `back`, NUL-terminated. */
static struct slice repeated(struct buf *b, const char *front, const char *part,
                             size_t times, const char *back)
{
    buf_clear(b);
    buf_append(b, front, strlen(front));
    while (times--)
        buf_append(b, part, strlen(part));
    buf_append(b, back, strlen(back) + 1);
    return slice_of(b->data, b->size - 1);
}

/* Breaks if an endless request takes unbounded memory, or a request within the
 * documented limits is refused. */
TEST(bounds_hold_to_the_byte)
{
    size_t room = HTTP_HEAD_MAX - strlen(GET "X:\r\n\r\n");
    struct buf b = {0};

    must_read((const char *)repeated(&b, GET, "X:\r\n", 63, "\r\n").data);
    must_refuse(repeated(&b, GET, "X:\r\n", 64, ""), 431, "64 fields");
    must_refuse(repeated(&b, GET, "X: y\r\n", 10000, "\r\n"), 431, "64 fields");
    must_read((const char *)repeated(&b, GET "X:", "y", room, "\r\n\r\n").data);
    must_refuse(repeated(&b, GET "X:", "y", room + 1, "\r\n\r\n"), 431,
                "8 KiB");
    must_refuse(repeated(&b, "GET /?", "y", 9000, ""), 414, "8 KiB");
    must_refuse(repeated(&b, "", "\r\n", 9000, ""), 400, "not HTTP");
    must_read((const char *)repeated(&b, "GET /", "y", 254,
                                     " HTTP/1.0\r\n\r\n").data);
    assert_int_equal(strlen(r.path), 255);
    must_read((const char *)repeated(&b, "GET /", "y", 255,
                                     " HTTP/1.0\r\n\r\n").data);
    assert_int_equal(r.path_code, 414);
    must_read(GET "Content-Length: 18446744073709551617\r\n\r\n");
    assert_int_equal(r.length, HTTP_LENGTH_MAX);
    buf_release(&b);
}

/* Breaks if the longest key is refused, or a slow sender causes quadratic
 * parsing. */
TEST(a_large_head_is_parsed_once_per_line)
{
    struct buf b = {0};
    struct slice head =
        repeated(&b, "PUT /", "%00", 65535, " HTTP/1.0\r\n\r\n");
    unsigned parses = 0;

    large = true;
    for (size_t n = HTTP_HEAD_MAX; n < head.size; n++)
        parses += http_worth_parsing(slice_of(head.data, n + 1), n);
    assert_int_equal(parses, 2);
    must_read((const char *)head.data);
    head = repeated(&b, "GET /", "y", HTTP_LARGE_HEAD_MAX - 5, "");
    assert_true(http_worth_parsing(head, head.size - 1));
    must_refuse(head, 414, "384 KiB");
    large = false;
    buf_release(&b);
}

/* Would break: a binary key would be altered, or be taken for a file name. */
TEST(unusual_paths_are_only_available_raw)
{
    static const char *const paths[] = {"/a/../b", "/%2e%2E%2fb", "/a/.",
                                        "/%00+%2F%ff"};
    struct buf b = {0}, key = {0};

    for (unsigned i = 0; i < ARRAY_LEN(paths); i++) {
        must_read((const char *)repeated(&b, "DELETE ", paths[i], 1,
                                         " HTTP/1.0\r\n\r\n").data);
        assert_string_equal(r.path, "");
        assert_int_equal(r.path_code, 400);
        assert_text(r.raw_path, paths[i]);
    }
    assert_true(http_decode(r.raw_path, false, &key));
    assert_true(http_decode(slice_str("+%2b"), true, &key));
    assert_true(slice_equal(buf_slice(&key), slice_of("/\0+/\xff +", 7)));
    assert_false(http_decode(slice_str("%4"), true, &key));
    buf_release(&b);
    buf_release(&key);
}

/* Would break: another application's cookie would hide the session. */
TEST(a_cookie_is_found_by_its_whole_name)
{
    struct slice value;

    must_read(GET "Cookie: ab=1; c\r\nX: b=1\r\nCookie: d=a=3; a=2=\r\n\r\n");
    assert_true(http_cookie(&r, "a", &value));
    assert_text(value, "2=");
    assert_false(http_cookie(&r, "b", &value));
}

static bool response_has(struct http_response x, const char *text)
{
    struct buf out = {0};
    bool found;

    http_respond(&out, &x);
    found = memmem(out.data, out.size, text, strlen(text));
    buf_release(&out);
    return found;
}

/* Would break: a client would wait for a body that never comes. */
TEST(streams_and_empty_responses_have_no_length)
{
    struct http_response x = {.code = 200, .streamed = true};
    struct buf out = {0};

    assert_true(response_has(x, "Transfer-Encoding: chunked"));
    assert_false(response_has(x, "Content-Length"));
    x.old = true;
    assert_false(response_has(x, "Transfer-Encoding"));
    assert_false(response_has((struct http_response){.code = 204}, "Length"));
    http_chunk(&out, slice_str("eleven byte"));
    http_chunk(&out, slice_str(""));
    assert_text(buf_slice(&out), "b\r\neleven byte\r\n0\r\n\r\n");
    buf_release(&out);
}

/* Would break: a client would not find the end of a response. */
TEST(a_response_tells_its_length)
{
    struct http_response x = {.code = 405, .fields = "Allow: GET\r\n",
                              .date = "D", .body = slice_str("no\n"),
                              .last = true};
    static const char head[] =
        "HTTP/1.1 405 Method Not Allowed\r\nDate: D\r\n"
        "Content-Type: text/plain; charset=utf-8\r\nContent-Length: 3\r\n"
        "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n"
        "Connection: close\r\nAllow: GET\r\n\r\n";
    struct buf out = {0};

    http_respond(&out, &x);
    assert_int_equal(out.size, strlen(head) + 3);
    assert_memory_equal(out.data + strlen(head), "no\n", 3);
    buf_clear(&out);
    x.head_only = true;
    http_respond(&out, &x);
    assert_text(buf_slice(&out), head);
    buf_release(&out);
}
