/* test_script.c - EVAL, EVALSHA and SCRIPT in the Redis frontend. */
#include "tests/unit/node/front/redis/talk.h"

/* The SHA-1 of "return 1". */
#define ONE "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
#define NO_SCRIPT "-NOSCRIPT No matching script. Please use EVAL.\r\n"

/* Breaks if EVALSHA fails when pipelined directly after EVAL, as client
 * libraries send it. */
TEST(a_script_is_known_to_the_next_command)
{
    int fd = talk_open();

    talk(fd, "evalsha " ONE " 0\r\neval 'return 1' 0\r\nevalsha " ONE " 0\r\n"
             "script exists " ONE " x\r\nscript flush\r\nevalsha " ONE " 0\r\n"
             "script load 'return 1'\r\nevalsha_ro " ONE " 1 k\r\n",
         NO_SCRIPT ":1\r\n:1\r\n*2\r\n:1\r\n:0\r\n+OK\r\n" NO_SCRIPT
         "$40\r\n" ONE "\r\n:1\r\n");
    talk(fd, "script show " ONE "\r\nscript show x\r\n",
         "$8\r\nreturn 1\r\n-NOSCRIPT No matching script.\r\n");
    talk_close(fd);
}

/* Breaks if a script and its neighbours in a pipeline are reordered. */
TEST(a_pipeline_sees_keys_that_were_not_declared)
{
    int fd = talk_open();

    talk(fd, "select 1\r\nset u 1\r\nget u\r\n"
             "eval \"return redis.call('incr', 'u')\" 1 k\r\nget u\r\n"
             "eval \"return redis.call('incr', 'u')\" 0\r\ndel u\r\n",
         "+OK\r\n+OK\r\n$1\r\n1\r\n:2\r\n$1\r\n2\r\n:3\r\n:1\r\n");
    talk_close(fd);
}

TEST(scripts_stand_in_transactions)
{
    int fd = talk_open();

    talk(fd, "multi\r\nincr m\r\n"
             "eval \"return redis.call('incr', KEYS[1])\" 1 m\r\nping\r\n"
             "evalsha x 0\r\nexec\r\n",
         "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n"
         "*4\r\n:1\r\n:2\r\n+PONG\r\n" NO_SCRIPT);
    talk(fd, "watch m\r\nincr m\r\nmulti\r\neval 'return 1' 1 m\r\nping\r\n"
             "exec\r\n",
         "+OK\r\n:3\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*-1\r\n");
    talk_close(fd);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
