/* tcp.c - see tcp.h and stream.h. */
#include "rpc/net/tcp.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/net/descriptors.h"
#include "rpc/net/nosigpipe.h"

enum {
    KEEPALIVE_SECONDS = 30, /* of silence before the first probe */
    PROBE_SECONDS = 5,      /* between probes */
    KEEPALIVE_PROBES = 4,   /* without an answer */
    UNACKED_MS_MAX = 20000, /* data not acknowledged: the peer is gone */
    PROBES_MAX = 2,         /* of a closed window, in vain */
};

struct tcp {
    struct stream stream;
    uv_tcp_t handle;
    uv_write_t write;
    uv_shutdown_t shutdown;
    uv_connect_t connect;
    tcp_on_connect *on_connect;
    bool reading;
    bool asking; /* inside on_space, where libuv must not be stopped */
    bool closing;
    struct nosigpipe quiet; /* writes of a dialled one */
    bool cut;           /* ... closing ended one of these, */
    bool shut_behind;   /* ... and shutdown waits for it */
};

static struct tcp *tcp_of(struct stream *s)
{
    return CONTAINER_OF(s, struct tcp, stream);
}

/* ---- reading ---- */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct tcp *t = handle->data;
    size_t size = 0;
    uint8_t *at;

    (void)suggested;
    t->asking = true;
    at = t->stream.events->on_space(&t->stream, &size);
    t->asking = false;
    assert(!at == !size && (t->reading || !at));
    *buf = uv_buf_init((char *)at, (unsigned)size);
}

static void on_read(uv_stream_t *handle, ssize_t n, const uv_buf_t *buf)
{
    struct tcp *t = handle->data;

    if (n > 0) {
        t->stream.events->on_bytes(&t->stream, (uint8_t *)buf->base, (size_t)n);
        return;
    }
    if (n == UV_ENOBUFS && !t->reading)
        uv_read_stop(handle);
    if (n == 0 || n == UV_ENOBUFS) /* nothing there after all; not now */
        return;
    t->reading = false;
    uv_read_stop(handle);
    if (n == UV_EOF)
        t->stream.events->on_end(&t->stream, STATUS_CLOSED,
                                 "the peer closed the connection");
    else
        t->stream.events->on_end(&t->stream, STATUS_CONNECTION,
                                 uv_strerror((int)n));
}

static enum status tcp_read_start(struct stream *s)
{
    struct tcp *t = tcp_of(s);

    assert(!t->closing);
    if (t->reading)
        return STATUS_OK;
    if (uv_read_start((uv_stream_t *)&t->handle, on_alloc, on_read))
        return STATUS_CONNECTION;
    t->reading = true;
    return STATUS_OK;
}

static void tcp_read_stop(struct stream *s)
{
    struct tcp *t = tcp_of(s);

    if (!t->reading)
        return;
    t->reading = false;
    if (!t->asking)
        uv_read_stop((uv_stream_t *)&t->handle);
}

bool tcp_peek(struct stream *s, uint8_t *to, size_t *size)
{
    uv_os_fd_t fd;
    ssize_t n = 0;

    if (!uv_fileno((uv_handle_t *)&tcp_of(s)->handle, &fd))
        n = recv(fd, to, *size, MSG_PEEK | MSG_DONTWAIT);
    *size = n > 0 ? (size_t)n : 0;
    return n >= 0 || (errno != EAGAIN && errno != EINTR);
}

/* ---- writing ---- */

/* libuv has one kind of buffer, and does not write to those it sends. */
static uv_buf_t buf_to_write(struct slice bytes)
{
    const union {
        const uint8_t *ours;
        char *theirs;
    } at = {bytes.data};

    return uv_buf_init(at.theirs, (unsigned)bytes.size);
}

/* send() is also cheaper than libuv's write(): it skips the file layer. */
static enum status tcp_try_write(struct stream *s, struct slice bytes,
                                 size_t *taken)
{
    struct tcp *t = tcp_of(s);

    assert(!t->closing);
    return nosigpipe_try(&t->handle, bytes, taken) ? STATUS_CONNECTION
                                                   : STATUS_OK;
}

static void on_written(uv_write_t *req, int result)
{
    struct tcp *t = CONTAINER_OF(req, struct tcp, write);

    t->stream.events->on_wrote(&t->stream,
                               result ? STATUS_CONNECTION : STATUS_OK);
}

static enum status tcp_write(struct stream *s, struct slice bytes)
{
    struct tcp *t = tcp_of(s);
    uv_buf_t buf = buf_to_write(bytes);
    int rv =
        uv_write(&t->write, (uv_stream_t *)&t->handle, &buf, 1, on_written);

    assert(!t->closing);
    return rv ? STATUS_CONNECTION : STATUS_OK;
}

/* ---- ending ---- */

