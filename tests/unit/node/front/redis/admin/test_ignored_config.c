/* test_ignored_config.c - CONFIG SET for Redis settings that have no effect. */
#include "tests/unit/node/front/redis/listening.h"

#include <stdio.h>

#define FAILED "-ERR CONFIG SET failed (possibly related to argument "

/* Breaks if programs that tune Redis at startup fail to start. */
TEST(what_tunes_memory_is_taken_and_told)
{
    int fd = talk_open();

    talk(fd, "config set HASH-max-ziplist-value 1kb "
             "list-max-listpack-size -1\r\n"
             "config get hash-max-listpack-value\r\n",
         "+OK\r\n*2\r\n$23\r\nhash-max-listpack-value\r\n$4\r\n1024\r\n");
    talk(fd, "config set maxmemory-policy noeviction\r\nfunction flush\r\n",
         "+OK\r\n+OK\r\n");
    talk_close(fd);
}

/* Breaks if a program is told that the node writes RDB files. */
TEST(a_misleading_value_is_accepted_but_not_reported)
{
    int fd = talk_open();

    talk(fd, "config set save '900 1' tcp-keepalive 60 lua-time-limit 10000 "
             "io-threads 4 rdbcompression NO\r\n"
             "config get save tcp-keepalive io-threads rdbcompression\r\n",
         "+OK\r\n*6\r\n$4\r\nsave\r\n$0\r\n\r\n"
         "$14\r\nrdbcompression\r\n$2\r\nno\r\n"
         "$13\r\ntcp-keepalive\r\n$2\r\n30\r\n");
    talk(fd, "config set rdbchecksum 1\r\nconfig set appendfsync no\r\n",
         FAILED "'rdbchecksum') - argument must be 'yes' or 'no'\r\n"
         FAILED "'appendfsync') - every write is synced to disk before its "
                "reply\r\n");
    talk_close(fd);
}

/* Breaks if CONFIG SET accepts a limit such as maxmemory without enforcing
 * it. */
TEST(all_else_is_refused_as_a_whole)
{
    int fd = talk_open();

    talk(fd, "config set list-compress-depth 3 maxmemory 1\r\n"
             "config set MAXMEMORY-policy allkeys-lru\r\n"
             "config set databases 1\r\n"
             "config set list-compress-depth 9999999999gb\r\n"
             "config get list-compress-depth\r\n",
         FAILED "'maxmemory') - use `coatcheck keyspace alter NAME "
                "--bytes-max SIZE`\r\n"
         FAILED "'MAXMEMORY-policy') - use `coatcheck keyspace alter NAME "
                "--evict POLICY`\r\n"
         FAILED "'databases') - change settings in the configuration of "
                "coatcheckd\r\n"
         FAILED "'list-compress-depth') - argument couldn't be parsed into an "
                "integer\r\n"
         "*2\r\n$19\r\nlist-compress-depth\r\n$1\r\n0\r\n");
    talk_close(fd);
}

/* Breaks if a node promises a limit or a log that it does not have. */
TEST(what_would_matter_takes_only_the_true_value)
{
    static const char *const rows[][3] = {
        {"stream-node-max-bytes", "4kb", "1kb"},
        {"stream-node-max-entries", "100", "10"},
        {"tcp-keepalive", "300", "5"},
        {"client-query-buffer-limit", "128mb", "1mb"},
        {"client-output-buffer-limit", "normal 0 0 0", "pubsub 0 0 0"},
        {"latency-tracking-info-percentiles", "50 99 99.9", "normal 0 0 0"},
        {"commandlog-request-larger-than", "-1", "100"},
        {"commandlog-reply-larger-than", "-1", "100"},
        {"timeout", "0", "-1"},
        {"acllog-max-len", NULL, "100000"},
        {"loglevel", NULL, "debug"}};
    int fd = talk_open();
    char text[300];

    for (unsigned i = 0; i < ARRAY_LEN(rows); i++)
        for (unsigned k = rows[i][1] ? 1 : 2; k <= 2; k++) {
            snprintf(text, sizeof text, "config set %s '%s'\r\n", rows[i][0],
                     rows[i][k]);
            talk_send(fd, text);
            talk_read_reply(fd, text, sizeof text);
            assert_non_null(strstr(text, k == 1 ? "+OK" : FAILED));
        }
    talk_close(fd);
}

/* Breaks if leaked connections stay, or waiting clients are closed. */
TEST(timeout_closes_only_idle_connections)
{
    int listener = talk_open(), worker = talk_open(), fd = talk_open();

    talk_send(listener, "subscribe c\r\n");
    hears(listener, "subscribe c :1");
    talk_send(worker, "blpop q 0\r\n");
    until_blocked(fd, 1);
    talk(fd, "config set timeout 1\r\nconfig get timeout\r\n",
         "+OK\r\n*2\r\n$7\r\ntimeout\r\n$1\r\n1\r\n");
    talk_expect_end(fd);
    close(fd);
    fd = talk_open();
    talk(fd, "config set timeout 0\r\npublish c hi\r\nrpush q job\r\n",
         "+OK\r\n:1\r\n:1\r\n");
    hears(listener, "message c hi");
    hears(worker, "q job");
    close(listener);
    close(worker);
    talk_close(fd);
}

/* Breaks if a tool's reads keep keys from eviction against its wish. */
TEST(no_touch_is_refused_where_uses_count)
{
    int fd = talk_open();
    char out[200];

    talk(fd, "client no-touch on\r\n", "+OK\r\n");
    assert_int_equal(daemon_cli(redis_daemon, out, sizeof out, "keyspace",
                                "create", "db1", "--bytes-max=1G",
                                "--evict=lru", NULL),
                     0);
    talk(fd, "select 1\r\nset k v\r\nclient no-touch off\r\n"
             "client no-touch on\r\n",
         "+OK\r\n+OK\r\n+OK\r\n-ERR not executed: a keyspace evicts");
    talk_close(fd);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
