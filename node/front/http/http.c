/* http.c - the HTTP frontend's connections: admission, time limits, shutdown.
 *
 * All connections are on loop 0. On the other loops the frontend only
 * records that they are running. */
#include <stdlib.h>

#include "node/front/http/authenticate.h"
#include "node/front/http/console/collector.h"
#include "node/front/http/intake.h"
#include "node/front/http/probes.h"
#include "node/front/http/server.h"
#include "node/front/logins.h"
#include "rpc/conn_reserve.h"
#include "rpc/listener.h"

/* Timeouts, in ticks of 100 ms. Ticks do not advance while the loop is
 * stalled. */
enum {
    IDLE_TICKS = 1200,      /* longer than a usual scrape interval */
    READER_TICKS = 300,     /* a logged-in client has stopped reading */
    HALF_CLOSED_TICKS = 20, /* a half-closed connection has had no output */
    QUEUED_TICKS = 600,     /* no large body has arrived or been answered */
    TIMEOUT_TICKS = 100,   /* the timeout for all other waits */
};

enum { STREAMS_TURN_MS = 5 };

static bool has_handler(const struct exchange *x)
{
    return x->phase >= PHASE_HANDLING && x->phase <= PHASE_STALLED;
}

/* ---- connections ---- */

static void disconnect(struct exchange *x, const char *why)
{
    server_move(x, PHASE_CLOSED);
    conn_close(x->conn, STATUS_BUSY, why);
}

static void abort_request(struct exchange *x)
{
    exchange_cancel(x);
    exchange_abort(x);
}

/* Ends an event stream with the reason, and aborts any other response. */
static void interrupt(struct exchange *x, enum status st, const char *why)
{
    exchange_cancel(x);
    x->last = true;
    if (exchange_explain_end(x, st, why))
        exchange_end(x);
    else
        exchange_abort(x);
}

/* Handles EOF. The client may have disconnected, or may still await its
 * response. Redis requests are aborted, because a blocking command must not pop
 * an element for a disconnected client. So are requests to take a lock or to
 * delete a range. */
static void on_end(struct conn *conn)
{
    struct exchange *x = conn_user(conn);

    x->half_closed = x->last = true;
    if (has_handler(x) && x->route->kind != ROUTE_REDIS &&
        !server_takes_lock(x) &&
        (x->method != HTTP_DELETE || strcmp(x->route->path, "/v1/kv") != 0))
        return;
    x->reader = (struct http_body){0};
    abort_request(x);
}

static void on_close(struct conn *conn, enum status why UNUSED,
                     const char *detail UNUSED)
{
    struct exchange *x = conn_user(conn);
    struct http_server *s = x->server;

    server_move(x, PHASE_CLOSED);
    exchange_cancel(x);
    server_release_request(x);
    if (x->pass.guard)
        login_context_end(&x->pass);
    server_unlink(x);
    free(x);
    if (s->listener)
        listener_left(s->listener);
}

static const struct conn_events callbacks = {
    .on_bytes = intake_bytes,
    .on_close = on_close,
    .on_end = on_end,
};

/* Keeps some connections available by closing the least recently active one. A
 * liveness probe that cannot connect would get the node restarted. */
static void make_room(struct http_server *s)
{
    unsigned max = s->l->node->files.http;
    struct exchange *oldest = NULL;

    if (listener_count(s->listener) - s->counts[PHASE_CLOSED] <= max - max / 8)
        return;
    for (unsigned phase = 0; phase <= PHASE_ENDING; phase++) {
        struct exchange *x = TAILQ_FIRST(&s->in[phase]);
        if (x && (!oldest || x->order < oldest->order))
            oldest = x;
    }
    if (!oldest)
        return;
    s->displaced++;
    disconnect(oldest, "closed to make room for a new connection");
}

static void on_accept(struct listener *l UNUSED, struct stream *stream,
                      void *user)
{
    struct http_server *s = user;
    struct exchange *x = xcalloc(1, sizeof *x);

    make_room(s);
    x->server = s;
    server_link(x, PHASE_HEAD);
    x->conn = conn_new(s->l->conns, stream, &callbacks, x);
    conn_count_in(x->conn, &s->l->meter.frontends[FRONTEND_HTTP].traffic);
    conn_peer(x->conn, x->peer);
}

/* ---- time limits ---- */

static unsigned age_of(const struct exchange *x)
{
    return x->server->l->ticks - x->since;
}

/* Times out a response that makes no progress, or aborts it if its login has
 * ended. Its total duration is not limited. */
