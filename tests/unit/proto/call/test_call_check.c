/* test_call_check.c - validation and classification of calls. */
#include <stdio.h>

#include "tests/unit/test.h"

#include "proto/call/answer.h"
#include "proto/call/call_check.h"
#include "tests/unit/proto/typed_call.h"

static struct buf room;

static enum status checked(struct operation o)
{
    return operation_check(&o, NULL);
}

static struct operation call(const char *line)
{
    return typed_call(line, &room);
}

static struct operation list(const char *lines)
{
    return typed_exec((struct exec){0}, lines, &room);
}

static bool branches_add(enum op then, enum op otherwise)
{
    struct operation o = {.op = then, .key = slice_str("k")};

    buf_clear(&room);
    transaction_begin(&room, 0, 1, 1);
    operation_encode(&o, &room);
    o.op = otherwise;
    operation_encode(&o, &room);
    o.op = OP_TRANSACT;
    o.value = buf_slice(&room);
    return operation_adds(&o);
}

/* Breaks if a transaction that only deletes counts as adding data. FLUSHDB uses
 * such transactions, and must work on a full disk. */
TEST(a_transaction_adds_if_either_branch_does)
{
    assert_false(branches_add(OP_DELETE, OP_GET));
    assert_true(branches_add(OP_DELETE, OP_SET));
    assert_true(branches_add(OP_INCR, OP_DELETE));
}

TEST(every_key_is_validated)
{
    static char line[KEY_BYTES_MAX + 16] = "COPY a ";
    struct operation o = call("SMOVE a b m");

    assert_int_equal(checked(o), STATUS_OK);
    o.key = slice_str("b");
    assert_int_equal(checked(o), STATUS_INVALID);
    assert_int_equal(checked(call("SMOVE a \"\" m")), STATUS_KEY_EMPTY);
    assert_int_equal(checked(call("SORT a STORE \"\"")), STATUS_KEY_EMPTY);
    assert_int_equal(checked(call("HSET a \"\" \"\"")), STATUS_OK);
    /* With an invalid key count, there are no keys to reject. */
    assert_int_equal(checked(call("ZUNION x a")), STATUS_OK);
    assert_int_equal(checked(list("GET a; INCR \"\"")), STATUS_KEY_EMPTY);
    memset(line + 7, 'k', KEY_BYTES_MAX);
    assert_int_equal(checked(call(line)), STATUS_OK);
    line[7 + KEY_BYTES_MAX] = 'k';
    assert_int_equal(checked(call(line)), STATUS_KEY_TOO_LARGE);
}

TEST(malformed_calls_are_refused)
{
    struct operation o = call("HSET k f v");
    struct exec e = {.answer = slice_of((uint8_t[]){ANSWER_INTEGER}, 1)};

    o.value.size--;
    assert_int_equal(checked(o), STATUS_BAD_MESSAGE);
    assert_int_equal(checked(call("HGET k")), STATUS_BAD_MESSAGE);
    o = call("HSET k f v");
    o.op = OP_LOOK;
    assert_int_equal(checked(o), STATUS_BAD_MESSAGE);
    o.argument = CALL_NEXT;
    assert_int_equal(checked(o), STATUS_WRONG_VERSION);
    assert_int_equal(checked(typed_exec(e, "", &room)), STATUS_BAD_MESSAGE);
}

static enum status flagged(const char *line, uint32_t flags)
{
    struct operation o = call(line);

    o.flags = flags;
    o.expire = 1;
    return checked(o);
}

/* Breaks if a flag reaches an older replica, or a coordinator ignores it. */
TEST(only_calls_on_one_document_take_conditions)
{
    const uint32_t both = OPERATION_IF_VERSION | OPERATION_TTL;
    const char *set = "JSON.SET k $ 1";

    assert_int_equal(flagged(set, both), STATUS_OK);
    assert_int_equal(flagged("JSON.GET k", OPERATION_META), STATUS_OK);
    assert_int_equal(flagged(set, both | OPERATION_ANY_GROUP), STATUS_INVALID);
    assert_int_equal(flagged(set, both | OPERATION_PERSIST), STATUS_INVALID);
    assert_int_equal(flagged("JSON.MSET k $ 1", both), STATUS_INVALID);
    assert_int_equal(flagged("HSET k f v", both), STATUS_INVALID);
    assert_int_equal(flagged("HGET k f", OPERATION_META), STATUS_INVALID);
    assert_int_equal(flagged("JSON.GET k", OPERATION_META | OPERATION_PIECES),
                     STATUS_INVALID);
}

/* Breaks if deletes are refused on a full disk, so that no space can be
 * freed. */
TEST(pops_and_deletes_add_nothing)
{
    struct operation o = call("LPOP k");

    assert_false(operation_adds(&o));
    o.flags = OPERATION_ONCE; /* which keeps a copy of the element */
    assert_true(operation_adds(&o));
    o = call("DEL k");
    o.flags = OPERATION_ONCE;
    assert_false(operation_adds(&o));
    o = call("LPUSH k v");
    assert_true(operation_adds(&o));
    o = list("DEL k; GET k");
    assert_false(operation_adds(&o));
    o = list("DEL k; SET k v");
    assert_true(operation_adds(&o));
    assert_true(operation_adds(&(struct operation){.op = OP_SET}));
}

TEST(many_random_picks_are_slow)
{
    struct operation o = call("SRANDMEMBER k -100000");

    assert_true(call_may_be_long(&o));
    o = call("SRANDMEMBER k");
    assert_false(call_may_be_long(&o));
}

TEST(long_patterns_and_many_sources_are_slow)
{
    char text[300] = "SSCAN k 0 MATCH ";
    struct operation o = call("SSCAN k 0 MATCH user:* COUNT 100");

    assert_false(call_may_be_long(&o));
    memset(text + strlen(text), 'a', 200);
    o = call(text);
    assert_true(call_may_be_long(&o));
    o = call("ZUNION 3 a b c WITHSCORES");
    assert_false(call_may_be_long(&o));
    o = call("ZUNION 20 z z z z z z z z z z z z z z z z z z z z");
    assert_true(call_may_be_long(&o));
}

/* Breaks if a script can stall its event loop with a slow STORE command. */
TEST(stores_from_many_sources_are_slow)
{
    static const char *const commands[] = {
        "SINTERSTORE d",    "SUNIONSTORE d",   "SDIFFSTORE d",
        "ZINTERSTORE d 20", "ZUNIONSTORE d 20", "ZDIFFSTORE d 20",
        "BITOP OR d",       "PFMERGE d",       "GEOSEARCHSTORE d"};
    struct operation o = call("ZUNIONSTORE d 2 a b");
    char text[300];

    assert_false(call_may_be_long(&o));
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        snprintf(text, sizeof text,
                 "%s z z z z z z z z z z z z z z z z z z z z", commands[i]);
        o = call(text);
        assert_true(call_may_be_long(&o));
    }
    snprintf(text, sizeof text, "SORT k BY %0200d*", 0);
    o = call(text);
    assert_true(call_may_be_long(&o));
}

static int release_all(void **state UNUSED)
{
    buf_release(&room);
    return 0;
}

TEST_GROUP(NULL, release_all)
