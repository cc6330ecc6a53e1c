/* pipe.c - see pipe.h. A connected socket is handled by tcp.c. */
#include "rpc/net/pipe.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "rpc/net/descriptors.h"
#include "rpc/net/tcp.h"

enum { BACKLOG = 64 };

struct pipe_listener {
    uv_pipe_t handle;
    struct sockaddr_un at;
    pipe_on_accept *on_accept;
    void *user;
};

/* Fills `at` with the socket address of `path`. Returns 0 or a libuv error. */
static int address_of(const char *path, struct sockaddr_un *at)
{
    *at = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof at->sun_path)
        return UV_ENAMETOOLONG;
    memcpy(at->sun_path, path, strlen(path));
    return 0;
}

static int failed(int fd)
{
    int rv = uv_translate_sys_error(errno);

    if (fd >= 0)
        close(fd);
    return rv;
}

static int dial(const struct sockaddr_un *at)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    return fd < 0 || connect(fd, (const struct sockaddr *)at, sizeof *at)
               ? failed(fd)
               : fd;
}

struct stream *pipe_connect(uv_loop_t *loop, const char *path,
                            const char **detail)
{
    struct sockaddr_un at;
    int rv = address_of(path, &at);

    descriptors_guard();
    if (!rv)
        rv = dial(&at);
    *detail = rv < 0 ? uv_strerror(rv) : "cannot create a socket";
    return rv < 0 ? NULL : tcp_adopt(loop, rv, true);
}

/* ---- listening ---- */

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

/* Accepts a connection. Returns its descriptor, or -1 if the client is gone. */
static int take_one(uv_stream_t *server)
{
    uv_pipe_t *handle = xcalloc(1, sizeof *handle);
    uv_os_fd_t its;
    int fd = -1;

    uv_pipe_init(server->loop, handle, 0);
    if (!uv_accept(server, (uv_stream_t *)handle) &&
        !uv_fileno((uv_handle_t *)handle, &its))
        fd = fcntl(its, F_DUPFD_CLOEXEC, 0);
    uv_close((uv_handle_t *)handle, on_closed);
    return fd;
}

static void on_connection(uv_stream_t *server, int result)
{
    struct pipe_listener *l = server->data;
    int fd = result < 0 ? -1 : take_one(server);
    struct ucred who;
    socklen_t size = sizeof who;
    struct stream *s;
    bool owner;

    if (fd < 0)
        return;
    owner = !getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &size) &&
            (who.uid == 0 || who.uid == geteuid());
    s = tcp_adopt(server->loop, fd, false);
    if (s)
        l->on_accept(s, owner, l->user);
}

/* Unlinks a stale socket left by a killed process. */
static void remove_dead(const struct sockaddr_un *at)
{
    struct stat st;
    int rv;

    if (lstat(at->sun_path, &st) || !S_ISSOCK(st.st_mode))
        return;
    rv = dial(at);
    if (rv >= 0)
        close(rv);
    else if (rv == UV_ECONNREFUSED)
        unlink(at->sun_path);
}

static int make(const struct sockaddr_un *at)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    remove_dead(at);
    /* chmod() after bind() is safe, because no client can connect before
     * listen(). */
    return fd < 0 || bind(fd, (const struct sockaddr *)at, sizeof *at) ||
                   chmod(at->sun_path, 0600)
               ? failed(fd)
               : fd;
}

struct pipe_listener *pipe_listen(uv_loop_t *loop, const char *path,
                                  pipe_on_accept *on_accept, void *user,
                                  char *error)
{
    struct pipe_listener *l = NULL;
    struct sockaddr_un at;
    int rv = address_of(path, &at), fd = rv ? rv : make(&at);

    rv = fd;
    if (fd >= 0) {
        l = xcalloc(1, sizeof *l);
        *l = (struct pipe_listener){.at = at, .on_accept = on_accept,
                                    .user = user};
        uv_pipe_init(loop, &l->handle, 0);
        l->handle.data = l;
        rv = uv_pipe_open(&l->handle, fd);
        if (rv)
            close(fd);
        else
            rv = uv_listen((uv_stream_t *)&l->handle, BACKLOG, on_connection);
    }
    if (!rv)
        return l;
    pipe_listener_free(l);
    snprintf(error, LISTENER_ERROR_SIZE, "%s: %.200s",
             rv == UV_EADDRINUSE ? "in use, or not a socket" : uv_strerror(rv),
             path);
    return NULL;
}

void pipe_listener_free(struct pipe_listener *l)
{
    if (!l)
        return;
    unlink(l->at.sun_path);
    /* on_closed() frees `l`, whose first member is the handle. */
    uv_close((uv_handle_t *)&l->handle, on_closed);
}
