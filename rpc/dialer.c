/* dialer.c - see dialer.h. */
#include "rpc/dialer.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/rng.h"
#include "rpc/net/lookup.h"
#include "rpc/net/pipe.h"
#include "rpc/net/tcp.h"

enum { DETAIL_SIZE = 400, LOOKUP_GRACE_MS = 50 };

struct dialer {
    struct conn_set *set;
    uv_loop_t *loop;
    struct dialer_options options;
    const struct dialer_events *events;
    void *user;
    enum dialer_state state;
    struct rng rng;
    duration pause; /* the next one; its jitter is still to be taken */
    duration pause_before; /* ... as it was when the last frame came */
    uv_timer_t timer;
    struct dial_ticket ticket; /* of options.line; placed for one try */

    /* It may outlast RESOLVING: what it finds is used as soon as it is there.
     */
    struct lookup *lookup;
    struct lookup_found known; /* the name's last addresses */
    duration lookup_time;      /* of the latest try */
    struct lookup_found found; /* CONNECTING; from `next` on still to try */
    union lookup_address tried; /* last, without its port */
    unsigned address_count;
    unsigned next;
    instant begun;         /* of the latest try */
    instant give_up_at;    /* CONNECTING: the time for all of them is over */
    struct stream *stream; /* CONNECTING */
    bool plainly;          /* ... to one that has said that it speaks no TLS */
    bool denied;           /* ... one of them was there, and TLS failed */
    /* UP, or one that was and whose on_close is still to come: no new try is
     * begun before that, so downs and ups are told in their order. */
    struct conn *conn;
};

/* ---- states ---- */

static const bool legal[5][5] = {
    [DIALER_STOPPED] = {[DIALER_WAITING] = true},
    [DIALER_WAITING] = {[DIALER_RESOLVING] = true, [DIALER_STOPPED] = true},
    [DIALER_RESOLVING] = {[DIALER_CONNECTING] = true,
                          [DIALER_WAITING] = true,
                          [DIALER_STOPPED] = true},
    [DIALER_CONNECTING] =
        {[DIALER_UP] = true, [DIALER_WAITING] = true, [DIALER_STOPPED] = true},
    [DIALER_UP] = {[DIALER_WAITING] = true, [DIALER_STOPPED] = true},
};

static void move(struct dialer *d, enum dialer_state to)
{
    assert(legal[d->state][to]);
    d->state = to;
}

static void on_timer(uv_timer_t *timer);
static void try_next(struct dialer *d, const char *why);

static void wait_for(struct dialer *d, duration time)
{
    move(d, DIALER_WAITING);
    uv_timer_start(&d->timer, on_timer, time.ms, 0);
}

/* The next pause with its jitter; the one after is longer. */
static duration take_pause(struct dialer *d)
{
    uint64_t half = d->pause.ms / 2;
    uint64_t ms = d->pause.ms - half + rng_below(&d->rng, half + 1);

    d->pause.ms = MIN_OF(d->pause.ms * 2, d->options.backoff_max.ms);
    return MS(ms);
}

static void forget_found(struct dialer *d)
{
    d->found.n = d->next = 0;
    d->plainly = d->denied = false;
}

/* Its place goes to the next, who begins from the loop. */
static void leave_line(struct dialer *d)
{
    struct dial_queue *line = d->options.line;
    struct dial_ticket *t;

    if (!line)
        return;
    dial_queue_leave(line, &d->ticket);
    while ((t = dial_queue_next(line))) {
        struct dialer *next = CONTAINER_OF(t, struct dialer, ticket);
        assert(next->state == DIALER_WAITING);
        uv_timer_start(&next->timer, on_timer, 0, 0);
    }
}

/* This try came to nothing. */
static void fail(struct dialer *d, const char *why)
{
    char detail[DETAIL_SIZE];
    char text[ADDRESS_MAX + 1];
    enum status status = d->denied ? STATUS_DENIED : STATUS_CONNECTION;

    if (d->state == DIALER_RESOLVING && d->lookup)
        status = STATUS_TIMEOUT;
    address_format(&d->options.address, text);
    snprintf(detail, sizeof detail, "cannot connect to %s: %s", text, why);
    forget_found(d);
    if (d->options.line)
        dial_queue_failed(d->options.line);
    leave_line(d);
    wait_for(d, take_pause(d));
    if (d->events->on_failed)
        d->events->on_failed(d, status, detail);
}

/* ---- up and down ---- */

static void on_frame(struct conn *c, const struct frame_header *header,
                     struct slice payload)
{
    struct dialer *d = conn_user(c);

