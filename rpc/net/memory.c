/* memory.c - see memory.h. */
#include "rpc/net/memory.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>

enum {
    READS_MAX = 16,      /* reads per stream and run, for fairness */
    KEPT_MAX = 8 << 10,  /* largest empty buffer to keep */
};

struct end {
    struct stream stream;
    struct memory_hub *hub;
    struct end *other;   /* NULL once either end is closed */
    struct buf input;
    struct slice unsent; /* the rest of the write in progress */
    bool reading, writing, closed, queued;
    bool shut, shut_reported, end_reported;
    TAILQ_ENTRY(end) in_queue;
    char peer[];
};

struct memory_hub {
    uv_idle_t idle;
    TAILQ_HEAD(, end) queue;
    unsigned count; /* queue length */
    bool ran;       /* work was done since the last idle callback */
};

static struct end *end_of(struct stream *s)
{
    return CONTAINER_OF(s, struct end, stream);
}

/* Runs the streams' callbacks. If any ran, the idle handle stays active so that
 * the next poll does not block: they may have left work for the end of the loop
 * iteration. */
static void on_idle(uv_idle_t *idle)
{
    struct memory_hub *hub = idle->data;

    memory_hub_run(hub);
    if (!hub->ran)
        uv_idle_stop(idle);
    hub->ran = false;
}

static void schedule(struct end *e)
{
    if (!e || e->queued)
        return;
    e->queued = true;
    TAILQ_INSERT_TAIL(&e->hub->queue, e, in_queue);
    e->hub->count++;
    uv_idle_start(&e->hub->idle, on_idle);
}

static struct slice unread(const struct end *e)
{
    return e->input.size || !e->other ? buf_slice(&e->input) : e->other->unsent;
}

static bool peer_has_ended(const struct end *e)
{
    return !e->other || e->other->shut;
}

static bool is_readable(const struct end *e)
{
    return e->reading && !e->end_reported &&
           (unread(e).size || peer_has_ended(e));
}

/* Delivers one buffer of input to the reader. Returns false at the end of
 * input, or if the reader offers no buffer. */
static bool read_once(struct end *e)
{
    struct stream *s = &e->stream;
    struct slice bytes = unread(e);
    size_t size = 0;
    uint8_t *space;

    if (!bytes.size) {
        e->end_reported = true;
        s->events->on_end(s, STATUS_CLOSED, "the peer closed the connection");
        return false;
    }
    space = s->events->on_space(s, &size);
    if (!space)
        return false;
    size = MIN_OF(size, bytes.size);
    memcpy(space, bytes.data, size);
    if (e->input.size) {
        buf_consume(&e->input, size);
        if (!e->input.size && e->input.cap > KEPT_MAX)
            buf_release(&e->input);
    } else {
        e->other->unsent = slice_of(bytes.data + size, bytes.size - size);
        if (size == bytes.size)
            schedule(e->other);
    }
    s->events->on_bytes(s, space, size);
    return true;
}

static void run(struct end *e)
{
    struct stream *s = &e->stream;

    if (e->writing && (!e->unsent.size || !e->other)) {
        e->writing = false;
        if (s->events)
            s->events->on_wrote(s,
                                e->unsent.size ? STATUS_CONNECTION : STATUS_OK);
    }
    if (e->shut && !e->shut_reported && !e->writing && !e->closed) {
        e->shut_reported = true;
        if (s->events)
            s->events->on_shut(s);
    }
    for (unsigned i = 0; i < READS_MAX && is_readable(e); i++)
        if (!read_once(e))
            break;
    if (is_readable(e))
        schedule(e);
    if (!e->closed || e->queued)
        return;
    if (s->events)
        s->events->on_closed(s);
    buf_release(&e->input);
    free(e);
}

bool memory_hub_run(struct memory_hub *hub)
{
    if (!hub->count)
        return false;
    hub->ran = true;
    for (unsigned n = hub->count; n; n--) {
        struct end *e = TAILQ_FIRST(&hub->queue);
        TAILQ_REMOVE(&hub->queue, e, in_queue);
        hub->count--;
        e->queued = false;
        run(e);
    }
    return true;
}

/* ---- operations ---- */

static void wake_reader(struct end *e)
{
    if (e && is_readable(e))
        schedule(e);
}

static enum status read_start(struct stream *s)
{
    end_of(s)->reading = !end_of(s)->closed;
    wake_reader(end_of(s));
    return STATUS_OK;
}

static void read_stop(struct stream *s)
{
    end_of(s)->reading = false;
}

static enum status try_write(struct stream *s, struct slice bytes,
                             size_t *taken)
{
    struct end *e = end_of(s);

    assert(!e->writing);
    *taken = 0;
    if (!e->other)
        return STATUS_CONNECTION;
    *taken = MIN_OF(bytes.size, MEMORY_BUFFER_MAX - e->other->input.size);
    buf_append(&e->other->input, bytes.data, *taken);
    wake_reader(e->other);
    return STATUS_OK;
}

static enum status write_all(struct stream *s, struct slice bytes)
{
    struct end *e = end_of(s);

    assert(!e->writing);
    if (!e->other)
        return STATUS_CONNECTION;
    e->writing = true;
    e->unsent = bytes;
    if (!bytes.size)
        schedule(e);
    wake_reader(e->other);
    return STATUS_OK;
}

static enum status shut(struct stream *s)
{
    struct end *e = end_of(s);

    e->shut = true;
    schedule(e);
    wake_reader(e->other);
    return STATUS_OK;
}

static void close_end(struct stream *s)
{
    struct end *e = end_of(s);

    assert(!e->closed);
    e->closed = true;
    e->reading = false;
    schedule(e);
    schedule(e->other);
    if (e->other)
        e->other->other = NULL;
    e->other = NULL;
}

static void peer_address(struct stream *s, char *text, size_t size)
{
    snprintf(text, size, "%s", end_of(s)->peer);
}

static void local_address(struct stream *s, char *text, size_t size)
{
    (void)s;
    if (size)
        text[0] = 0;
}

static struct stream_look look(struct stream *s)
{
    const struct end *e = end_of(s);

    return (struct stream_look){.unsent = e->unsent.size,
                                .under_way = e->unsent.size,
                                .unread = unread(e).size,
                                .ended = peer_has_ended(e)};
}

static const struct stream_ops ops = {
    .read_start = read_start,
    .read_stop = read_stop,
    .try_write = try_write,
    .write = write_all,
    .shutdown = shut,
    .close = close_end,
    .peer = peer_address,
    .local = local_address,
    .look = look,
};

bool memory_is_stream(const struct stream *s)
{
    return s->ops == &ops;
}

void memory_pair(struct memory_hub *hub, const char *peer,
                 struct stream *ends[2])
{
    size_t size = strlen(peer) + 1;

    for (unsigned i = 0; i < 2; i++) {
        struct end *e = xcalloc(1, sizeof *e + size);
        e->stream.ops = &ops;
        e->hub = hub;
        memcpy(e->peer, peer, size);
        ends[i] = &e->stream;
    }
    end_of(ends[0])->other = end_of(ends[1]);
    end_of(ends[1])->other = end_of(ends[0]);
}

struct memory_hub *memory_hub_new(uv_loop_t *loop)
{
    struct memory_hub *hub = xcalloc(1, sizeof *hub);

    TAILQ_INIT(&hub->queue);
    uv_idle_init(loop, &hub->idle);
    hub->idle.data = hub;
    return hub;
}

static void on_hub_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void memory_hub_free(struct memory_hub *hub)
{
    assert(!hub->count);
    uv_close((uv_handle_t *)&hub->idle, on_hub_closed);
}
