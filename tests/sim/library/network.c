/* network.c - see network.h. */
#include "tests/sim/library/network.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "rpc/net/lookup.h"
#include "rpc/net/tcp.h"
#include "tests/sim/library/program.h"

enum { RETRANSMIT_MS = 200 };

/* Never freed, because a task may still refer to it. */
struct socket {
    struct stream stream;
    struct program *program;
    struct socket *next;        /* of all */
    struct socket *next_polled; /* of its program, until on_closed */

    /* The program's end. */
    tcp_on_connect *on_connect; /* NULL once it was called */
    struct buf received;
    bool established, reading, closed;
    enum status end; /* follows `received`; OK while more may come */
    bool end_told;

    /* In transit: `sent`, and `far.input`. */
    struct buf sent;
    bool carrying;

    /* The node's end. */
    struct sim_node *node; /* NULL: there is no such address */
    struct sim_loop *loop; /* set from the accept until that end is gone */
    struct host_socket far;
};

static struct socket *all;

static struct socket *socket_of(struct stream *s)
{
    return CONTAINER_OF(s, struct socket, stream);
}

/* ---- in transit ---- */

static task_fn carry;

static void carry_within(struct socket *s, unsigned ms)
{
    const unsigned least = s->node ? s->program->far_ms[s->node->place] : 0;

    if (!s->carrying)
        cluster_later(&apps.trial->c, NULL, least + app_draw(ms + 1), carry, s);
    s->carrying = true;
}

static void carry_soon(struct socket *s)
{
    carry_within(s, s->program->delay_ms);
}

static void on_far_input(struct host_socket *far)
{
    carry_soon(CONTAINER_OF(far, struct socket, far));
}

static void close_far(struct socket *s)
{
    if (s->loop) {
        host_close(&s->far);
        loop_wake(&apps.trial->c, s->loop);
    }
    s->loop = NULL;
    s->far.ended = true;
}

/* Whatever is in transit is lost. */
static void reset(struct socket *s)
{
    close_far(s);
    buf_release(&s->sent);
    buf_release(&s->far.input);
    if (!s->end)
        s->end = STATUS_CONNECTION;
}

/* The kernel of a paused node completes the handshake, but nobody accepts. */
static void try_accept(struct socket *s)
{
    struct sim_node *n = s->node;
    const unsigned first = n && n->up ? app_draw(n->n_loops) : 0;

    if (!n || !n->up) {
        reset(s);
        return;
    }
    for (unsigned i = 0; n->paused_until <= app_now() && !s->loop; i++) {
        struct sim_loop *l = &n->loops[(first + i) % n->n_loops];
        if (i == n->n_loops) {
            reset(s);
            return;
        }
        if (host_connect(nodes_host(l), PORT_NATIVE, &s->far))
            s->loop = l;
    }
    s->established = true;
}

static struct slice fragment_of(const struct buf *b)
{
    return slice_of(b->data, b->size && !app_draw(8)
                                 ? 1 + app_draw((unsigned)b->size)
                                 : b->size);
}

static void carry_requests(struct socket *s)
{
    if (s->far.ended) {
        close_far(s);
        buf_release(&s->sent);
    }
    if (!s->loop)
        return;
    if (s->sent.size) {
        buf_consume(&s->sent, host_write(&s->far, fragment_of(&s->sent)));
        loop_wake(&apps.trial->c, s->loop);
    }
    if (s->closed && !s->sent.size)
        close_far(s);
}

static void carry_replies(struct socket *s)
{
    const struct slice bytes = fragment_of(&s->far.input);

    if (bytes.size) {
        buf_append(&s->received, bytes.data, bytes.size);
        buf_consume(&s->far.input, bytes.size);
        s->program->received[s->node->place] += bytes.size;
    }
    if (s->far.ended && !s->far.input.size && !s->end)
        s->end = STATUS_CLOSED;
}

static bool is_in_transit(const struct socket *s)
{
    if (s->far.ended)
        return !s->end && !s->closed;
    return !s->loop || s->closed || s->sent.size || s->far.input.size;
}

static void carry(struct cluster *c UNUSED, struct sim_loop *l UNUSED,
                  void *arg, bool dropped)
{
    struct socket *s = arg;
    enum cut cut = s->node ? s->program->cuts[s->node->place] : CUT_NONE;

    s->carrying = false;
    if (dropped)
        return;
    if (cut == CUT_RESET || (s->closed && !s->established)) {
        reset(s);
    } else if (!cut || (cut == CUT_REPLIES && s->established)) {
        if (!s->loop && !s->far.ended)
            try_accept(s);
        carry_requests(s);
        if (!cut)
            carry_replies(s);
    }
    if (is_in_transit(s))
        carry_within(s, cut || !s->loop ? RETRANSMIT_MS : 2);
    program_arm(s->program);
}

