/* test_flush.c - FLUSHDB and FLUSHALL as transactions, in MULTI and scripts. */
#include "tests/unit/node/front/redis/talk.h"

#define OK "+OK\r\n"
#define Q "+QUEUED\r\n"
#define NIL "$-1\r\n"

/* Adds enough keys for each group to delete them as a range. */
static void fill(int fd)
{
    talk(fd, "eval \"for i = 1, 3000 do redis.call('set', 'k' .. i, i) end "
             "for i = 1, 2000 do redis.call('sadd', 'set', 'member' .. i) "
             "end\" 0\r\n", NIL);
}

TEST(writes_after_a_flush_in_a_transaction_survive)
{
    int fd = talk_open();

    for (int large = 0; large < 2; large++) {
        talk(fd, "set k1 1\r\nsadd set old\r\n", OK ":1\r\n");
        if (large)
            fill(fd);
        talk(fd, "multi\r\nset before 1\r\nincr k1\r\nflushdb\r\nget k1\r\n"
                 "get before\r\nincr k1\r\nsadd set new\r\nexec\r\n",
             OK Q Q Q Q Q Q Q "*7\r\n" OK ":2\r\n" OK NIL NIL ":1\r\n:1\r\n");
        talk(fd, "dbsize\r\nsmembers set\r\nget k1\r\nflushdb sync\r\n",
             ":2\r\n*1\r\n$3\r\nnew\r\n$1\r\n1\r\n" OK);
    }
    talk(fd, "multi\r\nflushdb now\r\nincr a\r\nflushdb\r\nincr b\r\n"
             "flushdb\r\nincr c\r\nexec\r\nkeys *\r\n",
         OK Q Q Q Q Q Q "*6\r\n-ERR syntax error\r\n:1\r\n" OK ":1\r\n" OK
         ":1\r\n*1\r\n$1\r\nc\r\n");
    talk_close(fd);
}

TEST(a_script_sees_nothing_old_after_its_flush)
{
    int fd = talk_open();

    fill(fd);
    talk(fd, "eval \"local was = redis.call('get', 'k7') "
             "redis.call('flushdb', 'async') redis.call('set', 'k9', was) "
             "return {redis.call('dbsize'), redis.call('keys', '*'), "
             "redis.call('scard', 'set')}\" 0\r\nmget k7 k9\r\n",
         "*3\r\n:1\r\n*1\r\n$2\r\nk9\r\n:0\r\n*2\r\n" NIL "$1\r\n7\r\n");
    talk(fd, "eval_ro \"return redis.pcall('flushdb')\" 0\r\ndbsize\r\n",
         "-ERR Write commands are not allowed from read-only scripts.\r\n"
         ":1\r\n");
    talk_close(fd);
}

/* Breaks if a flush deletes pages that were staged for a later write, or keeps
 * the result of an earlier command across groups. */
TEST(a_flush_orders_large_writes_across_groups)
{
    int fd = talk_open();

    fill(fd);
    talk(fd, "eval \"redis.call('flushdb') for i = 1, 600 do "
             "redis.call('sadd', 'a', i .. string.rep('x', 900)) end "
             "redis.call('copy', 'a', 'b') redis.call('rename', 'a', 'c')\" 0"
             "\r\nsintercard 2 b c\r\ndbsize\r\n", NIL ":600\r\n:2\r\n");
    talk(fd, "multi\r\nrename b a\r\nsunionstore d a c\r\nflushdb\r\n"
             "sadd d new\r\nexec\r\nkeys *\r\nscard d\r\nflushdb\r\n",
         OK Q Q Q Q "*4\r\n" OK ":600\r\n" OK
         ":1\r\n*1\r\n$1\r\nd\r\n:1\r\n" OK);
    talk_close(fd);
}

/* Breaks if a pipeline's write to another database overtakes the FLUSHALL. */
TEST(flushall_in_a_script_empties_the_other_databases)
{
    int fd = talk_open();

    talk(fd, "select 3\r\nset old 1\r\nselect 0\r\nset old 1\r\n", OK OK OK OK);
    talk(fd, "eval \"redis.call('flushall') return redis.call('incr', 'old')\" "
             "0\r\nselect 3\r\nincr old\r\nget old\r\n",
         ":1\r\n" OK ":1\r\n$1\r\n1\r\n");
    talk(fd, "multi\r\nflushall\r\nping\r\nset new 1\r\nexec\r\nkeys *\r\n"
             "select 0\r\ndbsize\r\n",
         OK Q Q Q "*3\r\n" OK "+PONG\r\n" OK "*1\r\n$3\r\nnew\r\n" OK ":0\r\n");
    talk_close(fd);
}

TEST(concurrent_flushalls_empty_every_database)
{
    int fd = talk_open(), other = talk_open();

    talk(fd, "select 5\r\n", OK);
    fill(fd);
    fill(other);
    talk_send(other, "flushall\r\ndbsize\r\n");
    talk(fd, "flushall\r\ndbsize\r\n", OK ":0\r\n");
    talk_expect(other, OK ":0\r\n");
    talk_close(fd);
    talk_close(other);
}

TEST(a_flush_breaks_the_watches_of_its_keys)
{
    int fd = talk_open(), other = talk_open();

    fill(fd);
    talk(fd, "watch k1\r\n", OK);
    talk(other, "flushdb\r\n", OK);
    talk(fd, "multi\r\nset k1 1\r\nexec\r\nwatch k2\r\n", OK Q "*-1\r\n" OK);
    fill(other); /* k2 was absent, and will be again */
    talk(other, "flushdb\r\n", OK);
    talk(fd, "multi\r\nset k2 1\r\nexec\r\n", OK Q "*-1\r\n");
    talk(fd, "set k3 1\r\nwatch k3\r\nincr k3\r\nmulti\r\nflushdb\r\nexec\r\n"
             "dbsize\r\n", OK OK ":2\r\n" OK Q "*-1\r\n:1\r\n");
    talk_close(fd);
    talk_close(other);
}

TEST(a_flush_ends_the_wait_of_a_consumer_group)
{
    int fd = talk_open(), other = talk_open();
    char reply[200];

    talk(fd, "xgroup create s g $ mkstream\r\n", OK);
    talk_send(fd, "xreadgroup group g c block 0 streams s >\r\n");
    fill(other);
    talk(other, "flushdb\r\n", OK);
    talk_read_reply(fd, reply, sizeof reply);
    assert_int_equal(reply[0], '-');
    talk_close(fd);
    talk_close(other);
}

TEST(a_large_flush_sends_no_notifications)
{
    int fd = talk_open(), listener = talk_open();

    fill(fd);
    talk(fd, "config set notify-keyspace-events Kg\r\n", OK);
    talk(listener, "subscribe __keyspace@0__:k9\r\n",
         "*3\r\n$9\r\nsubscribe\r\n$17\r\n__keyspace@0__:k9\r\n:1\r\n");
    talk(fd, "flushdb\r\nset k9 1 ex 100\r\n", OK OK);
    talk_expect(listener, "*3\r\n$7\r\nmessage\r\n$17\r\n__keyspace@0__:k9\r\n"
                          "$6\r\nexpire\r\n");
    talk_close(fd);
    talk_close(listener);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
