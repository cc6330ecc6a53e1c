/* intake.c - see intake.h. */
#include "node/front/http/intake.h"

#include <stdio.h>

#include "node/core/budget.h"
#include "node/front/http/access.h"
#include "node/front/http/authenticate.h"
#include "node/front/http/probes.h"
#include "node/front/limits/limiter.h"
#include "proto/op/operation_limit.h"
#include "rpc/conn_reserve.h"

enum {
    /* How many requests with headers above HTTP_HEAD_MAX may be buffered at a
     * time. */
    LARGE_HEADS_MAX = 32,
    /* Largest unwanted body to skip rather than disconnect. */
    DISCARD_MAX = 2 * BODY_JSON,
    /* Receiving this much of a body restarts its timeout. */
    PROGRESS_BYTES = 64 << 10,
};

static bool has_api(const struct exchange *x)
{
    return x->server->l->node->o.http_api;
}

/* ---- memory ---- */

#define BODIES_MAX (budget(BUDGET_CLIENT_INPUT) / 4)

/* Returns what other bodies than that of `x` have reserved in the budget. */
static size_t used_by_others(const struct exchange *x)
{
    const struct http_server *s = x->server;

    return s->body_bytes - x->reserved -
           (s->overdrawn ? s->overdrawn->reserved : 0);
}

static bool fits(const struct exchange *x)
{
    return x->server->overdrawn != x &&
           conn_reserve_fits(BODIES_MAX, used_by_others(x),
                             (size_t)x->reader.announced);
}

/* One body at a time is outside the budget. Otherwise chunked bodies, which
 * grow, could all wait for each other, and large ones could starve. */
static bool may_overdraw(const struct exchange *x)
{
    const struct http_server *s = x->server;
    const struct exchange *first = TAILQ_FIRST(&s->in[PHASE_QUEUED]);

    return s->overdrawn ? s->overdrawn == x : !first || first == x;
}

/* Reserves memory for the next read of the request's body, or returns false.
 * The reservation lasts until the response, because the handler keeps a
 * copy. */
static bool reserve_body(struct exchange *x)
{
    size_t size = (size_t)x->reader.announced;

    if (size <= BODY_SMALL || size <= x->reserved ||
        x->body.size + PROGRESS_BYTES <= x->reserved)
        return true;
    if (fits(x))
        size = conn_reserve_step(BODIES_MAX, used_by_others(x), size,
                                 MAX_OF(x->reserved, x->body.size));
    else if (may_overdraw(x))
        x->server->overdrawn = x;
    else
        return false;
    x->server->bodies_moved = x->server->l->ticks;
    x->server->body_bytes += size - x->reserved;
    x->reserved = size;
    return true;
}

bool intake_can_admit(const struct http_server *s)
{
    const struct exchange *x;

    TAILQ_FOREACH(x, &s->in[PHASE_QUEUED], next)
        if (fits(x) || may_overdraw(x))
            return true;
    return false;
}

static void admit_queued(struct exchange *x, void *arg UNUSED)
{
    if (reserve_body(x))
        server_resume(x, x->head.size ? PHASE_BODY : PHASE_HEAD);
}

void intake_admit_queued(struct http_server *s)
{
    server_each(s, PHASE_QUEUED, admit_queued, NULL);
}

/* Accounts for a buffered request head (request line and headers). If too many
 * large ones are buffered, rejects the request and returns false. */
static bool keep_head(struct exchange *x, size_t size)
{
    if (size <= HTTP_HEAD_MAX || x->large_head)
        return true;
    if (x->server->large_heads == LARGE_HEADS_MAX) {
        exchange_refuse_last(x, 503, "too many requests with heads above 8 KiB "
                                     "are arriving");
        return false;
    }
    x->server->large_heads++;
    x->large_head = true;
    return true;
}

/* ---- bodies ---- */

static void dispatch(struct exchange *x, const struct http_request *r)
{
    const struct http_server *s = x->server;
    unsigned busy = s->counts[PHASE_HANDLING] + server_streams(s);
    const unsigned quarters = server_takes_lock(x) ? 2 : 3;

    server_release_head(x);
    if (s->stopping) {
        exchange_fail(x, STATUS_UNAVAILABLE, "the node is stopping");
    } else if (!authenticate_is_valid(x)) {
        exchange_fail(x, STATUS_UNAUTHENTICATED, "the login has ended");
    } else if (busy >= s->l->node->files.http / 4 * quarters) {
        /* Connections with a running handler cannot be evicted. Limit them to
         * three quarters, so that a health probe can always connect. Waiters
         * for locks leave room for the holders' requests. */
        exchange_fail(x, STATUS_BUSY, "too many HTTP requests are in progress");
    } else {
        server_move(x, PHASE_HANDLING);
        x->route->handler(x, r);
    }
}

/* Passes a fully buffered request to its handler. Takes the buffers out of `x`
 * first, because a synchronous response would free them while the handler still
 * uses them. */