static void check_output(struct exchange *x, void *arg UNUSED)
{
    bool streams = x->phase == PHASE_STREAMING || x->phase == PHASE_STALLED;
    /* Streams, and requests of a console session, must be aborted here when
     * their login ends. Other requests need no check: their in-process
     * connection has a copy of the login, which ends too. */
    bool follows_login = streams || (has_handler(x) && x->session);
    bool unsent = conn_pending(x->conn);
    uint64_t sent = conn_sent(x->conn);

    if (x->paused && has_handler(x) && !x->half_closed)
        x->half_closed = conn_peer_has_ended(x->conn);
    if (sent != x->progress || (!unsent && !x->half_closed))
        server_move(x, x->phase);
    x->progress = sent;
    if (follows_login && !authenticate_is_valid(x))
        interrupt(x, STATUS_UNAUTHENTICATED, "the login has ended");
    else if (!unsent && has_handler(x) &&
             (age_of(x) >= HALF_CLOSED_TICKS ||
              (x->half_closed && server_takes_lock(x))))
        abort_request(x);
    else if (age_of(x) >=
             (route_needs_login(x->route) ? READER_TICKS : TIMEOUT_TICKS))
        disconnect(x, "the response is not being read");
}

/* A request waits for memory as long as other bodies make progress. */
static void check_queued(struct exchange *x, void *arg UNUSED)
{
    const struct http_server *s = x->server;

    if (s->l->ticks - s->bodies_moved >= QUEUED_TICKS &&
        age_of(x) >= TIMEOUT_TICKS)
        exchange_refuse_last(x, 503, "request bodies use too much memory");
    else if (age_of(x) % 10 == 9 &&
             conn_is_cut_short(x->conn, x->reader.announced - x->body.size))
        disconnect(x, "the client closed the connection");
}

static void time_out(struct exchange *x)
{
    if (x->phase == PHASE_HEAD) {
        exchange_refuse_last(x, 408, "the request did not arrive within 10 s");
    } else if (x->phase == PHASE_BODY) {
        exchange_refuse_last(x, 408, "less than 64 KiB of the body arrived "
                                     "within 10 s");
    } else if (x->phase == PHASE_LOGIN) {
        logins_cancel(&x->pass);
        exchange_refuse_last(x, 503, "the login did not finish within 10 s");
    } else if (x->phase == PHASE_WAITING || x->phase == PHASE_GATHERING) {
        exchange_line(x, 503,
                      "an event loop of the node has not answered for 10 s");
    } else {
        disconnect(x, "it has been silent for too long");
    }
}

static void tick(struct loop *l)
{
    struct http_server *s = server_of(l);
    struct exchange *x;

    atomic_store(&s->ticked_ms, node_now().ms);
    s->date[0] = 0;
    for (enum phase phase = PHASE_IDLE; phase < PHASE_CLOSED; phase++) {
        unsigned limit = phase == PHASE_IDLE ? IDLE_TICKS : TIMEOUT_TICKS;
        if (phase == PHASE_SENDING || phase >= PHASE_HANDLING)
            server_each(s, phase, check_output, NULL);
        else if (phase == PHASE_QUEUED)
            server_each(s, phase, check_queued, NULL);
        else
            while ((x = TAILQ_FIRST(&s->in[phase])) && age_of(x) >= limit)
                time_out(x);
    }
    for (unsigned i = 0; i < s->n_modules; i++)
        if (s->modules[i].module->tick)
            s->modules[i].module->tick(s->modules[i].state);
    submissions_tick(l);
    if (s->collector)
        collector_tick(s->collector);
}

/* ---- shutdown ---- */

static void fail_unknown(struct exchange *x, void *arg UNUSED)
{
    exchange_cancel(x);
    exchange_fail(x, STATUS_UNKNOWN,
                  x->route->kind == ROUTE_REDIS
                      ? "UNKNOWN the node stopped before the outcome was known"
                      : "the node stopped before the outcome was known");
}

static void detach(struct exchange *x, void *arg UNUSED)
{
    exchange_cancel(x);
}

static void end_stream(struct exchange *x, void *arg UNUSED)
{
    interrupt(x, STATUS_UNAVAILABLE, "the node is stopping");
}

/* Ends streamed responses. After the last other response, stops the handlers'
 * per-loop state. */
static void continue_shutdown(struct http_server *s)
{
    server_each(s, PHASE_STREAMING, end_stream, NULL);
    server_each(s, PHASE_STALLED, end_stream, NULL);
    if (s->counts[PHASE_HANDLING] || !s->n_modules)
        return;
    server_each(s, PHASE_CLOSED, detach, NULL);
    for (unsigned i = 0; i < s->n_modules; i++)
        if (s->modules[i].module->stop)
            s->modules[i].module->stop(s->modules[i].state);
    s->n_modules = 0;
}

