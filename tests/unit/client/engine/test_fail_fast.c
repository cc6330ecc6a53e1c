/* test_fail_fast.c - failing early when all endpoints are closed ports or other
 * kinds of server. Requests have a one-minute timeout, so the status shows
 * whether a request waited for it. */
#include "client/stream/watch.h"
#include "tests/unit/client/fixture.h"

#include <stdio.h>
#include <string.h>

#include "tests/unit/rpc/own_port.h"

/* A server for another protocol, on the test's loop. It replies once it has
 * received a line of text. */
struct other {
    uv_tcp_t listener;
    char answer[64], endpoint[32];
    uint16_t port;
};

static char space[4096];

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

static void on_alloc(uv_handle_t *handle, size_t size, uv_buf_t *buf)
{
    (void)handle;
    (void)size;
    *buf = uv_buf_init(space, sizeof space);
}

static void on_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
    struct other *o = s->data;
    uv_buf_t out = uv_buf_init(o->answer, (unsigned)strlen(o->answer));

    if (n < 0)
        uv_close((uv_handle_t *)s, on_closed);
    else if (n && memchr(buf->base, '\n', strnlen(buf->base, (size_t)n)))
        assert_true(uv_try_write(s, &out, 1) > 0);
}

static void on_connection(uv_stream_t *listener, int status)
{
    uv_tcp_t *peer = calloc(1, sizeof *peer);

    assert_int_equal(status, 0);
    assert_int_equal(uv_tcp_init(listener->loop, peer), 0);
    peer->data = CONTAINER_OF(listener, struct other, listener);
    assert_int_equal(uv_accept(listener, (uv_stream_t *)peer), 0);
    assert_int_equal(uv_read_start((uv_stream_t *)peer, on_alloc, on_read), 0);
}

static void other_open(struct other *o, uv_loop_t *loop, uint16_t port,
                       const char *answer)
{
    struct sockaddr_in at;

    *o = (struct other){.port = port};
    snprintf(o->answer, sizeof o->answer, "%s", answer);
    snprintf(o->endpoint, sizeof o->endpoint, "127.0.0.1:%u", o->port);
    assert_int_equal(uv_ip4_addr("127.0.0.1", o->port, &at), 0);
    assert_int_equal(uv_tcp_init(loop, &o->listener), 0);
    assert_int_equal(uv_tcp_bind(&o->listener, (struct sockaddr *)&at, 0), 0);
    assert_int_equal(uv_listen((uv_stream_t *)&o->listener, 8, on_connection),
                     0);
}

static struct coat_client *client_of(uv_loop_t *loop, const char *endpoints,
                                     unsigned fail_fast)
{
    struct coat_options o = COAT_OPTIONS;
    char error[COAT_ERROR_MAX];
    struct coat_client *c;

    o.endpoints = endpoints;
    o.timeout = 60000;
    o.fail_fast = fail_fast;
    c = coat_client_new(loop, &o, error, sizeof error);
    assert_non_null(c);
    return c;
}

