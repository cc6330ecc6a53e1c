/* test_accept_queue.c - listeners and dialers with TLS, on loopback. */
#include "tests/unit/rpc/bench.h"

#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/codec/codec.h"
#include "rpc/dialer.h"
#include "rpc/tls/accept_queue.h"
#include "tests/unit/rpc/pki.h"

static struct context {
    uv_loop_t loop;
    struct pki ca;
    struct tls_hub *server, *client;
    struct conn_set *set;
    struct listener *listener;
    uint8_t refusal[FRAME_ERROR_SIZE];
    unsigned accepted, secure, ups, answers, failures;
    uint16_t answer;
    enum status why;
    char detail[400];
} s;

static int setup(void **state UNUSED)
{
    struct tls_context *server, *client;
    struct pki node;

    rules_begin();
    s = (struct context){.ca = pki_authority()};
    node = pki_node(&s.ca, "n1");
    server = pki_node_context(&node, s.ca.cert);
    client = pki_client_context(NULL, s.ca.cert);
    assert_int_equal(uv_loop_init(&s.loop), 0);
    s.server = tls_hub_new(&s.loop, server);
    s.client = tls_hub_new(&s.loop, client);
    tls_context_unref(server);
    tls_context_unref(client);
    s.set = conn_set_new(&s.loop, conn_options_default());
    conn_set_drive(s.set);
    return 0;
}

static int teardown(void **state UNUSED)
{
    listener_free(s.listener);
    s.listener = NULL;
    conn_set_free(s.set);
    tls_hub_free(s.server);
    tls_hub_free(s.client);
    uv_run(&s.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&s.loop), 0);
    pki_forget();
    rules_end();
    return 0;
}

#define UNTIL(condition)                                                       \
    do {                                                                       \
        while (!(condition))                                                   \
            uv_run(&s.loop, UV_RUN_ONCE);                                      \
    } while (0)

static uint64_t ended(enum tls_result result)
{
    return tls_hub_handshakes(s.server, result);
}

/* ---- server ---- */

static void on_request(struct conn *c, const struct frame_header *h,
                       struct slice payload)
{
    struct frame_header reply = header_of(FRAME_REPLY, h->type + 1, h->id);

    assert_int_equal(conn_send(c, &reply, &payload, 1, CONN_NORMAL), STATUS_OK);
}

static void on_close(struct conn *c UNUSED, enum status why UNUSED,
                     const char *detail UNUSED)
{
    if (s.listener)
        listener_left(s.listener);
}

static void on_accept(struct listener *l UNUSED, struct stream *stream,
                      void *user UNUSED)
{
    static const struct conn_events events = {.on_frame = on_request,
                                              .on_close = on_close};

    s.accepted++;
    s.secure += stream->ops->identity != NULL;
    conn_new(s.set, stream, &events, NULL);
}

static uint16_t listen_with(struct tls_accepting tls, unsigned conns_max)
{
    struct listener_options o = {
        .address = {.host = "127.0.0.1"}, .conns_max = conns_max, .tls = tls,
        .refusal = slice_of(s.refusal, sizeof s.refusal)};
    char error[LISTENER_ERROR_SIZE];

    frame_error(s.refusal, STATUS_BUSY);
    s.listener = listener_new(&s.loop, &o, on_accept, NULL, error);
    assert_non_null(s.listener);
    return listener_address(s.listener)->port;
}

/* ---- client ---- */

/* This payload size makes the frame start like a TLS handshake: 0x16 0x03. */
static const uint8_t question[0x0316];

static void on_up(struct dialer *d UNUSED, struct conn *c)
{
    struct frame_header h = header_of(FRAME_REQUEST, MESSAGE_GET, 1);
    struct slice part = slice_of(question, sizeof question);

    s.ups++;
    assert_int_equal(conn_send(c, &h, &part, 1, CONN_NORMAL), STATUS_OK);
}

static void on_answer(struct dialer *d UNUSED, const struct frame_header *h,
                      struct slice payload)
{
    struct error_reply e;

    s.answers++;
    s.answer = h->type;
    if (h->type != MESSAGE_ERROR)
        return;
    assert_int_equal(error_reply_decode(payload, &e), STATUS_OK);
    s.why = e.status;
    snprintf(s.detail, sizeof s.detail, "%.*s", (int)e.detail.size,
             e.detail.size ? (const char *)e.detail.data : "");
}

