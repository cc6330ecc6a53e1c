/* test_function.c - FUNCTION and FCALL in pipelines and transactions. */
#include "tests/unit/node/front/redis/talk.h"

#define LOAD(result)                                                           \
    "function load replace \"#!lua name=a\\nserver.register_function('f', "    \
    "function() return " result " end)\"\r\n"
#define LOADED "$1\r\na\r\n"
#define CALL "fcall f 1 k\r\n"
#define NOT_FOUND "-ERR Function not found\r\n"

/* Would break: an FCALL overtakes a FUNCTION LOAD or DELETE, or runs outdated
 * code. */
TEST(a_pipeline_sees_each_change_in_its_place)
{
    int fd = talk_open();

    talk(fd, CALL LOAD("1") CALL CALL LOAD("2") "select 3\r\n" CALL
             "function delete a\r\n" CALL,
         NOT_FOUND LOADED ":1\r\n:1\r\n" LOADED "+OK\r\n:2\r\n+OK\r\n"
         NOT_FOUND);
    talk_close(fd);
}

TEST(a_queued_call_runs_the_code_of_its_exec)
{
    int fd = talk_open(), other = talk_open();

    talk(fd, LOAD("1") "multi\r\n" CALL, LOADED "+OK\r\n+QUEUED\r\n");
    talk(other, LOAD("2"), LOADED);
    talk(fd, LOAD("3") "exec\r\n" CALL,
         "+QUEUED\r\n*2\r\n:2\r\n" LOADED ":3\r\n");
    talk(fd, "multi\r\n" LOAD("4") CALL "discard\r\n" CALL,
         "+OK\r\n+QUEUED\r\n-ERR Command not allowed inside a transaction: "
         "FCALL cannot follow a change of the function libraries\r\n+OK\r\n"
         ":3\r\n");
    talk_close(fd);
    talk_close(other);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
