/* test_conn_slow.c - peers that send a whole pipeline before reading,
 * half-close, or never close. A request is one digit N, and its reply is N *
 * 1,000 "x" bytes. */
#include "tests/unit/rpc/bench.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/conn_private.h"

enum { UNIT = 1000, ROOM = 100000 };

static unsigned ends, overfull, overfull_one;

/* Like the Redis frontend, pauses a client that has much pending output. */
static size_t echo(struct conn *c, struct slice bytes, size_t *wanted)
{
    struct bench *b = conn_user(c);
    size_t n = (size_t)(bytes.data[0] - '0') * UNIT;
    struct buf *out;

    (void)wanted;
    if (conn_pending(c) > ROOM) {
        conn_pause(c);
        return 0;
    }
    b->frames++;
    out = conn_begin_bytes(c);
    assert_non_null(out);
    memset(buf_grow(out, n), 'x', n);
    conn_end_bytes(c);
    return 1;
}

static void on_end(struct conn *c)
{
    ends++;
    conn_finish(c, STATUS_CLOSED, "all is said");
}

static void on_overfull(struct conn *c, bool one)
{
    struct buf *out = conn_begin_bytes(c);

    overfull++;
    overfull_one += one;
    buf_append(out, "full", 4);
    conn_end_bytes(c);
    conn_finish(c, STATUS_BUSY, "it never reads");
}

static void open_echo(struct bench *b, struct conn_options o, size_t ahead)
{
    ends = overfull = overfull_one = 0;
    bench_open_bytes(b, o, echo);
    b->events.on_end = on_end;
    b->events.on_overfull = on_overfull;
    b->events.ahead_max = ahead;
}

/* Runs one loop iteration, and resumes the connection if its output has
 * drained. */
static void turn(struct bench *b)
{
    uv_run(&b->loop, UV_RUN_NOWAIT);
    conn_set_flush(b->set);
    if (b->conn && conn_pending(b->conn) <= ROOM / 2)
        conn_resume(b->conn);
}

/* Sends up to `n` requests and runs one iteration. Returns the number sent. */
static size_t offer(struct bench *b, char digit, size_t n)
{
    char text[50000];
    ssize_t k;

    n = MIN_OF(n, sizeof text);
    memset(text, digit, n);
    k = send(b->fd, text, n, MSG_DONTWAIT | MSG_NOSIGNAL);
    assert_true(k > 0 || errno == EAGAIN);
    turn(b);
    return k > 0 ? (size_t)k : 0;
}

/* Sends `n` requests without reading. If they are never all accepted, the
 * fixture's alarm fails the test. */
static void pour(struct bench *b, char digit, size_t n)
{
    while (n)
        n -= offer(b, digit, n);
}

/* Sends until the connection stops reading, which must be before `n`
 * requests. */
static void pour_in_vain(struct bench *b, char digit, size_t n)
{
    enum { IDLE_TURNS = 2000 };

    for (unsigned idle = 0; idle < IDLE_TURNS;) {
        size_t k = offer(b, digit, n);
        n -= k;
        assert_true(n > 0);
        assert_non_null(b->conn);
        /* Count a turn as idle only if the connection has stopped reading;
         * until then, a stall is caused by TCP. */
        idle = k || !b->conn->flying || conn_reads_ahead(b->conn) ? 0
                                                                  : idle + 1;
        if (idle == IDLE_TURNS && b->conn->in_at) {
            conn_slow_look(b->set); /* frees processed input */
            idle = 0;
        }
    }
}

/* Reads to the end. Returns the byte count, and the final bytes in `last`. */
static size_t drain(struct bench *b, char *last, size_t size)
{
    static char text[1 << 20];
    size_t got = 0;
    ssize_t n = 1;

    memset(last, 0, size + 1);
    while (n) {
        n = recv(b->fd, text, sizeof text, MSG_DONTWAIT);
        assert_true(n >= 0 || errno == EAGAIN);
        if (n > 0) {
            size_t fresh = MIN_OF((size_t)n, size);
            memmove(last, last + fresh, size - fresh);
            memcpy(last + size - fresh, text + n - fresh, fresh);
            got += (size_t)n;
        }
        turn(b);
    }
    return got;
}

