/* test_backpressure.c - writes with large replies to a client that reads
 * slowly. test_retry_order.c tests the individual retries. */
#include "tests/unit/node/front/redis/talk.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/front/redis/backpressure.h"
#include "tests/unit/node/front/redis/staged.h"

enum { SIZE = 1 << 20, MANY = 64, OTHERS = 100, SMALL = 100 };

/* Starts a node with one event loop, so that all clients share one write
 * session, and with it the space for cached replies. */
static int start_with_one_loop(void **state UNUSED)
{
    redis_daemon = daemon_new();
    redis_daemon->args[0] = "--threads=1";
    daemon_start(redis_daemon);
    daemon_init(redis_daemon, "1");
    return 0;
}

/* Returns element `i` in RESP encoding. */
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

/* Breaks if popped elements are dropped or all buffered in memory, or other
 * clients cannot write meanwhile. The initial small replies make the frontend
 * send all pops concurrently. */
TEST(a_slow_reader_gets_all_that_it_pops)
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

/* Breaks if the frontend deadlocks with a client that reads only after it has
 * sent everything. */
TEST(who_sends_all_before_he_reads_gets_through)
{
    int fd = talk_open();
    struct buf b = {0};

    for (unsigned i = 0; i < MANY; i++) {
        talk_send(fd, i % 8 ? "" : "set w 1\r\n");
        talk_send(fd, "*2\r\n$4\r\necho\r\n");
        talk_send_bytes(fd, element(i, &b));
    }
    for (unsigned i = 0; i < MANY; i++) {
        talk_expect(fd, i % 8 ? "" : "+OK\r\n");
        talk_expect_bytes(fd, element(i, &b));
    }
    buf_release(&b);
    talk_close(fd);
}

/* Breaks if a thousand 16 MiB replies can queue up after one command in
 * flight. */
STAGED_TEST(replies_behind_a_command_under_way_are_bounded)
{
    static const struct redis_command slow = {.name = "slow"};
    struct redis_client *c = staged_client();
    struct redis_cmd *first = redis_cmd_new(c, &slow);
    struct buf echo = {0}, b = {0};
    unsigned n = 0;

    buf_append(&echo, "*2\r\n$4\r\necho\r\n", 14);
    element(0, &b);
    buf_append(&echo, b.data, b.size);
    while (n < MANY && staged_sends(c, buf_slice(&echo)))
        n++;
    assert_int_equal(n, REDIS_HOLD_BYTES / SIZE);
    assert_true(c->conn->paused);
    (void)redis_begin(first);
    redis_end(first);
    assert_false(c->conn->paused); /* though the client read nothing */
    assert_true(staged_sends(c, buf_slice(&echo)));
    assert_int_equal(c->conn->out.size, (n + 1) * b.size);
    buf_release(&echo);
    buf_release(&b);
}

/* Starts as many commands as the client may have. */
static void start_all_allowed(struct redis_client *c)
{
    static const struct redis_command slow = {.name = "slow"};

    while (c->count < redis_cmds_allowed(c->door))
        assert_non_null(redis_cmd_new(c, &slow));
}

static void finish_until(struct redis_client *c, unsigned left)
{
    while (c->count > left) {
        struct redis_cmd *cmd = TAILQ_FIRST(&c->cmds);
        (void)redis_begin(cmd);
        redis_end(cmd);
    }
}

static unsigned share;

unsigned share_of(const void *set) __asm__("__wrap_conn_set_share");

unsigned share_of(const void *set UNUSED)
{
    return share;
}

/* Breaks if each of many pipelines can have a thousand commands in progress, or
 * one waits for the commands of others. */
STAGED_TEST(a_busy_loop_gives_each_pipeline_its_share)
{
    struct redis_client *c = NULL;

    share = 40;
    for (unsigned i = 0; i < MANY; i++) {
        start_all_allowed(c = staged_client());
        assert_int_equal(c->count, i < 4 ? REDIS_CMDS_MAX : share);
    }
    assert_false(staged_says(c, "get a\r\n"));
    finish_until(c, share / 2 + 1);
    assert_true(c->conn->paused);
    finish_until(c, share / 2);
    assert_false(c->conn->paused);
    share = 0;
    assert_int_equal(redis_cmds_allowed(c->door), REDIS_CMDS_MIN);
    staged.door->blocked = 4 * REDIS_CMDS_MAX; /* these do not count */
    assert_int_equal(redis_cmds_allowed(c->door), REDIS_CMDS_MAX);
    staged.door->blocked = 0;
}

TEST_GROUP(start_with_one_loop, redis_daemon_stop)
