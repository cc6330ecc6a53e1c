/* test_nosigpipe.c - writes to a socket whose peer may be gone. */
#include "tests/unit/test.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/net/nosigpipe.h"

enum { SIZE = 8 << 20 };

struct wire {
    uv_loop_t loop;
    uv_tcp_t tcp;
    int peer;
    struct nosigpipe q;
    unsigned sent, closed;
    int result;
};

static volatile sig_atomic_t pipes;

static void on_sigpipe(int number)
{
    (void)number;
    pipes++;
}

static void wire_open(struct wire *w)
{
    int pair[2];

    *w = (struct wire){0};
    pipes = 0;
    signal(SIGPIPE, on_sigpipe);
    alarm(60); /* fail instead of hanging */
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    assert_int_equal(uv_loop_init(&w->loop), 0);
    assert_int_equal(uv_tcp_init(&w->loop, &w->tcp), 0);
    assert_int_equal(uv_tcp_open(&w->tcp, pair[0]), 0);
    w->peer = pair[1];
}

static void on_sent(struct nosigpipe *q, int result)
{
    struct wire *w = CONTAINER_OF(q, struct wire, q);

    w->sent++;
    w->result = result;
}

static void on_closed(struct nosigpipe *q)
{
    CONTAINER_OF(q, struct wire, q)->closed++;
}

static void wire_close(struct wire *w)
{
    if (w->peer >= 0)
        close(w->peer);
    nosigpipe_close(&w->q, on_closed);
    uv_close((uv_handle_t *)&w->tcp, NULL);
    uv_run(&w->loop, UV_RUN_DEFAULT);
    assert_int_equal(w->closed, 1);
    assert_int_equal(uv_loop_close(&w->loop), 0);
    assert_int_equal(pipes, 0);
    alarm(0);
}

/* Breaks if a request larger than the socket buffer stalls or loses bytes. */
TEST(a_large_write_completes)
{
    struct wire w;
    uint8_t *all = xmalloc(SIZE), *got = xmalloc(SIZE);
    size_t taken, read_so_far = 0;

    for (size_t i = 0; i < SIZE; i++)
        all[i] = (uint8_t)(i >> 9);
    wire_open(&w);
    for (unsigned round = 1; round <= 2; round++) { /* reuses the descriptor */
        read_so_far = 0;
        assert_int_equal(nosigpipe_try(&w.tcp, slice_of(all, SIZE), &taken), 0);
        assert_true(taken > 0 && taken < SIZE);
        assert_int_equal(nosigpipe_send(&w.q, &w.tcp,
                                        slice_of(all + taken, SIZE - taken),
                                        on_sent),
                         0);
        while (read_so_far < SIZE) {
            ssize_t n = recv(w.peer, got + read_so_far, SIZE - read_so_far,
                             MSG_DONTWAIT);
            if (n > 0)
                read_so_far += (size_t)n;
            uv_run(&w.loop, UV_RUN_NOWAIT);
        }
        while (w.sent < round)
            uv_run(&w.loop, UV_RUN_ONCE);
        assert_int_equal(w.result, 0);
        assert_memory_equal(got, all, SIZE);
    }
    free(all);
    free(got);
    wire_close(&w);
}

/* Breaks if SIGPIPE kills the client program when a node dies. */
TEST(a_peer_that_is_gone_is_an_error_and_no_signal)
{
    struct wire w;
    uint8_t *all = xcalloc(1, SIZE);
    size_t taken;

    wire_open(&w);
    assert_int_equal(nosigpipe_try(&w.tcp, slice_of(all, SIZE), &taken), 0);
    assert_int_equal(nosigpipe_send(&w.q, &w.tcp, slice_of(all, SIZE), on_sent),
                     0);
    close(w.peer);
    w.peer = -1;
    while (!w.sent)
        uv_run(&w.loop, UV_RUN_ONCE);
    assert_true(w.result < 0);
    assert_true(nosigpipe_try(&w.tcp, slice_of(all, 1), &taken) < 0);
    free(all);
    wire_close(&w);
}

TEST(stopping_a_write_skips_its_callback)
{
    struct wire w;
    uint8_t *all = xcalloc(1, SIZE);
    size_t taken;

    wire_open(&w);
    assert_false(nosigpipe_stop(&w.q));
    assert_int_equal(nosigpipe_try(&w.tcp, slice_of(all, SIZE), &taken), 0);
    assert_int_equal(nosigpipe_send(&w.q, &w.tcp, slice_of(all, SIZE), on_sent),
                     0);
    assert_true(nosigpipe_stop(&w.q));
    free(all);
    wire_close(&w);
    assert_int_equal(w.sent, 0);
}
