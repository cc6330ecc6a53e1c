/* test_http.c - requests read, refused with their cause; responses written. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>

#include "rpc/text/http.h"

#define GET "GET / HTTP/1.1\r\nHost: a\r\n"

static struct http_request r;

static void assert_text(struct slice got, const char *want)
{
    assert_true(slice_equal(got, slice_str(want)));
}

static void must_read(const char *text)
{
    size_t size = 0;

    assert_int_equal(http_parse(slice_str(text), &r, &size), HTTP_REQUEST);
    assert_int_equal(size, strlen(text));
}

static void must_refuse(struct slice bytes, unsigned code, const char *why)
{
    size_t size;

    if (http_parse(bytes, &r, &size) != HTTP_REFUSED || r.code != code ||
        !strstr(r.why, why))
        fail_msg("%.60s: %u %s", (const char *)bytes.data, r.code,
                 r.why ? r.why : "taken");
}

/* Would break: a probe, a scraper or a browser would not be understood. */
static void a_request_is_taken_apart(void **state)
{
    struct slice value;

    (void)state;
    must_read("\r\nPOST /a%20b/%41?x=1&groups=2&flag HTTP/1.1\r\n"
              "hOsT: \t[::1]:7413 \r\nCookie: old=\xff\r\nEmpty:\r\n"
              "Content-Length: 003\r\n\r\nabc");
    assert_int_equal(r.method, HTTP_POST);
    assert_string_equal(r.path, "/a b/A");
    assert_text(r.host, "::1");
    assert_text(r.authority, "[::1]:7413");
    assert_text(r.body, "abc");
    assert_false(r.last);
    assert_true(http_field(&r, "cookie", &value));
    assert_text(value, "old=\xff");
    assert_false(http_field(&r, "cook", &value));
    assert_true(http_parameter(&r, "groups", &value));
    assert_text(value, "2");
    assert_true(http_parameter(&r, "flag", &value));
    assert_text(value, "");
    assert_false(http_parameter(&r, "group", &value));
    must_read("HEAD http://b.example:80/livez HTTP/1.1\r\nHost: a\r\n\r\n");
    assert_string_equal(r.path, "/livez");
    assert_text(r.host, "b.example");
    must_read("GET HTTP://b?q HTTP/1.1\r\nHost: b\r\n\r\n");
    assert_string_equal(r.path, "/");
}

/* Would break: a client that waits for the end would wait for ever. */
static void the_last_request_is_known_as_that(void **state)
{
    (void)state;
    must_read(GET "Connection: TE, Close\r\n\r\n");
    assert_true(r.last);
    must_read(GET "Connection: keep-alive\r\nX: close\r\n\r\n");
    assert_false(r.last);
    must_read("GET /readyz HTTP/1.0\r\n\r\n");
    assert_true(r.last);
    assert_int_equal(r.host.size, 0);
}

/* Would break: what is read would depend on how TCP cuts it. */
static void every_beginning_is_incomplete(void **state)
{
    static const char two[] = "\r\n" GET "Content-Length: 2\r\n\r\nab" GET;
    size_t whole = strlen(two) - strlen(GET), size;

    (void)state;
    for (size_t n = 1; n < whole; n++) {
        uint8_t *exact = memcpy(xmalloc(n), two, n);
        assert_int_equal(http_parse(slice_of(exact, n), &r, &size),
                         HTTP_INCOMPLETE);
        assert_in_range(size, n + 1, whole);
        free(exact);
    }
    assert_int_equal(http_parse(slice_str(two), &r, &size), HTTP_REQUEST);
    assert_int_equal(size, whole);
}

/* Would break: something that a proxy reads otherwise, or that leads out of
 * the pages, would be taken; or nobody would know what is wrong. */
