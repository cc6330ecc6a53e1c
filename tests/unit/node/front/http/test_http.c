/* test_http.c - the HTTP frontend of a daemon with two event loops, over raw
 * sockets. */
#include "tests/unit/node/front/redis/talk.h"
#include "tests/unit/node/shell/ask.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/unit/rpc/own_port.h"

#define REQUEST(line) line " HTTP/1.1\r\nHost: localhost\r\n\r\n"
#define CONNECTIONS "coatcheck_connections{door=\"http\"}"
#define RECEIVED "coatcheck_received_bytes_total{door=\"http\"}"

enum { LOOKS = 6000, LOOK_US = 20000 };

static uint16_t port;
static char head[2000], body[200000];

static int start(void **state)
{
    static char option[64];

    (void)state;
    port = own_port();
    snprintf(option, sizeof option, "--http-listen=127.0.0.1:%u", port);
    redis_daemon = daemon_new();
    redis_daemon->args[0] = option;
    redis_daemon->args[1] = "--threads=2";
    daemon_start(redis_daemon);
    return 0;
}

static int open_at(uint16_t at)
{
    struct ask a;
    int fd;

    alarm(300); /* kills a test that hangs */
    ask_open(&a, at);
    fd = dup(a.fd);
    ask_close(&a);
    return fd;
}

/* Reads the next response into `head` and `body`, and returns its status
 * code. */
static long receive(int fd, bool with_body)
{
    size_t n = 0, length;

    while (n < 4 || memcmp(head + n - 4, "\r\n\r\n", 4) != 0) {
        assert_true(n < sizeof head - 1);
        assert_int_equal(recv(fd, head + n++, 1, 0), 1);
    }
    head[n] = 0;
    length = strtoul(strstr(head, "Content-Length:") + 15, NULL, 10);
    length = with_body ? length : 0;
    assert_true(length < sizeof body);
    if (length)
        assert_int_equal(recv(fd, body, length, MSG_WAITALL), length);
    body[length] = 0;
    return strtol(head + strlen("HTTP/1.1 "), NULL, 10);
}

static long get(const char *request)
{
    int fd = open_at(port);
    long code;

    talk_send(fd, request);
    code = receive(fd, true);
    close(fd);
    return code;
}

/* Returns the value of `series` in the last scrape. */
static long value_of(const char *series)
{
    char line[200];
    const char *at;

    snprintf(line, sizeof line, "\n%s ", series);
    at = strstr(body, line);
    if (!at)
        fail_msg("there is no %s", series);
    return at ? strtol(at + strlen(line), NULL, 10) : -1;
}

static long scrape(const char *series)
{
    assert_int_equal(get(REQUEST("GET /metrics")), 200);
    return value_of(series);
}

static void wait_value(const char *series, long value)
{
    for (unsigned i = 0; scrape(series) != value; i++) {
        if (i == LOOKS)
            fail_msg("%s stays %ld, not %ld", series, value_of(series), value);
        usleep(LOOK_US);
    }
}

/* Breaks if an uninitialized node fails the liveness probe or passes the
 * readiness probe. This test creates the cluster that later tests use. */
TEST(a_new_node_is_alive_and_becomes_ready)
{
    assert_int_equal(get(REQUEST("GET /livez")), 200);
    assert_int_equal(get(REQUEST("GET /readyz")), 503);
    assert_string_equal(body, "it does not belong to a cluster yet\n");
    assert_int_equal(scrape("coatcheck_node_state{state=\"blank\"}"), 1);
    must_say(head, "Content-Type: text/plain; version=0.0.4");
    daemon_init(redis_daemon, "3");
    for (unsigned i = 0; get(REQUEST("GET /readyz")) != 200; i++) {
        assert_true(i < LOOKS);
        usleep(LOOK_US);
    }
    assert_int_equal(scrape("coatcheck_groups{role=\"leader\"}"), 4);
    assert_int_equal(get(REQUEST("GET /metrics?groups=1")), 200);
    assert_int_equal(value_of("coatcheck_group_leader{group=\"3\"}"), 1);
}

/* Breaks if an immediate response overtakes a pending one, or a client that
 * half-closes gets no responses. */
TEST(requests_in_a_row_are_answered_in_order)
{
    int fd = open_at(port);

    talk_send(fd, REQUEST("GET /metrics") REQUEST("GET /nothing")
                  REQUEST("HEAD /metrics")
                  "POST /livez HTTP/1.1\r\nHost: [::1]\r\nCookie: old=1\r\n"
                  "Content-Length: 4\r\n\r\nGET " REQUEST("GET /readyz"));
    assert_int_equal(shutdown(fd, SHUT_WR), 0);
    assert_int_equal(receive(fd, true), 200);
    must_say(body, "coatcheck_build_info");
    assert_int_equal(receive(fd, true), 404);
    assert_int_equal(receive(fd, false), 200);
    assert_int_equal(receive(fd, true), 405);
    assert_int_equal(receive(fd, true), 200);
    assert_string_equal(body, "ok\n");
    talk_expect_end(fd);
    close(fd);
}

/* Breaks if the requests of one event loop or frontend are not counted, or stay
 * in flight forever. */