static void dispatch_buffered(struct exchange *x)
{
    struct buf head = x->head, body = x->body;
    struct http_request r;
    size_t size;

    x->head = x->body = (struct buf){0};
    if (http_parse(buf_slice(&head), true, &r, &size) == HTTP_REQUEST) {
        r.body = body.size ? buf_slice(&body) : slice_str("");
        dispatch(x, &r);
    }
    buf_release(&head);
    buf_release(&body);
}

static bool is_discardable(const struct exchange *x)
{
    return x->reader.announced <=
           (has_api(x) ? (size_t)DISCARD_MAX : (size_t)BODY_SMALL);
}

/* Only the value of a key follows the cluster's value limit. */
static bool takes_value(const struct exchange *x)
{
    return x->route && !strcmp(x->route->path, "/v1/kv/*");
}

static size_t body_max(const struct exchange *x)
{
    const struct shard *s = x->server->l->shard;

    return s && takes_value(x) ? value_limit_bytes(shard_map(s)->value_limit)
                               : x->route->body_max;
}

static void refuse_size(struct exchange *x)
{
    size_t max = x->route && has_api(x) ? body_max(x) : BODY_SMALL;
    const bool is_value = has_api(x) && takes_value(x);
    char text[96];

    snprintf(text, sizeof text, "the body is larger than %zu %s%s",
             max >> (max >> 20 ? 20 : 10), max >> 20 ? "MiB" : "KiB",
             is_value ? ": " VALUE_LIMIT_ADVICE : "");
    if (!is_discardable(x)) {
        x->reader = (struct http_body){0};
        x->last = true;
    }
    exchange_fail(x, is_value || max == BODY_VALUE ? STATUS_VALUE_TOO_LARGE
                                                   : STATUS_TOO_LARGE, text);
}

/* Calls http_body_read(), and charges a chunked body as it arrives. */
static enum http_result read_body(struct exchange *x, struct slice bytes,
                                  struct buf *out, size_t *taken)
{
    enum http_result result = http_body_read(&x->reader, bytes, out, taken);

    if (x->charge_chunks && x->pass.limiter)
        limiter_charge(x->pass.limiter, *taken);
    return result;
}

static void note_progress(struct exchange *x)
{
    x->server->bodies_moved = x->server->l->ticks;
    server_move(x, PHASE_BODY);
}

static size_t take_body(struct exchange *x, struct slice bytes)
{
    size_t before = x->body.size, taken;
    enum http_result result = read_body(x, bytes, &x->body, &taken);

    if (result == HTTP_REFUSED)
        exchange_refuse_last(x, 400, x->reader.why);
    else if (x->reader.announced > body_max(x))
        refuse_size(x);
    else if (!reserve_body(x) && result != HTTP_REQUEST)
        server_pause(x, PHASE_QUEUED);
    else if (result == HTTP_REQUEST)
        dispatch_buffered(x);
    else if (before / PROGRESS_BYTES != x->body.size / PROGRESS_BYTES)
        note_progress(x);
    return taken;
}

static size_t discard_body(struct exchange *x, struct slice bytes)
{
    size_t taken;

    if (read_body(x, bytes, NULL, &taken) == HTTP_REFUSED ||
        !is_discardable(x)) {
        x->reader = (struct http_body){0};
        x->last = true;
    }
    if (http_body_is_complete(&x->reader))
        exchange_next(x);
    return taken;
}

static void await_body(struct exchange *x, struct slice head)
{
    static const char proceed[] = "HTTP/1.1 100 Continue\r\n\r\n";
    struct buf *out = x->expects ? conn_begin_bytes(x->conn) : NULL;

    if (out) {
        buf_append(out, proceed, sizeof proceed - 1);
        conn_end_bytes(x->conn);
    }
    x->expects = false;
    buf_append(&x->head, head.data, head.size);
    if (x->reserved)
        buf_reserve(&x->body, x->reserved);
    server_move(x, PHASE_BODY);
}

/* ---- heads ---- */

/* Routes and authenticates the request. Returns false if it was rejected, or if
 * it waits in PHASE_LOGIN. */
static bool admit(struct exchange *x, const struct http_request *r)
{
    const struct loop *l = x->server->l;
    const char *why = NULL;
    enum status st = STATUS_OK;
    struct http_response refusal;
    bool metrics_login;

    x->route = routes_match(r);
    http_outcome_begin(x);
    metrics_login = !x->route && authorize_has_users(l->guard) &&
                    access_denies_metrics(&l->node->o, x->peer, r);
    x->page = routes_find(&l->node->o, metrics_login ? NULL : x->peer, r,
                          x->route, &refusal);
    metrics_login &= x->page == PAGE_METRICS || x->page == PAGE_GROUPS;
    if (!is_discardable(x)) {
        refuse_size(x);
        return false;
    }
    if (x->page == PAGE_NONE) {
        exchange_refuse(x, refusal.code, (const char *)refusal.body.data,
                        refusal.fields);
        return false;
    }
    if (metrics_login || route_needs_login(x->route))
        st = authenticate(x, r, &why);
    if (metrics_login && st == STATUS_OK)
        st = authorize_allows(&x->pass, RIGHT_OPERATE, "METRICS", &why);
    if (st == STATUS_INCOMPLETE)
        server_pause(x, PHASE_LOGIN);
    else if (st != STATUS_OK)
        exchange_fail(x, st, why);
    return st == STATUS_OK;
}