static void on_down(struct dialer *d, enum status why UNUSED,
                    const char *detail UNUSED)
{
    dialer_stop(d);
}

static void on_failed(struct dialer *d, enum status why, const char *detail)
{
    s.failures++;
    s.why = why;
    snprintf(s.detail, sizeof s.detail, "%s", detail);
    dialer_stop(d);
}

/* Dials, and runs the loop until a reply or a failure. */
static struct dialer *ask(struct tls_dialling tls)
{
    static const struct dialer_events events = {
        .on_up = on_up, .on_frame = on_answer, .on_down = on_down,
        .on_failed = on_failed};
    struct dialer_options o =
        dialer_options_default(listener_address(s.listener), 1);
    unsigned before = s.answers + s.failures;
    struct dialer *d;

    o.tls = tls;
    o.connect_timeout = MS(50000);
    d = dialer_new(s.set, &o, &events, NULL);
    dialer_start(d);
    UNTIL(s.answers + s.failures > before);
    return d;
}

/* ---- tests ---- */

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(one_option_enables_tls)
{
    listen_with((struct tls_accepting){s.server}, 10);
    dialer_free(ask((struct tls_dialling){s.client}));
    assert_int_equal(s.answer, MESSAGE_GET + 1);
    assert_int_equal(s.secure, 1);
    assert_int_equal(ended(TLS_DONE), 1);
    UNTIL(!listener_count(s.listener));
}

FIXTURE_TEST(plain_bytes_get_a_plain_answer)
{
    static const char *const talks[][2] = {
        {"GET / HTTP/1.1\r\n\r\n", "HTTP/1.1 400 "},
        {"*1\r\n$4\r\nPING\r\n", "-ERR this port requires TLS\r\n"},
        {"hello there\n", "-ERR this port requires TLS\r\n"},
    };
    uint16_t port = listen_with((struct tls_accepting){s.server}, 10);
    char said[64];

    for (unsigned i = 0; i < ARRAY_LEN(talks); i++) {
        int fd = raw_connect(port);
        raw_send(fd, slice_str(talks[i][0]));
        UNTIL(ended(TLS_PLAIN) == i + 1);
        raw_read(fd, said, strlen(talks[i][1]));
        assert_memory_equal(said, talks[i][1], strlen(talks[i][1]));
        close(fd);
    }
    dialer_free(ask((struct tls_dialling){0}));
    assert_int_equal(s.why, STATUS_DENIED);
    assert_string_equal(s.detail, "this port requires TLS");
    assert_int_equal(s.accepted, 0);
    assert_int_equal(listener_count(s.listener), 0);
}

FIXTURE_TEST(a_port_that_allows_both_tells_them_apart)
{
    int pooled = raw_connect(
        listen_with((struct tls_accepting){s.server, .plain_too = true}, 10));

    dialer_free(ask((struct tls_dialling){0}));
    assert_int_equal(s.answer, MESSAGE_GET + 1);
    assert_int_equal(s.secure, 0);
    dialer_free(ask((struct tls_dialling){s.client, .plain_too = true}));
    assert_int_equal(s.secure, 1);
    /* A wrong certificate must not trigger the plaintext fallback. */
    dialer_free(ask((struct tls_dialling){s.client, TLS_A_NODE, "n2", true}));
    assert_int_equal(s.why, STATUS_DENIED);
    assert_non_null(strstr(s.detail, "is for n1, not for n2"));
    assert_int_equal(s.ups, 2);
    /* A silent connection is accepted as an idle plaintext client. */
    UNTIL(s.accepted == 3);
    assert_int_equal(ended(TLS_LATE), 0);
    close(pooled);
}

FIXTURE_TEST(a_dialer_goes_without_tls_only_if_it_may)
{
    listen_with((struct tls_accepting){0}, 10);
    dialer_free(ask((struct tls_dialling){s.client}));
    assert_int_equal(s.ups, 0);
    assert_int_equal(s.why, STATUS_DENIED);
    assert_non_null(strstr(s.detail, "it does not speak TLS"));
    dialer_free(ask((struct tls_dialling){s.client, .plain_too = true}));
    assert_int_equal(s.answer, MESSAGE_GET + 1);
}

