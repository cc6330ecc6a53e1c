/* test_deliveries.c - message delivery is spread over event loop iterations. */
#include <stdio.h>

#include "tests/unit/test.h"

#include "node/front/redis/pubsub/interest.h"
#include "node/front/redis/pubsub/notify_flags.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "proto/op/await.h"
#include "tests/unit/node/front/redis/staged.h"

/* Matching a pattern of PATTERN bytes against a name of NAME bytes takes
 * PATTERN * NAME steps. */
enum { PATTERN = 1000, NAME = 10000, TURNS_MAX = 10000 };

/* Returns `before`, `n` times 'a', and `behind`, in a static buffer. */
static const char *padded(const char *before, int n, const char *behind)
{
    static char text[NAME + 200];
    int at = snprintf(text, sizeof text, "%s", before);

    memset(text + at, 'a', (size_t)n);
    memcpy(text + at + n, behind, strlen(behind) + 1);
    return text;
}

static struct redis_client *says(struct redis_client *c, const char *line)
{
    assert_true(staged_says(c, line));
    /* Confirms a subscription, and lets no delivery advance. */
    for (unsigned i = 0; i < 2; i++)
        redis_reporter_turn(staged.door);
    buf_clear(&c->conn->out);
    return c;
}

static struct redis_client *listens_slowly(void)
{
    return says(staged_client(), padded("psubscribe *", PATTERN, "b\r\n"));
}

static unsigned turns_until_done(void)
{
    unsigned turns = 0;

    for (; redis_frontend.wants_turn(&staged.loop); turns++) {
        assert_true(turns < TURNS_MAX);
        staged_turn();
    }
    return turns;
}

/* Counts the occurrences of `text` in the client's output buffer. */
static unsigned times(const struct redis_client *c, const char *text)
{
    const struct buf *out = &c->conn->out;
    unsigned n = 0;

    for (size_t at = 0; at + strlen(text) <= out->size; at++)
        n += !memcmp(out->data + at, text, strlen(text));
    return n;
}

static void add_peer(void)
{
    static struct map_node nodes[] = {{.id = 1}, {.id = 2}};

    staged.node.id = 1;
    staged.node.started_ms = staged.now.ms;
    staged.map.nodes = nodes;
    staged.map.n_nodes = 2;
}

/* Breaks if SUBSCRIBE returns, or a later command runs, while a publisher may
 * skip this node; or if pipelined subscriptions wait for each other. */
STAGED_TEST(subscribe_waits_for_a_silent_publisher)
{
    struct redis_client *c = staged_client();

    add_peer();
    assert_true(staged_says(c, "subscribe a\r\n"));
    assert_true(staged_says(c, "subscribe b\r\n"));
    assert_false(staged_says(c, "ping\r\n"));
    staged_turn();
    staged_turn();
    staged_hears(c, "");
    staged.now.ms += INTEREST_GRANT_MS;
    redis_reporter_tick(staged.door);
    staged_turn();
    staged_hears(c, "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n"
                    "*3\r\n$9\r\nsubscribe\r\n$1\r\nb\r\n:2\r\n");
    assert_false(c->conn->paused);
}

/* Publishes a commit's message, and returns the number of frames sent. */
static unsigned commit(struct message_mark mark, struct message_mark after)
{
    const struct effect e = {.publish = {.mark = mark, .after = after}};

    staged.mailed = 0;
    redis_publish_begin(staged.door, &e);
    redis_publish(staged.door, 0, false, slice_str("c"), slice_str("m"));
    redis_publish_end(staged.door, &e);
    staged_turn();
    return staged.mailed;
}

static void add_peer_without_subscribers(void)
{
    uint8_t lease[10] = {INTEREST_KIND, 3};

    add_peer();
    put_u64(lease + 2, staged.now.ms);
    assert_true(redis_on_peer_message(&staged.loop, 2, slice_of(lease, 10)));
}