static void on_shutdown(uv_shutdown_t *req, int result)
{
    struct tcp *t = CONTAINER_OF(req, struct tcp, shutdown);

    (void)result; /* the end was not sent: the peer is gone, which ends too */
    if (!t->closing)
        t->stream.events->on_shut(&t->stream);
}

static enum status tcp_shutdown(struct stream *s)
{
    struct tcp *t = tcp_of(s);

    assert(!t->closing);
    return uv_shutdown(&t->shutdown, (uv_stream_t *)&t->handle, on_shutdown)
               ? STATUS_CONNECTION
               : STATUS_OK;
}

static void on_all_closed(struct nosigpipe *q)
{
    struct tcp *t = CONTAINER_OF(q, struct tcp, quiet);

    if (t->stream.events)
        t->stream.events->on_closed(&t->stream);
    free(t);
}

static void on_closed(uv_handle_t *handle)
{
    struct tcp *t = handle->data;

    if (t->cut && t->stream.events)
        t->stream.events->on_wrote(&t->stream, STATUS_CONNECTION);
    nosigpipe_close(&t->quiet, on_all_closed);
}

static void tcp_close(struct stream *s)
{
    struct tcp *t = tcp_of(s);

    assert(!t->closing);
    t->closing = true;
    t->reading = false;
    t->cut = nosigpipe_stop(&t->quiet);
    uv_close((uv_handle_t *)&t->handle, on_closed);
}

static void name_end(struct stream *s, bool local, char *text, size_t size)
{
    struct tcp *t = tcp_of(s);
    struct sockaddr_storage at;
    int length = sizeof at;
    char host[INET6_ADDRSTRLEN];

    text[0] = 0;
    if (t->closing || (local ? uv_tcp_getsockname : uv_tcp_getpeername)(
                          &t->handle, (struct sockaddr *)&at, &length))
        return;
    if (at.ss_family == AF_INET) {
        const struct sockaddr_in *v4 = (const struct sockaddr_in *)&at;
        uv_ip4_name(v4, host, sizeof host);
        snprintf(text, size, "%s:%u", host, ntohs(v4->sin_port));
    } else if (at.ss_family == AF_INET6) {
        const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)&at;
        if (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr)) { /* IPv4, accepted at :: */
            uv_inet_ntop(AF_INET, &v6->sin6_addr.s6_addr[12], host,
                         sizeof host);
            snprintf(text, size, "%s:%u", host, ntohs(v6->sin6_port));
        } else {
            uv_ip6_name(v6, host, sizeof host);
            snprintf(text, size, "[%s]:%u", host, ntohs(v6->sin6_port));
        }
    }
}

static void tcp_peer(struct stream *s, char *text, size_t size)
{
    name_end(s, false, text, size);
}

static void tcp_local(struct stream *s, char *text, size_t size)
{
    name_end(s, true, text, size);
}

static struct stream_look tcp_look(struct stream *s)
{
    struct tcp *t = tcp_of(s);
    struct stream_look out = {
        .unsent = uv_stream_get_write_queue_size((uv_stream_t *)&t->handle)};
    struct tcp_info info;
    socklen_t size = sizeof info;
    uv_os_fd_t fd;
    int unread = 0;

    if (t->closing || uv_fileno((uv_handle_t *)&t->handle, &fd))
        return out;
    if (!ioctl(fd, FIONREAD, &unread) && unread > 0)
        out.unread = (size_t)unread;
    /* A peer whose window is closed still acknowledges each probe. */
    if (!getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size)) {
        out.lost = info.tcpi_last_ack_recv > UNACKED_MS_MAX &&
                   (info.tcpi_unacked || info.tcpi_probes >= PROBES_MAX);
        out.ended = info.tcpi_state == TCP_CLOSE_WAIT ||
                    info.tcpi_state == TCP_CLOSE;
        out.round_trip_us = info.tcpi_rtt;
    }
    return out;
}

static const struct stream_ops tcp_ops = {
    .read_start = tcp_read_start,
    .read_stop = tcp_read_stop,
    .try_write = tcp_try_write,
    .write = tcp_write,
    .shutdown = tcp_shutdown,
    .close = tcp_close,
    .peer = tcp_peer,
    .local = tcp_local,
    .look = tcp_look,
};

void tcp_reset_on_close(struct stream *s, bool reset)
{
    const struct linger linger = {.l_onoff = reset};
    uv_os_fd_t fd;

    if (s->ops == &tcp_ops &&
        !uv_fileno((uv_handle_t *)&tcp_of(s)->handle, &fd))
        (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof linger);
}

/* ---- dialled: writing without SIGPIPE, as others own the process ---- */

static void on_sent(struct nosigpipe *q, int result)
{
    struct tcp *t = CONTAINER_OF(q, struct tcp, quiet);

    if (t->shut_behind && tcp_shutdown(&t->stream) != STATUS_OK)
        t->stream.events->on_shut(&t->stream);
    t->stream.events->on_wrote(&t->stream,
                               result ? STATUS_CONNECTION : STATUS_OK);
}