static void bad_requests_are_refused_with_their_cause(void **state)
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
        {"GET /a/../b HTTP/1.1\r\n", 400, ".."},
        {"GET /%2e%2E%2fb HTTP/1.1\r\n", 400, ".."},
        {"GET /a/. HTTP/1.1\r\n", 400, ".."},
        {"GET /a%00 HTTP/1.1\r\n", 400, "control character"},
        {"GET /a%0 HTTP/1.1\r\n", 400, "hexadecimal"},
        {"GET /a%g0 HTTP/1.1\r\n", 400, "hexadecimal"},
        {"GET /\xff HTTP/1.1\r\n", 400, "percent-encoded"},
        {"GET a HTTP/1.1\r\n", 400, "begin with /"},
        {"GET  / HTTP/1.1\r\n", 400, "first line"},
        {"PING\r\n", 400, "not HTTP"},
        {"GET /\r\n", 400, "first line"},
        {"GET / HTTP/1.1\n", 400, "CR LF"},
        {"PRI * HTTP/2.0\r\n", 505, "HTTP/1.1"},
        {"DELETE / HTTP/1.1\r\n", 501, "GET, HEAD and POST"},
        {"get / HTTP/1.1\r\n", 501, "GET, HEAD and POST"},
        {"\x16\x03\x01", 400, "TLS"},
        {"\x01", 400, "not HTTP"},
        {GET "X : y\r\n", 400, "NAME: VALUE"},
        {GET "X: y\r\n folded\r\n", 400, "NAME: VALUE"},
        {GET "X: y\rZ: z\r\n", 400, "control character"},
        {GET "Content-Length: 1\r\nContent-Length: 1\r\n\r\n", 400, "twice"},
        {GET "Content-Length: 1, 2\r\n\r\n", 400, "not a number"},
        {GET "Content-Length: -1\r\n\r\n", 400, "not a number"},
        {GET "Content-Length:\r\n\r\n", 400, "not a number"},
        {GET "Content-Length: 16385\r\n\r\n", 413, "16 KiB"},
        {GET "Content-Length: 1000000000\r\n\r\n", 413, "16 KiB"},
        {GET "Content-Length: 18446744073709551617\r\n\r\n", 413, "16 KiB"},
        {GET "Transfer-Encoding: chunked\r\nContent-Length: 1\r\n\r\n", 501,
         "Transfer-Encoding"},
        {GET "Expect: 100-continue\r\nContent-Length: 1\r\n\r\n", 417,
         "Expect"},
    };

    (void)state;
    for (unsigned i = 0; i < ARRAY_LEN(cases); i++)
        must_refuse(slice_str(cases[i].text), cases[i].code, cases[i].why);
}

/* `front`, then `part` so many times, then `back` and a NUL that is not
 * counted. */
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

/* Would break: memory without bound for who never ends his request; or what
 * the manual allows would be refused. */
static void bounds_hold_to_the_byte(void **state)
{
    size_t room = HTTP_HEAD_MAX - strlen(GET "X:\r\n\r\n");
    struct buf b = {0};

    (void)state;
    must_read((const char *)repeated(&b, GET, "X:\r\n", 63, "\r\n").data);
    must_refuse(repeated(&b, GET, "X:\r\n", 64, ""), 431, "64 fields");
    must_refuse(repeated(&b, GET, "X: y\r\n", 10000, "\r\n"), 431, "64 fields");
    must_read((const char *)repeated(&b, GET "X:", "y", room, "\r\n\r\n").data);
    must_refuse(repeated(&b, GET "X:", "y", room + 1, "\r\n\r\n"), 431,
                "8 KiB");
    must_refuse(repeated(&b, "GET /?", "y", 9000, ""), 414, "8 KiB");
    must_refuse(repeated(&b, "", "\r\n", 9000, ""), 414, "8 KiB");
    must_read((const char *)repeated(&b, "GET /", "y", 254,
                                     " HTTP/1.0\r\n\r\n").data);
    must_refuse(repeated(&b, "GET /", "y", 255, " HTTP/1.0\r\n"), 414, "255");
    must_read((const char *)repeated(&b, GET "Content-Length: 16384\r\n\r\n",
                                     "y", HTTP_BODY_MAX, "").data);
    buf_release(&b);
}

/* Would break: a client would not find the end of a response. */
static void a_response_tells_its_length(void **state)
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

    (void)state;
    http_respond(&out, &x);
    assert_int_equal(out.size, strlen(head) + 3);
    assert_memory_equal(out.data + strlen(head), "no\n", 3);
    buf_clear(&out);
    x.head_only = true;
    http_respond(&out, &x);
    assert_text(buf_slice(&out), head);
    buf_release(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_is_taken_apart),
        cmocka_unit_test(the_last_request_is_known_as_that),
        cmocka_unit_test(every_beginning_is_incomplete),
        cmocka_unit_test(bad_requests_are_refused_with_their_cause),
        cmocka_unit_test(bounds_hold_to_the_byte),
        cmocka_unit_test(a_response_tells_its_length),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