void sockets_cut(struct program *p, const struct sim_node *n, enum cut cut)
{
    if (p->cuts[n->place] != cut)
        cluster_say(&apps.trial->c, "program %u: cut %d from node %u",
                    p->number, (int)cut, n->id);
    p->cuts[n->place] = cut;
    for (struct socket *s = all; s && cut == CUT_RESET; s = s->next)
        if (s->program == p && s->node == n)
            reset(s);
    program_arm(p);
}

void sockets_on_died(struct sim_node *n)
{
    for (struct socket *s = all; s; s = s->next)
        if (s->node == n && s->established) {
            s->loop = NULL;
            s->far.ended = true;
            carry_soon(s);
        }
}

/* ---- the program's end ---- */

static bool is_readable(const struct socket *s)
{
    return s->reading && !s->closed && !s->end_told &&
           (s->received.size || s->end);
}

static bool is_ready(const struct socket *s)
{
    return s->closed || is_readable(s) ||
           (s->on_connect && (s->established || s->end));
}

bool sockets_are_ready(const struct program *p)
{
    for (const struct socket *s = p->sockets; s; s = s->next_polled)
        if (is_ready(s))
            return true;
    return false;
}

static void read_input(struct socket *s)
{
    const struct stream_events *e = s->stream.events;

    while (is_readable(s)) {
        size_t size = 0;
        uint8_t *space;
        if (!s->received.size) {
            s->end_told = true;
            e->on_end(&s->stream, s->end, "the connection has ended");
            return;
        }
        space = e->on_space(&s->stream, &size);
        if (!space)
            return;
        size = MIN_OF(size, s->received.size);
        memcpy(space, s->received.data, size);
        buf_consume(&s->received, size);
        e->on_bytes(&s->stream, space, size);
    }
}

void sockets_poll(void *program)
{
    struct program *p = program;

    for (struct socket *s = p->sockets; s; s = s->next_polled) {
        tcp_on_connect *on_connect = s->on_connect;
        if (s->closed || !is_ready(s))
            continue;
        s->on_connect = NULL;
        if (on_connect)
            on_connect(&s->stream,
                       s->established ? STATUS_OK : STATUS_CONNECTION,
                       "connection refused");
        else
            read_input(s);
    }
    for (struct socket **at = &p->sockets, *s; (s = *at);) {
        if (!s->closed) {
            at = &s->next_polled;
            continue;
        }
        *at = s->next_polled;
        if (s->stream.events)
            s->stream.events->on_closed(&s->stream);
    }
}

static enum status read_start(struct stream *s)
{
    socket_of(s)->reading = true;
    return STATUS_OK;
}

static void read_stop(struct stream *s)
{
    socket_of(s)->reading = false;
}

/* The buffer has no limit, so the library never needs `write`. */
static enum status try_write(struct stream *stream, struct slice bytes,
                             size_t *taken)
{
    struct socket *s = socket_of(stream);

    if (s->end == STATUS_CONNECTION)
        return STATUS_CONNECTION;
    buf_append(&s->sent, bytes.data, bytes.size);
    *taken = bytes.size;
    carry_soon(s);
    return STATUS_OK;
}

static enum status refuse_shutdown(struct stream *s UNUSED)
{
    return STATUS_CONNECTION;
}

static void close_socket(struct stream *s)
{
    socket_of(s)->closed = true;
    carry_soon(socket_of(s));
}

static void name_peer(struct stream *s, char *text, size_t size)
{
    snprintf(text, size, NODES_NATIVE_ADDRESS, socket_of(s)->node->id);
}

static struct stream_look look(struct stream *s)
{
    return (struct stream_look){.unread = socket_of(s)->received.size,
                                .ended = socket_of(s)->end,
                                .under_way = socket_of(s)->sent.size};
}

__typeof__(tcp_connect) open_socket __asm__("__wrap_tcp_connect");
struct stream *open_socket(uv_loop_t *loop UNUSED, const struct sockaddr *to,
                           tcp_on_connect *on_connect,
                           const char **detail UNUSED)
{
    static const struct stream_ops ops = {
        .read_start = read_start, .read_stop = read_stop, .look = look,
        .try_write = try_write, .shutdown = refuse_shutdown,
        .close = close_socket, .peer = name_peer};
    struct socket *s = xcalloc(1, sizeof *s);
    struct program *p = library.running;
    struct sockaddr_in at;

    memcpy(&at, to, sizeof at);
    s->stream.ops = &ops;
    s->program = p;
    s->on_connect = on_connect;
    s->node = cluster_node(&apps.trial->c, ntohl(at.sin_addr.s_addr) & 0xff);
    s->far.on_input = on_far_input;
    s->next = all;
    s->next_polled = p->sockets;
    all = p->sockets = s;
    carry_soon(s);
    return &s->stream;
}

/* A node that joins has a name in the map until it advertises its address. */
__typeof__(lookup_new) refuse_lookup __asm__("__wrap_lookup_new");
struct lookup *refuse_lookup(uv_loop_t *loop UNUSED, const char *host UNUSED,
                             lookup_on_found *on_found UNUSED,
                             void *user UNUSED, const char **why)
{
    *why = "unknown host";
    return NULL;
}
