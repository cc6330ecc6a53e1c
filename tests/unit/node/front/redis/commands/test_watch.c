/* test_watch.c - WATCH and UNWATCH. */
#include <stdio.h>

#include "tests/unit/node/front/redis/talk.h"

#define OK "+OK\r\n"
#define Q "+QUEUED\r\n"
#define NIL "*-1\r\n"

/* Checks whether EXEC runs (`does`) after WATCH and the commands `before`.
 * Tries a write, a cross-group write, a read and a keyless transaction. */
static void executes(int fd, const char *before, const char *replies, bool does)
{
    static const char *const kinds[][2] = {
        {"multi\r\nset {w}out 1\r\nexec\r\n", "*1\r\n" OK},
        {"multi\r\nmset x 1 y 1 z 1\r\nexec\r\n", "*1\r\n" OK},
        {"multi\r\nget {w}none\r\nexec\r\n", "*1\r\n$-1\r\n"},
        {"multi\r\nping\r\nexec\r\n", "*1\r\n+PONG\r\n"}};

    for (unsigned i = 0; i < ARRAY_LEN(kinds); i++) {
        talk(fd, "set {w}s 1\r\nset {w}h 1\r\nset {w}new 1\r\n"
                 "del {w}h {w}new\r\nhset {w}h f v\r\n",
             OK OK OK ":2\r\n:1\r\n");
        talk_send(fd, "watch {w}s {w}h {w}new\r\n");
        talk_send(fd, before);
        talk(fd, kinds[i][0], OK);
        talk_expect(fd, replies);
        talk_expect(fd, OK Q);
        talk_expect(fd, does ? kinds[i][1] : NIL);
    }
}

TEST(any_change_lets_the_transaction_fail)
{
    int fd = talk_open();

    executes(fd, "hget {w}h g\r\nhdel {w}h g\r\n", "$-1\r\n:0\r\n", true);
    executes(fd, "set {w}s 1\r\n", OK, false);
    executes(fd, "hset {w}h f w\r\n", ":0\r\n", false);
    executes(fd, "expire {w}h 1000\r\n", ":1\r\n", false);
    executes(fd, "del {w}s\r\n", ":1\r\n", false);
    executes(fd, "set {w}new 1\r\n", OK, false);
    executes(fd, "set {w}new 1\r\ndel {w}new\r\n", OK ":1\r\n", false);
    executes(fd, "set {w}other 1\r\ndel {w}other\r\n", OK ":1\r\n", true);
    executes(fd, "set {w}s 1\r\nwatch {w}s\r\n", OK OK, false);
    executes(fd, "set {w}s 1\r\nunwatch\r\n", OK OK, true);
    executes(fd, "set {w}s 1\r\nmulti\r\ndiscard\r\n", OK OK OK, true);
    executes(fd, "set {w}s 1\r\nmulti\r\nexec\r\n", OK OK NIL, true);
    talk_close(fd);
}

/* Breaks if a pipelined EXEC runs although its WATCH failed. */
TEST(a_watch_that_failed_lets_nothing_through)
{
    static char line[60100];
    int fd = talk_open();
    unsigned n = 0;

    executes(fd, "watch \"\"\r\n", OK, true);
    do {
        snprintf(line, sizeof line, "watch {w}%060000u\r\n", n++);
        talk_send(fd, line);
        talk_read_reply(fd, line, sizeof line);
    } while (!strcmp(line, OK));
    assert_non_null(strstr(line, "can be watched"));
    talk(fd, "watch {w}x\r\nmulti\r\nset {w}out 1\r\nexec\r\n", OK OK Q NIL);
    talk_close(fd);
}

/* Breaks if a transaction writes without checking a key that it watches in
 * another database. */
TEST(only_readers_watch_other_databases)
{
    int fd = talk_open();

    talk(fd, "watch a b c d e f g h i j\r\nmulti\r\nget a\r\nexec\r\n"
             "watch a b c d e f g h i j\r\nmulti\r\nset a 1\r\nexec\r\n",
         OK OK Q "*1\r\n$-1\r\n"
         OK OK Q "*1\r\n" OK);
    talk(fd, "watch a\r\nselect 4\r\nset a 1\r\nmulti\r\nget a\r\nexec\r\n",
         OK OK OK OK Q "*1\r\n$1\r\n1\r\n");
    talk(fd, "watch a\r\nselect 0\r\nmulti\r\nset a 1\r\nexec\r\n",
         OK OK OK Q "-ERR not executed: a transaction that writes can watch "
                    "only keys of its own database\r\n");
    talk_close(fd);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