/* Breaks if a skipped node never gets a mark that a later message waits for. */
STAGED_TEST(a_skipped_mark_is_sent_when_it_is_needed)
{
    const uint64_t n = (node_wall_ms() + 3600000) * 1000;
    const struct message_mark none = {0}, first = {1, 0, n};

    add_peer_without_subscribers();
    assert_int_equal(commit(first, none), 1); /* renews the lease */
    assert_int_equal(commit((struct message_mark){1, 1, n + 1}, none), 0);
    /* Its own earlier mark, its marks, and the awaited one. */
    assert_int_equal(commit((struct message_mark){1, 1, n + 2}, first), 3);
    assert_int_equal(commit((struct message_mark){1, 1, n + 3}, first), 1);
}

/* Breaks if a node that starts or stops drops a message. */
STAGED_TEST(messages_wait_for_the_links)
{
    add_peer_without_subscribers();
    staged.lacks_links = true;
    assert_int_equal(commit((struct message_mark){0}, (struct message_mark){0}),
                     0);
    assert_true(redis_frontend.owes(&staged.loop));
    staged.lacks_links = false;
    redis_broadcast_steady_tick(staged.door);
    assert_int_equal(staged.mailed, 1); /* renews the lease */
    assert_false(redis_frontend.owes(&staged.loop));
}

/* Breaks if SUBSCRIBE returns before publishers can reach the node, or if a
 * dead node blocks it forever. */
STAGED_TEST(subscribe_waits_for_the_links_for_a_while)
{
    struct redis_client *c = staged_client();
    unsigned ms = 0;

    add_peer();
    staged.lacks_links = true;
    assert_true(staged_says(c, "subscribe a\r\n"));
    for (; !c->conn->out.size && ms < 9000; ms += 100) {
        staged.now.ms += 100;
        redis_broadcast_steady_tick(staged.door);
        redis_reporter_tick(staged.door);
        staged_turn();
    }
    assert_in_range(ms, 3000, 4200);
}

/* This test and the next three break if pattern matching blocks the event loop,
 * and thus its heartbeats, for seconds. */
STAGED_TEST(matching_many_patterns_yields)
{
    enum { PATTERNS = 20000, MESSAGES = 30 };
    struct redis_client *many = staged_client(), *from = staged_client();
    struct redis_client *last = staged_client();
    char line[100], all[MESSAGES * 50];
    int at = 0;

    for (unsigned i = 0; i < PATTERNS; i++) {
        snprintf(line, sizeof line, "psubscribe p%u*\r\n", i);
        says(many, line);
    }
    says(last, "psubscribe c*\r\n");
    for (unsigned i = 10; i < 10 + MESSAGES; i++) {
        snprintf(line, sizeof line, "publish c %u\r\n", i);
        from->usual = 0; /* as if earlier replies were small */
        says(from, line);
        at += snprintf(all + at, sizeof all - (size_t)at, "*4\r\n$8\r\npmessage"
                       "\r\n$2\r\nc*\r\n$1\r\nc\r\n$2\r\n%u\r\n", i);
    }
    staged_turn();
    assert_in_range(times(last, "pmessage"), 1, MESSAGES / 2);
    turns_until_done();
    staged_hears(last, all);
    assert_int_equal(times(from, ":1\r\n"), MESSAGES);
}

STAGED_TEST(one_slow_match_yields)
{
    struct redis_client *slow = listens_slowly(), *from = staged_client();

    says(from, padded("publish ", NAME, "b x\r\n"));
    staged_turn();
    staged_hears(from, "");
    assert_true(turns_until_done() > 2);
    staged_hears(from, ":1\r\n");
    assert_int_equal(times(slow, "pmessage"), 1);
}

STAGED_TEST(listing_channels_yields)
{
    struct redis_client *c = staged_client(), *from = staged_client();

    says(c, padded("subscribe ", NAME, "c\r\n"));
    says(c, padded("subscribe ", NAME, "b\r\n"));
    assert_true(staged_says(from, padded("pubsub channels *", PATTERN,
                                         "b\r\n")));
    staged_hears(from, "");
    turns_until_done();
    staged_hears(from, padded("*1\r\n$10001\r\n", NAME, "b\r\n"));
}

