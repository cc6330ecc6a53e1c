/* test_backpressure.c - values are read only when the client's output buffer
 * has room. */
#include "tests/unit/node/shell/ask.h"
#include "tests/unit/node/shell/one_daemon.h"

#include <stdlib.h>

static int teardown(void **state)
{
    ask_get(*state, "ready", "yes");
    ask_close(*state);
    free(*state);
    return 0;
}

/* Pipelines `count` gets of the key without reading the replies. */
static void ask_many(struct ask *a, const char *key, unsigned count)
{
    struct get_request get = {.key = slice_str(key)};
    struct buf b = {0}, all = {0};

    get_request_encode(&get, &b);
    for (unsigned i = 0; i < count; i++) {
        struct frame_header h = {.id = i, .kind = FRAME_REQUEST,
                                 .type = MESSAGE_GET,
                                 .remaining = MS(60000)};
        struct slice part = buf_slice(&b);
        frame_encode(buf_grow(&all, FRAME_HEADER_SIZE), &h, &part, 1);
        buf_append(&all, b.data, b.size);
    }
    ask_send_bytes(a, buf_slice(&all));
    buf_release(&b);
    buf_release(&all);
}

static void set_large(struct ask *a, size_t size)
{
    struct buf value = {0};

    memset(buf_grow(&value, size), 'v', size);
    assert_int_equal(ask_set_bytes(a, slice_str("large"), buf_slice(&value)),
                     STATUS_OK);
    buf_release(&value);
}

/* Breaks if a client that pipelines gets of large values is disconnected
 * although it reads at full speed. Reads must wait for buffer space instead of
 * failing. */
TEST_WITH(a_fast_reader_of_large_values_gets_all, setup, teardown)
{
    enum { COUNT = 150, SIZE = 1 << 20 };
    static uint8_t answers[COUNT];
    struct ask *a = *state;
    struct get_reply r;

    set_large(a, SIZE);
    memset(answers, 0, sizeof answers);
    ask_many(a, "large", COUNT);
    for (unsigned i = 0; i < COUNT; i++) {
        assert_true(ask_receive(a));
        assert_true(a->h.id < COUNT);
        assert_int_equal(answers[a->h.id]++, 0);
        assert_int_equal(get_reply_decode(a->payload, &r), STATUS_OK);
        assert_int_equal(r.status, STATUS_OK);
        assert_int_equal(r.value.size, SIZE);
        assert_int_equal(r.value.data[SIZE - 1], 'v');
    }
    assert_false(daemon_said(shared, "client_cut_off"));
}

/* Breaks if a client that never reads exhausts memory or delays others, or its
 * pending reads outlive its connection. */
TEST_WITH(a_stalled_reader_costs_little, setup, teardown)
{
    enum { COUNT = 500, SIZE = 1 << 20 };
    struct ask *a = *state;
    struct ask lazy;
    uint64_t before, after;

    set_large(a, SIZE);
    before = ask_status(a).resident_bytes;
    ask_open(&lazy, shared->port);
    ask_many(&lazy, "large", COUNT);
    for (unsigned i = 0; i < 100; i++)
        ask_get(a, "ready", "yes");
    after = ask_status(a).resident_bytes;
    assert_true(after < before + (64u << 20));
    ask_close(&lazy); /* with hundreds of reads pending */
    for (unsigned i = 0; i < 100; i++)
        ask_get(a, "ready", "yes");
}

TEST_GROUP(start_shared, stop_shared)