    d->pause_before = d->pause;
    d->pause = d->options.backoff_min; /* somebody answers who speaks with us */
    d->events->on_frame(d, header, payload);
}

void dialer_refused(struct dialer *d)
{
    d->pause = d->pause_before;
}

static void on_drain(struct conn *c)
{
    struct dialer *d = conn_user(c);

    if (d->events->on_drain)
        d->events->on_drain(d);
}

static void on_no_memory(struct conn *c, const struct frame_header *header)
{
    struct dialer *d = conn_user(c);

    if (d->events->on_no_memory)
        d->events->on_no_memory(d, header);
}

static void on_close(struct conn *c, enum status why, const char *detail)
{
    struct dialer *d = conn_user(c);

    if (!d) /* dialer_free */
        return;
    assert(d->conn == c);
    d->conn = NULL;
    if (d->state == DIALER_UP)
        wait_for(d, take_pause(d));
    else if (d->state == DIALER_WAITING) /* held back by this one */
        uv_timer_start(&d->timer, on_timer, 0, 0);
    d->events->on_down(d, why, detail);
}

static const struct conn_events dialer_conn_events = {
    .on_frame = on_frame,
    .on_drain = on_drain,
    .on_no_memory = on_no_memory,
    .on_close = on_close,
    .dialled = true,
};

/* The try at one address is over. Gives its stream. */
static struct stream *end_try(struct dialer *d)
{
    struct stream *s = d->stream;

    d->stream = NULL;
    d->plainly = false;
    uv_timer_stop(&d->timer);
    return s;
}

static void come_up(struct dialer *d)
{
    struct stream *s = end_try(d);
    duration limit = d->options.connect_timeout;
    duration left = instant_since(d->give_up_at, (instant){uv_now(d->loop)});

    if (d->options.line)
        dial_queue_succeeded(d->options.line, MS(limit.ms - left.ms), limit);
    leave_line(d);
    forget_found(d);
    move(d, DIALER_UP);
    d->conn = conn_new(d->set, s, &dialer_conn_events, d);
    d->events->on_up(d, d->conn);
}

static void on_shaken(struct stream *s, enum tls_result result, const char *why)
{
    struct dialer *d = s->user;

    assert(d->stream == s);
    if (result == TLS_DONE) {
        come_up(d);
        return;
    }
    s->ops->close(end_try(d));
    if (result == TLS_PLAIN && d->options.tls.plain_too) {
        d->plainly = true;
        d->next--; /* the same address again */
    } else if (result != TLS_BROKEN) {
        d->denied = true;
    }
    try_next(d, why);
}

static void on_connect(struct stream *s, enum status result, const char *detail)
{
    struct dialer *d = s->user;

    assert(d->stream == s);
    if (result != STATUS_OK) {
        s->ops->close(end_try(d));
        try_next(d, detail);
    } else if (d->options.tls.hub && !d->plainly) {
        d->stream =
            tls_dial(&d->options.tls, d->options.address.host, s, on_shaken);
        d->stream->user = d;
    } else {
        come_up(d);
    }
}

/* ---- trying ---- */

/* An equal share of the time that is left for this address and those behind it:
 * one that says nothing must not use up the time of a good one. */
static duration take_share(const struct dialer *d)
{
    uint64_t left =
        instant_since(d->give_up_at, (instant){uv_now(d->loop)}).ms;

    return MS(MAX_OF(left / (d->found.n - d->next + 1), 1));
}

/* Gives NULL, or why it cannot be tried. */
static const char *try_at(struct dialer *d, const struct sockaddr *at)
{
    const char *why = NULL;

    d->stream = tcp_connect(d->loop, at, on_connect, &why);
    if (!d->stream) {
        d->plainly = false;
        return why;
    }
    d->stream->user = d;
    uv_timer_start(&d->timer, on_timer, take_share(d).ms, 0);
    return NULL;
}

/* The next of a name's addresses; `why` is what was wrong with the last. */
static void try_next(struct dialer *d, const char *why)
{
    while (d->next < d->found.n) {
        union lookup_address *at =
            &d->found.at[(d->next++ + d->options.rotate) % d->found.n];
        d->tried = *at;
        lookup_set_port(&d->tried, 0);
        lookup_set_port(at, d->options.address.port);
        why = try_at(d, &at->any);
        if (!why)
            return;
    }
    fail(d, why);
}

