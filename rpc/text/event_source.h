/* event_source.h - reports errors to an EventSource. Pure.
 *
 * An EventSource cannot read an error response: it closes without a reason. So
 * it gets the error as an event in a stream, and reconnects when that ends.
 *
 * A temporary error is the event `interrupted`. Any other is `failure`, and its
 * id is the last id with a mark in front, as in "410!ID". If the reconnection
 * fails in the same way, it gets the error status, which stops the client.
 *
 * Source: the HTML standard, section 9.2 (server-sent events). */
#ifndef RPC_TEXT_EVENT_SOURCE_H
#define RPC_TEXT_EVENT_SOURCE_H

#include "rpc/text/http.h"

#define EVENT_STREAM_TYPE "text/event-stream"
/* Asks proxies not to buffer or compress a stream, which delays its events. */
#define EVENT_STREAM_FIELDS                                                    \
    "X-Accel-Buffering: no\r\nCache-Control: no-transform\r\n"

/* What a request reveals about its client. All zero for most requests. */
struct event_source {
    bool accepts;      /* it is a GET that accepts only an event stream */
    bool needs_events; /* and its client cannot read error responses */
    unsigned reported; /* the status in the mark of Last-Event-ID, or 0 */
    struct buf id;     /* Last-Event-ID without the mark */
};

/* Fills `s`, which must be zeroed or released. Copies from `r`. */
void event_source_init(struct event_source *s, const struct http_request *r,
                       bool from_browser);
void event_source_release(struct event_source *s);

/* Returns true if the error status `code` must be sent as an event. */
bool event_source_wants(const struct event_source *s, unsigned code);
/* Appends the event for the status `code`, with one line of `data`. If `s` has
 * been released, the event has no id, so that the stream keeps its last one. */
void event_source_error(const struct event_source *s, unsigned code,
                        struct slice data, struct buf *out);

/* Removes the mark from an event id. Returns its status, or 0 without one. */
unsigned event_source_unmark(struct slice *id);

#endif
