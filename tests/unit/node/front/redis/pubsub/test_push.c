/* test_push.c - permissions for publishing and receiving messages. */
#include "tests/unit/node/shell/with_users.h"

#include "tests/unit/node/front/redis/listening.h"

#define NO_CHANNEL                                                             \
    "-NOPERM this user has no permissions to access one of the channels used " \
    "as arguments\r\n"

static int setup(void **state)
{
    start_with_users(state);
    redis_daemon = node;
    return 0;
}

static int open_with(const char *login)
{
    int fd = talk_open();

    talk(fd, login, OK);
    return fd;
}

/* Breaks if a user can use a channel without permission for the key of the same
 * name. */
TEST(a_channel_is_as_the_key_of_its_name)
{
    int anna = open_with("auth anna sesame\r\n");
    int nobody = open_with("auth nobody sesame\r\n");

    talk(nobody, "publish a:1 x\r\nspublish a:1 x\r\nssubscribe a:1\r\n",
         NO_CHANNEL NO_CHANNEL NO_CHANNEL);
    talk(anna, "publish a:1 x\r\npublish b:1 x\r\nsubscribe a:1 b:1\r\n"
               "publish __keyspace@0__:a:1 set\r\npubsub numsub b:1\r\n",
         ":0\r\n" NO_CHANNEL NO_CHANNEL NO_CHANNEL NO_CHANNEL);
    until_it_says(anna, "pubsub channels\r\n", "-NOPERM");
    until_it_says(anna, "client kill id 1\r\n", "-NOPERM");
    until_it_says(anna, "config set notify-keyspace-events KA\r\n", "-NOPERM");
    close(nobody);
    talk_close(anna);
}

/* Breaks if a pattern subscription reveals keys or messages that the user may
 * not read. */
TEST(a_pattern_gives_only_what_may_be_read)
{
    int root = open_with("auth root sesame\r\n");
    int anna = open_with("auth anna sesame\r\n");

    talk_send(anna, "psubscribe *\r\n");
    hears(anna, "psubscribe * :1");
    talk(root, "publish b:1 no\r\nselect 1\r\npublish a:1 no\r\nselect 0\r\n"
               "publish a:1 yes\r\n", ":0\r\n" OK ":0\r\n" OK ":1\r\n");
    hears(anna, "pmessage * a:1 yes");
    talk(root, "config set notify-keyspace-events E$\r\n", OK);
    talk(root, "set b:{t} 1\r\nset a:{t} 1\r\n", OK OK);
    hears(anna, "pmessage * __keyevent@0__:set a:{t}");
    close(anna);
    talk_close(root);
}

TEST_GROUP(setup, stop_with_users)