/* Answers the frontend's last request for key events with a SET of each key. */
static void tell_of(const char *const *keys, unsigned n)
{
    struct effect e = {.reply.to = staged.asker};
    struct buf value = {0};

    key_events_header(buf_grow(&value, KEY_EVENTS_HEADER_BYTES),
                      &(struct key_events){0});
    for (unsigned i = 0; i < n; i++)
        key_events_append(&value, &(struct key_event_row){0, KEY_EVENT_SET,
                                                slice_str(keys[i])});
    e.reply.reply.version = staged.asked;
    e.reply.reply.value = buf_slice(&value);
    redis_notify_answered(staged.door, &e);
    buf_release(&value);
}

STAGED_TEST(notifications_yield_to_other_work)
{
    struct redis_client *slow = listens_slowly(), *c = staged_client();

    says(c, "subscribe __keyspace@0__:k __keyevent@0__:set\r\n");
    staged.map.notify = NOTIFY_KEYSPACE | NOTIFY_KEYEVENT | NOTIFY_STRING;
    staged_turn();
    tell_of(NULL, 0); /* sets the feed's start position */
    staged_turn();
    tell_of((const char *[]){padded("", NAME, "b"), "k"}, 2);
    staged_turn();
    staged_hears(c, "");
    /* No further request is sent until these events are delivered. */
    assert_int_equal(staged.asked, 2);
    turns_until_done();
    assert_int_equal(staged.asked, 3);
    assert_int_equal(times(slow, "pmessage"), 1);
    staged_hears(c, padded(
        "*3\r\n$7\r\nmessage\r\n$18\r\n__keyevent@0__:set\r\n$10001\r\n", NAME,
        "b\r\n"
        "*3\r\n$7\r\nmessage\r\n$16\r\n__keyspace@0__:k\r\n$3\r\nset\r\n"
        "*3\r\n$7\r\nmessage\r\n$18\r\n__keyevent@0__:set\r\n$1\r\nk\r\n"));
}

/* Breaks if a freed pattern is accessed, or a client that resubscribes gets a
 * message twice. */
STAGED_TEST(listeners_come_and_go_meanwhile)
{
    struct redis_client *again = says(staged_client(), "psubscribe a*\r\n");
    struct redis_client *slow = listens_slowly(), *from = staged_client();
    struct redis_client *last = says(staged_client(), "psubscribe aa*\r\n");

    says(from, padded("publish ", NAME, "b x\r\n"));
    staged_turn();
    assert_int_equal(times(again, "pmessage"), 1);
    says(says(again, "punsubscribe\r\n"), "psubscribe a*\r\n");
    says(slow, "punsubscribe\r\n");
    turns_until_done();
    staged_hears(again, "");
    assert_int_equal(times(last, "pmessage"), 1);
    staged_hears(from, ":2\r\n");
}

/* Breaks if queries from clients that have disconnected pile up without
 * limit. */
STAGED_TEST(what_clients_ask_meanwhile_is_bounded)
{
    struct redis_client *c = staged_client();
    struct buf b = {0};
    unsigned n = 0;

    listens_slowly();
    says(staged_client(), padded("publish ", NAME, " x\r\n"));
    staged_turn();
    resp_array(&b, 502);
    resp_bulk_text(&b, "pubsub");
    resp_bulk_text(&b, "numsub");
    for (unsigned i = 0; i < 500; i++)
        resp_bulk_text(&b, padded("", NAME, ""));
    for (; n < 60 && !c->conn->out.size; n++) {
        assert_true(staged_sends(c, buf_slice(&b)));
        redis_cmds_drop(c);
    }
    assert_in_range(n, 50, 59);
    staged_hears(c, "-TRYAGAIN not executed: too many PUBSUB queries are "
                    "waiting\r\n");
    turns_until_done();
    assert_true(staged_says(c, "pubsub numpat\r\n"));
    turns_until_done();
    staged_hears(c, ":1\r\n");
    buf_release(&b);
}

