/* test_scripts.c - the threads that run scripts, in a daemon. */
#include "tests/unit/node/front/redis/talk.h"

#include <poll.h>

#include "node/shell/scripts/scripts.h"

static bool has_answer(int fd)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) == 1;
}

/* Breaks if endless scripts occupy all threads, or SCRIPT KILL misses a script
 * that waits for a thread. */
TEST(slow_scripts_hold_up_only_their_like)
{
    int stuck[SCRIPTS_THREADS + 1], fd = talk_open();
    char reply[128];

    for (unsigned i = 0; i < ARRAY_LEN(stuck); i++) {
        stuck[i] = talk_open();
        talk_send(stuck[i], "eval 'while true do end' 1 k\r\n");
    }
    talk(fd, "eval 'return 1' 1 k\r\n", ":1\r\n");
    for (unsigned i = 0; i < ARRAY_LEN(stuck); i++) {
        while (!has_answer(stuck[i])) {
            talk_send(fd, "script kill\r\n");
            talk_read_reply(fd, reply, sizeof reply);
        }
        talk_expect(stuck[i],
                    "-ERR Script killed by user with SCRIPT KILL...\r\n");
        talk_close(stuck[i]);
    }
    talk(fd, "script kill\r\n",
         "-NOTBUSY No scripts in execution right now.\r\n");
    talk_close(fd);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
