/* server.h - the state of the HTTP server and the phases of its connections.
 * This is the server's lowest layer. Handlers use exchange.h instead. */
#ifndef NODE_FRONT_HTTP_SERVER_H
#define NODE_FRONT_HTTP_SERVER_H

#include <stdatomic.h>

#include "node/front/authorize.h"
#include "node/front/doors.h"
#include "node/front/http/access.h"
#include "node/front/http/process.h"
#include "node/front/http/routes.h"
#include "node/front/http/sessions.h"
#include "node/front/http/submission.h"
#include "rpc/conn.h"
#include "rpc/text/event_source.h"
#include "rpc/text/http_body.h"

enum {
    SERVER_PENDING_MAX = 64 << 10, /* unsent bytes that stall a connection */
    SERVER_MODULES_MAX = 8,
};

enum phase {
    /* A connection in a phase up to PHASE_ENDING may be evicted for a new
     * one. */
    PHASE_IDLE,       /* between requests */
    PHASE_HEAD,       /* newly connected, or reading a request head */
    PHASE_LOGIN,      /* waiting for a password check */
    PHASE_QUEUED,     /* waiting for memory for its body */
    PHASE_BODY,       /* reading the body */
    PHASE_DISCARDING, /* skipping the body of an answered request */
    PHASE_SENDING,    /* waiting for a complete response to drain */
    PHASE_ENDING,     /* flushing the last response before closing */

    PHASE_WAITING,    /* a probe waits for statistics collection to begin */
    PHASE_GATHERING,  /* a probe waits for statistics collection to end */
    PHASE_HANDLING,   /* a handler has the request */
    PHASE_STREAMING,
    PHASE_STALLED,    /* streaming, but the output buffer is full */
    PHASE_CLOSED,
    PHASES
};

/* A connection, with its current request. */
struct exchange {
    TAILQ_ENTRY(exchange) next;
    struct http_server *server;
    struct conn *conn;
    char peer[ADDRESS_MAX + 1];
    enum phase phase;
    unsigned since;    /* tick of the last phase change or progress */
    /* Orders connections by last activity; the lowest is evicted first. */
    uint64_t order;
    uint64_t progress; /* bytes sent as of the last progress check */
    bool paused;
    bool half_closed;  /* the client has stopped sending */

    /* The request. */
    const struct route *route; /* NULL: a probe, or an unknown path */
    enum page page;
    enum http_method method;
    bool old, last, expects, from_browser;
    bool from_primary; /* the cluster was the primary at its last response */
    struct event_source source; /* released when the response begins */
    bool event_stream; /* the client asked for events, and is getting them */
    bool timed;      /* it is yet to be counted: outcomes.c */
    uint32_t began_us;
    size_t scanned;  /* bytes of an incomplete head already examined */
    bool large_head; /* counted in large_heads */
    bool charge_chunks; /* the user's limits admitted a body of unknown size */
    size_t reserved; /* bytes counted in server->body_bytes */
    struct http_body reader;
    struct buf head, body; /* used only if the body arrives after the head */
    const struct exchange_events *events;
    void *user;

    /* The login. */
    /* Initialized on first use by exchange_login(). */
    struct login_context pass;
    bool login_cached;
    uint8_t login[ACCESS_DIGEST_BYTES]; /* digest of the credentials */
    const struct console_session *session;
    enum status login_error; /* result of an asynchronous password check */
    const char *login_why;
    /* If set, receives the result of the password check instead of
     * login_error. */
    void (*on_login)(struct exchange *x, enum status st, const char *why);
    char cookie_name[32];
    char cookie_path[PATH_PREFIX_MAX + 2];
    bool cookie_secure;
};

struct http_server {
    struct loop *l;
    /* Time of this loop's last tick; loop 0 reads it for /livez. */
    atomic_uint_fast64_t ticked_ms;
    struct listener *listener;
    TAILQ_HEAD(, exchange) in[PHASES]; /* connections by phase, oldest first */
    unsigned counts[PHASES];
    uint64_t moves, displaced;
    unsigned large_heads;
    size_t body_bytes;
    struct exchange *overdrawn; /* its body may exceed the budget */
    unsigned bodies_moved;      /* tick when a large body last made progress */
    bool gathering, stopping;
    struct process process;
    struct collector *collector; /* NULL without http-api */
    struct console_sessions sessions;
    struct submissions submissions;
    struct {
        const struct exchange_module *module;
        void *state;
    } modules[SERVER_MODULES_MAX];
    unsigned n_modules;
    char date[40]; /* the Date header, cached for one tick, or "" */
};

static inline struct http_server *server_of(const struct loop *l)
{
    return l->frontends[FRONTEND_HTTP];
}

static inline unsigned server_streams(const struct http_server *s)
{
    return s->counts[PHASE_STREAMING] + s->counts[PHASE_STALLED];
}

static inline bool server_takes_lock(const struct exchange *x)
{
    return x->route->takes && x->method == HTTP_POST;
}

/* ---- phases ---- */

/* Adds a new connection to the list of its first phase. */
void server_link(struct exchange *x, enum phase phase);
void server_unlink(struct exchange *x);
/* Moves `x` to a phase and restarts its timeout, unless `x` is closed. */
void server_move(struct exchange *x, enum phase to);
/* Like server_move(), but these also pause or resume reading. */
void server_pause(struct exchange *x, enum phase to);
void server_resume(struct exchange *x, enum phase to);
/* Calls `f` for each connection in `phase`. `f` may change the phase of any
 * connection. */
void server_each(struct http_server *s, enum phase phase,
                 void (*f)(struct exchange *x, void *arg), void *arg);

/* ---- outcomes.c ---- */

/* Starts timing a request whose route is known. */
void http_outcome_begin(struct exchange *x);
/* Counts the request, unless that has been done. `error` is a status name, or
 * NULL for a response that the handler has made. */
void http_outcome_end(struct exchange *x, unsigned code, const char *error);
/* Counts a request that will get no response. */
void http_outcome_abandoned(struct exchange *x);

/* ---- request memory ---- */

/* Stops counting the request toward the limit on buffered large headers. */
void server_release_head(struct exchange *x);
/* Frees the request's buffers and returns its reservations to the server. */
void server_release_request(struct exchange *x);

#endif
