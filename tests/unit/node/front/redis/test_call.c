/* test_call.c - commands that are forwarded to their group with unparsed
 * arguments. */
#include "tests/unit/node/front/redis/talk.h"

#include <stdio.h>

#include "proto/call/calls.h"

#define WRONG                                                                  \
    "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"

/* Breaks if the frontend rejects as unknown a command that the state machine
 * implements. */
TEST(every_call_is_a_command)
{
    int fd = talk_open();
    char line[100], expected[100];

    for (unsigned i = 1; i < CALL_NEXT; i++) {
        snprintf(line, sizeof line, "%s\r\n", call_kind(i)->name);
        snprintf(expected, sizeof expected,
                 call_kind(i)->traits & CALL_INTERNAL
                     ? "-ERR unknown command '%s', with args beginning with: "
                       "\r\n"
                     : "-ERR wrong number of arguments for '%s' command\r\n",
                 call_kind(i)->name);
        talk(fd, line, expected);
    }
    talk_close(fd);
}

/* Breaks if encoding a command around its large element damages the arguments
 * on either side, or the next command. */
TEST(a_large_element_stays_in_the_input)
{
    enum { SIZE = 3 << 20 };
    struct buf element = {0}, command = {0};
    int fd = talk_open();

    buf_append(&element, "$3145728\r\n", 10);
    for (unsigned i = 0; i < SIZE; i++)
        buf_u8(&element, (uint8_t)('a' + i % 23));
    buf_append(&element, "\r\n", 2);
    buf_append(&command, element.data, element.size);
    buf_append(&command, "$0\r\n\r\n$1\r\nz\r\nlpop big 5\r\n", 25);
    talk_send(fd, "*7\r\n$5\r\nRPUSH\r\n$3\r\nbig\r\n$0\r\n\r\n$1\r\na\r\n");
    talk_send_bytes(fd, buf_slice(&command));
    talk_expect(fd, ":5\r\n*5\r\n$0\r\n\r\n$1\r\na\r\n");
    talk_expect_bytes(fd, buf_slice(&element));
    talk_expect(fd, "$0\r\n\r\n$1\r\nz\r\n");
    buf_release(&element);
    buf_release(&command);
    talk_close(fd);
}

/* Breaks if a read sees a later write, or misses an earlier one, on a key other
 * than its first. */
TEST(a_pipeline_is_in_order_by_all_keys)
{
    int fd = talk_open();

    talk(fd, "select 1\r\n", "+OK\r\n");
    for (unsigned i = 0; i < 50; i++)
        talk_send(fd, "sadd b m\r\nsunion a b\r\nsrem b m\r\nsunion a b\r\n"
                      "rpush l m\r\nsort l by nosort get w*\r\nset wm 1\r\n"
                      "del l wm\r\n");
    for (unsigned i = 0; i < 50; i++)
        talk_expect(fd, ":1\r\n*1\r\n$1\r\nm\r\n:1\r\n*0\r\n"
                        ":1\r\n*1\r\n$-1\r\n+OK\r\n:2\r\n");
    talk_close(fd);
}

/* Breaks if tools that inspect every database get errors or create the
 * databases. */
TEST(a_database_that_is_not_there_is_empty)
{
    int fd = talk_open();

    talk(fd, "select 7\r\nhgetall h\r\nllen l\r\nsort l\r\nlindex l\r\n"
             "multi\r\nget k\r\nscard s\r\nexec\r\n",
         "+OK\r\n*0\r\n:0\r\n*0\r\n"
         "-ERR wrong number of arguments for 'lindex' command\r\n"
         "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n$-1\r\n:0\r\n");
    talk(fd, "sintercard 0 a\r\n", "-ERR numkeys should be greater than 0\r\n");
    talk_close(fd);
}

TEST(fast_commands_know_other_types)
{
    static const char *const lines[] = {
        "get {t}h", "getdel {t}h", "getex {t}h", "getex {t}h ex 0",
        "getex {t}h ex 9", "getset {t}h v", "incr {t}h", "incrbyfloat {t}h x",
        "incrbyfloat {t}h inf", "append {t}h v", "strlen {t}h",
        "setrange {t}h 0 \"\"", "setrange {t}h 99999999 v", "getrange {t}h 0 1",
        "getbit {t}h 0", "setbit {t}h 0 1", "bitcount {t}h"};
    int fd = talk_open();

    talk(fd, "hset {t}h f v\r\n", ":1\r\n");
    for (unsigned i = 0; i < ARRAY_LEN(lines); i++) {
        talk_send(fd, lines[i]);
        talk(fd, "\r\n", WRONG);
    }
    talk(fd, "mget {t}h\r\ntype {t}h\r\nexists {t}h\r\nttl {t}h\r\n"
             "copy {t}h {t}c db 0\r\nrename {t}c {t}d\r\nhget {t}d f\r\n"
             "object encoding {t}d\r\n",
         "*1\r\n$-1\r\n+hash\r\n:1\r\n:-1\r\n:1\r\n+OK\r\n$1\r\nv\r\n"
         "$8\r\nlistpack\r\n");
    talk_close(fd);
}

/* Breaks if Redis Cluster clients cannot find a command's keys. */
TEST(keys_that_move_are_told)
{
    int fd = talk_open();

    talk(fd, "command getkeys zunionstore d 1 a weights 2\r\n"
             "command getkeys xread count 1 streams s 0\r\n"
             "command getkeys lmpop 5 a left\r\n",
         "*2\r\n$1\r\nd\r\n$1\r\na\r\n*1\r\n$1\r\ns\r\n"
         "-ERR Invalid arguments specified for command\r\n");
    talk(fd, "command info lmpop\r\n",
         "*1\r\n*10\r\n$5\r\nlmpop\r\n:-4\r\n*2\r\n+write\r\n+movablekeys\r\n"
         ":0\r\n:0\r\n:0\r\n");
    talk_close(fd);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