/* Breaks if a client that sends a whole pipeline before reading deadlocks, as
 * many Redis clients would. */
TEST(a_pipeline_is_read_ahead)
{
    enum { MANY = 20 << 20 };
    struct bench b;
    char last[5];

    open_echo(&b, conn_options_default(), 64 << 20);
    pour(&b, '1', 30000);
    pour(&b, '0', MANY);
    assert_true(b.conn->in.size - b.conn->in_at > MANY / 2);
    assert_int_equal(shutdown(b.fd, SHUT_WR), 0);
    assert_int_equal(drain(&b, last, 4), 30000 * UNIT);
    assert_int_equal(b.frames, 30000 + MANY);
    assert_int_equal(ends, 1);
    assert_int_equal(overfull, 0);
    bench_close(&b);
}

/* Breaks if a client that never reads fills the memory, or is disconnected
 * without receiving the reason. */
TEST(a_client_over_the_limit_gets_an_error)
{
    struct bench b;
    char last[5];

    open_echo(&b, conn_options_default(), 1 << 20);
    pour(&b, '1', 30000);
    pour_in_vain(&b, '0', 64 << 20);
    assert_true(b.conn->in.size <= 1 << 20);
    for (unsigned i = 0; i < 30 && !overfull; i++)
        conn_slow_look(b.set);
    assert_int_equal(overfull, 1);
    assert_int_equal(overfull_one, 1);
    pour(&b, '0', 8 << 20); /* the client can finish sending */
    assert_int_equal(shutdown(b.fd, SHUT_WR), 0);
    assert_true(drain(&b, last, 4) < (size_t)30000 * UNIT);
    assert_string_equal(last, "full");
    assert_int_equal(ends, 0);
    bench_close(&b);
}

/* Breaks if the read-ahead limit applies only per client, not in total. */
TEST(total_read_ahead_is_limited)
{
    struct conn_options o = conn_options_default();
    struct bench b;
    char last[5];

    o.partial_max = 2 << 20;
    open_echo(&b, o, 64 << 20);
    pour(&b, '1', 30000);
    pour_in_vain(&b, '0', 64 << 20);
    assert_true(b.set->partial <= 2 << 20);
    for (unsigned i = 0; i < 30 && !overfull; i++)
        conn_slow_look(b.set);
    assert_int_equal(overfull, 1);
    assert_int_equal(overfull_one, 0);
    assert_int_equal(b.set->partial, 0);
    assert_int_equal(shutdown(b.fd, SHUT_WR), 0);
    drain(&b, last, 4);
    assert_string_equal(last, "full");
    bench_close(&b);
}

/* Would break: `printf ... | nc -N` gets no answers, or only some. */
TEST(a_half_closed_client_gets_its_replies)
{
    struct bench b;
    char last[5];

    open_echo(&b, conn_options_default(), 0);
    raw_send(b.fd, slice_str("123"));
    assert_int_equal(shutdown(b.fd, SHUT_WR), 0);
    assert_int_equal(drain(&b, last, 4), 6 * UNIT);
    assert_int_equal(ends, 1);
    BENCH_UNTIL(&b, b.closes);
    assert_int_equal(b.why, STATUS_CLOSED);
    assert_string_equal(b.detail, "all is said");
    bench_close(&b);
}

/* Breaks if pausing in `... | nc -N HOST PORT | less` silently truncates the
 * replies. */
TEST(a_half_closed_client_may_pause)
{
    enum { ALL = 30 << 20 };
    struct conn_options o = conn_options_default();
    struct bench b;
    struct buf *out;
    char last[5];

    o.pending_max = (size_t)4 * ALL;
    open_echo(&b, o, 0);
    out = conn_begin_bytes(b.conn);
    memset(buf_grow(out, ALL), 'x', ALL);
    conn_end_bytes(b.conn);
    conn_set_flush(b.set);
    assert_int_equal(shutdown(b.fd, SHUT_WR), 0);
    BENCH_UNTIL(&b, ends);
    for (unsigned i = 0; i < 60; i++)
        conn_slow_look(b.set);
    bench_settle(&b);
    assert_int_equal(b.closes, 0);
    assert_int_equal(drain(&b, last, 4), ALL);
    bench_close(&b);
}

