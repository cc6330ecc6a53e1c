/* test_round.c - the encoding of cross-group transactions, and absence
 * tokens. */
#include "tests/unit/test.h"

#include "proto/op/absence.h"
#include "proto/op/round.h"
#include "proto/slot.h"
#include "tests/unit/proto/typed_call.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)
#define TOKEN "\1\2\3\4\5\6\7\10"

static const struct round_id round7 = {7, 99};
static struct buf b, room;

static int release(void **state UNUSED)
{
    buf_release(&b);
    buf_release(&room);
    return 0;
}

TEST(a_round_is_needed_for_keys_of_several_groups)
{
    static uint32_t owner[SLOT_COUNT];
    struct operation o = typed_call("mset {a}1 b {a}2 c", &room);

    for (unsigned i = 0; i < SLOT_COUNT; i++)
        owner[i] = 1 + i;
    assert_false(round_is_needed(owner, 0, &o));
    o = typed_exec((struct exec){0}, "get a; set b 1", &room);
    assert_true(round_is_needed(owner, 0, &o));
    assert_false(round_is_needed(owner, 3 | KEYSPACE_TOGETHER, &o));
    assert_int_equal(round_slot(3 | KEYSPACE_TOGETHER),
                     slot_in(3 | KEYSPACE_TOGETHER, slice_str("a")));
    assert_true(round_supports(&o));
    assert_false(round_supports(&(struct operation){.op = OP_SET}));
    assert_false(round_supports(&(struct operation){.op = OP_DELETE}));
    assert_false(round_supports(
        &(struct operation){.op = OP_LOOK, .flags = OPERATION_STALE}));
}

static enum status ask_for(struct slice name, struct lock_request *out)
{
    buf_clear(&b);
    lock_request_begin(round7, LOCK_ALL, &b);
    lock_item_encode(&(struct lock_item){40, name}, &b);
    return lock_request_decode(buf_slice(&b), out);
}

TEST(a_lock_names_records_and_their_keys)
{
    const struct {
        struct slice name;
        const char *key;
    } good[] = {{BYTES("d\0\0\0\0key"), "key"},
                {BYTES("f\0\0\0\0key"), "key"},
                {BYTES("A" TOKEN "d\0\0\0\0key"), "key"},
                {BYTES("t\0\0\0\0" TOKEN "\0\0\0\1")},
                {BYTES("L\1\0\0\0\6\0\0\0d\0\0\0\0kfrom")}};

    for (unsigned i = 0; i < ARRAY_LEN(good); i++) {
        struct lock_request request;
        struct lock_item item;
        struct slice key;
        struct reader r;
        assert_int_equal(ask_for(good[i].name, &request), STATUS_OK);
        assert_int_equal(request.mode, LOCK_ALL);
        assert_true(round_id_equal(request.round, round7));
        r = reader_of(request.items);
        assert_true(lock_item_read(&r, &item) && item.want == 40);
        assert_int_equal(lock_item_key(&item, &key), good[i].key != NULL);
        assert_true(!good[i].key || slice_equal(key, slice_str(good[i].key)));
        assert_false(lock_item_read(&r, &item) || r.failed);
        for (size_t size = 0; size < b.size; size++)
            assert_int_equal(
                lock_request_decode(slice_of(b.data, size), &request),
                size == ROUND_ID_BYTES + 1 ? STATUS_OK : STATUS_BAD_MESSAGE);
    }
}

/* Breaks if a transaction's lock request can read internal records, such as
 * sessions or users, or past the end of a record name. */
TEST(other_names_are_refused)
{
    const struct slice bad[] = {
        BYTES(""), BYTES("a"), BYTES("d\0\0\0"), BYTES("t\0\0\0\0" TOKEN),
        BYTES("A" TOKEN "d\0\0\0\0"), BYTES("A" TOKEN "r\0\0\0\0key"),
        BYTES("L\1\0\0\0\5\0\0\0r\0\0\0\0"), BYTES("L\1\0\0\0\1\0\0\0d"),
        BYTES("L\1\0\0\0\6\0\0\0d\0\0\0\0")};
    struct lock_request request;

    for (unsigned i = 0; i < ARRAY_LEN(bad); i++)
        assert_int_equal(ask_for(bad[i], &request), STATUS_BAD_MESSAGE);
    assert_int_equal(ask_for(BYTES("d\0\0\0\0key"), &request), STATUS_OK);
    b.data[ROUND_ID_BYTES] = LOCK_PEEK + 1; /* an unknown lock mode */
    assert_int_equal(lock_request_decode(buf_slice(&b), &request),
                     STATUS_BAD_MESSAGE);
}

static bool is_record(struct slice bytes, struct lock_record *out)
{
    struct reader r = reader_of(bytes);

    return lock_record_read(&r, out);
}

