/* test_redis.c - the Redis door: replies in order, errors that cost nothing
 * else, bounds. */
#include "tests/unit/node/front/redis/talk.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/limits.h"

static int setup(void **state)
{
    int *fd = xcalloc(1, sizeof *fd);

    *fd = talk_open();
    *state = fd;
    return 0;
}

/* Whatever the test did: the daemon still serves others. */
static int teardown(void **state)
{
    int fd = talk_open();

    talk(fd, "ping\r\n", "+PONG\r\n");
    talk_close(fd);
    talk_close(*(int *)*state);
    free(*state);
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: a GET that is answered by the SET before it would pass over what
 * stands between them, or keep what is behind it waiting. */
FIXTURE_TEST(a_get_finds_what_was_written_before_it)
{
    int fd = *(int *)*state;

    talk(fd, "set f 1\r\nget f\r\nappend f 2\r\nget f\r\nset f 3\r\nget f\r\n"
             "get f\r\nset g 4\r\nget f\r\nset f 5 xx\r\nget f\r\n",
         "+OK\r\n$1\r\n1\r\n:2\r\n$2\r\n12\r\n+OK\r\n$1\r\n3\r\n"
         "$1\r\n3\r\n+OK\r\n$1\r\n3\r\n+OK\r\n$1\r\n5\r\n");
    talk(fd, "set f 6\r\nselect 1\r\nget f\r\nselect 0\r\nget f\r\ndel f g\r\n"
             "get f\r\n",
         "+OK\r\n+OK\r\n$-1\r\n+OK\r\n$1\r\n6\r\n:2\r\n$-1\r\n");
}

/* Would break: every client that sends a second command before the reply to the
 * first. */
FIXTURE_TEST(replies_come_in_the_order_of_commands)
{
    int fd = *(int *)*state;
    struct buf send = {0}, expect = {0};
    char text[100];

    for (unsigned i = 0; i < 2000; i++) {
        int n = snprintf(text, sizeof text, "set o%u v%u\r\nget o%u\r\n",
                         i % 300, i, i % 300);
        buf_append(&send, text, (size_t)n);
        n = snprintf(text, sizeof text, "v%u", i);
        n = snprintf(text, sizeof text, "+OK\r\n$%d\r\nv%u\r\n", n, i);
        buf_append(&expect, text, (size_t)n);
        if (i % 7 == 0) {
            buf_append(&send, "ping\r\nnonsense\r\nget none\r\n", 27);
            n = snprintf(text, sizeof text,
                         "+PONG\r\n-ERR unknown command 'nonsense', with args "
                         "beginning with: \r\n$-1\r\n");
            buf_append(&expect, text, (size_t)n);
        }
    }
    talk_send_bytes(fd, buf_slice(&send));
    talk_expect_bytes(fd, buf_slice(&expect));
    buf_release(&send);
    buf_release(&expect);
}

/* Would break: a pipelined GET in front of a SET of the same key would see
 * what was set later. */
FIXTURE_TEST(a_write_waits_for_reads_before_it)
{
    int fd = *(int *)*state;
    struct buf send = {0}, expect = {0};
    char text[100];

    talk(fd, "set w 0\r\n", "+OK\r\n");
    for (unsigned i = 1; i <= 500; i++) {
        int n = snprintf(text, sizeof text, "get w\r\nset w %u\r\n", i);
        buf_append(&send, text, (size_t)n);
        n = snprintf(text, sizeof text, "%u", i - 1);
        n = snprintf(text, sizeof text, "$%d\r\n%u\r\n+OK\r\n", n, i - 1);
        buf_append(&expect, text, (size_t)n);
    }
    talk_send_bytes(fd, buf_slice(&send));
    talk_expect_bytes(fd, buf_slice(&expect));
    buf_release(&send);
    buf_release(&expect);
}

/* Would break: more keys than are asked for at once would be forgotten, or come
 * in the order of groups. */
FIXTURE_TEST(commands_of_many_keys_are_gathered_in_order)
{
    enum { MANY = 3000 };
    int fd = *(int *)*state;
    struct buf set = {0}, get = {0}, expect = {0};
    char text[100];

    buf_append(&set, "mset", 4);
    buf_append(&get, "mget", 4);
    snprintf(text, sizeof text, "*%u\r\n", MANY + 1);
    buf_append(&expect, text, strlen(text));
    for (unsigned i = 0; i < MANY; i++) {
        snprintf(text, sizeof text, " many%u %06u", i, i);
        buf_append(&set, text, strlen(text));
        snprintf(text, sizeof text, " many%u", i);
        buf_append(&get, text, strlen(text));
        snprintf(text, sizeof text, "$6\r\n%06u\r\n", i);
        buf_append(&expect, text, strlen(text));
    }
    buf_append(&set, "\r\n", 2);
    /* Behind each other: the reads have to wait for all of the writes. */
    buf_append(&set, get.data, get.size);
    buf_append(&set, " none\r\nget many7\r\n", 18);
    talk_send_bytes(fd, buf_slice(&set));
    talk_expect(fd, "+OK\r\n");
    buf_append(&expect, "$-1\r\n$6\r\n000007\r\n", 17);
    talk_expect_bytes(fd, buf_slice(&expect));
    buf_clear(&get);
    buf_append(&get, "exists", 6);
    for (unsigned i = 0; i < MANY; i++) {
        snprintf(text, sizeof text, " many%u", i);
        buf_append(&get, text, strlen(text));
    }
    buf_append(&get, "\r\n", 2);
    talk_send_bytes(fd, buf_slice(&get));
    talk_expect(fd, ":3000\r\n");
    memcpy(get.data, "unlink", 6);
    talk_send_bytes(fd, buf_slice(&get));
    talk_expect(fd, ":3000\r\n");
    buf_release(&set);
    buf_release(&get);
    buf_release(&expect);
}

/* Would break: 5 MB of `COMMAND INFO get get ...` would make the node hold some
 * hundred MiB, and `CLIENT LIST ID 1 1 ...` keep a loop for seconds. */
FIXTURE_TEST(a_long_list_of_words_is_refused)
{
    static const char *const commands[] = {"command info", "client list id"};
    int fd = *(int *)*state;
    struct buf b = {0};

    for (unsigned i = 0; i < ARRAY_LEN(commands); i++) {
        buf_clear(&b);
        buf_append(&b, commands[i], strlen(commands[i]));
        for (unsigned k = 0; k < 5000; k++)
            buf_append(&b, " 1", 2);
        buf_append(&b, "\r\n", 2);
        talk_send_bytes(fd, buf_slice(&b));
        talk_expect(fd, "-ERR too many arguments: a command that names no keys "
                        "takes at most 4095\r\n");
    }
    buf_release(&b);
}

/* Would break: a typing mistake would cost a person the connection. */
FIXTURE_TEST(a_wrong_command_is_an_error_and_nothing_else)
{
    int fd = *(int *)*state;

    talk(fd, "foo\r\n",
         "-ERR unknown command 'foo', with args beginning with: \r\n");
    talk(fd, "ft.info a\r\n",
         "-ERR unknown command 'ft.info', with args beginning with: 'a' "
         "(search and secondary indexes are not supported)\r\n");
    talk(fd, "FOO a 'b c'\r\n",
         "-ERR unknown command 'FOO', with args beginning with: 'a' 'b c' "
         "\r\n");
    talk(fd, "get\r\n",
         "-ERR wrong number of arguments for 'get' command\r\n");
    talk(fd, "GeT a b\r\n",
         "-ERR wrong number of arguments for 'get' command\r\n");
    talk(fd, "mset a\r\n",
         "-ERR wrong number of arguments for 'mset' command\r\n");
    talk(fd, "mset a 1 b\r\n",
         "-ERR wrong number of arguments for 'mset' command\r\n");
    talk(fd, "\"foo\\r\\n+OK\" x\r\n",
         "-ERR unknown command 'foo  +OK', with args beginning with: 'x' "
         "\r\n");
    talk(fd, "set \"\" v\r\n", "-ERR the key is empty\r\n");
    talk(fd, "ping\r\n", "+PONG\r\n");
}

/* Would break: half of a command that can never be executed would be. */
FIXTURE_TEST(a_wrong_key_refuses_the_whole_command)
{
    int fd = *(int *)*state;

    talk(fd, "mset whole 1 \"\" 2\r\nexists whole\r\n",
         "-ERR the key is empty\r\n:0\r\n");
    talk(fd, "set whole 1\r\ndel whole \"\"\r\nexists whole\r\n",
         "+OK\r\n:1\r\n:0\r\n");
}

/* Would break: clients would ask for ever for what is never sent. */
FIXTURE_TEST(values_beyond_the_limit_are_named)
{
    int fd = *(int *)*state;

    talk(fd, "setrange large 12582911 x\r\nmget large large large large\r\n",
         ":12582912\r\n-ERR the values exceed 32 MiB in total: request fewer "
         "keys at once\r\n");
    talk(fd, "del large\r\n", ":1\r\n");
}

/* Would break: what stands behind a malformed command would be taken for
 * commands. */
FIXTURE_TEST(a_malformed_command_closes_behind_what_came_before)
{
    int fd = *(int *)*state;

    talk(fd, "set m 1\r\nget m\r\n*1\r\n:5\r\nping\r\n",
         "+OK\r\n$1\r\n1\r\n-ERR Protocol error: expected '$', got ':'\r\n");
    talk_expect_end(fd);
}

/* Would break: a web page could make a browser send commands. */
FIXTURE_TEST(http_requests_are_cut_off)
{
    int fd = *(int *)*state;

    talk_send(fd, "POST / HTTP/1.1\r\nset x 1\r\n");
    talk_expect_end(fd);
}

/* Would break: the largest values, in both directions, and one more byte. */
FIXTURE_TEST(the_largest_value_passes_and_one_byte_more_does_not)
{
    int fd = *(int *)*state;
    struct buf b = {0}, expect = {0};
    uint8_t *value;
    char head[80];

    snprintf(head, sizeof head, "*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$%d\r\n",
             VALUE_BYTES_MAX);
    buf_append(&b, head, strlen(head));
    value = buf_grow(&b, VALUE_BYTES_MAX);
    for (size_t i = 0; i < VALUE_BYTES_MAX; i++)
        value[i] = (uint8_t)(i * 31 + i / 977);
    buf_append(&b, "\r\n", 2);
    talk_send_bytes(fd, buf_slice(&b));
    talk_expect(fd, "+OK\r\n");
    talk_send(fd, "get big\r\nstrlen big\r\ndel big\r\n");
    snprintf(head, sizeof head, "$%d\r\n", VALUE_BYTES_MAX);
    buf_append(&expect, head, strlen(head));
    buf_append(&expect, b.data + b.size - 2 - VALUE_BYTES_MAX,
               VALUE_BYTES_MAX + 2);
    buf_append(&expect, ":16777216\r\n:1\r\n", 15);
    talk_expect_bytes(fd, buf_slice(&expect));
    /* All of it is read before the answer, and the connection lives. */
    snprintf(head, sizeof head, "*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$%d\r\n",
             VALUE_BYTES_MAX + 1);
    buf_clear(&b);
    buf_append(&b, head, strlen(head));
    memset(buf_grow(&b, VALUE_BYTES_MAX + 1), 'x', VALUE_BYTES_MAX + 1);
    buf_append(&b, "\r\nexists big\r\n", 14);
    talk_send_bytes(fd, buf_slice(&b));
    talk_expect(fd, "-ERR not executed: an argument of 16777217 bytes exceeds "
                    "the limit of 16777216: see `coatcheck value-limit`\r\n"
                    ":0\r\n");
    buf_release(&b);
    buf_release(&expect);
}

/* Would break: a client that asks and asks without taking replies would fill
 * the node's memory; or one that is only slow would be cut off. */
FIXTURE_TEST(a_slow_reader_gets_everything)
{
    enum { SIZE = 200000, MANY = 400 };
    int fd = *(int *)*state;
    struct buf b = {0}, expect = {0};
    char head[80];

    snprintf(head, sizeof head, "*3\r\n$3\r\nSET\r\n$1\r\ns\r\n$%d\r\n", SIZE);
    buf_append(&b, head, strlen(head));
    memset(buf_grow(&b, SIZE), 'x', SIZE);
    buf_append(&b, "\r\n", 2);
    talk_send_bytes(fd, buf_slice(&b));
    talk_expect(fd, "+OK\r\n");
    for (unsigned i = 0; i < MANY; i++)
        talk_send(fd, "get s\r\n");
    snprintf(head, sizeof head, "$%d\r\n", SIZE);
    buf_append(&expect, head, strlen(head));
    memset(buf_grow(&expect, SIZE), 'x', SIZE);
    buf_append(&expect, "\r\n", 2);
    for (unsigned i = 0; i < MANY; i++)
        talk_expect_bytes(fd, buf_slice(&expect));
    talk(fd, "del s\r\n", ":1\r\n");
    buf_release(&b);
    buf_release(&expect);
}

/* Would break: many clients send a whole pipeline before they read the first
 * reply. */
FIXTURE_TEST(a_pipeline_may_be_sent_whole_before_its_replies_are_read)
{
    enum { SIZE = 1024, MANY = 20000 };
    int fd = *(int *)*state;
    struct buf pair = {0}, expect = {0};

    buf_append(&pair, "*2\r\n$4\r\nECHO\r\n$1024\r\n", 21);
    memset(buf_grow(&pair, SIZE), 'p', SIZE);
    buf_append(&pair, "\r\n", 2);
    buf_append(&expect, "$1024\r\n", 7);
    memset(buf_grow(&expect, SIZE), 'p', SIZE);
    buf_append(&expect, "\r\n$4\r\nbulk\r\n", 12);
    buf_append(&pair, "get bulk\r\n", 10);
    talk(fd, "set bulk bulk\r\n", "+OK\r\n");
    for (unsigned i = 0; i < MANY; i++)
        talk_send_bytes(fd, buf_slice(&pair));
    for (unsigned i = 0; i < MANY; i++)
        talk_expect_bytes(fd, buf_slice(&expect));
    talk(fd, "del bulk\r\n", ":1\r\n");
    buf_release(&pair);
    buf_release(&expect);
}

/* Would break: `printf ... | nc -N` gets no answers, though what it wrote is
 * executed. */
FIXTURE_TEST(who_has_said_everything_is_answered)
{
    int fd = *(int *)*state;

    talk_send(fd, "set e 1\r\nincr e\r\nget e\r\ndel e\r\nincr");
    assert_int_equal(shutdown(fd, SHUT_WR), 0);
    talk_expect(fd, "+OK\r\n:2\r\n$1\r\n2\r\n:1\r\n");
    talk_expect_end(fd);
}

/* Would break: clients that leave in the middle of things would leave commands
 * behind, whose replies another client gets. */
FIXTURE_TEST(a_client_that_leaves_takes_its_commands_along)
{
    int fd = *(int *)*state;

    for (unsigned i = 0; i < 50; i++) {
        int other = talk_open();
        talk_send(other, "get a\r\nset l 1\r\nget l\r\n"
                         "mget a b c d e\r\n*2\r\n");
        talk_close(other);
        alarm(110);
        talk(fd, "ping\r\n", "+PONG\r\n");
    }
    talk(fd, "get nothing\r\n", "$-1\r\n");
}

/* Would break: QUIT behind commands would swallow their replies. */
FIXTURE_TEST(quit_ends_when_all_is_answered)
{
    int fd = *(int *)*state;

    talk(fd, "set q 1\r\nget q\r\nquit\r\nget q\r\n",
         "+OK\r\n$1\r\n1\r\n+OK\r\n");
    talk_expect_end(fd);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
