/* exchange.h - one HTTP request and its response, as a handler sees them.
 *
 * Handlers are listed in routes.c. A handler is called once the login is
 * checked and the body is complete, and responds immediately or later. An
 * exchange is valid until its response is complete or `cancel` is called. A
 * connection has one exchange at a time.
 *
 * The server does not time handlers out. It disconnects a client that stops
 * reading. Everything runs on loop 0. The functions for handlers never
 * invoke exchange_events callbacks. */
#ifndef NODE_FRONT_HTTP_EXCHANGE_H
#define NODE_FRONT_HTTP_EXCHANGE_H

#include "proto/base/status.h"
#include "rpc/text/http.h"

struct conn;
struct exchange;
struct loop;
struct login_context;

#define EXCHANGE_JSON "application/json"

/* Handles one HTTP request. `r` and its slices are valid only during the
 * call. */
typedef void exchange_handler(struct exchange *x, const struct http_request *r);

struct loop *exchange_loop(const struct exchange *x);
const struct conn *exchange_conn(const struct exchange *x);
/* Returns the request's login context. The connection's next request may have a
 * different login. */
struct login_context *exchange_login(struct exchange *x);

struct exchange_events {
    /* Called if the client disconnects, its login ends, or the node stops. The
     * exchange is already invalid. */
    void (*cancel)(void *user);
    /* Called when the output has drained after exchange_has_room() returned
     * false. May be NULL. */
    void (*drain)(void *user);
    /* Called when the node begins to stop, and waits for the response. May be
     * NULL. */
    void (*stopping)(void *user);
};

/* Registers the callbacks for a response that will be completed later. Required
 * if the handler returns before its response is complete. */
void exchange_defer(struct exchange *x, const struct exchange_events *events,
                    void *user);

/* ---- complete responses: these copy their input and end the exchange ---- */

/* Sends `r`, in which the caller sets code, type, fields, body and cacheable.
 * The body is omitted for HEAD. */
void exchange_respond(struct exchange *x, struct http_response r);
void exchange_json(struct exchange *x, unsigned code, struct slice json);
/* Sends an error in the route's format. `name` is a status name, such as
 * "NOT_FOUND". */
void exchange_error(struct exchange *x, unsigned code, const char *name,
                    const char *message, bool maybe_executed);
/* Sends the error for `st`. If `message` is NULL, the status's text is used. */
void exchange_fail(struct exchange *x, enum status st, const char *message);
/* Returns the HTTP status with which exchange_fail() reports `st`. */
unsigned exchange_code_of(enum status st);
/* Returns true if the client is an EventSource. It can read only the errors
 * that these two functions send. */
bool exchange_errors_are_events(const struct exchange *x);

/* ---- streamed responses ---- */

/* Sends the status line and the headers. `r.body` is ignored. */
void exchange_begin(struct exchange *x, struct http_response r);
/* Queues all of `bytes`. The caller must pause while exchange_has_room() is
 * false. */
void exchange_write(struct exchange *x, struct slice bytes);
bool exchange_has_room(struct exchange *x);
/* Like exchange_has_room(), but does not request a drain callback. */
bool exchange_is_drained(const struct exchange *x);
/* Makes exchange_has_room() false until the user's byte limit allows more. */
void exchange_pace(struct exchange *x);
/* Writes an event that says why the stream is about to end. Returns false and
 * writes nothing unless the client asked for events. */
bool exchange_explain_end(struct exchange *x, enum status st,
                          const char *message);
void exchange_end(struct exchange *x);
/* Ends a stream that has failed, after its last output. Only for a client that
 * asked for events is the response complete, because it must get them all. */
void exchange_end_failed(struct exchange *x);
/* End the exchange and the connection, leaving the response incomplete. */
void exchange_abort(struct exchange *x);

/* ---- state that outlives an exchange ---- */

/* The lifecycle callbacks for a handler's per-loop state. The struct must be
 * static. Unused callbacks are NULL. */
struct exchange_module {
    void *(*make)(struct loop *l); /* creates the state on first use */
    void (*tick)(void *loop_state); /* every 100 ms */
    /* Called at shutdown, after the loop's last exchange has ended. Must close
     * all handles. No tick or request follows. */
    void (*stop)(void *loop_state);
};

void *exchange_loop_state(struct exchange *x, const struct exchange_module *m);

/* ---- for the server only, not for handlers ---- */

/* Rejects the request with an error in the route's format. */
void exchange_refuse(struct exchange *x, unsigned code, const char *why,
                     const char *fields);
/* Rejects the request, and closes the connection without reading further. */
void exchange_refuse_last(struct exchange *x, unsigned code, const char *why);
/* Responds with one line of plain text. */
void exchange_line(struct exchange *x, unsigned code, const char *text);
/* Prepares for the next request after a response. It first discards any unread
 * body and lets the output drain. */
void exchange_next(struct exchange *x);
/* Detaches the request's handler, if any, and calls its `cancel`. */
void exchange_cancel(struct exchange *x);

#endif
