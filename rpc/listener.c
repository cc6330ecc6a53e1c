/* listener.c - see listener.h.
 *
 * A connection too many is told so and then read, and forgotten, until the peer
 * hangs up: closing a socket with unread bytes would reset it, and the peer
 * would lose what it was told. A bounded number is kept so; the oldest makes
 * room. */
#include "rpc/listener.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/net/lookup.h"
#include "rpc/net/tcp.h"
#include "rpc/tls/accept_queue.h"

enum { BACKLOG = 1024, REFUSED_MAX = 32, SINK_SIZE = 1024 };
enum { ACCEPTS_MAX = 256 }; /* in one callback of libuv */

struct refused {
    TAILQ_ENTRY(refused) link;
    struct listener *listener;
    struct stream *stream;
};

struct listener {
    uv_tcp_t handles[LOOKUP_FOUND_MAX]; /* one for each address of the host */
    unsigned n_handles;
    struct address address;
    unsigned conns_max;
    bool always_reads;
    unsigned count;
    struct listener *partner; /* next in the ring that shares the limit */
    struct slice refusal;
    listener_on_accept *on_accept;
    void *user;
    uint64_t refused_total;
    TAILQ_HEAD(, refused) refused; /* oldest first; not those being closed */
    unsigned refused_count;
    unsigned parts; /* the owner, and handles and refused that are open */
    struct accept_queue *handshakes; /* NULL: plain */
    unsigned extras;               /* of them, only to be refused */
    bool freeing;
    uint8_t sink[SINK_SIZE];
};

static void part_gone(struct listener *l)
{
    if (--l->parts == 0)
        free(l);
}

/* ---- those who are refused ---- */

static void dismiss(struct refused *r)
{
    struct listener *l = r->listener;

    TAILQ_REMOVE(&l->refused, r, link);
    l->refused_count--;
    r->stream->ops->close(r->stream);
}

static uint8_t *refused_on_space(struct stream *s, size_t *size)
{
    struct refused *r = s->user;

    *size = sizeof r->listener->sink;
    return r->listener->sink;
}

static void refused_on_bytes(struct stream *s, uint8_t *data, size_t size)
{
    (void)s;
    (void)data;
    (void)size;
}

static void refused_on_end(struct stream *s, enum status why,
                           const char *detail)
{
    (void)why;
    (void)detail;
    dismiss(s->user);
}

static void refused_on_wrote(struct stream *s, enum status result)
{
    (void)s;
    (void)result;
}

static void refused_on_shut(struct stream *s)
{
    (void)s;
}

static void refused_on_closed(struct stream *s)
{
    struct refused *r = s->user;
    struct listener *l = r->listener;

    free(r);
    part_gone(l);
}

static const struct stream_events refused_events = {
    .on_space = refused_on_space,
    .on_bytes = refused_on_bytes,
    .on_end = refused_on_end,
    .on_wrote = refused_on_wrote,
    .on_shut = refused_on_shut,
    .on_closed = refused_on_closed,
};

static void see_off(struct listener *l, struct stream *s, struct slice word)
{
    struct refused *r = xcalloc(1, sizeof *r);
    size_t taken;

    if (l->refused_count == REFUSED_MAX)
        dismiss(TAILQ_FIRST(&l->refused));
    r->listener = l;
    r->stream = s;
    s->events = &refused_events;
    s->user = r;
    TAILQ_INSERT_TAIL(&l->refused, r, link);
    l->refused_count++;
    l->parts++;
    /* A line or a frame fits into the buffer of a fresh socket. */
    if (word.size && s->ops->try_write(s, word, &taken) != STATUS_OK) {
        dismiss(r);
        return;
    }
    if (s->ops->shutdown(s) != STATUS_OK || s->ops->read_start(s) != STATUS_OK)
        dismiss(r);
}

/* ---- accepting ---- */

static void on_handshake(void *user, const struct handshake_end *end)
{
    struct listener *l = user;

    l->extras -= end->extra;
    if (end->good && !end->extra) {
        l->on_accept(l, end->stream, l->user);
        return;
    }
    l->count -= !end->extra;
    if (end->stream)
        see_off(l, end->stream, end->good ? l->refusal : end->word);
}

