/* test_stop.c - a daemon is told to end while something of it is slow. */
#include "tests/unit/node/shell/ask.h"
#include "tests/unit/node/shell/daemon.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "proto/op/scan.h"

static int setup(void **state)
{
    struct daemon *d = daemon_new();

    d->failpoints = true;
    *state = d;
    return 0;
}

static int teardown(void **state)
{
    unsetenv("COAT_FAILPOINT");
    daemon_free(*state);
    return 0;
}

static void send_scan(struct ask *a, uint64_t id)
{
    struct scan s = {.group = 1};
    struct buf body = {0}, payload = {0};
    struct stream_request m = {0};

    scan_encode(&s, &body);
    m.body = buf_slice(&body);
    stream_request_encode(&m, &payload);
    ask_send(a, FRAME_REQUEST, MESSAGE_SCAN, id, buf_slice(&payload));
    buf_release(&body);
    buf_release(&payload);
}

static void begin(struct daemon *d, const char *failpoint)
{
    struct ask a;

    setenv("COAT_FAILPOINT", failpoint, 1);
    daemon_start(d);
    daemon_init(d, "2");
    ask_open(&a, d->port);
    ask_must_set(&a, "a", "1");
    ask_must_set(&a, "b", "2");
    ask_close(&a);
}

static void must_be_whole(struct daemon *d)
{
    struct ask a;

    unsetenv("COAT_FAILPOINT");
    daemon_start(d);
    ask_open(&a, d->port);
    ask_get(&a, "a", "1");
    ask_get(&a, "b", "2");
    ask_close(&a);
    daemon_stop(d);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: on a slow disk a stop would free what workers still read from,
 * and crash; or wait for all of them, for minutes. Each read takes longer than
 * a stop may, so it has waited for none. */
FIXTURE_TEST(a_stop_does_not_wait_for_workers_that_read)
{
    enum { SCANS = 40 };
    struct daemon *d = *state;
    struct ask a;

    begin(d, "SCAN_READ=delay:60000@1+");
    ask_open(&a, d->port);
    for (unsigned i = 1; i <= SCANS; i++)
        send_scan(&a, i);
    daemon_wait_said(d, "name=SCAN_READ");
    daemon_stop(d);
    assert_true(daemon_said(d, "node_stopped"));
    assert_false(daemon_said(d, "node_stop_cut_short"));
    ask_close(&a);
    must_be_whole(d);
}

/* Would break: a disk that hangs would keep the process for ever, until
 * somebody kills it. */
FIXTURE_TEST(a_stop_ends_though_the_disk_does_not)
{
    struct daemon *d = *state;

    begin(d, "STOP_LOG_SETTLED=delay:600000");
    daemon_stop(d);
    assert_true(daemon_said(d, "node_stop_cut_short"));
    must_be_whole(d);
}

/* Would break: what a client has sent before the stop, and the node has carried
 * out, would get no answer. */
FIXTURE_TEST(replies_leave_before_the_end)
{
    struct daemon *d = *state;
    struct buf value = {0};
    struct get_request q = {.key = slice_str("large")};
    struct buf b = {0};
    struct get_reply r;
    struct ask a;

    begin(d, "");
    buf_grow(&value, 12 << 20);
    memset(value.data, 'x', value.size);
    ask_open(&a, d->port);
    assert_int_equal(ask_set_bytes(&a, q.key, buf_slice(&value)), STATUS_OK);
    get_request_encode(&q, &b);
    ask_send(&a, FRAME_REQUEST, MESSAGE_GET, 77, buf_slice(&b));
    buf_release(&b);
    /* Its beginning is here, and the rest does not fit into the sockets. */
    assert_int_equal(recv(a.fd, &(char){0}, 1, MSG_PEEK), 1);
    assert_int_equal(kill(d->pid, SIGTERM), 0);
    assert_true(ask_receive(&a));
    assert_int_equal(get_reply_decode(a.payload, &r), STATUS_OK);
    assert_true(slice_equal(r.value, buf_slice(&value)));
    assert_int_equal(daemon_ended(d), 0);
    ask_close(&a);
    buf_release(&value);
}
