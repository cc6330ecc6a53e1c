/* test_conn_backlog.c - deep pipelines take turns, and others pass them. */
#include "tests/unit/rpc/bench.h"

#include "rpc/conn_backlog.h"
#include "rpc/conn_private.h"

enum {
    DEEP = 300,    /* connections with a pipeline; the bystander follows */
    DEPTH = 2000,  /* messages of one byte */
    BUDGET = 3000, /* messages that take an iteration's time */
    READING_MS = 5,
};

static struct client {
    struct stream stream;
    struct conn *conn;
    bool reading;
    unsigned sent, read, delivered;
    unsigned cheap, extra_us; /* messages after the cheap ones take longer */
    size_t reply_size;
    bool batches; /* takes all of its input at once, if it may */
} clients[DEEP + 1], *const bystander = &clients[DEEP];
static uv_loop_t loop;
static struct conn_set *set;
static unsigned delivered; /* by all */
static uint64_t extra_us, clock_reads;

/* Only messages take time. */
uint64_t clock_ns(void) __asm__("__wrap_uv_hrtime");

static uint32_t now_us(void)
{
    return (uint32_t)((uint64_t)delivered * READING_MS * 1000 / BUDGET +
                      extra_us);
}

uint64_t clock_ns(void)
{
    clock_reads++;
    return 1 + (uint64_t)now_us() * 1000;
}

static enum status try_write(struct stream *s UNUSED, struct slice bytes,
                             size_t *taken)
{
    *taken = bytes.size;
    return STATUS_OK;
}

static enum status read_start(struct stream *s)
{
    CONTAINER_OF(s, struct client, stream)->reading = true;
    return STATUS_OK;
}

static void read_stop(struct stream *s)
{
    CONTAINER_OF(s, struct client, stream)->reading = false;
}

static size_t on_bytes(struct conn *conn, struct slice bytes, size_t *wanted)
{
    struct client *c = conn_user(conn);
    const size_t n = c->batches ? bytes.size : 1;

    *wanted = 1;
    if (n > conn_batch_max(conn)) {
        conn_give_way(conn);
        conn_postpone(conn);
        return 0;
    }
    assert_int_equal(bytes.data[0], c->delivered % 251);
    c->delivered += (unsigned)n;
    delivered += (unsigned)n;
    if (c->delivered > c->cheap)
        extra_us += c->extra_us;
    if (c->reply_size) {
        memset(buf_grow(conn_begin_bytes(conn), c->reply_size), 0,
               c->reply_size);
        conn_end_bytes(conn);
    }
    return n;
}

static void on_close(struct conn *c UNUSED, enum status why UNUSED,
                     const char *detail UNUSED)
{
}

static int begin(void **state UNUSED)
{
    static const struct stream_ops ops = {.read_start = read_start,
                                          .read_stop = read_stop,
                                          .try_write = try_write,
                                          .close = read_stop};
    static const struct conn_events events = {
        .on_bytes = on_bytes, .on_close = on_close, .ahead_max = 1 << 20};
    struct conn_options o = conn_options_default();

    assert_int_equal(uv_loop_init(&loop), 0);
    o.reading_ms = READING_MS;
    o.pending_max = 256 << 20;
    set = conn_set_new(&loop, o);
    conn_set_follow_clock(set, now_us);
    extra_us = clock_reads = delivered = 0;
    for (struct client *c = clients; c <= bystander; c++) {
        *c = (struct client){.stream.ops = &ops};
        c->conn = conn_new(set, &c->stream, &events, c);
    }
    return 0;
}