static int compare_addresses(const void *a, const void *b)
{
    const union lookup_address *x = a;

    return memcmp(a, b, x->any.sa_family == AF_INET ? sizeof x->v4
                                                    : sizeof x->v6);
}

static void begin_connecting(struct dialer *d)
{
    d->address_count = d->found.n;
    if (d->options.rotate) /* name servers shuffle their answers */
        qsort(d->found.at, d->found.n, sizeof *d->found.at, compare_addresses);
    if (d->state != DIALER_CONNECTING)
        move(d, DIALER_CONNECTING);
    d->lookup_time = dialer_try_age(d);
    d->give_up_at = instant_add((instant){uv_now(d->loop)},
                                d->options.connect_timeout);
    d->next = 0;
    try_next(d, "the name has no address");
}

/* Stop waiting for the name. `why` is the failure if no address is known. */
static void use_known(struct dialer *d, const char *why)
{
    uv_timer_stop(&d->timer);
    d->found = d->known;
    if (d->found.n)
        begin_connecting(d);
    else
        fail(d, why);
}

static bool has_address(const struct lookup_found *found,
                        const union lookup_address *at)
{
    for (unsigned i = 0; i < found->n; i++)
        if (!compare_addresses(at, &found->at[i]))
            return true;
    return false;
}

static bool has_new_address(const struct lookup_found *found,
                            const struct lookup_found *known)
{
    for (unsigned i = 0; i < found->n; i++)
        if (!has_address(known, &found->at[i]))
            return true;
    return false;
}

static void on_found(const struct lookup_found *found, void *user)
{
    struct dialer *d = user;
    bool moved = has_new_address(found, &d->known);
    bool stale = found->n && !has_address(found, &d->tried);

    d->lookup = NULL;
    if (found->n || lookup_is_denial(found))
        d->known = *found;
    if (d->state == DIALER_RESOLVING) {
        use_known(d, found->why);
    } else if (d->state == DIALER_UP && stale) {
        /* Another host may have that address now. The next try needs no lookup,
         * so a name whose answers keep changing causes no loop. */
        d->found = *found;
        conn_close(d->conn, STATUS_CONNECTION, "its name has a new address");
    } else if (d->state == DIALER_CONNECTING && (moved || stale)) {
        struct stream *outdated = end_try(d);
        outdated->ops->close(outdated);
        forget_found(d);
        use_known(d, found->why);
    } else if (d->state == DIALER_WAITING && moved) {
        /* It took longer than a try; the next one need not wait. */
        d->found = *found;
        uv_timer_start(&d->timer, on_timer, 0, 0);
    }
}

static void look_up(struct dialer *d)
{
    const struct dialer_options *o = &d->options;
    uint64_t ms = MAX_OF(o->connect_timeout.ms, o->lookup_timeout.ms);
    const char *why = NULL;

    if (lookup_recent(o->address.host, &d->known) || d->known.n)
        ms = d->lookup ? 0 : LOOKUP_GRACE_MS;
    if (!d->lookup)
        d->lookup = lookup_new(d->loop, o->address.host, on_found, d, &why);
    if (d->lookup)
        uv_timer_start(&d->timer, on_timer, ms, 0);
    else
        use_known(d, why);
}

/* A socket in the file system is there at once, or not at all. */
static void try_path(struct dialer *d)
{
    const struct dialer_options *o = &d->options;
    const char *why = "refused";
    struct stream *s = o->open ? o->open(o->open_user)
                               : pipe_connect(d->loop, o->address.host, &why);

    if (!s) {
        fail(d, why);
        return;
    }
    leave_line(d);
    move(d, DIALER_CONNECTING);
    if (o->open && o->tls.hub) {
        assert(!o->tls.plain_too);
        d->stream = s;
        s->user = d;
        uv_timer_start(&d->timer, on_timer, o->connect_timeout.ms, 0);
        on_connect(s, STATUS_OK, "");
        return;
    }
    move(d, DIALER_UP);
    d->conn = conn_new(d->set, s, &dialer_conn_events, d);
    d->events->on_up(d, d->conn);
}

static void begin_try(struct dialer *d)
{
    const struct address *a = &d->options.address;
    union lookup_address at;

    if (d->options.line && !dial_queue_enter(d->options.line, &d->ticket))
        return;
    move(d, DIALER_RESOLVING);
    d->begun = (instant){uv_now(d->loop)};
    if (d->options.open || address_is_path(a)) {
        try_path(d);
        return;
    }
    if (!uv_ip4_addr(a->host, a->port, &at.v4) ||
        !uv_ip6_addr(a->host, a->port, &at.v6)) {
        d->found.at[0] = at;
        d->found.n = 1;
    }
    if (d->found.n)
        begin_connecting(d);
    else
        look_up(d);
}