/* Notes the kind of client, which decides the form of an error. */
static void identify_client(struct exchange *x, const struct http_request *r)
{
    x->from_browser = access_is_browser(r);
    event_source_release(&x->source); /* a waiting request is parsed again */
    event_source_init(&x->source, r, x->from_browser);
}

/* Applies the user's limits before the body is read, and sends any refusal. */
static enum pacing_verdict apply_limits(struct exchange *x,
                                        const struct http_request *r,
                                        size_t head_bytes)
{
    /* A body that is too large is read and discarded, unless the client waits
     * for 100 Continue and so never sends it. */
    const uint64_t body =
        x->expects && r->length > body_max(x) ? 0 : r->length;
    enum pacing_verdict verdict = limiter_admit(
        x->pass.limiter, (struct pacing_request){.kind = PACING_INDEPENDENT,
                                                 .bytes = head_bytes + body});
    char field[40], text[120];

    if (verdict == PACING_WAIT) {
        server_move(x, PHASE_HEAD);
    } else if (verdict != PACING_START) {
        snprintf(field, sizeof field, "Retry-After: %u\r\n",
                 limiter_retry_after(x->pass.limiter));
        snprintf(text, sizeof text, "%snot executed: %s",
                 x->route->kind == ROUTE_REDIS ? "TRYAGAIN " : "",
                 limiter_refusal(verdict));
        exchange_refuse(x, 429, text, field);
    }
    return verdict;
}

/* Handles a request whose request line and headers are the first `size` bytes
 * of `bytes`. Returns the number of bytes consumed. */
static size_t take_request(struct exchange *x, struct http_request *r,
                           struct slice bytes, size_t size)
{
    bool complete = !r->chunked && r->length <= bytes.size - size;

    x->method = r->method;
    x->old = r->old;
    x->last = r->last;
    x->expects = r->expects && !complete;
    x->charge_chunks = false;
    identify_client(x, r);
    x->reader = http_body_begin(r);
    if (!admit(x, r))
        return x->phase == PHASE_LOGIN ? 0 : size;
    if (x->pass.limiter && route_needs_login(x->route)) {
        enum pacing_verdict verdict = apply_limits(x, r, size);
        if (verdict != PACING_START)
            return verdict == PACING_WAIT ? 0 : size;
        x->charge_chunks = r->chunked;
    }
    if (!x->route) {
        probes_serve(x);
    } else if (r->length > body_max(x)) {
        refuse_size(x);
    } else if (complete) {
        r->body = slice_of(bytes.data + size, (size_t)r->length);
        x->reader = (struct http_body){0};
        dispatch(x, r);
        return size + r->body.size;
    } else if (!reserve_body(x)) {
        server_pause(x, PHASE_QUEUED);
        return 0;
    } else if (keep_head(x, size)) {
        await_body(x, slice_of(bytes.data, size));
    }
    return size;
}

static size_t take_head(struct exchange *x, struct slice bytes, size_t *wanted)
{
    enum http_result result = HTTP_INCOMPLETE;
    struct http_request r;
    size_t size = 0;

    if (http_worth_parsing(bytes, x->scanned))
        result = http_parse(bytes, has_api(x), &r, &size);
    x->scanned = 0;
    if (result == HTTP_REQUEST)
        return take_request(x, &r, bytes, size);
    if (result == HTTP_REFUSED) {
        x->route = routes_match(&r);
        identify_client(x, &r);
        exchange_refuse_last(x, r.code, r.why);
        return bytes.size;
    }
    if (!keep_head(x, bytes.size))
        return bytes.size;
    if (x->phase == PHASE_IDLE)
        server_move(x, PHASE_HEAD);
    x->scanned = bytes.size;
    *wanted = bytes.size + 1;
    return 0;
}

size_t intake_bytes(struct conn *conn, struct slice bytes, size_t *wanted)
{
    struct exchange *x = conn_user(conn);

    if (x->phase == PHASE_IDLE || x->phase == PHASE_HEAD)
        return take_head(x, bytes, wanted);
    if (x->phase == PHASE_BODY)
        return take_body(x, bytes);
    if (x->phase == PHASE_DISCARDING)
        return discard_body(x, bytes);
    /* A pipelined request arrived early. Reading is paused only now, and not
     * for every request, because pausing costs system calls. */
    server_pause(x, x->phase);
    return 0;
}
