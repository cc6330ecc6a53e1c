/* test_pubsub.c - SUBSCRIBE, PUBLISH and PUBSUB over the loops of one node. */
#include "tests/unit/node/front/redis/listening.h"

enum { LISTENERS = 12 };

/* Breaks if only the subscribers on the publisher's event loop receive the
 * message or are counted. */
TEST(a_message_comes_to_every_loop_in_order)
{
    int fd = talk_open(), all[LISTENERS];

    for (unsigned i = 0; i < LISTENERS; i++) {
        all[i] = talk_open();
        talk_send(all[i], "subscribe news\r\npsubscribe n*s\r\n");
        hears(all[i], "subscribe news :1");
        hears(all[i], "psubscribe n*s :2");
    }
    talk(fd, "publish news 1\r\npublish nets 2\r\nspublish news 3\r\n"
             "publish other 4\r\n", ":24\r\n:12\r\n:0\r\n:0\r\n");
    talk(fd, "pubsub numpat\r\npubsub numsub news\r\n", ":1\r\n");
    hears(fd, "news :12");
    talk(fd, "pubsub channels x*\r\npubsub channels\r\n", "*0\r\n");
    hears(fd, "news");
    for (unsigned i = 0; i < LISTENERS; i++) {
        hears(all[i], "message news 1");
        hears(all[i], "pmessage n*s news 1");
        hears(all[i], "pmessage n*s nets 2");
        close(all[i]);
    }
    until_it_says(fd, "pubsub numpat\r\n", ":0");
    talk_close(fd);
}

/* Breaks if a RESP2 subscriber can mistake a reply for a message. */
TEST(who_listens_in_resp2_does_nothing_else)
{
    int fd = talk_open();

    talk_send(fd, "subscribe a\r\nssubscribe b\r\nget k\r\nping hi\r\n");
    hears(fd, "subscribe a :1");
    hears(fd, "ssubscribe b :1");
    talk_expect(fd, "-ERR Can't execute 'get': only (P|S)SUBSCRIBE / "
                    "(P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in "
                    "this context\r\n");
    hears(fd, "pong hi");
    talk(fd, "punsubscribe\r\n", "*3\r\n$12\r\npunsubscribe\r\n$-1\r\n:1\r\n");
    talk(fd, "reset\r\nget k\r\npublish a x\r\nspublish b x\r\n",
         "+RESET\r\n$-1\r\n:0\r\n:0\r\n");
    talk(fd, "multi\r\nsubscribe a\r\necho e\r\nexec\r\n",
         OK "+QUEUED\r\n+QUEUED\r\n*2\r\n");
    hears(fd, "subscribe a :1");
    talk(fd, "reset\r\n", "$1\r\ne\r\n+RESET\r\n");
    talk_close(fd);
}

/* Breaks if a push appears inside the reply to EXEC, or before the reply to an
 * earlier command. */
TEST(pushes_keep_their_place_among_replies)
{
    int fd = open_resp3();

    talk(fd, "set k 1\r\nsubscribe own\r\n", OK);
    hears_as(fd, '>', "subscribe own :1");
    talk(fd, "publish own 1\r\n", ":1\r\n");
    hears_as(fd, '>', "message own 1");
    talk(fd, "multi\r\npublish own 2\r\nincr k\r\npublish own 3\r\nexec\r\n",
         OK "+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n:1\r\n:2\r\n:1\r\n");
    hears_as(fd, '>', "message own 2");
    hears_as(fd, '>', "message own 3");
    until_it_says(fd, "client info\r\n", "flags=P db=0 sub=1 psub=0 ssub=0");
    talk_close(fd);
}

/* Breaks if a subscriber receives a message before the publisher's preceding
 * write is visible. */
TEST(a_message_leaves_behind_the_writes_before_it)
{
    int fd = talk_open(), listener = open_resp3();

    talk_send(listener, "subscribe done\r\n");
    hears_as(listener, '>', "subscribe done :1");
    for (unsigned i = 0; i < 20; i++) {
        talk_send(fd, "set result 1\r\npublish done x\r\n");
        hears_as(listener, '>', "message done x");
        talk(listener, "del result\r\n", ":1\r\n");
        talk_expect(fd, OK ":1\r\n");
    }
    close(listener);
    talk_close(fd);
}

/* Breaks if suppressed replies are sent, which misaligns all later replies. */
TEST(replies_can_be_turned_off_but_not_messages)
{
    int fd = open_resp3();

    talk_send(fd, "client reply off\r\nincr n\r\nping\r\nsubscribe c\r\n"
                  "publish c 1\r\n");
    hears_as(fd, '>', "subscribe c :1");
    hears_as(fd, '>', "message c 1");
    talk(fd, "client reply on\r\nclient reply skip\r\nincr n\r\nincr n\r\n",
         OK ":3\r\n");
    talk_close(fd);
}

/* Breaks if one long pattern stalls an event loop on every message. */
TEST(a_long_pattern_is_refused_with_those_beside_it)
{
    int fd = talk_open();
    char line[1100];

    snprintf(line, sizeof line, "psubscribe a %01025d\r\nping\r\n", 0);
    talk(fd, line, "-ERR not executed: a channel name is limited to 65551 "
                   "bytes, and a pattern to 1024\r\n+PONG\r\n");
    talk_close(fd);
}

static void send_with_names(int fd, const char *command, unsigned n)
{
    struct buf b = {0};
    char name[16];

    buf_append(&b, command, strlen(command));
    for (unsigned i = 0; i < n; i++)
        buf_append(&b, name, (size_t)snprintf(name, sizeof name, " c%u", i));
    buf_append(&b, "\r\n", 2);
    talk_send_bytes(fd, buf_slice(&b));
    buf_release(&b);
}

/* Breaks if a reconnecting client cannot resubscribe to all its channels in one
 * command. */
TEST(thousands_of_channels_fit_into_one_command)
{
    enum { MANY = 5000 };
    static const char *const commands[] = {"subscribe", "unsubscribe",
                                           "psubscribe", "punsubscribe"};
    int fd = talk_open();
    char line[60];

    for (unsigned k = 0; k < ARRAY_LEN(commands); k++) {
        send_with_names(fd, commands[k], MANY);
        for (unsigned i = 0; i < MANY; i++) {
            snprintf(line, sizeof line, "%s c%u :%u", commands[k], i,
                     k % 2 ? MANY - 1 - i : i + 1);
            hears(fd, line);
        }
    }
    send_with_names(fd, "pubsub numsub", MANY);
    talk_expect(fd, "*10000\r\n$2\r\nc0\r\n:0\r\n");
    talk_close(fd);
}

TEST_GROUP(start_with_loops, redis_daemon_stop)
