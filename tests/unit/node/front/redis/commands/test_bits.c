/* test_bits.c - GETBIT, SETBIT, BITCOUNT and OBJECT. */
#include "tests/unit/node/front/redis/talk.h"

TEST(bits_are_set_and_told)
{
    int fd = talk_open();

    talk(fd, "setbit k 7 1\r\nsetbit k 7 1\r\nget k\r\ngetbit k 7\r\n"
             "getbit k 6\r\ngetbit k 800\r\ngetbit none 1\r\n",
         ":0\r\n:1\r\n$1\r\n\001\r\n:1\r\n:0\r\n:0\r\n:0\r\n");
    talk(fd, "setbit k x 1\r\nsetbit k -1 1\r\nsetbit k 4294967296 1\r\n"
             "setbit k 1 2\r\ngetbit k -1\r\n",
         "-ERR bit offset is not an integer or out of range\r\n"
         "-ERR bit offset is not an integer or out of range\r\n"
         "-ERR bit offset is not an integer or out of range\r\n"
         "-ERR bit is not an integer or out of range\r\n"
         "-ERR bit offset is not an integer or out of range\r\n");
    talk_close(fd);
}

/* Breaks if a count includes bits outside the range, or misses the last
 * byte. */
TEST(bits_are_counted_in_ranges)
{
    int fd = talk_open();

    talk(fd, "set f foobar-foobar\r\nbitcount f\r\nbitcount f 0 0\r\n"
             "bitcount f 1 1\r\nbitcount f 5 30 bit\r\nbitcount f 6 6 BIT\r\n"
             "bitcount f -2 -1 byte\r\nbitcount f 5 3\r\nbitcount f 20 30\r\n",
         "+OK\r\n:56\r\n:4\r\n:6\r\n:17\r\n:1\r\n:7\r\n:0\r\n:0\r\n");
    talk(fd, "bitcount f 1\r\nbitcount f x 1\r\nbitcount f 1 2 foo\r\n"
             "bitcount none x 1\r\n",
         ":52\r\n-ERR value is not an integer or out of range\r\n"
         "-ERR syntax error\r\n:0\r\n");
    talk_close(fd);
}

TEST(objects_are_described)
{
    int fd = talk_open();

    talk(fd, "set i 123\r\nset s word\r\nsetrange l 44 x\r\n"
             "object encoding i\r\nobject encoding s\r\n"
             "object encoding l\r\nobject encoding none\r\n"
             "object refcount s\r\nobject refcount none\r\n",
         "+OK\r\n+OK\r\n:45\r\n$3\r\nint\r\n$6\r\nembstr\r\n$3\r\nraw\r\n"
         "$-1\r\n:1\r\n$-1\r\n");
    talk(fd, "object idletime s\r\nobject foo s\r\nobject encoding\r\n",
         "-ERR idle time is not tracked: reads leave no trace\r\n"
         "-ERR unknown subcommand 'foo'. Try OBJECT HELP.\r\n"
         "-ERR wrong number of arguments for 'object|encoding' command\r\n");
    talk_send(fd, "object help\r\n");
    talk_expect(fd, "*6\r\n+OBJECT ");
    talk_close(fd);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
