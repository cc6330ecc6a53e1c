/* test_stopping.c - what Redis clients see of a node that stops. */
#include "tests/unit/node/front/redis/talk.h"

#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

enum { PIPELINE = 1000 };

/* Breaks if clients of a stopping node get errors instead of EOF. Most clients
 * pass an error to the application, but reconnect elsewhere after EOF. */
TEST(who_has_all_answers_sees_the_end_and_no_error)
{
    int idle = talk_open(), busy = talk_open();
    struct buf all = {0};
    char text[16];

    talk(idle, "set k v\r\n", "+OK\r\n");
    for (unsigned i = 0; i < PIPELINE; i++)
        buf_append(&all, "incr n\r\n", 8);
    talk_send_bytes(busy, buf_slice(&all));
    talk_expect(busy, ":1\r\n"); /* the whole pipeline has arrived */
    daemon_stop_by(redis_daemon, SIGTERM);
    for (unsigned i = 2; i <= PIPELINE; i++) {
        snprintf(text, sizeof text, ":%u\r\n", i);
        talk_expect(busy, text);
    }
    talk_expect_end(busy);
    talk_expect_end(idle);
    talk_close(busy);
    talk_close(idle);
    buf_release(&all);
    daemon_start(redis_daemon); /* teardown expects a running daemon */
}

/* Breaks if a stopping node advises a busy client to run `cluster init`. */
TEST(a_stopping_node_does_not_look_uninitialized)
{
    static const char more[] = "incr m\r\ntime\r\n";
    int fd = talk_open();
    FILE *replies = fdopen(dup(fd), "r");
    bool signalled = false;
    char line[256];

    assert_non_null(replies);
    for (unsigned i = 0; i < PIPELINE; i++)
        talk_send(fd, more);
    while (fgets(line, sizeof line, replies)) {
        if (strstr(line, "no cluster"))
            fail_msg("%s", line);
        if (line[0] != ':' && line[0] != '-')
            continue; /* part of the reply to TIME */
        if (!signalled)
            assert_int_equal(kill(redis_daemon->pid, SIGTERM), 0);
        signalled = true;
        (void)send(fd, more, sizeof more - 1, MSG_NOSIGNAL); /* may fail */
    }
    fclose(replies);
    talk_close(fd);
    assert_int_equal(daemon_ended(redis_daemon), 0);
    daemon_start(redis_daemon); /* teardown expects a running daemon */
}

/* Would break: Celery would lose the job that it is receiving, because its
 * other connections end before it has recorded that job. */
TEST(pops_end_before_other_connections)
{
    int waiting = talk_open(), worker = talk_open(), other = talk_open();
    uint64_t signalled_ns;

    talk(other, "rpush q a b\r\n", ":2\r\n");
    talk(worker, "blpop q 0\r\n", "*2\r\n$1\r\nq\r\n$1\r\na\r\n");
    talk(waiting, "ping\r\nblpop empty 0\r\n", "+PONG\r\n");
    signalled_ns = uv_hrtime();
    assert_int_equal(kill(redis_daemon->pid, SIGTERM), 0);
    talk_expect_end(waiting);
    talk_send(worker, "blpop q 0\r\n");
    talk_expect_end(worker);
    talk_expect_end(other);
    /* The other connection stayed open for at least 600 ms. Machine load cannot
     * make this lower bound fail. */
    assert_true(uv_hrtime() - signalled_ns > 600000000);
    talk_close(waiting);
    talk_close(worker);
    talk_close(other);
    assert_int_equal(daemon_ended(redis_daemon), 0);
    daemon_start(redis_daemon); /* teardown expects a running daemon */
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
