/* http.c - the HTTP door: its connections, on the main loop.
 *
 * A connection has one request under way; it is not read from meanwhile, nor
 * while much of its answers waits. Each state has a time limit:
 *
 *   IDLE -> READING -> [LOGIN ->] WAITING -> GATHERING -> TAKING -> IDLE, or
 *                   \______________ at once ____________/           ENDING
 *
 * On the other loops the door only notes that they turn. */
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <time.h>

#include "node/front/doors.h"
#include "node/front/http/access.h"
#include "node/front/http/exposition.h"
#include "node/front/http/metrics.h"
#include "node/front/http/routes.h"
#include "node/front/logins.h"
#include "node/shell/node.h"
#include "rpc/listener.h"
#include "rpc/tls/secret.h"

enum {
    /* In ticks of 100 ms, which do not count while the loop is held up. */
    IDLE_TICKS = 1200,    /* longer than between two scrapes */
    PATIENCE_TICKS = 100, /* for all else */
    LIVE_MS = 30000,
    PENDING_MAX = 64 * 1024,
};

enum state {
    IDLE,      /* between requests */
    READING,   /* the first request, or one that has begun */
    LOGIN,     /* its password is being looked at */
    WAITING,   /* for a round of vitals to begin, */
    GATHERING, /* ... to end */
    TAKING,    /* more than PENDING_MAX waits to be sent */
    ENDING,    /* its last answer is on its way */
    GONE,      /* it is being closed, and in no list */
};

struct visitor {
    TAILQ_ENTRY(visitor) next;
    struct http *door;
    struct conn *conn;
    char peer[ADDRESS_MAX + 1];
    enum state state;
    unsigned since;        /* ticks */
    enum page page;        /* that it waits for */
    bool head_only, last;  /* of the request under way */
    struct pass pass;      /* from its first login on: then it has a guard */
    uint8_t login[ACCESS_DIGEST_BYTES]; /* of what made the pass what it is */
};

struct http {
    struct loop *l;
    atomic_uint_fast64_t ticked_ms; /* the main loop reads each loop's */
    struct listener *listener;
    TAILQ_HEAD(, visitor) visitors; /* by `since`, the oldest first */
    unsigned counts[GONE + 1];      /* of them, by state */
    uint64_t displaced;
    bool gathering;
    struct process process;
};

static struct http *http_of(const struct loop *l)
{
    return l->doors[DOOR_HTTP];
}

static void move(struct visitor *c, enum state to)
{
    struct http *d = c->door;

    if (c->state == GONE)
        return;
    d->counts[c->state]--;
    d->counts[to]++;
    c->state = to;
    c->since = d->l->ticks;
    TAILQ_REMOVE(&d->visitors, c, next);
    if (to != GONE)
        TAILQ_INSERT_TAIL(&d->visitors, c, next);
}

/* Call `f` for those in this state; it may move them. */
static void for_each(struct http *d, enum state state,
                     void (*f)(struct visitor *c, void *arg), void *arg)
{
    struct visitor *c = TAILQ_FIRST(&d->visitors);

    for (unsigned left = d->counts[state]; left;) {
        struct visitor *behind = TAILQ_NEXT(c, next);
        if (c->state == state) {
            left--;
            f(c, arg);
        }
        c = behind;
    }
}

static void cut_off(struct visitor *c, const char *why)
{
    move(c, GONE);
    conn_close(c->conn, STATUS_BUSY, why);
}

/* ---- answers ---- */

static void go_on(struct visitor *c, void *arg UNUSED)
{
    if (conn_pending(c->conn) > PENDING_MAX)
        return;
    move(c, IDLE);
    conn_resume(c->conn);
}

static void respond(struct visitor *c, struct http_response r)
{
    struct buf *out = conn_begin_bytes(c->conn);
    time_t now = (time_t)(node_wall_ms() / 1000);
    char date[40];
    struct tm tm;

    if (!out) {
        move(c, ENDING);
        return;
    }
    if (gmtime_r(&now, &tm) &&
        strftime(date, sizeof date, "%a, %d %b %Y %H:%M:%S GMT", &tm))
        r.date = date;
    r.head_only = c->head_only;
    r.last = c->last;
    http_respond(out, &r);
    conn_end_bytes(c->conn);
    move(c, c->last ? ENDING : TAKING);
    if (c->last) {
        conn_finish(c->conn, r.code == 400 ? STATUS_BAD_FRAME : STATUS_CLOSED,
                    NULL);
        return;
    }
    conn_pause(c->conn);
    go_on(c, NULL);
}

