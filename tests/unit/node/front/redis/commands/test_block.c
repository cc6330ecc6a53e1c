/* test_block.c - blocking commands on a node with several event loops. */
#include "tests/unit/node/front/redis/listening.h"

#include <signal.h>
#include <sys/socket.h>

static int open_blocked(int other, const char *lines, unsigned clients)
{
    int fd = talk_open();

    talk_send(fd, lines);
    until_blocked(other, clients);
    return fd;
}

/* Breaks if the longest-waiting client starves, or one push serves two
 * clients. */
TEST(who_comes_first_is_served_first)
{
    int fd = talk_open(), waiting[6];

    for (unsigned i = 0; i < ARRAY_LEN(waiting); i++) {
        waiting[i] = open_blocked(fd, "blpop q 0\r\n", i + 1);
        usleep(2000); /* waits are ordered by the millisecond of their start */
    }
    for (unsigned i = 0; i < ARRAY_LEN(waiting); i++) {
        talk(fd, "rpush q job\r\n", ":1\r\n");
        hears(waiting[i], "q job");
        close(waiting[i]);
    }
    until_blocked(fd, 0);
    talk_close(fd);
}

/* Breaks if a pipelined command overtakes a blocked one. */
TEST(only_later_commands_wait)
{
    int fd = talk_open();
    int blocked = open_blocked(fd, "set before 1\r\nbrpop q 0\r\nset behind 1"
                                   "\r\nclient setname late\r\n", 1);

    talk_expect(blocked, OK);
    until_it_says(fd, "client list\r\n", "flags=b");
    talk(fd, "exists behind\r\nlpush q x\r\n", ":0\r\n:1\r\n");
    hears(blocked, "q x");
    talk_expect(blocked, OK OK);
    talk(blocked, "blpop q 0.01\r\nbrpoplpush {q}a {q}b 0.01\r\nping\r\n",
         "*-1\r\n*-1\r\n+PONG\r\n");
    close(blocked);
    talk_close(fd);
}

/* Breaks if an element is popped for a disconnected client. The node has not
 * read the second client's EOF, because its SET is still waiting. */
TEST(nothing_is_popped_after_a_disconnect)
{
    int fd = talk_open();
    int silent = open_blocked(fd, "blpop q 0\r\n", 1);
    int talkative = open_blocked(fd, "blpop q 0\r\nset never 1\r\n", 2);
    int alive = open_blocked(fd, "blpop q 0\r\n", 3);

    shutdown(silent, SHUT_WR);
    talk_expect_end(silent);
    shutdown(talkative, SHUT_WR);
    talk(fd, "rpush q job\r\n", ":1\r\n");
    hears(alive, "q job");
    talk_expect_end(talkative);
    talk(fd, "exists never\r\n", ":0\r\n");
    close(silent);
    close(talkative);
    close(alive);
    talk_close(fd);
}

/* Breaks if a pop from several lists fails with CROSSSLOT or takes two
 * elements. The eight keys span several groups. */
TEST(keys_of_several_groups_are_tried_in_turn)
{
    int fd = talk_open(), blocked;

    talk(fd, "rpush h 1\r\nrpush c 2\r\n", ":1\r\n:1\r\n");
    talk_send(fd, "blpop a b c d e f g h 0\r\nblpop a b c d e f g h 0\r\n");
    hears(fd, "c 2");
    hears(fd, "h 1");
    blocked = open_blocked(fd, "bzpopmin a b c d e f g h 0\r\n", 1);
    talk(fd, "rpush a list\r\nzadd g 5 m 6 n\r\n", ":1\r\n:2\r\n");
    hears(blocked, "g m 5");
    talk(fd, "zcard g\r\ndel a g\r\n", ":1\r\n:2\r\n");
    close(blocked);
    talk_close(fd);
}

/* Breaks if an element of a later key is popped for a disconnected client. The
 * EOF arrives together with the commands, and stays unread while the PING
 * waits. Only a non-atomic keyspace tries keys one by one. */
TEST(no_key_is_tried_after_a_disconnect)
{
    static const char *const lines[] = {"blpop a b c d e f g h 0\r\n",
                                        "blpop a b c d e f g h 0\r\nping\r\n"};
    int fd = talk_open();
    char out[200];

    assert_int_equal(daemon_cli(redis_daemon, out, sizeof out, "keyspace",
                                "create", "db9", "--multi-key=per-key", NULL),
                     0);
    talk(fd, "select 9\r\nrpush h job\r\n", OK ":1\r\n");
    for (unsigned i = 0; i < ARRAY_LEN(lines); i++) {
        int gone = talk_open();
        talk(gone, "select 9\r\nlpushx h job\r\nlpop h\r\n",
             OK ":2\r\n$3\r\njob\r\n");
        assert_int_equal(kill(redis_daemon->pid, SIGSTOP), 0);
        assert_int_equal(send(gone, lines[i], strlen(lines[i]), MSG_MORE),
                         strlen(lines[i]));
        shutdown(gone, SHUT_WR);
        assert_int_equal(kill(redis_daemon->pid, SIGCONT), 0);
        talk_expect_end(gone);
        close(gone);
    }
    talk(fd, "lpop h\r\n", "$3\r\njob\r\n");
    talk_close(fd);
}

