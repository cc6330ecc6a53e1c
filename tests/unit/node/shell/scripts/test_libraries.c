/* test_libraries.c - a node's copy of the function libraries, in a daemon. */
#include "tests/unit/node/front/redis/talk.h"

#include <stdio.h>

#include "node/shell/scripts/libraries.h"

/* Would break: a node runs its cached function libraries after they have
 * changed, or mistakes a client's key "functions" for them. */
TEST(the_copy_follows_every_change)
{
    int admin = talk_open(), user = talk_open();
    char command[200], reply[16];

    talk(user, "set functions x\r\n", "+OK\r\n");
    for (int i = 0; i < 3; i++) {
        snprintf(command, sizeof command, "function load replace \"#!lua name=a"
                 "\\nredis.register_function('f', function() return %d end)\""
                 "\r\n", i);
        talk(admin, command, "$1\r\na\r\n");
        snprintf(reply, sizeof reply, ":%d\r\n", i);
        talk(user, "fcall f 0\r\n", reply);
    }
    talk(admin, "function flush\r\n", "+OK\r\n");
    talk(user, "fcall f 0\r\nget functions\r\n",
         "-ERR Function not found\r\n$1\r\nx\r\n");
    talk_close(admin);
    talk_close(user);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