TEST(all_loops_and_frontends_count_requests)
{
    enum { CONNS = 8 };
    int fd = talk_open();
    struct ask a[CONNS];

    for (unsigned i = 0; i < CONNS; i++) {
        ask_open(&a[i], redis_daemon->port);
        ask_must_set(&a[i], "key", "value");
    }
    assert_int_equal(ask_set(&a[0], "", "no key"), STATUS_KEY_EMPTY);
    talk(fd, "get none\r\n", "$-1\r\n");
    wait_value("coatcheck_connections{door=\"native\"}", CONNS);
    assert_true(value_of("coatcheck_requests_total{door=\"native\","
                         "op=\"set\"}") > CONNS);
    assert_true(value_of("coatcheck_requests_total{door=\"redis\","
                         "op=\"get\"}") >= 1);
    assert_true(value_of("coatcheck_request_duration_seconds_count"
                         "{kind=\"write\"}") >= CONNS);
    assert_true(value_of("coatcheck_commit_duration_seconds_count") >= CONNS);
    assert_true(value_of("coatcheck_apply_duration_seconds_count") >= CONNS);
    assert_true(value_of("coatcheck_log_sync_duration_seconds_count") >= CONNS);
    assert_int_equal(
        value_of("coatcheck_request_errors_total{status=\"KEY_EMPTY\"}"), 1);
    assert_int_equal(value_of("coatcheck_received_bytes_total{door=\"redis\"}"),
                     10);
    assert_int_equal(value_of("coatcheck_sent_bytes_total{door=\"redis\"}"), 5);
    assert_int_equal(value_of("coatcheck_requests_in_flight"), 0);
    for (unsigned i = 0; i < CONNS; i++)
        ask_close(&a[i]);
    talk_close(fd);
    wait_value("coatcheck_connections{door=\"native\"}", 0);
}

/* Breaks if reads that await buffer space when their client disconnects count
 * as in flight forever. */
TEST(a_disconnect_leaves_no_reads_in_flight)
{
    enum { VALUE = 200000, GETS = 1000 };
    uint8_t *value = xcalloc(1, VALUE);
    int fd = talk_open();
    struct ask a;

    ask_open(&a, redis_daemon->port);
    for (unsigned i = 0;
         ask_set_bytes(&a, slice_str("big"), slice_of(value, VALUE)); i++)
        assert_true(i < 100);
    ask_close(&a);
    free(value);
    for (unsigned i = 0; i < GETS; i++)
        talk_send(fd, "get big\r\n");
    talk_expect(fd, "$200000\r\n");
    talk_close(fd);
    wait_value("coatcheck_connections{door=\"redis\"}", 0);
    wait_value("coatcheck_requests_in_flight", 0);
}

/* Breaks if the server waits for a 1 GB body, or a TCP reset discards the error
 * response. */
TEST(what_is_refused_is_told_why_and_ends)
{
    static const uint8_t some[1000];
    int fd = open_at(port);

    talk_send(fd, "POST /metrics HTTP/1.1\r\nHost: localhost\r\n"
                  "Content-Length: 1000000000\r\n\r\n");
    assert_int_equal(receive(fd, true), 413);
    must_say(head, "Connection: close");
    talk_expect_end(fd);
    close(fd);
    fd = open_at(port);
    talk_send_bytes(fd, slice_of(some, sizeof some));
    assert_int_equal(receive(fd, true), 400);
    must_say(body, "the request is not HTTP");
    close(fd);
    wait_value("coatcheck_connections_refused_total{door=\"http\","
               "reason=\"protocol\"}", 1);
    assert_int_equal(get("GET /livez HTTP/1.1\r\nHost: a.test\r\n\r\n"), 421);
}

/* Breaks if an incomplete request holds its connection forever, or a client
 * that never reads exhausts memory. */
TEST(slow_senders_and_readers_are_sent_away)
{
    enum { SCRAPES = 20000 }; /* 400 MB of responses */
    static const char request[] = REQUEST("GET /metrics");
    int sender = open_at(port), reader = open_at(port);
    long before = scrape(RECEIVED);
    struct buf all = {0};

    talk_send(sender, "GET /livez HTTP/1.1\r\nHo");
    for (unsigned i = 0; i < SCRAPES; i++)
        buf_append(&all, request, strlen(request));
    assert_true(send(reader, all.data, all.size, MSG_DONTWAIT) > 30000);
    buf_release(&all);
    assert_int_equal(receive(sender, true), 408);
    talk_expect_end(sender);
    /* The node has read less than half of the 860,000 bytes of requests,
     * because their responses are not being read. */
    assert_true(scrape(RECEIVED) - before < 400000);
    wait_value(CONNECTIONS, 1);
    close(sender);
    close(reader);
}

/* Breaks if idle clients at the connection limit lock out the liveness probe,
 * so that the node gets restarted. */
TEST(a_probe_gets_in_when_all_places_are_taken)
{
    enum { STRANGERS = 300 };
    int fd[STRANGERS];

    for (unsigned i = 0; i < STRANGERS; i++) {
        fd[i] = open_at(port);
        talk_send(fd[i], REQUEST("GET /livez"));
        assert_int_equal(receive(fd[i], true), 200);
    }
    assert_in_range(scrape(CONNECTIONS), 1, 256);
    assert_true(value_of("coatcheck_connections_refused_total{door=\"http\","
                         "reason=\"full\"}") >= STRANGERS - 256);
    talk_expect_end(fd[0]);
    talk_send(fd[STRANGERS - 1], REQUEST("GET /readyz"));
    assert_int_equal(receive(fd[STRANGERS - 1], true), 200);
    for (unsigned i = 0; i < STRANGERS; i++)
        close(fd[i]);
}

/* Breaks if an idle or active scraper prevents a clean shutdown. */
TEST(the_node_stops_while_it_is_asked)
{
    int idle = open_at(port), busy = open_at(port);

    talk_send(idle, REQUEST("GET /livez"));
    assert_int_equal(receive(idle, true), 200);
    for (unsigned i = 0; i < 500; i++)
        talk_send(busy, REQUEST("HEAD /metrics"));
    daemon_stop(redis_daemon);
    talk_expect_end(idle);
    close(idle);
    close(busy);
}

static int end(void **state)
{
    (void)state;
    daemon_free(redis_daemon);
    return 0;
}

TEST_GROUP(start, end)