/* The body is one line, and gets its end here. */
static void respond_line(struct visitor *c, struct http_response r)
{
    struct buf line = {0};

    buf_append(&line, r.body.data, r.body.size);
    buf_u8(&line, '\n');
    r.body = buf_slice(&line);
    respond(c, r);
    buf_release(&line);
}

static void say(struct visitor *c, unsigned code, const char *text)
{
    respond_line(c, (struct http_response){.code = code,
                                           .body = slice_str(text)});
}

/* This loop turns, or nobody would answer. */
static void say_live(struct visitor *c)
{
    const struct node *n = c->door->l->node;
    char text[80];

    for (unsigned i = 1; i < n->n_loops; i++) {
        instant ticked = {atomic_load(&http_of(&n->loops[i])->ticked_ms)};
        uint64_t ms = instant_since(node_now(), ticked).ms;
        if (ms <= LIVE_MS)
            continue;
        snprintf(text, sizeof text, "event loop %u has been stalled for %u s",
                 i, (unsigned)(ms / 1000));
        say(c, 503, text);
        return;
    }
    say(c, 200, "ok");
}

/* ---- answers that are made of vitals ---- */

/* Each text is made once, however many wait for it. */
struct gathered {
    const struct vitals *v;
    struct health health;
    struct buf texts[2]; /* the metrics, without and with groups */
};

static void say_gathered(struct visitor *c, void *arg)
{
    struct gathered *g = arg;
    struct buf *text = &g->texts[c->page == PAGE_GROUPS];
    struct process_figures process;

    if (c->page == PAGE_READY || c->page == PAGE_SERVING) {
        const char *why =
            c->page == PAGE_READY ? g->health.unready : g->health.not_serving;
        say(c, why[0] ? 503 : 200, why[0] ? why : "ok");
        return;
    }
    if (!text->size) {
        process = process_look(&c->door->process, c->door->l->uv);
        metrics_write(g->v, &g->health, &process, c->page == PAGE_GROUPS, text);
    }
    respond(c, (struct http_response){.code = 200, .type = EXPOSITION_TYPE,
                                      .body = buf_slice(text)});
}

static void on_vitals(struct loop *main, const struct vitals *v)
{
    struct http *d = http_of(main);
    struct gathered g = {.v = v};

    d->gathering = false;
    health_judge(v, &g.health);
    for_each(d, GATHERING, say_gathered, &g);
    buf_release(&g.texts[0]);
    buf_release(&g.texts[1]);
}

static void join_round(struct visitor *c, void *arg)
{
    enum vitals_depth *depth = arg;

    if (c->page == PAGE_GROUPS)
        *depth = VITALS_GROUPS;
    else if (c->page == PAGE_METRICS && *depth == VITALS_HEALTH)
        *depth = VITALS_METRICS;
    move(c, GATHERING);
}

static void say_stopping(struct visitor *c, void *arg UNUSED)
{
    say(c, 503, "it is stopping");
}

static void turn(struct loop *l)
{
    struct http *d = http_of(l);
    enum vitals_depth depth = VITALS_HEALTH;

    for_each(d, TAKING, go_on, NULL);
    if (l->closing) /* the other loops may have ended */
        for_each(d, WAITING, say_stopping, NULL);
    if (d->gathering || !d->counts[WAITING])
        return;
    for_each(d, WAITING, join_round, &depth);
    d->gathering = true;
    vitals_gather(l, depth, on_vitals);
}

static bool wants_turn(const struct loop *l)
{
    return !http_of(l)->gathering && http_of(l)->counts[WAITING];
}

static void wait_for_vitals(struct visitor *c)
{
    move(c, WAITING);
    conn_pause(c->conn);
}

/* ---- logins ---- */

static void ask_for_login(struct visitor *c, const char *why)
{
    respond_line(c, (struct http_response){
        .code = 401, .body = slice_str(why),
        .fields = "WWW-Authenticate: Basic realm=\"coatcheck\"\r\n"});
}

