/* test_tunnel.c - the two ends of a tunnel, a peer connection that is relayed
 * through other nodes. */
#include "node/shell/peer/tunnel.h"

#include "tests/unit/test.h"

#include "rpc/conn.h"

static uv_loop_t loop;
static struct memory_hub *hub;
static struct conn_set *set;
static struct end {
    struct tunnel *tunnel;
    struct conn *conn;
    struct buf wire; /* length-prefixed messages to this end */
    size_t written, read;
} ends[2];

static bool send_message(void *arg, const struct routed *m)
{
    struct buf *wire = arg;
    size_t at = wire->size;

    buf_u32(wire, 0);
    routed_encode(m, wire);
    put_u32(wire->data + at, (uint32_t)(wire->size - at - 4));
    return true;
}

static size_t on_bytes(struct conn *c, struct slice bytes,
                       size_t *wanted UNUSED)
{
    struct end *e = conn_user(c);

    for (size_t i = 0; i < bytes.size; i++)
        if (bytes.data[i] != e->read++ % 251)
            fail();
    return bytes.size;
}

static void on_close(struct conn *c, enum status why UNUSED,
                     const char *detail UNUSED)
{
    ((struct end *)conn_user(c))->conn = NULL;
}

static void turn(void)
{
    for (unsigned i = 0; i < 10; i++) {
        conn_set_flush(set);
        uv_run(&loop, UV_RUN_NOWAIT);
    }
}

static void write_bytes(struct end *e, size_t size)
{
    struct buf *out = conn_begin_bytes(e->conn);

    while (size--)
        buf_u8(out, (uint8_t)(e->written++ % 251));
    conn_end_bytes(e->conn);
    turn();
}

static void carry(void)
{
    turn();
    for (unsigned i = 0; ends[0].wire.size || ends[1].wire.size; i ^= 1) {
        struct reader in = reader_of(buf_slice(&ends[i].wire));
        struct routed m;
        while (reader_left(&in)) {
            assert_true(routed_decode(reader_bytes(&in, reader_u32(&in)), &m));
            tunnel_receive(ends[i].tunnel, &m);
        }
        buf_release(&ends[i].wire);
        turn();
    }
}

static int start(void **state UNUSED)
{
    static const struct conn_events events = {.on_bytes = on_bytes,
                                              .on_close = on_close};
    struct conn_options options = conn_options_default();

    options.gate_reads = false;
    uv_loop_init(&loop);
    hub = memory_hub_new(&loop);
    set = conn_set_new(&loop, options);
    for (unsigned i = 0; i < 2; i++) {
        const struct tunnel_options o = {hub, 7, {3, {1, 2, 3}}, send_message,
                                         &ends[!i].wire};
        ends[i] = (struct end){0};
        ends[i].conn =
            conn_new(set, tunnel_new(&ends[i].tunnel, &o), &events, &ends[i]);
    }
    return 0;
}

static int stop(void **state UNUSED)
{
    tunnel_close(ends[0].tunnel);
    carry();
    for (unsigned i = 0; i < 2; i++)
        assert_true(!ends[i].tunnel && !ends[i].conn);
    conn_set_free(set);
    memory_hub_free(hub);
    uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

#define FIXTURE_TEST(f) TEST_WITH(f, start, stop)

/* Would break: a fast sender would fill the relay's memory. */
FIXTURE_TEST(output_waits_for_the_window)
{
    write_bytes(&ends[0], 3 * (size_t)TUNNEL_WINDOW);
    write_bytes(&ends[1], TUNNEL_WINDOW + 1);
    assert_in_range(ends[1].wire.size, TUNNEL_WINDOW, TUNNEL_WINDOW + 4096);
    carry();
    assert_int_equal(ends[1].read, ends[0].written);
    assert_int_equal(ends[0].read, ends[1].written);
}

/* Would break: a forwarded write could overtake one that was lost. */
FIXTURE_TEST(a_lost_message_ends_the_stream)
{
    write_bytes(&ends[0], 251);
    buf_release(&ends[1].wire);
    write_bytes(&ends[0], 251);
    carry();
    assert_int_equal(ends[1].read, 0);
    assert_true(!ends[0].conn && !ends[1].conn);
}

/* Would break: closing a relayed connection drops its last bytes, so a refused
 * node does not learn why. */
FIXTURE_TEST(the_last_bytes_arrive_before_the_end)
{
    write_bytes(&ends[0], 200000);
    conn_finish(ends[0].conn, STATUS_CLOSED, NULL);
    carry();
    assert_int_equal(ends[1].read, 200000);
    assert_null(ends[1].conn);
}

/* Would break: a late message of an old tunnel would end its successor. */
FIXTURE_TEST(messages_are_checked)
{
    struct routed m = {.kind = ROUTED_DATA, .tunnel = 6, .consumed = 1};

    assert_false(tunnel_receive(ends[0].tunnel, &m));
    m.tunnel = 7;
    assert_true(tunnel_receive(ends[0].tunnel, &m));
    assert_null(ends[0].tunnel); /* the message acknowledged unsent bytes */
}