/* Breaks if a slow node, for which publishers no longer wait, queues incoming
 * messages without limit. */
STAGED_TEST(what_other_nodes_send_meanwhile_is_bounded)
{
    enum { SIZE = 15 << 20, MANY = 20 };
    struct buf text = {0}, b = {0};

    listens_slowly();
    says(staged_client(), padded("publish ", NAME, " x\r\n"));
    staged_turn();
    memset(buf_grow(&text, SIZE), 'x', SIZE);
    broadcast_message_begin(&b, BROADCAST_MESSAGE_PUBLISH);
    broadcast_message_add(
        &b, &(struct broadcast_message_row){.text = buf_slice(&text)});
    for (unsigned i = 0; i < MANY; i++)
        assert_true(redis_on_peer_message(&staged.loop, 2, buf_slice(&b)));
    turns_until_done();
    assert_int_equal(staged.mailed, (256 << 20) / SIZE);
    assert_true(redis_on_peer_message(&staged.loop, 2, buf_slice(&b)));
    turns_until_done();
    assert_int_equal(staged.mailed, (256 << 20) / SIZE + 1);
    buf_release(&text);
    buf_release(&b);
}

enum { LARGE = 1 << 20, LISTENERS = 8, FITTING = 3 };

static uint64_t taken; /* bytes that subscribers have read */

uint64_t sent(const struct conn *c) __asm__("__wrap_conn_sent");

uint64_t sent(const struct conn *c UNUSED)
{
    return taken;
}

/* Returns false if the PUBLISH has to wait. */
static bool publishes_large(struct redis_client *from)
{
    struct buf b = {0};
    bool ran;

    resp_array(&b, 3);
    resp_bulk_text(&b, "publish");
    resp_bulk_text(&b, "c");
    buf_append(&b, "$1048576\r\n", 10);
    memset(buf_grow(&b, LARGE), 'x', LARGE);
    buf_append(&b, "\r\n", 2);
    ran = staged_sends(from, buf_slice(&b));
    buf_release(&b);
    turns_until_done();
    return ran;
}

/* Publishes LARGE messages until one is not answered. Returns their number. */
static unsigned publish_until_held(struct redis_client *from, unsigned most)
{
    unsigned n = 0;

    do {
        buf_clear(&from->conn->out);
        assert_true(publishes_large(from));
    } while (++n < most && from->conn->out.size);
    return n;
}

/* Breaks if a burst disconnects a subscriber that reads, or if one that does
 * not read holds up the publishers for long. */
STAGED_TEST(publishers_wait_only_for_a_subscriber_that_reads)
{
    struct redis_client *c = says(staged_client(), "subscribe c\r\n");
    struct redis_client *from = staged_client();

    assert_int_equal(publish_until_held(from, 40), 8);
    for (unsigned i = 0; i < 10; i++, taken++) {
        staged.loop.ticks++;
        staged.now.ms += 100;
        staged_turn();
    }
    staged_hears(from, "");
    buf_clear(&c->conn->out);
    assert_true(turns_until_done() > 0);
    staged_hears(from, ":1\r\n");

    assert_int_equal(publish_until_held(from, 40), 8);
    staged.loop.ticks += 7;
    staged_turn();
    staged_hears(from, ":1\r\n");
    assert_int_equal(publish_until_held(from, 40), 40);
    assert_true(c->conn->closed);
}

/* Breaks if a commit disconnects a reader, or a trickle holds it up forever. */
STAGED_TEST(a_commit_waits_for_a_subscriber_for_a_while)
{
    struct redis_client *c = says(staged_client(), "subscribe c\r\n");

    assert_int_equal(publish_until_held(staged_client(), 40), 8);
    commit((struct message_mark){1, 0, 1}, (struct message_mark){0});
    staged_turn();
    assert_true(redis_publish_is_pending(staged.door));
    staged.now.ms += 1300;
    staged_turn();
    assert_false(redis_publish_is_pending(staged.door));
    assert_int_equal(times(c, "message"), 9);
}