static void on_decided(struct pass *p, enum status st, const char *why)
{
    struct visitor *c = CONTAINER_OF(p, struct visitor, pass);

    if (c->state == GONE)
        return;
    if (st == STATUS_OK)
        st = authorize_allows(p, RIGHT_OPERATE, "METRICS", &why);
    if (st == STATUS_OK)
        wait_for_vitals(c);
    else if (st == STATUS_UNAUTHENTICATED)
        ask_for_login(c, why);
    else
        say(c, st == STATUS_DENIED ? 403 : 503, why);
}

/* Each request is checked anew, and this door bounds its own connections. */
static void on_news(struct pass *p UNUSED, enum pass_news news UNUSED)
{
}

/* Every request brings its login, as a proxy may send those of several users by
 * one connection. The same one as before is not decided, nor logged, again. */
static void log_in(struct visitor *c, const struct http_request *r)
{
    static const struct pass_events events = {on_news, on_decided};
    uint8_t digest[ACCESS_DIGEST_BYTES];
    enum status st = STATUS_OK;
    struct basic_login b;
    const char *why = "";

    if (!access_login(r, &b)) {
        ask_for_login(c, "metrics need a user with the right operate: send its "
                         "name and token with HTTP Basic authentication");
        return;
    }
    if (!c->pass.guard)
        pass_begin(&c->pass, c->door->l, c->conn, PASS_BY_NETWORK, &events);
    secret_digest(slice_of(b.bytes, b.user.size + 1 + b.secret.size), digest);
    if (!c->pass.who || !secret_same(digest, c->login)) {
        pass_become(&c->pass, NULL, NULL);
        memcpy(c->login, digest, sizeof digest);
        st = logins_try(&c->pass, b.user, b.secret, &why);
    }
    explicit_bzero(&b, sizeof b);
    if (st != STATUS_INCOMPLETE) {
        on_decided(&c->pass, st, why);
        return;
    }
    move(c, LOGIN);
    conn_pause(c->conn);
}

/* ---- requests ---- */

static void take(struct visitor *c, const struct http_request *r)
{
    const struct loop *l = c->door->l;
    bool by_login = authorize_has_users(l->guard) &&
                    access_denies_metrics(&l->node->o, c->peer);
    struct http_response refusal;

    c->head_only = r->method == HTTP_HEAD;
    c->last = r->last;
    c->page = routes_find(&l->node->o, by_login ? NULL : c->peer, r, &refusal);
    if (c->page == PAGE_NONE) {
        respond_line(c, refusal);
    } else if (c->page == PAGE_LIVE) {
        say_live(c);
    } else if (c->page != PAGE_READY && c->page != PAGE_SERVING && by_login) {
        log_in(c, r);
    } else {
        wait_for_vitals(c);
    }
}

static void say_last(struct visitor *c, unsigned code, const char *why)
{
    c->head_only = false;
    c->last = true;
    say(c, code, why);
}

static size_t on_bytes(struct conn *conn, struct slice bytes, size_t *wanted)
{
    struct visitor *c = conn_user(conn);
    struct http_request r;
    size_t size;

    switch (http_parse(bytes, &r, &size)) {
    case HTTP_INCOMPLETE:
        if (c->state == IDLE)
            move(c, READING);
        *wanted = size;
        return 0;
    case HTTP_REFUSED:
        say_last(c, r.code, r.why);
        return bytes.size;
    case HTTP_REQUEST:
        break;
    }
    take(c, &r);
    return size;
}

/* All its whole requests are answered: it was paused until then. */
static void on_end(struct conn *conn)
{
    move(conn_user(conn), ENDING);
    conn_finish(conn, STATUS_CLOSED, "the client closed the connection");
}

static void on_overfull(struct conn *conn, bool one UNUSED)
{
    cut_off(conn_user(conn), "incomplete requests use too much memory");
}

static void on_close(struct conn *conn, enum status why UNUSED,
                     const char *detail UNUSED)
{
    struct visitor *c = conn_user(conn);
    struct http *d = c->door;

    move(c, GONE);
    d->counts[GONE]--;
    if (c->pass.guard)
        pass_end(&c->pass);
    free(c);
    if (d->listener)
        listener_left(d->listener);
}