static void on_timer(uv_timer_t *timer)
{
    struct dialer *d = timer->data;
    struct stream *late = d->stream;

    if (d->state == DIALER_WAITING && !d->conn) {
        begin_try(d);
    } else if (d->state == DIALER_RESOLVING) {
        use_known(d, "its name is still being looked up");
    } else if (d->state == DIALER_CONNECTING) {
        late->ops->close(end_try(d));
        try_next(d, "no answer in time");
    }
}

/* Whatever is under way ends; `d->conn` stays until its on_close. */
static void drop(struct dialer *d, const char *why)
{
    uv_timer_stop(&d->timer);
    lookup_free(d->lookup);
    d->lookup = NULL;
    leave_line(d);
    forget_found(d);
    if (d->stream)
        d->stream->ops->close(d->stream);
    d->stream = NULL;
    if (d->conn)
        conn_close(d->conn, STATUS_CANCELLED, why);
}

/* ---- what the owner calls ---- */

struct dialer_options dialer_options_default(const struct address *address,
                                             uint64_t seed)
{
    return (struct dialer_options){.address = *address,
                                   .connect_timeout = MS(2000),
                                   .backoff_min = MS(50),
                                   .backoff_max = MS(2000),
                                   .seed = seed};
}

struct dialer *dialer_new(struct conn_set *set,
                          const struct dialer_options *options,
                          const struct dialer_events *events, void *user)
{
    struct dialer *d = xcalloc(1, sizeof *d);

    assert(options->backoff_min.ms > 0);
    assert(options->backoff_min.ms <= options->backoff_max.ms);
    assert(events->on_up && events->on_frame && events->on_down);
    d->set = set;
    d->loop = conn_set_loop(set);
    d->options = *options;
    d->events = events;
    d->user = user;
    d->pause = options->backoff_min;
    rng_init(&d->rng, options->seed);
    uv_timer_init(d->loop, &d->timer);
    d->timer.data = d;
    return d;
}

void dialer_start(struct dialer *d)
{
    /* By way of the timer: a failure that is known at once must not be told
     * from inside this call. */
    if (d->state == DIALER_STOPPED)
        wait_for(d, MS(0));
    else if (d->state == DIALER_WAITING)
        uv_timer_start(&d->timer, on_timer, 0, 0);
}

void dialer_stop(struct dialer *d)
{
    if (d->state == DIALER_STOPPED)
        return;
    drop(d, "stopped by this side");
    move(d, DIALER_STOPPED);
}

static void set_address(struct dialer *d, const struct address *address)
{
    if (strcmp(d->options.address.host, address->host) != 0)
        d->known.n = 0;
    d->options.address = *address;
}

void dialer_move(struct dialer *d, const struct address *address)
{
    set_address(d, address);
    if (d->state == DIALER_STOPPED)
        return;
    drop(d, "the address has changed");
    move(d, DIALER_STOPPED);
    d->pause = d->options.backoff_min;
    dialer_start(d);
}

void dialer_retarget(struct dialer *d, const struct address *address)
{
    if (address_equal(&d->options.address, address))
        return;
    set_address(d, address);
    lookup_free(d->lookup);
    d->lookup = NULL;
    forget_found(d);
}

static void on_timer_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void dialer_free(struct dialer *d)
{
    if (!d)
        return;
    if (d->conn)
        conn_set_user(d->conn, NULL);
    drop(d, "stopped by this side");
    uv_close((uv_handle_t *)&d->timer, on_timer_closed);
}

enum dialer_state dialer_state(const struct dialer *d)
{
    return d->state;
}

duration dialer_pause(const struct dialer *d)
{
    return d->pause;
}

struct conn *dialer_conn(const struct dialer *d)
{
    return d->state == DIALER_UP && !conn_closing(d->conn) ? d->conn : NULL;
}

void *dialer_user(const struct dialer *d)
{
    return d->user;
}

const struct address *dialer_address(const struct dialer *d)
{
    return &d->options.address;
}

unsigned dialer_address_count(const struct dialer *d)
{
    return d->address_count;
}

duration dialer_lookup_time(const struct dialer *d)
{
    return d->state == DIALER_RESOLVING ? dialer_try_age(d) : d->lookup_time;
}

duration dialer_try_age(const struct dialer *d)
{
    return instant_since((instant){uv_now(d->loop)}, d->begun);
}