/* Breaks if a push by a cross-group transaction wakes no blocked client. */
TEST(a_commit_wakes_those_who_wait)
{
    int fd = talk_open();
    int mover = open_blocked(fd, "blmove b c left right 0\r\n", 1);
    int taker = open_blocked(fd, "blpop c 0\r\n", 2);

    talk(fd, "rpush a x\r\nrename a b\r\n", ":1\r\n" OK);
    talk_expect(mover, "$1\r\nx\r\n");
    hears(taker, "c x");
    close(mover);
    close(taker);
    talk_close(fd);
}

/* Breaks if an element that BLMOVE moves wakes no client blocked on the
 * destination. */
TEST(what_one_moves_wakes_the_next)
{
    int fd = talk_open();
    int mover = open_blocked(fd, "blmove {m}1 {m}2 left right 0\r\n", 1);
    int taker = open_blocked(fd, "blmpop 0 2 {m}3 {m}2 left count 5\r\n", 2);

    talk(fd, "rpush {m}1 x\r\n", ":1\r\n");
    talk_expect(mover, "$1\r\nx\r\n");
    talk_expect(taker, "*2\r\n$4\r\n{m}2\r\n*1\r\n$1\r\nx\r\n");
    close(mover);
    close(taker);
    talk_close(fd);
}

#define ENTRY(id)                                                              \
    "*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n" id "\r\n*2\r\n$1\r\nf\r\n"     \
    "$1\r\nv\r\n"

/* Breaks if "$" returns old entries or none, only one reader wakes, or a reader
 * of a database that does not exist yet blocks forever. */
TEST(all_readers_of_a_stream_get_what_is_new)
{
    int fd = talk_open(), first, second;

    first = open_blocked(fd, "select 7\r\nxread block 0 streams s $\r\n", 1);
    talk(fd, "select 7\r\nxadd s 1-1 f v\r\n", OK "$3\r\n1-1\r\n");
    talk_expect(first, OK ENTRY("1-1"));
    talk_send(first, "xread block 0 streams other s 0 $\r\n");
    until_blocked(fd, 1);
    second = open_blocked(fd, "select 7\r\nxread block 0 streams s 2-0\r\n", 2);
    talk(fd, "xadd s 1-2 f v\r\n", "$3\r\n1-2\r\n");
    talk_expect(first, ENTRY("1-2"));
    talk(fd, "xadd s 2-1 f v\r\n", "$3\r\n2-1\r\n");
    talk_expect(second, OK ENTRY("2-1"));
    talk(first, "xread block 10 streams s $\r\n", "*-1\r\n");
    close(first);
    close(second);
    talk_close(fd);
}

#define READ_GROUP "xreadgroup group g ann count 1 block 0 streams "

/* Breaks if an entry goes to a disconnected consumer or to two consumers, or a
 * consumer stays blocked after its group or stream is deleted. */
TEST(a_group_serves_its_blocked_consumers_in_turn)
{
    int fd = talk_open(), gone, w[4];

    talk(fd, "xgroup create s g 0 mkstream\r\nxgroup create a g 0 mkstream\r\n"
             "xgroup create b g 0 mkstream\r\n", OK OK OK);
    gone = open_blocked(fd, READ_GROUP "s >\r\n", 1);
    w[0] = open_blocked(fd, READ_GROUP "s >\r\n", 2);
    w[1] = open_blocked(fd, READ_GROUP "a b s > > >\r\n", 3);
    w[2] = open_blocked(fd, READ_GROUP "s >\r\n", 4);
    w[3] = open_blocked(fd, READ_GROUP "a b > >\r\n", 5);
    shutdown(gone, SHUT_WR);
    talk_expect_end(gone);
    talk(fd, "xadd s 1-1 f v\r\n", "$3\r\n1-1\r\n");
    talk_expect(w[0], ENTRY("1-1"));
    talk(fd, "xadd s 1-2 f v\r\n", "$3\r\n1-2\r\n");
    talk_expect(w[1], ENTRY("1-2"));
    talk(fd, "xgroup destroy s g\r\nset b text\r\n", ":1\r\n" OK);
    talk_expect(w[2], "-NOGROUP No such key 's' or consumer group 'g' in "
                      "XREADGROUP with GROUP option\r\n");
    talk_expect(w[3], "-WRONGTYPE Operation against a key holding the wrong "
                      "kind of value\r\n");
    talk(fd, "del s a b\r\n", ":3\r\n");
    for (unsigned i = 0; i < ARRAY_LEN(w); i++)
        close(w[i]);
    close(gone);
    talk_close(fd);
}

/* Breaks if a blocked RESP3 client receives no pub/sub messages. */
TEST(messages_pass_a_blocked_command)
{
    int fd = talk_open(), blocked = open_resp3();

    talk_send(blocked, "subscribe c\r\nblpop q 0\r\n");
    hears_as(blocked, '>', "subscribe c :1");
    until_blocked(fd, 1);
    talk(fd, "publish c hi\r\n", ":1\r\n");
    hears_as(blocked, '>', "message c hi");
    close(blocked);
    until_blocked(fd, 0);
    talk_close(fd);
}

/* Breaks if blocked clients delay the node's shutdown. */
TEST(a_node_that_stops_ends_the_connection)
{
    int fd = talk_open(), blocked = open_blocked(fd, "blpop q 0\r\n", 1);

    daemon_stop(redis_daemon);
    talk_expect_end(blocked);
    assert_false(daemon_said(redis_daemon, "clients_not_answered"));
    close(blocked);
    talk_close(fd);
    daemon_start(redis_daemon);
}

TEST_GROUP(start_with_loops, redis_daemon_stop)
