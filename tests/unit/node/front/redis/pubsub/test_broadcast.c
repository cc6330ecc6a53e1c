/* test_broadcast.c - broadcasts between a node and a peer that the test
 * simulates. */
#include "tests/unit/node/shell/peer.h"

#include "node/front/doors.h"
#include "node/front/redis/pubsub/broadcast_message.h"
#include "node/front/redis/pubsub/interest.h"
#include "node/shell/loop.h"
#include "proto/op/handover.h"
#include "tests/unit/node/front/redis/listening.h"

static void connect_as(struct peer_test *f, struct ask *bulk)
{
    struct hello h = f->hello;

    redis_daemon = f->d;
    h.channel = CHANNEL_BULK;
    h.knows = HELLO_KNOWS;
    peer_must_accept(f, bulk, &h);
}

static struct broadcast_message next_mail(struct ask *p)
{
    struct broadcast_message q;

    do
        assert_true(ask_receive(p));
    while (p->h.type != MESSAGE_MAIL || p->payload.data[0] == INTEREST_KIND);
    assert_int_equal(broadcast_message_decode(p->payload, &q), STATUS_OK);
    return q;
}

static void send_mail(struct ask *p, struct buf *b)
{
    ask_send(p, FRAME_ONEWAY, MESSAGE_MAIL, FRONTEND_REDIS, buf_slice(b));
    buf_release(b);
}

static void answer(struct ask *p, const struct broadcast_message *q,
                   uint32_t count)
{
    struct buf b = {0};

    tally_begin(&b, q);
    tally_count(&b, 0, count);
    send_mail(p, &b);
}

/* Breaks if a message published on another node is not delivered or not
 * counted. */
static void a_message_of_another_node_is_given_and_counted(void **state)
{
    struct buf b = {0};
    struct broadcast_message q;
    struct ask p;
    int fd;

    connect_as(*state, &p);
    fd = talk_open();
    talk_send(fd, "subscribe c\r\n");
    hears(fd, "subscribe c :1");
    broadcast_message_begin(&b, BROADCAST_MESSAGE_PUBLISH);
    broadcast_message_add(
        &b, &(struct broadcast_message_row){.name = slice_str("d")});
    broadcast_message_add(
        &b, &(struct broadcast_message_row){.name = slice_str("c"),
                                            .text = slice_str("hi")});
    broadcast_message_set_id(&b, 77);
    send_mail(&p, &b);
    hears(fd, "message c hi");
    q = next_mail(&p);
    assert_true(q.kind == BROADCAST_MESSAGE_COUNTS && q.id == 77 && q.n == 2);
    assert_true(broadcast_message_count(&q, 0) == 0 &&
                broadcast_message_count(&q, 1) == 1);
    talk_close(fd);
    ask_close(&p);
}

static void send_marked(struct ask *p, struct message_mark mark,
                        struct message_mark after, const char *text)
{
    uint8_t marks[2 * MESSAGE_MARK_BYTES];
    struct buf b = {0};

    message_mark_put(marks, mark);
    message_mark_put(marks + MESSAGE_MARK_BYTES, after);
    broadcast_message_begin(&b, BROADCAST_MESSAGE_PUBLISH);
    broadcast_message_add(
        &b, &(struct broadcast_message_row){
                .text = slice_of(marks, sizeof marks), .silent = true});
    broadcast_message_add(
        &b, &(struct broadcast_message_row){.name = slice_str("c"),
                                            .text = slice_str(text)});
    send_mail(p, &b);
}

/* Breaks if messages are delivered in the order of their arrival. */
static void a_message_waits_for_that_of_an_earlier_commit(void **state)
{
    struct peer_test *f = *state;
    const struct message_mark first = {f->hello.node, 0,
                                       (node_wall_ms() + 10) * 1000};
    struct ask p;
    int fd;

    connect_as(f, &p);
    fd = talk_open();
    talk_send(fd, "subscribe c\r\n");
    hears(fd, "subscribe c :1");
    send_marked(&p, (struct message_mark){first.node, 1, first.number + 1},
                first, "second");
    send_marked(&p, first, (struct message_mark){0}, "first");
    hears(fd, "message c first");
    hears(fd, "message c second");
    /* A message from before the node's start will never arrive. */
    send_marked(&p, (struct message_mark){first.node, 2, first.number + 2},
                (struct message_mark){first.node, 3, 1}, "third");
    send_marked(&p, first, (struct message_mark){0}, "fourth");
    hears(fd, "message c third");
    hears(fd, "message c fourth");
    talk_close(fd);
    ask_close(&p);
}

/* Breaks if an unresponsive node blocks all publishers, or is sent no further
 * messages. */
static void a_silent_node_is_not_waited_for_until_it_answers(void **state)
{
    struct peer_test *f = *state;
    struct broadcast_message q;
    struct ask p;
    int fd;

    connect_as(f, &p);
    fd = talk_open();
    talk(fd, "publish x 1\r\n", ":0\r\n");
    daemon_wait_said(f->d, "messages_not_answered");
    talk(fd, "publish x 2\r\n", ":0\r\n");
    q = next_mail(&p);
    answer(&p, &q, 5); /* too late */
    assert_int_equal(next_mail(&p).kind, BROADCAST_MESSAGE_PUBLISH);
    daemon_wait_said(f->d, "messages_answered");
    talk_close(fd);
    ask_close(&p);
}

/* Breaks if a peer's connection stays open after a malformed broadcast. */
static void a_malformed_broadcast_ends_the_connection(void **state)
{
    for (uint64_t door = 0; door <= FRONTENDS_MAX; door++) {
        struct ask p;
        connect_as(*state, &p);
        ask_send(&p, FRAME_ONEWAY, MESSAGE_MAIL, door, slice_str("what?"));
        while (ask_receive(&p))
            continue;
        ask_close(&p);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_message_of_another_node_is_given_and_counted),
        cmocka_unit_test(a_silent_node_is_not_waited_for_until_it_answers),
        cmocka_unit_test(a_message_waits_for_that_of_an_earlier_commit),
        cmocka_unit_test(a_malformed_broadcast_ends_the_connection),
    };

    return cmocka_run_group_tests(tests, peer_setup_active, peer_teardown);
}