static void close_all(uv_loop_t *loop, struct coat_client *c)
{
    coat_client_close(c, NULL, NULL);
    assert_int_equal(uv_run(loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(loop), 0);
}

/* Breaks if a wrong port causes a long wait and then a timeout error. */
TEST(another_server_is_named_at_once)
{
    static const struct {
        const char *answer, *name;
    } servers[] = {
        {"HTTP/1.1 400 Bad Request\r\n\r\n", "an HTTP server"},
        {"-ERR unknown command 'X'\r\n", "a Redis server"},
        {"SSH-2.0-OpenSSH_9.2\r\n", "an SSH server"},
        {"what?\r\n", "a server of some other protocol"},
    };
    uv_loop_t loop;
    struct coat_client *c;
    struct other o;

    for (unsigned i = 0; i < ARRAY_LEN(servers); i++) {
        struct answer a = {0}, b = {0};
        assert_int_equal(uv_loop_init(&loop), 0);
        other_open(&o, &loop, own_port(), servers[i].answer);
        c = client_of(&loop, o.endpoint, 0);
        assert_int_equal(coat_get(c, COAT_STR("k"), NULL, answer_take, &a),
                         COAT_OK);
        run_until(&loop, &a.done);
        assert_int_equal(a.status, COAT_CONNECTION);
        assert_non_null(strstr(a.detail, o.endpoint));
        assert_non_null(strstr(a.detail, servers[i].name));
        /* The next request tries the endpoint again, because the server may
         * have changed. */
        assert_int_equal(coat_set(c, COAT_STR("k"), COAT_STR("v"), NULL,
                                  answer_take, &b),
                         COAT_OK);
        run_until(&loop, &b.done);
        assert_int_equal(b.status, COAT_CONNECTION);
        uv_close((uv_handle_t *)&o.listener, NULL);
        close_all(&loop, c);
    }
}

/* Breaks if one wrong endpoint keeps the client from using a good one. */
TEST(a_node_beside_another_server_answers)
{
    struct fixture *t = begin(1);
    struct answer a = {0};
    struct coat_client *c;
    struct other o;
    char both[400];

    other_open(&o, &t->loop, own_port(), "HTTP/1.1 400 Bad Request\r\n\r\n");
    snprintf(both, sizeof both, "%s,%s", o.endpoint, t->f.endpoints);
    c = client_of(&t->loop, both, 0);
    assert_int_equal(coat_set(c, COAT_STR("k"), COAT_STR("v"), NULL,
                              answer_take, &a),
                     COAT_OK);
    run_until(&t->loop, &a.done);
    assert_int_equal(a.status, COAT_OK);
    coat_client_close(c, NULL, NULL);
    uv_close((uv_handle_t *)&o.listener, NULL);
    stop(t);
}

/* Breaks if requests with fail_fast wait although all ports are closed. */
TEST(closed_ports_fail_fast_if_asked_to)
{
    struct answer a = {0}, b = {0};
    struct coat_client *c;
    char endpoints[100], last[32];
    uv_loop_t loop;

    snprintf(last, sizeof last, "127.0.0.1:%u", own_port());
    snprintf(endpoints, sizeof endpoints, "127.0.0.1:%u,127.0.0.1:%u,%s",
             own_port(), own_port(), last);
    assert_int_equal(uv_loop_init(&loop), 0);
    c = client_of(&loop, endpoints, 1);
    assert_int_equal(coat_get(c, COAT_STR("k"), NULL, answer_take, &a),
                     COAT_OK);
    run_until(&loop, &a.done);
    assert_int_equal(a.status, COAT_CONNECTION);
    assert_non_null(strstr(a.detail, "connection refused"));
    assert_int_equal(coat_set(c, COAT_STR("k"), COAT_STR("v"), NULL,
                              answer_take, &b),
                     COAT_OK);
    run_until(&loop, &b.done);
    assert_int_equal(b.status, COAT_CONNECTION);
    close_all(&loop, c);
}

/* Breaks if fail_fast applies only to the first connection, or a request fails
 * while one node is still up. */
TEST(a_cluster_that_goes_away_is_told_too)
{
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t = calloc(1, sizeof *t);
    struct answer a;

    o.timeout = 60000;
    o.fail_fast = 1;
    start(t, 3, o);
    a = set(t, "k", "v");
    assert_int_equal(a.status, COAT_OK);
    for (unsigned g = 0; g < t->f.map->n_groups; g++)
        t->f.leaders[g] = 3;
    fake_stop(&t->f.nodes[0]);
    fake_stop(&t->f.nodes[1]);
    a = get(t, "k");
    assert_int_equal(a.status, COAT_OK);
    fake_stop(&t->f.nodes[2]);
    a = get(t, "k");
    assert_int_equal(a.status, COAT_CONNECTION);
    a = set(t, "k", "w");
    assert_int_equal(a.status, COAT_CONNECTION);
    stop(t);
}

static void on_watch_end(enum coat_status status, const char *detail,
                         void *user)
{
    answer_take(&(struct coat_reply){.status = status, .detail = detail}, user);
}

/* Breaks if a watch stays silent forever after its certificate has expired. The
 * client treats that like the non-Coatcheck server used here. */
TEST(a_watch_that_all_nodes_refuse_ends)
{
    struct fixture *t = begin(1);
    uint16_t port = listener_address(t->f.nodes[0].listener)->port;
    struct answer a = {0};
    struct other o;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    fake_stop(&t->f.nodes[0]);
    uv_run(&t->loop, UV_RUN_NOWAIT); /* closes the node's port */
    other_open(&o, &t->loop, port, "HTTP/1.1 400 Bad Request\r\n\r\n");
    t->c->settings.timeout = MS(100); /* keeps the test short */
    assert_int_equal(coat_watch_start(t->c, NULL, NULL, on_watch_end, &a, NULL),
                     COAT_OK);
    run_until(&t->loop, &a.done);
    assert_int_equal(a.status, COAT_CONNECTION);
    assert_non_null(strstr(a.detail, o.endpoint));
    uv_close((uv_handle_t *)&o.listener, NULL);
    stop(t);
}

/* Breaks if an idle program loses its watch because of an old refusal whose
 * cause has been fixed. */
TEST(old_refusals_do_not_end_a_watch)
{
    struct fixture *t = begin(1);
    struct fake_node *n = &t->f.nodes[0];
    struct answer a = {0};
    struct coat_watch *w;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    n->frozen = true;
    fake_break(n);
    while (!t->c->counters.disconnects)
        uv_run(&t->loop, UV_RUN_ONCE);
    reach_failed(t->c, t->c->peers, true);
    t->c->settings.timeout = MS(100);
    assert_int_equal(coat_watch_start(t->c, NULL, NULL, on_watch_end, &a, &w),
                     COAT_OK);
    w->refused_since.ms = 1; /* long ago */
    while (!a.done && !n->watches)
        uv_run(&t->loop, UV_RUN_ONCE);
    assert_false(a.done);
    n->frozen = false;
    fake_change(&t->f, "k", "w");
    while (!a.done && !w->n_heard)
        uv_run(&t->loop, UV_RUN_ONCE);
    assert_false(a.done);
    coat_watch_stop(w);
    stop(t);
}
