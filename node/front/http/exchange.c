/* exchange.c - responses and handler state; see exchange.h. */
#include "node/front/http/exchange.h"

#include <assert.h>
#include <time.h>

#include "node/front/backpressure.h"
#include "node/front/http/json_text.h"
#include "node/front/http/server.h"
#include "node/front/limits/limiter.h"
#include "rpc/net/tcp.h"

#define BASIC "WWW-Authenticate: Basic realm=\"coatcheck\"\r\n"
#define BEARER "WWW-Authenticate: Bearer realm=\"coatcheck\"\r\n"

struct loop *exchange_loop(const struct exchange *x)
{
    return x->server->l;
}

const struct conn *exchange_conn(const struct exchange *x)
{
    return x->conn;
}

void exchange_defer(struct exchange *x, const struct exchange_events *events,
                    void *user)
{
    x->events = events;
    x->user = user;
}

void exchange_cancel(struct exchange *x)
{
    const struct exchange_events *events = x->events;

    x->events = NULL;
    if (!events)
        return;
    http_outcome_abandoned(x);
    events->cancel(x->user);
}

/* ---- complete responses ---- */

static const char *date_of(struct http_server *s)
{
    struct tm tm;
    time_t now;

    if (s->date[0])
        return s->date;
    now = (time_t)(node_wall_ms() / 1000);
    return gmtime_r(&now, &tm) && strftime(s->date, sizeof s->date,
                                           "%a, %d %b %Y %H:%M:%S GMT", &tm)
               ? s->date
               : NULL;
}

/* Closes a connection that was meant for the primary, so that the client looks
 * up the address again. */
static void check_role(struct exchange *x, unsigned code)
{
    const struct shard *shard = x->server->l->shard;
    bool primary = shard && shard_map(shard)->role.kind == CLUSTER_PRIMARY;

    x->last |= shard && !primary && (x->from_primary || code == 503);
    x->from_primary = primary;
}

static void send_response(struct exchange *x, struct http_response *r)
{
    struct buf *out = conn_begin_bytes(x->conn);

    http_outcome_end(x, r->code, NULL);
    /* Close the connection after this response if the client was waiting for
     * 100 Continue: we cannot know whether it will still send its body. */
    if (x->expects) {
        x->reader = (struct http_body){0};
        x->last = true;
    }
    if (!out)
        return;
    x->last |= x->route && x->server->stopping;
    check_role(x, r->code);
    r->date = date_of(x->server);
    r->head_only = x->method == HTTP_HEAD;
    r->old = x->old;
    r->last = x->last;
    http_respond(out, r);
    conn_end_bytes(x->conn);
}

void exchange_next(struct exchange *x)
{
    if (!http_body_is_complete(&x->reader) && !conn_closing(x->conn)) {
        /* Drain the body. Closing with unread input could reset the connection
         * before the client reads the response. */
        server_resume(x, PHASE_DISCARDING);
    } else if (conn_pending(x->conn) > SERVER_PENDING_MAX) {
        server_pause(x, PHASE_SENDING);
    } else if (x->last || conn_closing(x->conn)) {
        server_move(x, PHASE_ENDING);
        conn_finish(x->conn, STATUS_CLOSED, NULL);
    } else {
        x->route = NULL;
        x->method = HTTP_GET;
        server_resume(x, PHASE_IDLE);
    }
}

static void finish(struct exchange *x)
{
    if (x->pass.limiter)
        limiter_next(x->pass.limiter);
    x->events = NULL;
    x->event_stream = false;
    server_release_request(x);
    exchange_next(x);
}

static void send_text(struct exchange *x, struct http_response r,
                      struct buf *text)
{
    buf_u8(text, '\n');
    r.body = buf_slice(text);
    send_response(x, &r);
    buf_release(text);
}

/* Returns true if a large GET response must be dropped for lack of memory; the
 * client can retry. Routes without a login get a small part of the budget.
 * Those that carry values have waited for room at another frontend. */
static bool must_shed(const struct exchange *x, size_t size)
{
    return size > SERVER_PENDING_MAX && x->route && x->method == HTTP_GET &&
           x->route->body_max <= SERVER_PENDING_MAX &&
           conn_set_pending(x->server->l->conns) >
               (route_needs_login(x->route) ? ROOM_ALL_MAX : ROOM_MANY / 2);
}

void exchange_respond(struct exchange *x, struct http_response r)
{
    if (must_shed(x, r.body.size)) {
        exchange_fail(x, STATUS_BUSY, "unread responses use too much memory");
        return;
    }
    send_response(x, &r);
    finish(x);
}

