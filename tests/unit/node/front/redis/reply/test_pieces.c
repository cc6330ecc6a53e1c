/* test_pieces.c - long replies from the Redis frontend of a real daemon. */
#include "tests/unit/node/front/redis/talk.h"

#include <stdio.h>

#include "rpc/text/resp.h"

enum { ELEMENT = 200000, N = 40 }; /* the list's reply is sent in five pieces */

static void element(struct buf *out, unsigned i)
{
    static uint8_t bytes[ELEMENT];

    memset(bytes, 'A' + (int)i, sizeof bytes);
    resp_bulk(out, slice_of(bytes, sizeof bytes));
}

/* Connects, runs `select`, and creates the list "l". Returns the socket. */
static int with_list(const char *select)
{
    struct buf b = {0};
    int fd = talk_open();

    talk(fd, select, "+OK\r\n");
    resp_array(&b, 2 + N);
    resp_bulk_text(&b, "rpush");
    resp_bulk_text(&b, "l");
    for (unsigned i = 0; i < N; i++)
        element(&b, i);
    talk_send_bytes(fd, buf_slice(&b));
    talk_expect(fd, ":40\r\n");
    buf_release(&b);
    return fd;
}

static void expect_elements(int fd, unsigned from)
{
    struct buf b = {0};

    for (unsigned i = from; i < N; i++)
        element(&b, i);
    talk_expect_bytes(fd, buf_slice(&b));
    buf_release(&b);
}

/* Breaks if another reply is written into the middle of a long one, or a later
 * write overtakes the long read. */
TEST(long_replies_keep_their_places_in_a_pipeline)
{
    int fd = with_list("select 0\r\n");

    talk(fd, "lrange l 0 -1\r\nping\r\nlrange l 1 -1\r\nllen l\r\n"
             "lrange l 2 -1\r\ndel l\r\n", "*40\r\n");
    expect_elements(fd, 0);
    talk_expect(fd, "+PONG\r\n*39\r\n");
    expect_elements(fd, 1);
    talk_expect(fd, ":40\r\n*38\r\n");
    expect_elements(fd, 2);
    talk_expect(fd, ":1\r\n");
    talk_close(fd);
}

/* Breaks if the rest of a long reply is sent to a client that has disabled
 * replies or disconnected. */
TEST(unwanted_pieces_are_dropped)
{
    int fd = with_list("select 1\r\n"), other = talk_open();

    talk(other, "select 1\r\nlrange l 0 -1\r\nlrange l 0 -1\r\n",
         "+OK\r\n*40\r\n");
    talk_close(other);
    talk(fd, "client reply skip\r\nlrange l 0 -1\r\nlrange l 0 -1\r\nquit\r\n",
         "*40\r\n");
    expect_elements(fd, 0);
    talk_expect(fd, "+OK\r\n");
    talk_expect_end(fd);
    talk_close(fd);
}

TEST_GROUP(redis_daemon_start, redis_daemon_stop)
