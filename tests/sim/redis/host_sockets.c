/* host_sockets.c - listeners and client connections, in memory. There is no TLS
 * and no connection limit. */
#include "tests/sim/redis/host_private.h"

#include <stdlib.h>

#include "rpc/listener.h"
#include "rpc/net/memory.h"

enum { READ_BYTES = 16 << 10 };

struct listener {
    struct listener **slot;
    listener_on_accept *on_accept;
    void *user;
};

struct listener *listener_new(uv_loop_t *loop,
                              const struct listener_options *options,
                              listener_on_accept *on_accept, void *user,
                              char *error)
{
    struct host *h = loop->data;
    struct listener *l = xmalloc(sizeof *l);

    *l = (struct listener){
        &h->listeners[options->address.port - PORT_NATIVE], on_accept, user};
    *l->slot = l;
    *error = 0;
    return l;
}

void listener_free(struct listener *l)
{
    if (l)
        *l->slot = NULL;
    free(l);
}

void listener_limit(struct listener *l UNUSED, unsigned conns_max UNUSED)
{
}

void listener_share_limit(struct listener *a UNUSED, struct listener *b UNUSED)
{
}

void listener_left(struct listener *l UNUSED)
{
}

uint64_t listener_refused(const struct listener *l UNUSED)
{
    return 0;
}

struct tls_accepting certificates_accepting(struct loop *l UNUSED,
                                            enum tls_port port UNUSED)
{
    return (struct tls_accepting){0};
}

void certificates_state(const struct node *n UNUSED,
                        struct certificates_state *out)
{
    *out = (struct certificates_state){0};
}

/* ---- the client's end ---- */

static uint8_t *on_space(struct stream *stream, size_t *size)
{
    struct host_socket *s = stream->user;

    *size = READ_BYTES;
    return buf_reserve(&s->input, READ_BYTES);
}

static void on_bytes(struct stream *stream, uint8_t *data UNUSED, size_t size)
{
    struct host_socket *s = stream->user;

    s->input.size += size;
    s->on_input(s);
}

static void on_end(struct stream *stream, enum status why UNUSED,
                   const char *detail UNUSED)
{
    struct host_socket *s = stream->user;

    s->ended = true;
    s->on_input(s);
}

bool host_connect(struct host *h, enum host_port port, struct host_socket *s)
{
    static const struct stream_events events = {
        .on_space = on_space, .on_bytes = on_bytes, .on_end = on_end};
    struct listener *l = h->listeners[port - PORT_NATIVE];
    struct stream *ends[2];

    if (!l)
        return false;
    memory_pair(host_enter(h)->in_process, "127.0.0.1:1", ends);
    s->stream = ends[1];
    s->stream->events = &events;
    s->stream->user = s;
    s->ended = false;
    buf_clear(&s->input);
    host_set_reading(s, true);
    l->on_accept(l, ends[0], l->user);
    return true;
}

size_t host_write(struct host_socket *s, struct slice bytes)
{
    size_t taken;

    /* A client learns of a closed connection when it reads. */
    return s->stream->ops->try_write(s->stream, bytes, &taken) == STATUS_OK
               ? taken
               : bytes.size;
}

void host_set_reading(struct host_socket *s, bool reading)
{
    if (!reading)
        s->stream->ops->read_stop(s->stream);
    else if (s->stream->ops->read_start(s->stream) != STATUS_OK)
        node_die("socket", "cannot read");
}

void host_close(struct host_socket *s)
{
    s->stream->events = NULL;
    s->stream->ops->close(s->stream);
    s->stream = NULL;
}
