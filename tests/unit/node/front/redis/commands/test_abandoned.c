/* test_abandoned.c - commands that wait in the sockets of a frozen node. */
#include "tests/unit/node/front/redis/talk.h"

#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/front/redis/commands/abandoned.h"

static void write_and_leave(int fd)
{
    talk_send(fd, "set k stale\r\n");
    assert_int_equal(shutdown(fd, SHUT_WR), 0);
}

/* Would break: a write that timed out would overwrite what its client has
 * since written through another node. */
TEST(only_clients_that_stayed_are_served_after_a_freeze)
{
    int stays = talk_open(), leaves = talk_open(), unaccepted;
    int muted = talk_open();

    talk_send(muted, "client reply off\r\nrpush q a\r\n");
    talk(stays, "blpop q 30\r\n", "*2\r\n$1\r\nq\r\n$1\r\na\r\n");
    talk(leaves, "set k v\r\n", "+OK\r\n");
    assert_int_equal(kill(redis_daemon->pid, SIGSTOP), 0);
    assert_true(waitpid(redis_daemon->pid, NULL, WUNTRACED) > 0);
    unaccepted = talk_open();
    write_and_leave(leaves);
    write_and_leave(unaccepted);
    talk_send(muted, "rpush q b\r\n");
    talk_close(muted);
    talk_send(stays, "incr n\r\n");
    usleep((REDIS_FREEZE_MS + 10) * 1000);
    assert_int_equal(kill(redis_daemon->pid, SIGCONT), 0);

    talk_expect_end(leaves);
    talk_expect_end(unaccepted);
    talk_expect(stays, ":1\r\n");
    talk(stays, "get k\r\n", "$1\r\nv\r\n");
    talk(stays, "blpop q 30\r\n", "*2\r\n$1\r\nq\r\n$1\r\nb\r\n");
    talk_close(stays);
    talk_close(leaves);
    talk_close(unaccepted);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