/* Breaks if notifications wait for another subscriber, or end its wait. */
STAGED_TEST(notifications_pass_a_waiting_message)
{
    struct redis_client *c = staged_client(), *from = staged_client();

    says(staged_client(), "subscribe c\r\n");
    says(c, "subscribe __keyspace@0__:k\r\n");
    staged.map.notify = NOTIFY_KEYSPACE | NOTIFY_STRING;
    staged_turn();
    tell_of(NULL, 0);
    staged_turn();
    assert_int_equal(publish_until_held(from, 40), 8);
    tell_of((const char *[]){"k"}, 1);
    turns_until_done();
    assert_int_equal(times(c, "message"), 1);
    staged_hears(from, "");
}

/* Breaks if a flood on one channel stops the publishers of others. */
STAGED_TEST(a_quiet_channel_passes_a_full_window)
{
    says(staged_client(), "subscribe c\r\n");
    assert_int_equal(publish_until_held(staged_client(), 40), 8);
    assert_false(staged_says(staged_client(), "publish c x\r\n"));
    assert_true(staged_says(staged_client(), "publish d x\r\n"));
}

/* Breaks if PUBLISH fails with TRYAGAIN behind many messages. */
STAGED_TEST(publish_waits_for_earlier_messages)
{
    struct redis_client *from = staged_client();
    struct redis_client *c = says(staged_client(), "subscribe c\r\n");

    for (unsigned n = 0; publishes_large(from); n++) {
        assert_true(n < 100);
        redis_cmds_drop(from);
    }
    while (redis_publish_is_pending(staged.door)) {
        buf_clear(&c->conn->out);
        turns_until_done();
    }
    assert_false(from->conn->paused);
    assert_int_equal(times(from, "TRYAGAIN"), 0);
}

/* Publishes a large message to LISTENERS subscribers, with buffer space for
 * only FITTING of them. Returns the publisher. */
static struct redis_client *publish_large(void)
{
    struct redis_client *from;

    for (unsigned i = 0; i < LISTENERS; i++)
        says(staged_client(), "subscribe c\r\n");
    staged.ballast = (512 << 20) - FITTING * LARGE - LARGE / 2;
    from = staged_client();
    assert_true(publishes_large(from));
    return from;
}

/* Breaks if one large message disconnects subscribers that read promptly. */
STAGED_TEST(a_large_message_waits_for_room)
{
    struct redis_client *from = publish_large();

    for (unsigned i = 0; i < LISTENERS; i++) {
        assert_false(staged.conns[i].closed);
        assert_in_range(staged.conns[i].out.size, LARGE, LARGE + 100);
        assert_true(conn_set_pending(NULL) <= 512 << 20);
        buf_clear(&staged.conns[i].out);
        staged.now.ms += 4000;
        turns_until_done();
    }
    staged_hears(from, ":8\r\n");
}

/* Breaks if subscribers that do not read block all messages forever, or the
 * wrong subscribers are disconnected. */
STAGED_TEST(stalled_subscribers_are_disconnected)
{
    struct redis_client *from = publish_large();

    staged.now.ms += 5000;
    staged_turn();
    for (unsigned i = 0; i < LISTENERS; i++) {
        assert_int_equal(staged.conns[i].closed, i < FITTING);
        buf_clear(&staged.conns[i].out);
    }
    turns_until_done();
    assert_true(staged.conns[FITTING].out.size > LARGE);
    for (unsigned i = FITTING; i < LISTENERS; i++)
        buf_clear(&staged.conns[i].out);
    staged.ballast = 512 << 20; /* output buffered for non-subscribers */
    staged.now.ms += 5000;
    staged_turn();
    staged_hears(from, ":6\r\n");
    assert_true(staged.conns[LISTENERS - 1].closed);
}