TEST(records_and_grants_come_back)
{
    struct operation_reply reply = {0};
    struct lock_record record;
    struct lock_grant g;

    buf_clear(&b);
    lock_record_encode(&(struct lock_record){LOCK_PRESENT, 9, BYTES("ab")}, &b);
    assert_true(slice_equal(buf_slice(&b), BYTES("\1\11\0\0\0\2\0\0\0ab")));
    assert_true(is_record(buf_slice(&b), &record) && record.size == 9 &&
                record.bytes.size == 2);
    assert_true(is_record(BYTES("\2"), &record) &&
                record.state == LOCK_ELSEWHERE);
    assert_false(is_record(BYTES("\3"), &record));
    assert_false(is_record(BYTES("\1\1\0\0\0\2\0\0\0ab"), &record));
    assert_false(is_record(slice_of(b.data, b.size - 1), &record));
    lock_grant_encode(&(struct lock_grant){1, 0, SLOT_COUNT, true, 2, 3},
                      &reply);
    g = lock_grant_of(&reply);
    assert_true(g.clock_ms == 1 && g.slots == SLOT_COUNT && g.disk_full &&
                g.keys_left == 2 && g.bytes_left == 3 && !g.overdrawn);
    lock_grant_encode(&(struct lock_grant){.overdrawn = true}, &reply);
    g = lock_grant_of(&reply);
    assert_true(g.overdrawn && !g.disk_full);
}

TEST(a_prepare_has_a_round_and_slots)
{
    struct slot_set slots = {0}, back;
    struct round_id id;

    slot_set_add(&slots, 63);
    slot_set_add(&slots, 64);
    slot_set_add(&slots, SLOT_COUNT - 1);
    buf_clear(&b);
    prepare_encode(round7, &slots, &b);
    assert_int_equal(prepare_decode(buf_slice(&b), &id, &back), STATUS_OK);
    assert_true(round_id_equal(id, round7));
    assert_memory_equal(&slots, &back, sizeof slots);
    assert_int_not_equal(prepare_decode(slice_of(b.data, 15), &id, &back), 0);
    b.data[0] = 0;
    assert_int_not_equal(prepare_decode(buf_slice(&b), &id, &back), 0);
}

static enum status checked(struct commit c, struct operation inside)
{
    struct buf operations = {0};
    const char *why;

    operation_encode(&inside, &operations);
    c.operations = buf_slice(&operations);
    buf_clear(&b);
    commit_encode(&c, &b);
    buf_release(&operations);
    return commit_check(
        &(struct operation){.op = OP_COMMIT, .value = buf_slice(&b)}, &why);
}

TEST(a_commit_has_only_calls_and_fences)
{
    const struct operation call = typed_call("set k v", &room);
    struct operation get = {.op = OP_GET, .key = BYTES("k")};
    const struct commit c = {round7, 5, 1, 2};

    assert_int_equal(checked(c, call), STATUS_OK);
    assert_int_equal(checked(c, get), STATUS_BAD_MESSAGE);
    get.flags = OPERATION_IF_FENCE;
    assert_int_equal(checked(c, get), STATUS_OK);
    get.op = OP_SET;
    assert_int_equal(checked(c, get), STATUS_BAD_MESSAGE);
    assert_int_equal(checked((struct commit){round7, 5, 2, 2}, call),
                     STATUS_BAD_MESSAGE);
    assert_int_equal(checked((struct commit){{0, 1}, 5, 0, 1}, call),
                     STATUS_BAD_MESSAGE);
    assert_int_equal(checked((struct commit){round7, UINT64_MAX, 0, 1}, call),
                     STATUS_BAD_MESSAGE);
}

TEST(a_decision_keeps_the_executed_segments)
{
    static const uint8_t header[COMMIT_HEADER_BYTES];
    struct decision d = {
        BYTES("key"), slice_of(header, sizeof header),
        BYTES("\0\0\1\0\0\0x" "\0\0\1\0\0\0y" "\2\0\1\0\0\0z")};
    struct reader r;

    buf_clear(&b);
    decision_encode(&d, &b);
    r = reader_of(slice_of(b.data, b.size - 1));
    assert_true(!decision_read(&r, &d) && r.failed);
    r = reader_of(buf_slice(&b));
    assert_true(decision_read(&r, &d) && !reader_left(&r));
    buf_clear(&room);
    for (unsigned count = 0; count < 4; count++)
        segments_join(d.segments, count, &room);
    assert_true(slice_equal(buf_slice(&room), BYTES("xy" "xy" "xyz")));
}

TEST(absence_holds_only_at_the_same_leader)
{
    const uint64_t loop = UINT64_C(1) << ABSENCE_NUMBER_BITS, now = loop + 5;
    struct operation_reply r = {.status = STATUS_NOT_FOUND, .argument = now};
    const struct key_state absent = key_state_of(&r), there = {9, 0};

    r.expire_at = now;
    assert_true(key_state_holds(absent, &r));
    assert_false(key_state_holds(there, &r));
    r.expire_at = now + 1;
    assert_false(key_state_holds(absent, &r));
    assert_true(key_state_holds((struct key_state){0}, &r));
    r.expire_at = now - loop;
    assert_false(key_state_holds(absent, &r));
    r = (struct operation_reply){.version = 9};
    assert_true(key_state_holds(there, &r));
    assert_false(key_state_holds(absent, &r));
    r.expire_at = 1;
    assert_false(key_state_holds(there, &r));
}

TEST_GROUP(NULL, release)
