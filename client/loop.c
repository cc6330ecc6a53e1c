/* loop.c - see coatcheck_loop.h: a private libuv loop, whose epoll descriptor
 * the application waits on. */
#include "client/coatcheck_loop.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/engine/engine.h"
#include "rpc/net/descriptors.h"

struct coat_loop {
    uv_loop_t uv;
    /* A dummy handle that keeps the loop active; otherwise libuv would not
     * poll, and its timeout would be 0. */
    uv_check_t keepalive;
    LIST_HEAD(, coat_client) clients;
    unsigned forks;
    bool processing;
    bool readable; /* input remained after processing; no new edge will come */
};

static bool is_parents(const struct coat_loop *loop)
{
    return loop->forks != client_forks();
}

static void on_keepalive(uv_check_t *handle UNUSED)
{
}

struct coat_loop *coat_loop_new(char *error, size_t error_size)
{
    struct coat_loop *loop = xcalloc(1, sizeof *loop);
    int rv = descriptors_loop_init(&loop->uv);

    if (rv) {
        snprintf(error, error_size, "cannot create an event loop: %s",
                 uv_strerror(rv));
        free(loop);
        return NULL;
    }
    client_count_forks();
    loop->forks = client_forks();
    LIST_INIT(&loop->clients);
    uv_check_init(&loop->uv, &loop->keepalive);
    uv_check_start(&loop->keepalive, on_keepalive);
    return loop;
}

struct coat_client *coat_loop_client_new(struct coat_loop *loop,
                                         const struct coat_options *options,
                                         char *error, size_t error_size)
{
    struct coat_client *c;

    if (is_parents(loop)) {
        snprintf(error, error_size, "the loop belongs to the parent process");
        return NULL;
    }
    c = coat_client_new(&loop->uv, options, error, error_size);
    if (c)
        LIST_INSERT_HEAD(&loop->clients, c, in_loop);
    return c;
}

int coat_loop_fd(const struct coat_loop *loop)
{
    return is_parents(loop) ? -1 : uv_backend_fd(&loop->uv);
}

/* Returns true if libuv has sockets that it will add to epoll only when it next
 * runs. Before 1.44.2, neither its timeout nor any function reveals that. This
 * reads its private queue, but only in those releases, whose layout is
 * known. */
static bool has_unregistered_sockets(const uv_loop_t *uv)
{
    const void *head = (const void *)&uv->watcher_queue, *first;

    if (uv_version() >= 0x012c02)
        return false;
    memcpy((void *)&first, head, sizeof first);
    return first != head;
}

int coat_loop_timeout(struct coat_loop *loop)
{
    struct coat_client *c;

    if (is_parents(loop))
        return -1;
    if (loop->processing)
        return 0;
    uv_update_time(&loop->uv);
    /* Flush now: output is normally sent just before libuv waits, but here the
     * application waits instead. Since libuv 1.45, output written by timer
     * callbacks is also still unsent at this point. */
    LIST_FOREACH(c, &loop->clients, in_loop)
        conn_set_flush(c->set);
    if (loop->readable || has_unregistered_sockets(&loop->uv))
        return 0;
    return uv_backend_timeout(&loop->uv); /* 0 if TLS has buffered input */
}

static enum coat_status check_caller(const struct coat_loop *loop)
{
    if (is_parents(loop))
        return COAT_CLOSED;
    return loop->processing ? COAT_INVALID : COAT_OK;
}

enum coat_status coat_loop_process(struct coat_loop *loop)
{
    struct pollfd backend = {.fd = coat_loop_fd(loop), .events = POLLIN};
    enum coat_status rv = check_caller(loop);

    if (rv)
        return rv;
    loop->processing = true;
    uv_run(&loop->uv, UV_RUN_NOWAIT);
    loop->processing = false;
    loop->readable = poll(&backend, 1, 0) != 0;
    return COAT_OK;
}

static void count_handle(uv_handle_t *handle UNUSED, void *count)
{
    ++*(unsigned *)count;
}

enum coat_status coat_loop_free(struct coat_loop *loop)
{
    enum coat_status rv = loop ? check_caller(loop) : COAT_OK;
    unsigned handles = 0;

    if (!loop || rv)
        return rv;
    uv_walk(&loop->uv, count_handle, &handles);
    if (handles > 1)
        return COAT_BUSY;
    uv_close((uv_handle_t *)&loop->keepalive, NULL);
    uv_run(&loop->uv, UV_RUN_DEFAULT);
    if (uv_loop_close(&loop->uv))
        abort(); /* cannot happen: the last handle was just closed */
    free(loop);
    return COAT_OK;
}