static enum status dialled_write(struct stream *s, struct slice bytes)
{
    struct tcp *t = tcp_of(s);

    assert(!t->closing);
    return nosigpipe_send(&t->quiet, &t->handle, bytes, on_sent)
               ? STATUS_CONNECTION
               : STATUS_OK;
}

static enum status dialled_shutdown(struct stream *s)
{
    struct tcp *t = tcp_of(s);

    if (!t->quiet.sending)
        return tcp_shutdown(s);
    t->shut_behind = true;
    return STATUS_OK;
}

static size_t dialled_under_way(struct tcp *t)
{
    uv_os_fd_t fd;
    int held = 0;

    if (t->closing || uv_fileno((uv_handle_t *)&t->handle, &fd) ||
        ioctl(fd, TIOCOUTQ, &held))
        held = 0;
    return (size_t)held + (t->quiet.sending ? t->quiet.left.size : 0);
}

/* The kernel gives up on its peer: nothing else has to be known. */
static struct stream_look dialled_look(struct stream *s)
{
    const struct stream_look look = tcp_look(s);

    return (struct stream_look){.unsent = SIZE_MAX,
                                .unread = look.unread,
                                .under_way = dialled_under_way(tcp_of(s)),
                                .round_trip_us = look.round_trip_us};
}

static const struct stream_ops dialled_ops = {
    .read_start = tcp_read_start,
    .read_stop = tcp_read_stop,
    .try_write = tcp_try_write,
    .write = dialled_write,
    .shutdown = dialled_shutdown,
    .close = tcp_close,
    .peer = tcp_peer,
    .look = dialled_look,
};

/* ---- beginning ---- */

static struct tcp *tcp_new(uv_loop_t *loop)
{
    struct tcp *t = xcalloc(1, sizeof *t);

    if (uv_tcp_init(loop, &t->handle)) {
        free(t);
        return NULL;
    }
    t->handle.data = t;
    t->stream.ops = &tcp_ops;
    return t;
}

/* Best effort: a socket that is gone already reports it when it is used. */
static void tune(struct tcp *t, bool always_reads)
{
    unsigned unacked = UNACKED_MS_MAX;
    int probe = PROBE_SECONDS, probes = KEEPALIVE_PROBES;
    uv_os_fd_t fd;

    uv_tcp_nodelay(&t->handle, 1);
    uv_tcp_keepalive(&t->handle, 1, KEEPALIVE_SECONDS);
    if (uv_fileno((uv_handle_t *)&t->handle, &fd))
        return;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &probe, sizeof probe);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
    if (always_reads)
        (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacked,
                         sizeof unacked);
}

struct stream *tcp_accept(uv_stream_t *server, bool always_reads)
{
    struct tcp *t = tcp_new(server->loop);

    if (!t)
        return NULL;
    if (uv_accept(server, (uv_stream_t *)&t->handle)) {
        tcp_close(&t->stream);
        return NULL;
    }
    tune(t, always_reads);
    return &t->stream;
}

struct stream *tcp_adopt(uv_loop_t *loop, int fd, bool dialled)
{
    struct tcp *t = tcp_new(loop);

    if (t && !uv_tcp_open(&t->handle, fd)) {
        t->stream.ops = dialled ? &dialled_ops : &tcp_ops;
        return &t->stream;
    }
    close(fd);
    if (t)
        tcp_close(&t->stream);
    return NULL;
}

struct stream *tcp_accept_more(uv_stream_t *server, bool always_reads)
{
    struct stream *s;
    uv_os_fd_t listening;
    int fd;

    if (uv_fileno((uv_handle_t *)server, &listening))
        return NULL;
    fd = accept4(listening, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    s = fd < 0 ? NULL : tcp_adopt(server->loop, fd, false);
    if (s)
        tune(tcp_of(s), always_reads);
    return s;
}

static void on_connected(uv_connect_t *req, int result)
{
    struct tcp *t = CONTAINER_OF(req, struct tcp, connect);

    if (t->closing)
        return;
    if (!result)
        tune(t, true);
    t->on_connect(&t->stream, result ? STATUS_CONNECTION : STATUS_OK,
                  result ? uv_strerror(result) : "connected");
}

struct stream *tcp_connect(uv_loop_t *loop, const struct sockaddr *to,
                           tcp_on_connect *on_connect, const char **detail)
{
    struct tcp *t;
    int rv;

    descriptors_guard();
    t = tcp_new(loop);
    if (!t) {
        *detail = "cannot create a socket";
        return NULL;
    }
    t->stream.ops = &dialled_ops;
    t->on_connect = on_connect;
    rv = uv_tcp_connect(&t->connect, &t->handle, to, on_connected);
    if (rv) {
        *detail = uv_strerror(rv);
        tcp_close(&t->stream);
        return NULL;
    }
    return &t->stream;
}