/* Breaks if a finished connection stays open as long as its peer is idle. */
TEST(a_graceful_close_times_out)
{
    struct bench b;

    open_echo(&b, conn_options_default(), 0);
    conn_ignore(b.conn);
    raw_send(b.fd, slice_str("123"));
    BENCH_UNTIL(&b, b.conn->dropped);
    conn_finish(b.conn, STATUS_DENIED, "go");
    bench_settle(&b);
    assert_int_equal(b.frames, 0);
    assert_int_equal(b.closes, 0); /* the peer gets time to read */
    for (unsigned i = 0; i < 10; i++)
        conn_slow_look(b.set);
    BENCH_UNTIL(&b, b.closes);
    assert_int_equal(b.why, STATUS_DENIED);
    bench_close(&b);
}

/* Breaks if a large reply that is read slowly looks stalled. */
TEST(partial_writes_count_as_progress)
{
    struct bench b;
    uint64_t before;
    char text[100000];

    open_echo(&b, conn_options_default(), 0);
    for (unsigned i = 0; i < 3; i++) {
        struct buf *out = conn_begin_bytes(b.conn);
        memset(buf_grow(out, 10 << 20), 'x', 10 << 20);
        conn_end_bytes(b.conn);
    }
    conn_set_flush(b.set);
    bench_settle(&b);
    assert_true(b.conn->flying);
    before = conn_sent(b.conn);
    for (unsigned i = 0; i < 100 && conn_sent(b.conn) == before; i++) {
        assert_true(recv(b.fd, text, sizeof text, 0) > 0);
        bench_settle(&b);
    }
    assert_true(b.conn->flying);
    assert_true(conn_sent(b.conn) > before);
    assert_false(conn_look(b.conn).lost);
    bench_close(&b);
}

/* ---- conn_gather ---- */

static size_t gather_first(struct conn *c, struct slice bytes, size_t *wanted)
{
    struct bench *b = conn_user(c);

    (void)wanted;
    if (b->frames++) {
        buf_append(&b->payload, bytes.data, bytes.size);
        return bytes.size;
    }
    conn_gather(c);
    conn_pause(c);
    return 0;
}

static void open_gathering(struct bench *b)
{
    bench_open_bytes(b, conn_options_default(), gather_first);
    b->events.on_end = on_end;
    b->events.ahead_max = 8 << 20;
    raw_send(b->fd, slice_str("a"));
    BENCH_UNTIL(b, b->frames);
}

TEST(gathered_input_is_bounded_and_comes_at_once)
{
    enum { LIMIT = 512 << 10 };
    static const char text[4096];
    struct bench b;

    open_gathering(&b);
    for (size_t sent = 1; sent < LIMIT; sent += sizeof text) {
        raw_send(b.fd, slice_of(text, sizeof text));
        BENCH_UNTIL(&b, b.conn->received == sent + sizeof text);
    }
    assert_false(conn_reads_ahead(b.conn));
    conn_resume(b.conn);
    BENCH_UNTIL(&b, b.frames == 2);
    assert_int_equal(b.payload.size, LIMIT + 1);
    conn_pause(b.conn);
    assert_false(conn_reads_ahead(b.conn));
    bench_close(&b);
}

/* Would break: a client that closes with an unread reply loses its pipeline. */
TEST(gathered_input_survives_a_reset)
{
    const struct linger reset = {.l_onoff = 1};
    struct bench b;

    open_gathering(&b);
    assert_int_equal(
        setsockopt(b.fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
    close(b.fd);
    b.fd = -1;
    BENCH_UNTIL(&b, !b.conn || b.conn->ended);
    assert_non_null(b.conn);
    conn_resume(b.conn);
    BENCH_UNTIL(&b, b.closes);
    assert_int_equal(b.payload.size, 1);
    bench_close(&b);
}
