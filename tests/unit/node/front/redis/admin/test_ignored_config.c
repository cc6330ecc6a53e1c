/* test_ignored_config.c - CONFIG SET for Redis settings that have no effect. */
#include "tests/unit/node/front/redis/talk.h"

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

/* Breaks if a program is told that the node writes RDB files or closes idle
 * connections. */
TEST(a_misleading_value_is_accepted_but_not_reported)
{
    int fd = talk_open();

    talk(fd, "config set save '900 1' timeout 5 lua-time-limit 10000 "
             "loglevel debug rdbcompression NO\r\n"
             "config get save timeout loglevel rdbcompression\r\n",
         "+OK\r\n*6\r\n$4\r\nsave\r\n$0\r\n\r\n"
         "$14\r\nrdbcompression\r\n$2\r\nno\r\n$7\r\ntimeout\r\n$1\r\n0\r\n");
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

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