static void refuse(struct listener *l, struct stream *s)
{
    l->refused_total++;
    if (!l->handshakes) {
        see_off(l, s, l->refusal);
    } else if (l->refusal.size && l->extras < REFUSED_MAX) {
        l->extras++;
        accept_queue_add(l->handshakes, s, true);
    } else {
        s->ops->close(s);
    }
}

static void take(struct listener *l, struct stream *s)
{
    unsigned count = l->count;

    for (const struct listener *p = l->partner; p && p != l; p = p->partner)
        count += p->count;
    if (count >= l->conns_max) {
        refuse(l, s);
        return;
    }
    l->count++;
    if (l->handshakes)
        accept_queue_add(l->handshakes, s, false);
    else
        l->on_accept(l, s, l->user);
}

/* Newer versions of libuv, as Debian 13's, accept one for each poll: a busy
 * loop would let some dozens in a second. */
static void on_connection(uv_stream_t *server, int result)
{
    struct listener *l = server->data;
    uint64_t refused = l->refused_total;
    struct stream *s;

    if (result < 0) {
        /* No descriptors left: libuv has accepted and closed it. */
        l->refused_total++;
        return;
    }
    s = tcp_accept(server, l->always_reads);
    for (unsigned n = 1; s; n++) {
        take(l, s);
        /* More refused ones would push out those who were not read yet. */
        s = n < ACCEPTS_MAX && !l->freeing &&
                    l->refused_total - refused < REFUSED_MAX
                ? tcp_accept_more(server, l->always_reads)
                : NULL;
    }
}

/* ---- binding ---- */

static const char *reason(int error)
{
    switch (error) {
    case UV_EADDRINUSE:
        return "port in use";
    case UV_EADDRNOTAVAIL:
        return "not an address of this machine";
    case UV_EACCES:
        return "no permission for this port";
    }
    return uv_strerror(error);
}

/* Sharing a port must not hide that another process has it: without
 * SO_REUSEPORT, binding tells. Gives 0 or an error of libuv. */
static int probe(const union lookup_address *at)
{
    int fd = socket(at->any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int on = 1;
    int rv = 0;

    if (fd < 0)
        return uv_translate_sys_error(errno);
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(fd, &at->any, sizeof *at))
        rv = uv_translate_sys_error(errno);
    close(fd);
    return rv;
}

/* Gives 0 or an error of libuv. */
static int bind_and_listen(struct listener *l, uv_tcp_t *handle,
                           enum listener_share share,
                           const union lookup_address *at)
{
    uv_os_fd_t fd;
    int on = 1;
    int rv = 0;

    if (share == LISTENER_FIRST && l->address.port)
        rv = probe(at);
    if (!rv && share != LISTENER_ALONE) {
        rv = uv_fileno((uv_handle_t *)handle, &fd);
        if (!rv && setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on))
            rv = uv_translate_sys_error(errno);
    }
    if (!rv)
        rv = uv_tcp_bind(handle, &at->any, 0);
    if (!rv) /* an address in use is reported here, not by uv_tcp_bind */
        rv = uv_listen((uv_stream_t *)handle, BACKLOG, on_connection);
    return rv;
}

/* With port 0 the system has chosen one. */
static int learn_port(struct listener *l, const uv_tcp_t *handle)
{
    struct sockaddr_storage at;
    int size = sizeof at;
    int rv = uv_tcp_getsockname(handle, (struct sockaddr *)&at, &size);

    if (rv)
        return rv;
    l->address.port =
        ntohs(at.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)&at)->sin6_port
                                       : ((struct sockaddr_in *)&at)->sin_port);
    return 0;
}

static void on_handle_closed(uv_handle_t *handle)
{
    part_gone(handle->data);
}

static void close_handle(uv_tcp_t *handle)
{
    if (!uv_is_closing((uv_handle_t *)handle))
        uv_close((uv_handle_t *)handle, on_handle_closed);
}

/* Gives 0 or an error of libuv. */
static int open_at(struct listener *l, uv_loop_t *loop,
                   enum listener_share share, union lookup_address at)
{
    uv_tcp_t *handle = &l->handles[l->n_handles];
    int rv = uv_tcp_init_ex(loop, handle, (unsigned)at.any.sa_family);

