/* test_conn_count.c - a connection's send and receive progress. */
#include "tests/unit/rpc/bench.h"

#include <netinet/in.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/net/tcp.h"

enum { LARGE = 8 << 20 };

static void on_frame(struct conn *c UNUSED, const struct frame_header *h UNUSED,
                     struct slice payload UNUSED)
{
    fail_msg("nothing was sent to it");
}

static void on_close(struct conn *c UNUSED, enum status why UNUSED,
                     const char *detail UNUSED)
{
}

/* A dialled connection, and the raw socket at its other end. */
static struct conn *dial(struct bench *b, int *other)
{
    static const struct conn_events events = {.on_frame = on_frame,
                                              .on_close = on_close};
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof at;
    int listening = socket(AF_INET, SOCK_STREAM, 0), fd;

    assert_int_equal(bind(listening, (struct sockaddr *)&at, size), 0);
    assert_int_equal(listen(listening, 1), 0);
    assert_int_equal(getsockname(listening, (struct sockaddr *)&at, &size), 0);
    fd = raw_connect(ntohs(at.sin_port));
    *other = accept(listening, NULL, NULL);
    assert_true(*other >= 0);
    close(listening);
    return conn_new(b->set, tcp_adopt(&b->loop, fd, true), &events, NULL);
}

/* Breaks if data still in the local socket buffer counts as delivered. */
TEST(delivered_is_what_the_other_machine_has)
{
    struct frame_header h = header_of(FRAME_REQUEST, MESSAGE_SET, 1);
    uint8_t *bytes = calloc(1, LARGE);
    struct slice payload = slice_of(bytes, LARGE);
    uint64_t all = FRAME_HEADER_SIZE + LARGE, taken = 0, delivered;
    struct bench b;
    struct conn *c;
    int other, unread;

    bench_open(&b, conn_options_default());
    c = dial(&b, &other);
    assert_int_equal(conn_send(c, &h, &payload, 1, CONN_NORMAL), STATUS_OK);
    assert_int_equal(conn_delivered(c), 0);
    do {
        long n;
        conn_set_flush(b.set);
        uv_run(&b.loop, UV_RUN_NOWAIT);
        assert_int_equal(conn_accepted(c), all);
        delivered = conn_delivered(c);
        assert_int_equal(ioctl(other, FIONREAD, &unread), 0);
        assert_true(delivered <= taken + (uint64_t)unread);
        n = raw_read_some(other, bytes, 65536);
        assert_true(n >= 0);
        taken += (uint64_t)n;
    } while (delivered < all);
    bench_close(&b);
    close(other);
    free(bytes);
}

TEST(a_frame_is_arriving_from_its_header_to_its_end)
{
    static const size_t ends[] = {FRAME_HEADER_SIZE - 1, FRAME_HEADER_SIZE,
                                  FRAME_HEADER_SIZE + 4, FRAME_HEADER_SIZE + 5};
    struct frame_header h = {0};
    struct buf frame = {0};
    struct bench b;
    size_t at = 0;

    bench_open(&b, conn_options_default());
    put_frame(&frame, FRAME_REPLY, MESSAGE_GET_REPLY, 7, slice_str("value"));
    for (unsigned i = 0; i < 4; at = ends[i++]) {
        raw_send(b.fd, slice_of(frame.data + at, ends[i] - at));
        BENCH_UNTIL(&b, conn_received(b.conn) == ends[i]);
        assert_int_equal(conn_arriving(b.conn, &h), i == 1 || i == 2);
    }
    assert_int_equal(h.id, 7);
    assert_int_equal(h.kind, FRAME_REPLY);
    assert_int_equal(h.payload_size, 5);
    bench_close(&b);
    buf_release(&frame);
}
