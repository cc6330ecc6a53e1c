/* test_kill.c - CLIENT KILL and CLIENT UNBLOCK, over the loops of one node. */
#include "tests/unit/node/front/redis/listening.h"

/* Sends "CLIENT before whom behind", where `whom` is a client ID, and checks
 * the reply. */
static void about(int fd, const char *before, long whom, const char *behind,
                  const char *expected)
{
    char line[100];

    snprintf(line, sizeof line, "client %s %ld %s\r\n", before, whom, behind);
    talk(fd, line, expected);
}

static long id_of(int fd)
{
    char reply[40];

    talk_send(fd, "client id\r\n");
    talk_read_reply(fd, reply, sizeof reply);
    return strtol(reply + 1, NULL, 10);
}

/* Breaks if an unblocked client still pops an element later. */
TEST(a_wait_ends_as_its_time_would_or_with_an_error)
{
    int fd = talk_open(), blocked = talk_open();
    long id = id_of(blocked);

    about(fd, "unblock", id, "", ":0\r\n");
    talk_send(blocked, "blpop q 0\r\n");
    until_blocked(fd, 1);
    about(fd, "unblock", 0, "", ":0\r\n");
    about(fd, "unblock", id, "", ":1\r\n");
    talk(blocked, "blpop q 0\r\n", "*-1\r\n");
    until_blocked(fd, 1);
    about(fd, "unblock", id, "soon",
          "-ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR\r\n");
    about(fd, "unblock", id, "error", ":1\r\n");
    talk_expect(blocked, "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");
    talk(fd, "rpush q x\r\nlpop q\r\n", ":1\r\n$1\r\nx\r\n");
    close(blocked);
    talk_close(fd);
}

/* Breaks if a filter that matches no client kills all clients. */
TEST(only_those_are_ended_who_fit_all_filters)
{
    int fd = talk_open(), plain = talk_open(), listener = talk_open();
    long id = id_of(plain);

    talk_send(listener, "subscribe c\r\n");
    hears(listener, "subscribe c :1");
    talk(fd, "client kill user ''\r\nclient kill type master\r\n"
             "client kill 127.0.0.1:1\r\nclient kill type pubsub id\r\n",
         ":0\r\n:0\r\n-ERR No such client\r\n-ERR syntax error\r\n");
    about(fd, "kill type pubsub id", id, "", ":0\r\n");
    about(fd, "kill addr '' id", id, "", ":0\r\n");
    talk(fd, "client kill type pubsub\r\n", ":1\r\n");
    talk_expect_end(listener);
    about(fd, "kill user default id", id, "", ":1\r\n");
    talk_expect_end(plain);
    id = id_of(fd);
    about(fd, "kill id", id, "", ":0\r\n");
    about(fd, "kill id", id, "skipme no", ":1\r\n");
    talk_expect_end(fd);
    close(plain);
    close(listener);
    talk_close(fd);
}

/* Breaks if a filter is ignored, or its negation selects the same clients. */
TEST(each_filter_selects_by_its_field)
{
    int fd = talk_open(), other = talk_open();
    char info[1000], laddr[80], line[200];
    long id = id_of(other);

    talk(other, "client setname w\r\nclient setinfo lib-name l\r\n"
                "client setinfo lib-ver 1\r\nclient capa x redirect\r\n"
                "select 3\r\n", OK OK OK OK OK);
    talk_send(other, "client info\r\n");
    talk_read_reply(other, info, sizeof info);
    assert_int_equal(sscanf(strstr(info, " laddr="), " laddr=%73s", laddr), 1);
    /* The `laddr` field must differ from `addr`, which precedes it. */
    assert_true(strstr(info, laddr) > strstr(info, " laddr="));
    for (const char *const *f = (const char *const[]){
             "not-name w", "not-lib-name l", "lib-ver 2", "db 0", "not-capa r",
             "flags t", "not-flags N", "maxage 9999", "idle 9999",
             "not-ip 127.0.0.1", "laddr 127.0.0.1:1", "not-type normal",
             "not-user default", NULL}; *f; f++)
        about(fd, "kill id", id, *f, ":0\r\n");
    about(fd, "kill name w not-id 1", id, "", ":0\r\n");
    talk(fd, "client kill db 16\r\nclient kill not-idle 1\r\n"
             "client list flags Q\r\n",
         "-ERR DB number should be between 0 and 15\r\n-ERR syntax error\r\n"
         "-ERR Unknown flags found in the provided filter: Q\r\n");
    snprintf(line, sizeof line, "client kill laddr %s name w lib-name l db 3 "
             "capa r flags N ip 127.0.0.1 not-lib-ver 2\r\n", laddr);
    talk(fd, line, ":1\r\n");
    talk_expect_end(other);
    close(other);
    talk_close(fd);
}

TEST_GROUP(start_with_loops, redis_daemon_stop)
