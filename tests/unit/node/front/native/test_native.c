/* test_native.c - the native door: every frame of a client gets its answer, and
 * a wrong one costs nobody else anything. */
#include "tests/unit/node/shell/ask.h"
#include "tests/unit/node/shell/one_daemon.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/op/guard.h"

/* Whatever the test did: the daemon still serves, on this connection too. */
static int teardown(void **state)
{
    struct ask *a = *state;

    ask_get(a, "ready", "yes");
    ask_close(a);
    free(a);
    return 0;
}

/* The next frame must be an ERROR reply to `id` with this status and a detail
 * that contains `text`. */
static void must_be_error(struct ask *a, uint64_t id, enum status why,
                          const char *text)
{
    struct error_reply r;
    char detail[256];

    assert_true(ask_receive(a));
    assert_int_equal(a->h.type, MESSAGE_ERROR);
    assert_int_equal(a->h.kind, FRAME_REPLY);
    assert_int_equal(a->h.id, id);
    assert_int_equal(error_reply_decode(a->payload, &r), STATUS_OK);
    assert_int_equal(r.status, why);
    snprintf(detail, sizeof detail, "%.*s", (int)r.detail.size,
             (const char *)r.detail.data);
    must_say(detail, text);
}

static enum status get_status(struct ask *a, struct slice payload)
{
    struct get_reply r;
    struct buf b = {0};

    buf_append(&b, payload.data, payload.size);
    ask_one(a, MESSAGE_GET, &b, MESSAGE_GET_REPLY);
    assert_int_equal(get_reply_decode(a->payload, &r), STATUS_OK);
    return r.status;
}

static enum status write_status(struct ask *a, uint16_t type,
                                struct slice payload)
{
    struct write_reply r;
    struct buf b = {0};

