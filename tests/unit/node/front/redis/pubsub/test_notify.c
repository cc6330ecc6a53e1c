/* test_notify.c - keyspace notifications, and their setting. */
#include "tests/unit/node/front/redis/listening.h"

#define SETTING "config set notify-keyspace-events "

static int open_listening(const char *pattern)
{
    int fd = talk_open();
    char line[100];

    snprintf(line, sizeof line, "psubscribe %s\r\n", pattern);
    talk_send(fd, line);
    snprintf(line, sizeof line, "psubscribe %s :1", pattern);
    hears(fd, line);
    return fd;
}

/* Breaks if a write just after CONFIG SET or SUBSCRIBE causes no notification,
 * or an earlier write causes one. */
TEST(events_start_once_enabled_and_subscribed)
{
    int fd = talk_open();

    for (unsigned i = 0; i < 4; i++) {
        int early, late;
        talk(fd, SETTING "''\r\nset k before\r\n", OK OK);
        early = open_listening("__key*");
        talk(fd, SETTING "KA\r\nappend k 1\r\n", OK ":7\r\n");
        hears(early, "pmessage __key* __keyspace@0__:k append");
        close(early);
        late = open_listening("__keyspace@0__:l*");
        talk(fd, "set l 1\r\n", OK);
        hears(late, "pmessage __keyspace@0__:l* __keyspace@0__:l set");
        close(late);
    }
    talk_close(fd);
}

/* Breaks if the write that creates a database causes no notification, or a
 * command with two key events reports only one. */
TEST(key_events_match_redis)
{
    static const char *const told[] = {
        "rpush l", "lpop l", "del l", "set s", "expire s", "persist s",
        "rename_from s", "rename_to t", "expire t", "expired t"};
    int fd = talk_open(), listener;
    char line[100];

    talk(fd, SETTING "EA\r\nselect 5\r\n", OK OK);
    listener = open_listening("*@5*");
    talk(fd, "rpush l x\r\nlpop l\r\n", ":1\r\n$1\r\nx\r\n");
    talk(fd, "set s v ex 1000\r\npersist s\r\nrename s t\r\npexpire t 50\r\n",
         OK ":1\r\n" OK ":1\r\n");
    for (unsigned i = 0; i < ARRAY_LEN(told); i++) {
        snprintf(line, sizeof line, "pmessage *@5* __keyevent@5__:%s", told[i]);
        hears(listener, line);
    }
    close(listener);
    talk_close(fd);
}

/* Breaks if notifications stop after a restart. */
TEST(the_setting_outlasts_the_process)
{
    int fd = talk_open();

    talk(fd, SETTING "xE\r\n", OK);
    until_it_says(fd, SETTING "Q\r\n", "Invalid event class character");
    talk_close(fd);
    daemon_kill(redis_daemon);
    daemon_start(redis_daemon);
    fd = talk_open();
    talk(fd, "get none\r\nconfig get notify*\r\n", "$-1\r\n");
    hears(fd, "notify-keyspace-events xE");
    talk_close(fd);
}

TEST_GROUP(start_with_loops, redis_daemon_stop)