static void announce_stop(struct exchange *x, void *arg UNUSED)
{
    if (x->events && x->events->stopping)
        x->events->stopping(x->user);
}

/* Begins the shutdown. The node calls this again when it stops waiting for
 * replies, which fails the remaining requests. */
static void stop(struct loop *l)
{
    struct http_server *s = server_of(l);

    listener_free(s->listener);
    s->listener = NULL;
    server_each(s, PHASE_HANDLING, s->stopping ? fail_unknown : announce_stop,
                NULL);
    s->stopping = true;
    continue_shutdown(s);
}

static bool owes(const struct loop *l)
{
    const unsigned *counts = server_of(l)->counts;

    return counts[PHASE_WAITING] || counts[PHASE_GATHERING] ||
           counts[PHASE_HANDLING];
}

/* ---- the loop's callbacks ---- */

/* Streams have until the instant `until`, and the rest wait for their turn. */
static void continue_if_drained(struct exchange *x, void *until)
{
    if (!exchange_is_drained(x) ||
        (until && instant_reached(node_now(), *(instant *)until)))
        return;
    if (x->phase == PHASE_SENDING) {
        exchange_next(x);
        return;
    }
    server_move(x, PHASE_STREAMING);
    if (x->events && x->events->drain)
        x->events->drain(x->user);
}

static void turn(struct loop *l)
{
    struct http_server *s = server_of(l);

    server_each(s, PHASE_SENDING, continue_if_drained, NULL);
    if (s->counts[PHASE_STALLED])
        server_each(s, PHASE_STALLED, continue_if_drained,
                    &(instant){node_now().ms + STREAMS_TURN_MS});
    intake_admit_queued(s);
    probes_turn(s);
    if (s->stopping)
        continue_shutdown(s);
}

static bool any_drained(const struct http_server *s, enum phase phase)
{
    const struct exchange *x;

    TAILQ_FOREACH(x, &s->in[phase], next)
        if (exchange_is_drained(x))
            return true;
    return false;
}

static bool wants_turn(const struct loop *l)
{
    const struct http_server *s = server_of(l);

    return (!s->gathering && s->counts[PHASE_WAITING]) || intake_can_admit(s) ||
           any_drained(s, PHASE_SENDING) || any_drained(s, PHASE_STALLED);
}

static void rights_changed(struct loop *l)
{
    console_sessions_check(&server_of(l)->sessions, rights_access(l->rights));
}

static void *make(struct loop *l)
{
    struct http_server *s = xcalloc(1, sizeof *s);

    s->l = l;
    for (unsigned phase = 0; phase < PHASES; phase++)
        TAILQ_INIT(&s->in[phase]);
    return s;
}

static bool start_listening(struct loop *l, char *error)
{
    const struct node *n = l->node;
    struct http_server *s = server_of(l);
    struct listener_options o = {
        .address = n->o.http_listen,
        .conns_max = n->files.http,
        .share = LISTENER_ALONE,
        .tls = certificates_accepting(l, TLS_PORT_HTTP),
        .refusal = slice_str("HTTP/1.1 503 Service Unavailable\r\n"
                             "Connection: close\r\nContent-Length: 21\r\n\r\n"
                             "too many connections\n"),
    };

    atomic_store(&s->ticked_ms, node_now().ms);
    if (l->index || !n->o.http_listen.host[0])
        return true; /* not loop 0, or HTTP is disabled */
    if (n->o.http_api)
        s->collector = collector_new(l);
    process_init(&s->process,
                 (node_wall_ms() - (node_now().ms - n->started_ms)) * 1000);
    s->listener = listener_new(l->uv, &o, on_accept, s, error);
    return s->listener != NULL;
}

static void files_changed(struct loop *l)
{
    if (server_of(l)->listener)
        listener_limit(server_of(l)->listener, l->node->files.http);
}

static void look(const struct loop *l, struct frontend_usage *sum)
{
    const struct http_server *s = server_of(l);

    if (s->listener)
        sum->turned_away += s->displaced + listener_refused(s->listener);
}

static void release(struct loop *l)
{
    submissions_release(l);
    if (server_of(l)->collector)
        collector_free(server_of(l)->collector);
}

const struct frontend http_frontend = {
    .name = "http",
    .usage = look,
    .make = make,
    .listen = start_listening,
    .files_changed = files_changed,
    .rights_changed = rights_changed,
    .reply = submissions_reply,
    .turn = turn,
    .wants_turn = wants_turn,
    .leaders_changed = submissions_tick,
    .tick = tick,
    .stop = stop,
    .owes = owes,
    .release = release,
};