    buf_append(&b, payload.data, payload.size);
    ask_one(a, type, &b, MESSAGE_WRITE_REPLY);
    assert_int_equal(write_reply_decode(a->payload, &r), STATUS_OK);
    return r.status;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: a newer client could not find out what an older node lacks: it
 * would wait, or lose its connection with all that is under way. */
FIXTURE_TEST(unknown_types_are_answered_and_the_connection_lives)
{
    static const uint16_t types[] = {0, 0x7777, 0xffff};
    struct ask *a = *state;

    for (unsigned i = 0; i < ARRAY_LEN(types); i++) {
        ask_send(a, FRAME_REQUEST, types[i], 40 + i, slice_str("whatever"));
        must_be_error(a, 40 + i, STATUS_BAD_MESSAGE, "unknown message type");
    }
}

/* Would break: a client could speak to the peers' side of a node, past hello,
 * or make it wait for an answer that nobody gives. */
FIXTURE_TEST(peers_messages_are_refused_at_the_clients_door)
{
    static const uint16_t types[] = {MESSAGE_HELLO};
    struct ask *a = *state;

    for (unsigned i = 0; i < ARRAY_LEN(types); i++) {
        ask_send(a, FRAME_REQUEST, types[i], 50 + i, slice_str(""));
        must_be_error(a, 50 + i, STATUS_BAD_MESSAGE, "peer port");
    }
}

/* Would break: a reply taken for a request, a request without an answer. */
FIXTURE_TEST(other_kinds_of_frames_are_refused)
{
    struct ask *a = *state;

    ask_send(a, FRAME_ONEWAY, MESSAGE_SET, 60, slice_str(""));
    must_be_error(a, 60, STATUS_BAD_MESSAGE, "a request is expected");
    ask_send(a, FRAME_REPLY, MESSAGE_GET_REPLY, 61, slice_str(""));
    must_be_error(a, 61, STATUS_BAD_MESSAGE, "a request is expected");
    ask_send(a, FRAME_ONEWAY, MESSAGE_ITEMS, 62, slice_str("x"));
    must_be_error(a, 62, STATUS_BAD_MESSAGE, "a request is expected");
    /* a reply's type in a request's frame */
    ask_send(a, FRAME_REQUEST, MESSAGE_WRITE_REPLY, 63, slice_str(""));
    must_be_error(a, 63, STATUS_BAD_MESSAGE, "unknown message type");
}

/* Would break: a client could name another user's record, and get its reply. */
FIXTURE_TEST(only_another_frontend_may_send_an_id)
{
    struct ask *a = *state;
    struct operate_request m = {
        .operation = {.op = OP_DELETE, .key = slice_str("ready")}};
    struct operate_reply r;
    struct buf b = {0};

    once_attach(&m.operation, &(struct once){0});
    operate_request_encode(&m, &b);
    ask_one(a, MESSAGE_OPERATE, &b, MESSAGE_OPERATE_REPLY);
    assert_int_equal(operate_reply_decode(a->payload, &r), STATUS_OK);
    assert_int_equal(r.reply.status, STATUS_INVALID);
}

/* Would break: keys that no other node, store or client could hold. */
FIXTURE_TEST(keys_beyond_the_limits_are_refused_by_status)
{
    struct ask *a = *state;
    struct buf key = {0}, b = {0};
    struct get_request get = {.key = slice_of("", 0)};
    struct set_request set = {.value = slice_str("v")};
    struct delete_request del = {.key = slice_of("", 0)};

    get_request_encode(&get, &b);
    assert_int_equal(get_status(a, buf_slice(&b)), STATUS_KEY_EMPTY);
    buf_clear(&b);
    set_request_encode(&set, &b);
    assert_int_equal(write_status(a, MESSAGE_SET, buf_slice(&b)),
                     STATUS_KEY_EMPTY);
    buf_clear(&b);
    delete_request_encode(&del, &b);
    assert_int_equal(write_status(a, MESSAGE_DELETE, buf_slice(&b)),
                     STATUS_KEY_EMPTY);

    memset(buf_grow(&key, KEY_BYTES_MAX + 1), 'k', KEY_BYTES_MAX + 1);
    get.key = set.key = del.key = buf_slice(&key);
    buf_clear(&b);
    get_request_encode(&get, &b);
    assert_int_equal(get_status(a, buf_slice(&b)), STATUS_KEY_TOO_LARGE);
    buf_clear(&b);
    set_request_encode(&set, &b);
    assert_int_equal(write_status(a, MESSAGE_SET, buf_slice(&b)),
                     STATUS_KEY_TOO_LARGE);
    buf_clear(&b);
    delete_request_encode(&del, &b);
    assert_int_equal(write_status(a, MESSAGE_DELETE, buf_slice(&b)),
                     STATUS_KEY_TOO_LARGE);

    key.size--; /* and the longest one is served */
    assert_int_equal(ask_set_bytes(a, buf_slice(&key), slice_str("v")),
                     STATUS_OK);
    buf_release(&key);
    buf_release(&b);
}

/* Would break: one byte more than everybody else can hold. */
FIXTURE_TEST(value_above_the_limit_is_refused_by_status)
{
    struct ask *a = *state;
    struct buf value = {0};

    memset(buf_grow(&value, VALUE_BYTES_MAX + 1), 'v', VALUE_BYTES_MAX + 1);
    assert_int_equal(ask_set_bytes(a, slice_str("k"), buf_slice(&value)),
                     STATUS_VALUE_TOO_LARGE);
    buf_release(&value);
}

/* Would break: bytes that are no message would be guessed at. */
FIXTURE_TEST(malformed_payloads_are_refused_in_their_reply)
{
    struct ask *a = *state;
    struct slice bad = slice_str("\xff\xff\xff\xff\xff\xff");

    assert_int_equal(get_status(a, bad), STATUS_BAD_MESSAGE);
    assert_int_equal(write_status(a, MESSAGE_SET, bad), STATUS_BAD_MESSAGE);
    assert_int_equal(write_status(a, MESSAGE_DELETE, bad),
                     STATUS_BAD_MESSAGE);
    ask_send(a, FRAME_REQUEST, MESSAGE_MAP, 70, bad);
    must_be_error(a, 70, STATUS_BAD_MESSAGE, "not a map request");
}

/* Would break: a name of a keyspace that does not exist would be served from
 * the default one. */
FIXTURE_TEST(unknown_keyspace_is_refused)
{
    struct ask *a = *state;
    struct get_request get = {.keyspace = slice_str("nowhere"),
                              .key = slice_str("ready")};
    struct buf b = {0};

    get_request_encode(&get, &b);
    assert_int_equal(get_status(a, buf_slice(&b)), STATUS_NO_KEYSPACE);
    buf_clear(&b);
    get.keyspace = slice_str("default");
    get_request_encode(&get, &b);
    assert_int_equal(get_status(a, buf_slice(&b)), STATUS_OK);
    buf_release(&b);
}

/* Would break: pipelining. Each of many requests sent at once, more than may
 * be under way, is answered exactly once, with its own id. */
FIXTURE_TEST(every_pipelined_request_is_answered_once)
{
    enum { COUNT = 10000 };
    static uint8_t answers[COUNT];
    struct ask *a = *state;
    struct buf b = {0}, all = {0};
    struct get_request get = {.key = slice_str("ready")};
    struct set_request set = {.key = slice_str("piped"),
                              .value = slice_str("value")};

    memset(answers, 0, sizeof answers);
    for (unsigned i = 0; i < COUNT; i++) {
        struct frame_header h = {.id = i, .kind = FRAME_REQUEST,
                                 .type = i % 2 ? MESSAGE_GET : MESSAGE_SET,
                                 .remaining = MS(60000)};
        struct slice part;
        buf_clear(&b);
        if (i % 2)
            get_request_encode(&get, &b);
        else
            set_request_encode(&set, &b);
        part = buf_slice(&b);
        frame_encode(buf_grow(&all, FRAME_HEADER_SIZE), &h, &part, 1);
        buf_append(&all, b.data, b.size);
    }
    ask_send_bytes(a, buf_slice(&all));
    for (unsigned i = 0; i < COUNT; i++) {
        assert_true(ask_receive(a));
        assert_true(a->h.id < COUNT);
        assert_int_equal(a->h.type, a->h.id % 2 ? MESSAGE_GET_REPLY
                                                : MESSAGE_WRITE_REPLY);
        assert_int_equal(answers[a->h.id]++, 0);
    }
    buf_release(&b);
    buf_release(&all);
}

/* Would break: one that shuts down its writing side, as scripts do, gets no
 * answers though what it wrote is executed. */
FIXTURE_TEST(who_has_said_everything_is_answered)
{
    enum { COUNT = 300 };
    struct set_request set = {.key = slice_str("last"),
                              .value = slice_str("words")};
    struct ask *a = *state;
    struct ask over;
    struct buf b = {0};

    set_request_encode(&set, &b);
    ask_open(&over, shared->port);
    for (unsigned i = 0; i < COUNT; i++)
        ask_send(&over, FRAME_REQUEST, MESSAGE_SET, i, buf_slice(&b));
    ask_send(&over, FRAME_REQUEST, MESSAGE_STATUS, COUNT, slice_str(""));
    assert_int_equal(shutdown(over.fd, SHUT_WR), 0);
    for (unsigned i = 0; i <= COUNT; i++)
        assert_true(ask_receive(&over));
    assert_false(ask_receive(&over)); /* and then it is closed */
    ask_close(&over);
    ask_get(a, "last", "words");
    buf_release(&b);
}

/* Would break: a client that went away with requests under way would get its
 * answers into the next client's connection, which takes its place. */
FIXTURE_TEST(answers_of_one_gone_reach_nobody_else)
{
    struct set_request set = {.key = slice_str("left"),
                              .value = slice_str("behind")};
    struct ask *a = *state;
    struct buf b = {0};

    set_request_encode(&set, &b);
    for (unsigned round = 0; round < 50; round++) {
        struct ask gone, next;
        ask_open(&gone, shared->port);
        for (unsigned i = 0; i < 20; i++)
            ask_send(&gone, FRAME_REQUEST, MESSAGE_SET, 900 + i,
                     buf_slice(&b));
        ask_close(&gone);
        ask_open(&next, shared->port);
        ask_get(&next, "ready", "yes"); /* checks the id of what it gets */
        ask_close(&next);
    }
    /* Behind all of them in the same group's log. */
    ask_must_set(a, "{left}", "is decided");
    ask_get(a, "left", "behind");
    buf_release(&b);
}

/* Would break: what is not a frame would be taken for one; the others on this
 * node would notice. */
FIXTURE_TEST(broken_frames_close_only_their_own_connection)
{
    static const char *const bytes[] = {
        "GET / HTTP/1.1\r\nHost: x\r\n\r\n",
        "*1\r\n$4\r\nPING\r\n",
        "\x16\x03\x01\x02\x01\x01\x01\xfc\x03\x03 hello there from tls",
    };
    struct ask *a = *state;

    for (unsigned i = 0; i < ARRAY_LEN(bytes); i++) {
        struct ask bad;
        char sink[1024];
        ssize_t n;
        ask_open(&bad, shared->port);
        ask_send_bytes(&bad, slice_str(bytes[i]));
        while ((n = recv(bad.fd, sink, sizeof sink, 0)) > 0)
            continue; /* a word in his own protocol, then the end */
        ask_close(&bad);
        ask_get(a, "ready", "yes");
    }
}

TEST_GROUP(start_shared, stop_shared)