    if (rv)
        return rv;
    handle->data = l;
    l->n_handles++;
    l->parts++;
    lookup_set_port(&at, l->address.port);
    rv = bind_and_listen(l, handle, share, &at);
    if (!rv)
        rv = learn_port(l, handle);
    if (rv)
        close_handle(handle);
    return rv;
}

/* A hosts file may list an address several times. */
static bool is_repeated(const struct lookup_found *found, unsigned i)
{
    for (unsigned k = 0; k < i; k++)
        if (!memcmp(&found->at[k].v6, &found->at[i].v6, sizeof found->at[i].v6))
            return true;
    return false;
}

/* Skips the addresses that this machine cannot have, unless that leaves none.
 * A port in use is always an error, because some clients would reach the other
 * process. Gives 0 or an error of libuv. */
static int open_all(struct listener *l, uv_loop_t *loop,
                    enum listener_share share, const struct lookup_found *found)
{
    bool any = false;
    int rv = 0;

    for (unsigned i = 0; i < found->n; i++) {
        if (is_repeated(found, i))
            continue;
        rv = open_at(l, loop, share, found->at[i]);
        /* libuv makes :: cover IPv4 too, which a kernel without IPv6 keeps. */
        if (rv == UV_EAFNOSUPPORT && !strcmp(l->address.host, "::"))
            rv = open_at(l, loop, share,
                         (union lookup_address){.v4.sin_family = AF_INET});
        /* EINVAL: a link-local address without its interface. */
        if (rv && rv != UV_EADDRNOTAVAIL && rv != UV_EAFNOSUPPORT &&
            rv != UV_EINVAL)
            return rv;
        any |= !rv;
    }
    return any ? 0 : rv;
}

struct listener *listener_new(uv_loop_t *loop,
                              const struct listener_options *options,
                              listener_on_accept *on_accept, void *user,
                              char *error)
{
    struct listener *l;
    struct lookup_found found;
    char text[ADDRESS_MAX + 1];
    int rv;

    assert(on_accept);
    address_format(&options->address, text);
    lookup_wait(options->address.host, &found);
    if (found.why) {
        snprintf(error, LISTENER_ERROR_SIZE, "%s: %s", found.why, text);
        return NULL;
    }
    l = xcalloc(1, sizeof *l);
    l->parts = 1;
    l->address = options->address;
    l->conns_max = options->conns_max;
    l->always_reads = options->always_reads;
    l->refusal = options->refusal;
    TAILQ_INIT(&l->refused);
    rv = open_all(l, loop, options->share, &found);
    if (rv) {
        snprintf(error, LISTENER_ERROR_SIZE, "%s: %s", reason(rv), text);
        listener_free(l);
        return NULL;
    }
    l->on_accept = on_accept;
    l->user = user;
    if (options->tls.hub)
        l->handshakes = accept_queue_new(loop, &options->tls, on_handshake, l);
    return l;
}

void listener_free(struct listener *l)
{
    if (!l)
        return;
    assert(!l->freeing);
    l->freeing = true;
    for (struct listener *p = l->partner; p; p = p->partner)
        if (p->partner == l) {
            p->partner = l->partner;
            break;
        }
    accept_queue_free(l->handshakes);
    while (!TAILQ_EMPTY(&l->refused))
        dismiss(TAILQ_FIRST(&l->refused));
    for (unsigned i = 0; i < l->n_handles; i++)
        close_handle(&l->handles[i]);
    part_gone(l);
}

void listener_limit(struct listener *l, unsigned conns_max)
{
    l->conns_max = conns_max;
}

void listener_share_limit(struct listener *a, struct listener *b)
{
    assert(!b->partner);
    b->partner = a->partner ? a->partner : a;
    a->partner = b;
}

void listener_left(struct listener *l)
{
    assert(l->count > 0);
    l->count--;
}

const struct address *listener_address(const struct listener *l)
{
    return &l->address;
}

unsigned listener_count(const struct listener *l)
{
    return l->count;
}

uint64_t listener_refused(const struct listener *l)
{
    return l->refused_total;
}
