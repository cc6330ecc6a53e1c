/* test_rename.c - RENAME, RENAMENX, COPY, MSETNX, TOUCH. */
#include "tests/unit/node/front/redis/talk.h"

#include <stdio.h>

/* Breaks if renaming or copying a key gives a different reply than Redis. */
TEST(keys_get_other_names)
{
    int fd = talk_open();

    talk(fd, "rename {t}a {t}b\r\nset {t}a 1 ex 100\r\nrename {t}a {t}b\r\n",
         "-ERR no such key\r\n+OK\r\n+OK\r\n");
    talk(fd, "exists {t}a\r\nget {t}b\r\n", ":0\r\n$1\r\n1\r\n");
    talk_ttl(fd, "ttl {t}b\r\n", 100);
    talk(fd, "rename {t}b {t}b\r\nrenamenx {t}b {t}b\r\n", "+OK\r\n:0\r\n");
    talk(fd, "set {t}c 3\r\nrenamenx {t}b {t}c\r\nrenamenx {t}b {t}d\r\n",
         "+OK\r\n:0\r\n:1\r\n");
    talk(fd, "renamenx {t}b {t}c\r\n", "-ERR no such key\r\n");
    talk(fd, "touch {t}b {t}c {t}d {t}c\r\n", ":3\r\n");
    talk_close(fd);
}

TEST(keys_are_copied)
{
    int fd = talk_open();

    talk(fd, "copy {c}none {c}b\r\nset {c}a 1\r\ncopy {c}a {c}b\r\n"
             "copy {c}a {c}b\r\nset {c}a 2\r\ncopy {c}a {c}b replace db 0\r\n"
             "mget {c}a {c}b\r\n",
         ":0\r\n+OK\r\n:1\r\n:0\r\n+OK\r\n:1\r\n"
         "*2\r\n$1\r\n2\r\n$1\r\n2\r\n");
    talk(fd, "copy {c}a {c}a\r\ncopy {c}a {c}b foo\r\ncopy {c}a {c}b db\r\n"
             "copy {c}a {c}b db 99\r\ncopy {c}a {c}b db x\r\n",
         "-ERR source and destination objects are the same\r\n"
         "-ERR syntax error\r\n-ERR syntax error\r\n"
         "-ERR DB index is out of range\r\n"
         "-ERR value is not an integer or out of range\r\n");
    talk_close(fd);
}

/* Breaks if MSETNX sets only some of its keys. */
TEST(all_are_set_or_none)
{
    int fd = talk_open();

    talk(fd, "msetnx {m}a 1 {m}b 2\r\nmsetnx {m}c 3 {m}b 4\r\n"
             "mget {m}a {m}b {m}c\r\nmsetnx {m}d 1 {m}d 2\r\nget {m}d\r\n",
         ":1\r\n:0\r\n*3\r\n$1\r\n1\r\n$1\r\n2\r\n$-1\r\n:1\r\n"
         "$1\r\n2\r\n");
    talk(fd, "msetnx a\r\nmsetnx a 1 b\r\nmsetnx \"\" 1\r\n",
         "-ERR wrong number of arguments for 'msetnx' command\r\n"
         "-ERR wrong number of arguments for 'msetnx' command\r\n"
         "-ERR the key is empty\r\n");
    talk_close(fd);
}

/* RENAME, COPY and MSETNX work across groups. The keys are spread over all
 * three. */
TEST(keys_may_be_in_any_group)
{
    int fd = talk_open();
    char line[200];

    talk(fd, "set one0 1\r\n", "+OK\r\n");
    for (unsigned i = 0; i < 10; i++) {
        snprintf(line, sizeof line,
                 "rename one%u one%u\r\ncopy one%u two%u\r\n"
                 "msetnx one%u 2 two%u 2\r\nmget one%u two%u\r\n",
                 i, i + 1, i + 1, i, i, i, i, i);
        talk(fd, line, "+OK\r\n:1\r\n:0\r\n*2\r\n$-1\r\n$1\r\n1\r\n");
    }
    talk_close(fd);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
