/* test_event_source.c - which clients get errors as events, and how. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "rpc/text/event_source.h"

#define ACCEPT "Accept: text/event-stream\r\n"
#define EVENT(name, id)                                                        \
    "retry: 1000\nevent: " name "\ndata: {}\nid: " id "\n\n"

/* An empty `expected` means that the client gets the status itself. */
static void must_get(const char *fields, bool browser, unsigned code,
                     const char *expected)
{
    struct event_source s = {0};
    struct http_request r;
    struct buf out = {0};
    char text[200];
    size_t size;

    snprintf(text, sizeof text, "GET / HTTP/1.0\r\n%s\r\n", fields);
    assert_int_equal(http_parse(slice_str(text), false, &r, &size),
                     HTTP_REQUEST);
    event_source_init(&s, &r, browser);
    if (event_source_wants(&s, code))
        event_source_error(&s, code, slice_str("{}"), &out);
    buf_u8(&out, 0);
    assert_string_equal((const char *)out.data, expected);
    buf_release(&out);
    event_source_release(&s);
}

/* Breaks if curl or fetch() would take an error for a success. */
TEST(only_an_event_source_gets_events)
{
    must_get("Last-Event-ID: a\r\n", true, 410, "");
    must_get(ACCEPT, false, 401, "");
    must_get(ACCEPT, true, 401, EVENT("failure", "401!"));
    must_get(ACCEPT "Pragma: no-cache\r\n", false, 404,
             EVENT("failure", "404!"));
}

/* Breaks if a client reconnects forever, or misses a second reason. */
TEST(a_failure_is_reported_once)
{
    must_get(ACCEPT "Last-Event-ID: a\r\n", false, 410,
             EVENT("failure", "410!a"));
    must_get(ACCEPT "Last-Event-ID: 410!a\r\n", false, 410, "");
    must_get(ACCEPT "Last-Event-ID: 401!a\r\n", false, 410,
             EVENT("failure", "410!a"));
}

/* Breaks if a restart or a rate limit makes a client give up. */
TEST(a_temporary_error_keeps_the_id)
{
    static const unsigned codes[] = {429, 503, 504};

    for (unsigned i = 0; i < ARRAY_LEN(codes); i++)
        must_get(ACCEPT "Last-Event-ID: 4x0!\r\n", false, codes[i],
                 EVENT("interrupted", "4x0!"));
}