static const struct conn_events callbacks = {
    .on_bytes = on_bytes,
    .on_close = on_close,
    .on_end = on_end,
    .on_overfull = on_overfull,
};

/* ---- who comes, and who has to go ---- */

/* A probe that is not let in has the node restarted. So some places are kept
 * free: who has done nothing for longest goes. */
static void make_room(struct http *d)
{
    unsigned places = d->l->node->files.http;
    struct visitor *c = TAILQ_FIRST(&d->visitors);

    if (listener_count(d->listener) - d->counts[GONE] <= places - places / 8)
        return;
    while (c && (c->state == WAITING || c->state == GATHERING))
        c = TAILQ_NEXT(c, next);
    if (!c)
        return;
    d->displaced++;
    cut_off(c, "closed to make room for a new connection");
}

static void on_accept(struct listener *l, struct stream *stream, void *user)
{
    struct http *d = user;
    struct visitor *c = xcalloc(1, sizeof *c);

    (void)l;
    make_room(d);
    c->door = d;
    c->state = READING;
    c->since = d->l->ticks;
    d->counts[READING]++;
    TAILQ_INSERT_TAIL(&d->visitors, c, next);
    c->conn = conn_new(d->l->conns, stream, &callbacks, c);
    conn_count_in(c->conn, &d->l->meter.doors[DOOR_HTTP].traffic);
    conn_peer(c->conn, c->peer);
}

static void end_if_late(struct visitor *c, void *arg UNUSED)
{
    if (c->door->l->ticks - c->since <
        (c->state == IDLE ? IDLE_TICKS : PATIENCE_TICKS))
        return;
    if (c->state == LOGIN)
        logins_leave(&c->pass);
    if (c->state == READING)
        say_last(c, 408, "the request did not arrive within 10 s");
    else if (c->state == LOGIN)
        say(c, 503, "the login did not finish within 10 s");
    else if (c->state == WAITING || c->state == GATHERING)
        say(c, 503, "an event loop of the node has not answered for 10 s");
    else
        cut_off(c, "it has been silent for too long");
}

static void tick(struct loop *l)
{
    struct http *d = http_of(l);

    atomic_store(&d->ticked_ms, node_now().ms);
    for (unsigned state = 0; state < GONE; state++)
        for_each(d, (enum state)state, end_if_late, NULL);
}

/* ---- the door ---- */

static void *make(struct loop *l)
{
    struct http *d = xcalloc(1, sizeof *d);

    d->l = l;
    TAILQ_INIT(&d->visitors);
    return d;
}

static bool start_listening(struct loop *l, char *error)
{
    const struct node *n = l->node;
    struct http *d = http_of(l);
    struct listener_options o = {
        .address = n->o.http_listen,
        .conns_max = n->files.http,
        .share = LISTENER_ALONE,
        .tls = certificates_accepting(l, TLS_PORT_HTTP),
        .refusal = slice_str("HTTP/1.1 503 Service Unavailable\r\n"
                             "Connection: close\r\nContent-Length: 21\r\n\r\n"
                             "too many connections\n"),
    };

    atomic_store(&d->ticked_ms, node_now().ms);
    if (l->index || !n->o.http_listen.host[0])
        return true; /* no HTTP door is wanted */
    process_init(&d->process,
                 (node_wall_ms() - (node_now().ms - n->started_ms)) * 1000);
    d->listener = listener_new(l->uv, &o, on_accept, d, error);
    return d->listener != NULL;
}

static void files_changed(struct loop *l)
{
    if (http_of(l)->listener)
        listener_limit(http_of(l)->listener, l->node->files.http);
}

static void look(const struct loop *l, struct door_look *sum)
{
    const struct http *d = http_of(l);

    if (d->listener)
        sum->turned_away += d->displaced + listener_refused(d->listener);
}

static void stop(struct loop *l)
{
    listener_free(http_of(l)->listener);
    http_of(l)->listener = NULL;
}

static bool owes(const struct loop *l)
{
    return http_of(l)->counts[WAITING] || http_of(l)->counts[GATHERING];
}

const struct door http_door = {
    .name = "http",
    .look = look,
    .make = make,
    .listen = start_listening,
    .files_changed = files_changed,
    .turn = turn,
    .wants_turn = wants_turn,
    .tick = tick,
    .stop = stop,
    .owes = owes,
};
