/* nosigpipe.c - see nosigpipe.h. */
#include "rpc/net/nosigpipe.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

static int send_some(int fd, struct slice bytes, size_t *taken)
{
    ssize_t n;

    *taken = 0;
    do
        n = send(fd, bytes.data, bytes.size, MSG_NOSIGNAL | MSG_DONTWAIT);
    while (n < 0 && errno == EINTR);
    if (n >= 0)
        *taken = (size_t)n;
    else if (errno != EAGAIN && errno != EWOULDBLOCK && errno != ENOBUFS)
        return uv_translate_sys_error(errno);
    return 0;
}

int nosigpipe_try(uv_tcp_t *to, struct slice bytes, size_t *taken)
{
    uv_os_fd_t fd;
    int rv = uv_fileno((uv_handle_t *)to, &fd);

    *taken = 0;
    return rv ? rv : send_some(fd, bytes, taken);
}

static void on_writable(uv_poll_t *poll, int status, int events UNUSED)
{
    struct nosigpipe *q = poll->data;
    size_t taken = 0;

    assert(q->sending);
    if (!status)
        status = send_some(q->fd, q->left, &taken);
    q->left = slice_of(q->left.data + taken, q->left.size - taken);
    if (!status && q->left.size)
        return;
    (void)nosigpipe_stop(q);
    q->on_sent(q, status);
}

static int open_second(struct nosigpipe *q, uv_tcp_t *to)
{
    uv_os_fd_t fd;
    int rv = uv_fileno((uv_handle_t *)to, &fd);

    if (rv)
        return rv;
    q->fd = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (q->fd < 0)
        return uv_translate_sys_error(errno);
    rv = uv_poll_init(to->loop, &q->poll, q->fd);
    if (rv) {
        close(q->fd);
        return rv;
    }
    q->poll.data = q;
    q->open = true;
    return 0;
}

int nosigpipe_send(struct nosigpipe *q, uv_tcp_t *to, struct slice bytes,
                   nosigpipe_on_sent *on_sent)
{
    int rv = q->open ? 0 : open_second(q, to);

    assert(!q->sending);
    if (!rv)
        rv = uv_poll_start(&q->poll, UV_WRITABLE, on_writable);
    if (rv)
        return rv;
    q->sending = true;
    q->left = bytes;
    q->on_sent = on_sent;
    return 0;
}

bool nosigpipe_stop(struct nosigpipe *q)
{
    bool was = q->sending;

    if (was)
        uv_poll_stop(&q->poll);
    q->sending = false;
    return was;
}

static void on_poll_closed(uv_handle_t *handle)
{
    struct nosigpipe *q = handle->data;

    q->open = false;
    q->on_closed(q);
}

void nosigpipe_close(struct nosigpipe *q, nosigpipe_on_closed *on_closed)
{
    (void)nosigpipe_stop(q);
    if (!q->open) {
        on_closed(q);
        return;
    }
    q->on_closed = on_closed;
    uv_close((uv_handle_t *)&q->poll, on_poll_closed);
    close(q->fd);
}