void exchange_json(struct exchange *x, unsigned code, struct slice json)
{
    exchange_respond(x, (struct http_response){
        .code = code, .type = EXCHANGE_JSON, .body = json});
}

void exchange_line(struct exchange *x, unsigned code, const char *text)
{
    struct buf line = {0};

    json_text_raw(&line, text);
    send_text(x, (struct http_response){.code = code}, &line);
    finish(x);
}

/* ---- errors ---- */

static void put_error(struct buf *out, const char *name, const char *message,
                      bool maybe)
{
    json_text_raw(out, "{\"error\":{\"code\":");
    json_text_string(out, slice_str(name));
    json_text_raw(out, ",\"message\":");
    json_text_string(out, slice_str(message));
    json_text_raw(out, maybe ? ",\"maybe_executed\":true}}"
                             : ",\"maybe_executed\":false}}");
}

static void put_error_event(const struct exchange *x, unsigned code,
                            const char *name, const char *message,
                            struct buf *out)
{
    struct buf data = {0};

    put_error(&data, name, message, false);
    event_source_error(&x->source, code, buf_slice(&data), out);
    buf_release(&data);
}

bool exchange_errors_are_events(const struct exchange *x)
{
    return x->source.needs_events;
}

static void send_error(struct exchange *x, struct http_response r,
                       const char *name, const char *message, bool maybe)
{
    struct buf out = {0};

    http_outcome_end(x, r.code, name);
    /* Offer browsers only Bearer: a Basic challenge would open the browser's
     * login dialog over the console. */
    if (r.code == 401)
        r.fields = !x->route ? BASIC : x->from_browser ? BEARER : BASIC BEARER;
    if (r.code == 503 && x->route && !maybe)
        r.fields = "Retry-After: 1\r\n";
    if (!x->route || x->route->kind == ROUTE_CONSOLE_FILE) {
        json_text_raw(&out, message);
    } else if (event_source_wants(&x->source, r.code)) {
        put_error_event(x, r.code, name, message, &out);
        out.size--; /* send_text() adds the last newline */
        r = (struct http_response){.code = 200, .type = EVENT_STREAM_TYPE};
    } else if (x->route->kind == ROUTE_REDIS) {
        r.type = EXCHANGE_JSON;
        json_text_raw(&out, "{\"error\":");
        json_text_string(&out, slice_str(message));
        buf_u8(&out, '}');
    } else {
        r.type = EXCHANGE_JSON;
        put_error(&out, name, message, maybe);
    }
    send_text(x, r, &out);
}

void exchange_error(struct exchange *x, unsigned code, const char *name,
                    const char *message, bool maybe_executed)
{
    send_error(x, (struct http_response){.code = code}, name, message,
               maybe_executed);
    finish(x);
}

/* Maps statuses to HTTP codes and back. In both directions, the first matching
 * row wins. */
static const struct {
    enum status status;
    unsigned code;
} codes[] = {
    {STATUS_UNAUTHENTICATED, 401}, {STATUS_DENIED, 403},
    {STATUS_DENIED, 421},          {STATUS_NOT_FOUND, 404},
    {STATUS_NO_KEYSPACE, 404},     {STATUS_TOO_LARGE, 413},
    {STATUS_VALUE_TOO_LARGE, 413}, {STATUS_BUSY, 503},
    {STATUS_TIMEOUT, 503},         {STATUS_TIMEOUT, 408},
    {STATUS_UNKNOWN, 504},         {STATUS_TOO_MANY, 503},
    {STATUS_WRONG_TYPE, 409},      {STATUS_NOT_A_NUMBER, 409},
    {STATUS_OVERFLOW, 409},        {STATUS_COMPACTED, 410},
    {STATUS_NOT_MET, 412},         {STATUS_QUOTA, 507},
    {STATUS_DISK_FULL, 507},       {STATUS_BUSY, 429},
    {STATUS_FENCED, 409},          {STATUS_REUSED, 422},
};

unsigned exchange_code_of(enum status st)
{
    enum retry retry = status_retry(st);
    unsigned code = retry == RETRY_NO ? 400 : retry == RETRY_SAFE ? 503 : 500;

    for (unsigned i = ARRAY_LEN(codes); i-- > 0;)
        if (codes[i].status == st)
            code = codes[i].code;
    return code;
}

#define REUSED_TEXT                                                            \
    "this attempt was not executed: its Idempotency-Key was used for a "       \
    "different request"