FIXTURE_TEST(an_excess_client_is_refused_over_tls)
{
    struct dialer *first;

    listen_with((struct tls_accepting){s.server}, 1);
    first = ask((struct tls_dialling){s.client});
    dialer_free(ask((struct tls_dialling){s.client}));
    assert_int_equal(s.why, STATUS_BUSY);
    assert_int_equal(ended(TLS_DONE), 2);
    assert_int_equal(listener_count(s.listener), 1);
    assert_int_equal(listener_refused(s.listener), 1);
    dialer_free(first);
}

static void make_hello(struct buf *out)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl = SSL_new(context);
    BIO *to = BIO_new(BIO_s_mem());
    char *bytes;
    long size;

    SSL_set_bio(ssl, BIO_new(BIO_s_mem()), to);
    assert_int_equal(SSL_connect(ssl), -1);
    size = BIO_get_mem_data(to, &bytes);
    buf_append(out, bytes, (size_t)size);
    SSL_free(ssl);
    SSL_CTX_free(context);
}

/* Breaks if the loop spends seconds on handshakes for clients that have given
 * up. */
FIXTURE_TEST(few_begin_in_a_turn_and_the_newest_first)
{
    enum { N = 5 * ACCEPT_QUEUE_PER_TURN };
    uint16_t port = listen_with((struct tls_accepting){s.server}, N);
    struct buf hello = {0};
    bool answered[N] = {0};
    unsigned n = 0;
    int fds[N];

    make_hello(&hello);
    for (unsigned i = 0; i < N; i++) {
        fds[i] = raw_connect(port);
        UNTIL(listener_count(s.listener) == i + 1);
    }
    uv_run(&s.loop, UV_RUN_NOWAIT); /* register all sockets with the poll */
    for (unsigned i = 0; i < N; i++)
        raw_send(fds[i], buf_slice(&hello)); /* they become readable in order */
    while (!n) {
        uv_run(&s.loop, UV_RUN_NOWAIT);
        for (unsigned i = 0; i < N; i++) {
            uint8_t byte;
            answered[i] = raw_read_some(fds[i], &byte, 1) > 0;
            n += answered[i];
        }
    }
    assert_in_range(n, 1, ACCEPT_QUEUE_PER_TURN);
    assert_false(answered[0]);
    for (unsigned i = 0; i < N; i++)
        close(fds[i]); /* teardown finds connections in every stage */
    buf_release(&hello);
}

/* Breaks if a busy node accepts only a few hundred clients a second, or
 * expensive signatures delay heartbeats. */
FIXTURE_TEST(the_handshake_rate_follows_their_cost)
{
    listen_with((struct tls_accepting){s.server}, 10);
    assert_int_equal(tls_hub_handshake_us(s.server), 0);
    dialer_free(ask((struct tls_dialling){s.client}));
    assert_int_not_equal(tls_hub_handshake_us(s.server), 0);
    assert_int_equal(tls_hub_handshake_us(s.client), 0);
    assert_int_equal(accept_queue_per_turn(0), ACCEPT_QUEUE_PER_TURN);
    assert_int_equal(accept_queue_per_turn(1), ACCEPT_QUEUE_PER_TURN_MAX);
    assert_int_equal(accept_queue_per_turn(ACCEPT_QUEUE_TURN_US / 10), 10);
    assert_int_equal(accept_queue_per_turn(1000000), ACCEPT_QUEUE_PER_TURN);
}

FIXTURE_TEST(silence_and_half_a_hello_keep_nobody_out)
{
    uint16_t port = listen_with((struct tls_accepting){s.server}, 10);
    int silent = raw_connect(port), half = raw_connect(port);
    struct buf hello = {0};
    uint8_t byte;

    make_hello(&hello);
    raw_send(half, slice_of(hello.data, hello.size / 2));
    close(raw_connect(port));
    dialer_free(ask((struct tls_dialling){s.client}));
    assert_int_equal(s.answer, MESSAGE_GET + 1);
    UNTIL(!listener_count(s.listener));
    assert_int_equal(ended(TLS_LATE), 2);
    assert_int_equal(ended(TLS_BROKEN), 1);
    assert_int_equal(read(silent, &byte, 1), 0);
    assert_int_equal(read(half, &byte, 1), 0);
    close(silent);
    close(half);
    buf_release(&hello);
}
