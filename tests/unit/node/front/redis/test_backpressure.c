/* test_backpressure.c - writes with large replies, to a client that is slow to
 * take them. Round by round: test_behind.c. */
#include "tests/unit/node/front/redis/talk.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { SIZE = 1 << 20, MANY = 64, OTHERS = 100, SMALL = 100 };

/* All clients of a loop write under one session. */
static int start_with_one_loop(void **state UNUSED)
{
    redis_daemon = daemon_new();
    redis_daemon->args[0] = "--threads=1";
    daemon_start(redis_daemon);
    daemon_init(redis_daemon, "1");
    return 0;
}

/* Element `i`, as it stands on the wire. */
static struct slice element(unsigned i, struct buf *b)
{
    buf_clear(b);
    buf_append(b, "$1048576\r\n", 10);
    memset(buf_grow(b, SIZE), '0' + (int)i, SIZE);
    buf_append(b, "\r\n", 2);
    return buf_slice(b);
}

static long number(int fd, const char *line)
{
    char reply[200];

    talk_send(fd, line);
    talk_read_reply(fd, reply, sizeof reply);
    if (reply[0] != ':')
        fail_msg("%s: %s", line, reply);
    return strtol(reply + 1, NULL, 10);
}

/* Broken: elements are popped and their replies dropped, or all of them wait in
 * the node's memory; others cannot write meanwhile. The small replies before
 * make the door send all pops at once. */
static void a_slow_reader_gets_all_that_it_pops(void **state UNUSED)
{
    int slow = talk_open(), other = talk_open();
    struct buf b = {0};

    for (unsigned i = 0; i < MANY; i++) {
        talk_send(other, "*3\r\n$5\r\nrpush\r\n$1\r\nq\r\n");
        talk_send_bytes(other, element(i, &b));
        assert_int_equal(number(other, ""), i + 1);
    }
    for (unsigned i = 0; i < SMALL; i++)
        talk(slow, "lpop none\r\n", "$-1\r\n");
    buf_clear(&b);
    for (unsigned i = 0; i < MANY; i++)
        buf_append(&b, "lpop q\r\n", 8);
    talk_send_bytes(slow, buf_slice(&b));
    for (unsigned i = 0; i < OTHERS; i++)
        assert_int_equal(number(other, "incr n\r\n"), i + 1);
    assert_in_range(number(other, "llen q\r\n"), MANY / 2, MANY);
    for (unsigned i = 0; i < MANY; i++)
        talk_expect_bytes(slow, element(i, &b));
    assert_int_equal(number(slow, "llen q\r\n"), 0);
    buf_release(&b);
    close(slow);
    talk_close(other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_reader_gets_all_that_it_pops),
    };

    return cmocka_run_group_tests(tests, start_with_one_loop,
                                  redis_daemon_stop);
}