void exchange_fail(struct exchange *x, enum status st, const char *message)
{
    if (st == STATUS_REUSED)
        message = x->route->kind == ROUTE_REDIS ? "ERR " REUSED_TEXT
                                                : REUSED_TEXT;
    exchange_error(x, exchange_code_of(st),
                   st == STATUS_REUSED ? "IDEMPOTENCY_KEY_REUSED"
                                       : status_name(st),
                   message ? message : status_text(st),
                   status_retry(st) == RETRY_UNSAFE && x->method != HTTP_GET);
}

static const char *name_of(unsigned code)
{
    for (unsigned i = 0; i < ARRAY_LEN(codes); i++)
        if (codes[i].code == code)
            return status_name(codes[i].status);
    return status_name(STATUS_INVALID);
}

void exchange_refuse(struct exchange *x, unsigned code, const char *why,
                     const char *fields)
{
    send_error(x, (struct http_response){.code = code, .fields = fields},
               name_of(code), why, false);
    finish(x);
}

void exchange_refuse_last(struct exchange *x, unsigned code, const char *why)
{
    x->last = true;
    send_error(x, (struct http_response){.code = code}, name_of(code), why,
               false);
    conn_finish(x->conn, code == 400 ? STATUS_BAD_FRAME : STATUS_CLOSED, NULL);
    finish(x);
}

/* ---- streamed responses ---- */

/* In HTTP/1.0, a connection that ends in order completes the body. Only a reset
 * shows that it was cut, or with TLS the missing close_notify. */
static void set_unfinished(struct exchange *x, bool unfinished)
{
    if (x->old && !conn_closing(x->conn))
        tcp_reset_on_close(conn_stream(x->conn), unfinished);
}

void exchange_begin(struct exchange *x, struct http_response r)
{
    /* Close afterwards in two cases. HTTP/1.0 has no chunked encoding, and
     * after HEAD the client would send its next request while the handler is
     * still streaming. */
    x->last |= x->old || x->method == HTTP_HEAD;
    r.streamed = true;
    set_unfinished(x, true);
    x->event_stream =
        x->source.accepts && r.type && !strcmp(r.type, EVENT_STREAM_TYPE);
    send_response(x, &r);
    server_release_request(x);
    server_move(x, PHASE_STREAMING);
}

static void send_chunk(struct exchange *x, struct slice bytes)
{
    struct buf *out = x->method == HTTP_HEAD ? NULL : conn_begin_bytes(x->conn);

    if (!out)
        return;
    if (x->old)
        buf_append(out, bytes.data, bytes.size);
    else
        http_chunk(out, bytes);
    conn_end_bytes(x->conn);
}

void exchange_write(struct exchange *x, struct slice bytes)
{
    if (bytes.size)
        send_chunk(x, bytes);
}

bool exchange_explain_end(struct exchange *x, enum status st,
                          const char *message)
{
    struct buf event = {0};

    if (!x->event_stream)
        return false;
    put_error_event(x, exchange_code_of(st), status_name(st), message, &event);
    send_chunk(x, buf_slice(&event));
    buf_release(&event);
    return true;
}

void exchange_pace(struct exchange *x)
{
    if (x->pass.limiter)
        limiter_delay_output(x->pass.limiter);
}

bool exchange_is_drained(const struct exchange *x)
{
    return conn_pending(x->conn) <= SERVER_PENDING_MAX &&
           !(x->pass.limiter && limiter_output_waits(x->pass.limiter));
}

bool exchange_has_room(struct exchange *x)
{
    if (exchange_is_drained(x))
        return true;
    if (x->phase == PHASE_STREAMING)
        server_move(x, PHASE_STALLED);
    return false;
}

void exchange_end(struct exchange *x)
{
    set_unfinished(x, false);
    send_chunk(x, slice_str(""));
    finish(x);
}

void exchange_end_failed(struct exchange *x)
{
    if (x->event_stream)
        exchange_end(x);
    else
        exchange_abort(x);
}

void exchange_abort(struct exchange *x)
{
    if (x->old && (x->phase == PHASE_STREAMING || x->phase == PHASE_STALLED))
        conn_close(x->conn, STATUS_CLOSED, NULL);
    x->last = true;
    finish(x);
}

/* ---- handler state ---- */

static unsigned index_of(struct http_server *s, const struct exchange_module *m)
{
    unsigned i = 0;

    while (i < s->n_modules && s->modules[i].module != m)
        i++;
    if (i < s->n_modules)
        return i;
    assert(i < SERVER_MODULES_MAX);
    s->modules[s->n_modules++].module = m;
    s->modules[i].state = m->make ? m->make(s->l) : NULL;
    return i;
}

void *exchange_loop_state(struct exchange *x, const struct exchange_module *m)
{
    return x->server->modules[index_of(x->server, m)].state;
}
