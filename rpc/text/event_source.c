/* event_source.c - see event_source.h. */
#include "rpc/text/event_source.h"

#include <stdio.h>

enum { STATUS_DIGITS = 3, MARK_BYTES = STATUS_DIGITS + 1 };

unsigned event_source_unmark(struct slice *id)
{
    unsigned code = 0;

    if (id->size < MARK_BYTES || id->data[STATUS_DIGITS] != '!')
        return 0;
    for (unsigned i = 0; i < STATUS_DIGITS; i++) {
        unsigned digit = id->data[i] - (unsigned)'0';
        if (digit > 9)
            return 0;
        code = code * 10 + digit;
    }
    *id = slice_of(id->data + MARK_BYTES, id->size - MARK_BYTES);
    return code;
}

void event_source_init(struct event_source *s, const struct http_request *r,
                       bool from_browser)
{
    struct slice value;

    s->accepts = r->method == HTTP_GET && http_field(r, "accept", &value) &&
                 http_is(value, EVENT_STREAM_TYPE);
    if (!s->accepts)
        return;
    /* Outside browsers, an EventSource that is built on fetch() sends Pragma,
     * because it bypasses the cache. */
    s->needs_events = from_browser || (http_field(r, "pragma", &value) &&
                                       http_is(value, "no-cache"));
    if (!http_field(r, "last-event-id", &value))
        return;
    s->needs_events = true;
    s->reported = event_source_unmark(&value);
    buf_append(&s->id, value.data, value.size);
}

void event_source_release(struct event_source *s)
{
    buf_release(&s->id);
    *s = (struct event_source){0};
}

bool event_source_wants(const struct event_source *s, unsigned code)
{
    return s->needs_events && code >= 400 && code != s->reported;
}

static void put(struct buf *out, const char *text)
{
    buf_append(out, text, strlen(text));
}

void event_source_error(const struct event_source *s, unsigned code,
                        struct slice data, struct buf *out)
{
    bool temporary = code == 429 || code == 503 || code == 504;
    char mark[16];

    put(out, "retry: 1000\nevent: ");
    put(out, temporary ? "interrupted\ndata: " : "failure\ndata: ");
    buf_append(out, data.data, data.size);
    if (s->needs_events) {
        snprintf(mark, sizeof mark, "%u!", code);
        put(out, "\nid: ");
        put(out, temporary ? "" : mark);
        buf_append(out, s->id.data, s->id.size);
    }
    put(out, "\n\n");
}
