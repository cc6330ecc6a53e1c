/* test_client_list.c - commands that query all event loops: CLIENT LIST and the
 * key count in INFO. */
#include "tests/unit/node/front/redis/talk.h"

#include <stdio.h>
#include <stdlib.h>

static void must_contain(const char *text, const char *what, bool contains)
{
    if (!strstr(text, what) == contains)
        fail_msg("%s '%s' in: %s", contains ? "no" : "there is", what, text);
}

/* Breaks if CLIENT LIST does not identify the connected clients. */
TEST(all_clients_are_listed)
{
    int fd = talk_open(), other = talk_open();
    char reply[2000], line[100];

    talk(other, "client setname other\r\nget k\r\n", "+OK\r\n$-1\r\n");
    talk_send(fd, "client list\r\n");
    talk_read_reply(fd, reply, sizeof reply);
    must_contain(reply, " name=other ", true);
    must_contain(reply, " cmd=get ", true);
    must_contain(reply, " cmd=client|list ", true);
    talk_send(other, "client id\r\n");
    talk_read_reply(other, reply, sizeof reply);
    snprintf(line, sizeof line, "client list id %ld 99999\r\n",
             strtol(reply + 1, NULL, 10));
    talk_send(fd, line);
    talk_read_reply(fd, reply, sizeof reply);
    must_contain(reply, " name=other ", true);
    must_contain(reply, " cmd=client|list ", false);
    talk(fd, "client list type pubsub\r\nclient list type foo\r\n"
             "client list id x\r\nclient list foo\r\n",
         "$0\r\n\r\n-ERR Unknown client type 'foo'\r\n"
         "-ERR syntax error\r\n-ERR syntax error\r\n");
    talk_close(other);
    talk_close(fd);
}

/* Breaks if INFO lacks the key count that dashboards show. */
TEST(info_estimates_the_keys)
{
    int fd = talk_open();
    char reply[2000];

    talk(fd, "mset a 1 b 2 c 3\r\n", "+OK\r\n");
    /* A write across groups is acknowledged before every store has it. Unlike
     * the estimate, a count waits for that. */
    talk(fd, "dbsize\r\n", ":3\r\n");
    talk_send(fd, "info keyspace\r\n");
    talk_read_reply(fd, reply, sizeof reply);
    must_contain(reply, "# Keyspace\r\ndb0:keys=3,", true);
    must_contain(reply, "redis_version", false);
    talk_close(fd);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