static int end(void **state UNUSED)
{
    conn_set_free(set);
    for (struct client *c = clients; c <= bystander; c++)
        c->stream.events->on_closed(&c->stream);
    uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

static void poll_client(struct client *c)
{
    size_t size;
    uint8_t *at;

    if (!c->reading || c->read == c->sent ||
        !(at = c->stream.events->on_space(&c->stream, &size)))
        return;
    size = MIN_OF(size, (size_t)(c->sent - c->read));
    for (size_t i = 0; i < size; i++)
        at[i] = (uint8_t)(c->read++ % 251);
    c->stream.events->on_bytes(&c->stream, at, size);
}

/* Runs one iteration. Each of its three phases may overrun by one read. */
static void iterate(void)
{
    const unsigned before = delivered;
    uv_timer_t alive; /* as a socket would keep the loop */

    uv_timer_init(&loop, &alive);
    uv_close((uv_handle_t *)&alive, NULL);
    uv_run(&loop, UV_RUN_NOWAIT);
    for (struct client *c = clients; c <= bystander; c++)
        poll_client(c);
    for (struct client *c = clients; c <= bystander; c++)
        if (c->batches)
            conn_resume(c->conn);
    conn_set_flush(set);
    assert_true(delivered - before <= 3 * (BUDGET + DEPTH));
}

static void flood(void)
{
    for (struct client *c = clients; c < bystander; c++)
        c->sent += DEPTH;
}

/* Returns how many messages are delivered until the bystander has no more. */
static unsigned bystander_waits(void)
{
    const unsigned before = delivered;

    for (unsigned i = 0; bystander->delivered < bystander->sent; i++) {
        assert_true(i < 1000);
        iterate();
    }
    return delivered - before;
}

/* Breaks if a request waits for a whole read of every pipeline. */
TEST_WITH(one_request_passes_deep_pipelines, begin, end)
{
    flood();
    bystander->sent++;
    assert_in_range(bystander_waits(), 1, DEEP * DEPTH / 20);
    for (unsigned i = 0; i < 20; i++) {
        bystander->sent++;
        assert_in_range(bystander_waits(), 1, 2 * BUDGET);
    }
    assert_true(delivered < DEEP * DEPTH / 2);
}

/* Breaks if a request that had to wait, for example for the one before it, is
 * queued behind the pipelines. */
TEST_WITH(a_resumed_connection_passes_them_too, begin, end)
{
    flood();
    for (unsigned i = 0; i < 10; i++)
        iterate();
    conn_gather(bystander->conn);
    conn_pause(bystander->conn);
    bystander->sent += 2;
    iterate();
    assert_int_equal(bystander->read, 2);
    conn_resume(bystander->conn);
    assert_in_range(bystander_waits(), 2, 2 * BUDGET);
}

/* Breaks if a pipeline starves, or a closed one stays in the queue. */
TEST_WITH(pipelines_advance_together, begin, end)
{
    struct client *const first = &clients[10]; /* earlier ones had no rivals */

    flood();
    while (delivered < DEEP * DEPTH / 2)
        iterate();
    for (const struct client *c = first; c < bystander; c++)
        assert_in_range(c->delivered, DEPTH / 4, DEPTH * 3 / 4);
    conn_pause(first->conn);
    assert_int_equal(conn_set_share(set), CONN_ROUND_MESSAGES / DEEP);
    conn_close(first->conn, STATUS_CLOSED, NULL);
    for (unsigned i = 0; i < DEEP * DEPTH / BUDGET; i++)
        iterate();
    for (const struct client *c = clients; c < bystander; c++)
        assert_int_equal(c->delivered == DEPTH, c != first);
    assert_int_equal(set->backlogged, 0);
}

/* Breaks if ordinary pipelines are split, which would shrink their batches. */
TEST_WITH(pipelines_stay_whole_without_overload, begin, end)
{
    for (unsigned i = 0; i < 50; i++)
        clients[i].sent = 16;
    clients[50].sent = DEPTH;
    iterate();
    assert_int_equal(delivered, 50 * 16 + DEPTH);
    assert_true(clock_reads < delivered / 8);
}

/* Breaks if a quantum is only a number of messages, or if cheap messages hide
 * the costly ones that follow them. */
TEST_WITH(costly_messages_end_a_quantum_early, begin, end)
{
    clients[0].cheap = 1001;
    clients[0].extra_us = 10'000;
    clients[0].sent = clients[0].cheap + 100;
    while (clients[0].delivered < clients[0].sent) {
        const uint32_t began_us = now_us();

        bystander->sent++;
        iterate();
        assert_in_range(now_us() - began_us, 1, 25'000);
    }
    assert_in_range(bystander->delivered, bystander->sent - 1, bystander->sent);
}

/* Breaks if each new pipeline gets its first 8 messages at any cost. */
TEST_WITH(costly_pipelines_get_short_slices, begin, end)
{
    for (struct client *c = clients; c < bystander; c++)
        c->extra_us = 300;
    flood();
    bystander->sent++;
    assert_in_range(bystander_waits(), DEEP, 8 * DEEP - 1);
}

/* Breaks if replies are free until the flush, which then takes long. */
TEST_WITH(output_counts_as_time, begin, end)
{
    clients[0].reply_size = 100'000;
    clients[0].sent = 200;
    iterate();
    assert_in_range(conn_sent(clients[0].conn), 1, 8 << 20);
}

/* Breaks if a batch counts as one message, or never gets its turn. */
TEST_WITH(one_request_passes_batches, begin, end)
{
    for (struct client *c = clients; c < bystander; c++)
        c->batches = true;
    flood();
    bystander->sent++;
    assert_in_range(bystander_waits(), 1, DEEP * DEPTH / 20);
    for (unsigned i = 0; i < DEEP; i++)
        iterate();
    assert_int_equal(delivered, DEEP * DEPTH + 1);
}
