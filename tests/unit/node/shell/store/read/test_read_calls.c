/* test_read_calls.c - Redis commands sent to a real daemon over the native
 * protocol. */
#include "tests/unit/node/shell/one_daemon.h"

#include "node/store/layout.h"
#include "proto/call/answer.h"
#include "proto/call/pieces.h"
#include "rpc/types.h"
#include "tests/unit/proto/typed_call.h"

enum { ELEMENT = 1 << 20 };

static int teardown(void **state)
{
    ask_close(*state);
    free(*state);
    return 0;
}

static struct operate_reply operate(struct ask *a, struct operation o)
{
    struct operate_request m = {.operation = o};
    struct operate_reply reply;
    struct buf payload = {0};

    operate_request_encode(&m, &payload);
    ask_one(a, MESSAGE_OPERATE, &payload, MESSAGE_OPERATE_REPLY);
    assert_int_equal(operate_reply_decode(a->payload, &reply), STATUS_OK);
    return reply;
}

static struct operate_reply call(struct ask *a, const char *line)
{
    struct buf room = {0};
    struct operate_reply reply = operate(a, typed_call(line, &room));

    buf_release(&room);
    return reply;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(a_large_answer_comes_whole_or_names_the_limit)
{
    static char line[ELEMENT + 16] = "RPUSH k ";
    struct operate_reply r;

    ask_must_set(*state, "k", "its group has a leader");
    assert_int_equal(call(*state, "DEL k").reply.status, STATUS_OK);
    memset(line + 8, 'v', ELEMENT);
    for (unsigned i = 0; i < 17; i++)
        assert_int_equal(call(*state, line).reply.status, STATUS_OK);
    r = call(*state, "LRANGE k 0 9"); /* too large to read on the event loop */
    assert_true(answer_is_whole(r.reply.value));
    assert_int_equal(r.reply.value.size, 5 + 10 * (5 + ELEMENT));
    r = call(*state, "LRANGE k 0 -1");
    assert_int_equal(r.reply.status, STATUS_TOO_LARGE);
    assert_non_null(memmem(r.detail.data, r.detail.size, "16 MiB", 6));
}

/* A long reply is fetched in pieces from one store view. Breaks if a later
 * piece shows later writes, a guessed cursor or a request for another key
 * returns a piece, or a released view stays pinned. */
FIXTURE_TEST(pieces_are_of_one_view_and_for_who_asked)
{
    static char line[ELEMENT + 16] = "RPUSH p ";
    struct buf room = {0}, other_room = {0};
    struct operation o = typed_call("LRANGE p 0 -1", &room);
    struct operation other = typed_call("LRANGE q 0 -1", &other_room);
    struct operation_reply r;
    uint64_t cursor;

    ask_must_set(*state, "p", "its group has a leader");
    ask_must_set(*state, "q", "its group has a leader");
    assert_int_equal(call(*state, "DEL p").reply.status, STATUS_OK);
    memset(line + 8, 'v', ELEMENT);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(call(*state, line).reply.status, STATUS_OK);
    o.flags = other.flags = OPERATION_PIECES;
    r = operate(*state, o).reply;
    assert_int_equal(r.value.size, 5 + 3 * (5 + ELEMENT));
    cursor = r.version;
    assert_int_equal(call(*state, "DEL p").reply.status, STATUS_OK);
    pieces_set_cursor(&o, cursor);
    for (unsigned again = 0; again < 2; again++) {
        r = operate(*state, o).reply;
        assert_true(r.status == STATUS_OK && r.argument == cursor);
        assert_true(!r.version && r.value.size == 5 + ELEMENT);
    }
    pieces_set_cursor(&other, cursor);
    assert_int_equal(operate(*state, other).reply.status, STATUS_NOT_FOUND);
    other = o;
    other.argument ^= UINT64_C(1) << 32;
    assert_int_equal(operate(*state, other).reply.status, STATUS_NOT_FOUND);
    pieces_set_cursor(&o, cursor ^ UINT64_C(1) << 32);
    assert_int_equal(operate(*state, o).reply.status, STATUS_NOT_FOUND);
    o.flags |= OPERATION_STALE;
    assert_int_equal(operate(*state, o).reply.status, STATUS_INVALID);
    o.flags = OPERATION_IF_VERSION;
    assert_int_equal(operate(*state, o).reply.status, STATUS_INVALID);
    o.flags = OPERATION_PIECES;
    pieces_set_cursor(&o, 0);
    assert_int_equal(operate(*state, o).reply.status, STATUS_OK);
    pieces_set_cursor(&o, cursor);
    assert_int_equal(operate(*state, o).reply.status, STATUS_NOT_FOUND);
    buf_release(&room);
    buf_release(&other_room);
}

/* Breaks if a late duplicate of a long read replaces the store view that the
 * original still reads, or one reply's cursor returns a piece of the other. */
FIXTURE_TEST(a_repeated_first_question_disturbs_no_reply)
{
    static char line[ELEMENT + 16] = "RPUSH r ";
    struct buf room = {0};
    struct operation o = typed_call("LRANGE r 0 -1", &room);
    uint64_t cursors[2];

    ask_must_set(*state, "r", "its group has a leader");
    o.flags = OPERATION_PIECES;
    for (unsigned copy = 0; copy < 2; copy++) {
        assert_int_equal(call(*state, "DEL r").reply.status, STATUS_OK);
        memset(line + 8, 'a' + (int)copy, ELEMENT);
        for (unsigned i = 0; i < 4; i++)
            assert_int_equal(call(*state, line).reply.status, STATUS_OK);
        cursors[copy] = operate(*state, o).reply.version;
    }
    for (unsigned copy = 0; copy < 2; copy++) {
        struct operation_reply r;
        pieces_set_cursor(&o, cursors[copy]);
        r = operate(*state, o).reply;
        assert_int_equal(r.status, STATUS_OK);
        assert_int_equal(r.value.size, 5 + ELEMENT);
        assert_int_equal(r.value.data[5], 'a' + copy);
    }
    pieces_set_cursor(&o, 0);
    assert_int_equal(operate(*state, o).reply.status, STATUS_OK);
    for (unsigned copy = 0; copy < 2; copy++) {
        pieces_set_cursor(&o, cursors[copy]);
        assert_int_equal(operate(*state, o).reply.status, STATUS_NOT_FOUND);
    }
    buf_release(&room);
}

FIXTURE_TEST(a_get_tells_no_value_of_a_collection)
{
    struct operation get = {.op = OP_GET, .key = slice_str("h")};
    struct operate_reply r;

    ask_must_set(*state, "h", "its group has a leader");
    assert_int_equal(call(*state, "DEL h").reply.status, STATUS_OK);
    assert_int_equal(call(*state, "HSET h f v").reply.status, STATUS_OK);
    assert_int_equal(operate(*state, get).reply.status, STATUS_WRONG_TYPE);
    get.flags = OPERATION_STALE;
    assert_int_equal(operate(*state, get).reply.status, STATUS_WRONG_TYPE);
    get.flags = OPERATION_META;
    r = operate(*state, get);
    assert_int_equal(r.reply.status, STATUS_OK);
    assert_int_equal(operation_reply_type(&r.reply), LAYOUT_TYPE_HASH);
    assert_int_equal(r.reply.argument, 1 + 1 + 4);
}

TEST_GROUP(start_shared, stop_shared)
