/* test_machine_copy.c - COPY, RENAME. */
#include "tests/unit/node/core/machine_rig.h"

static struct rig r;

static int setup(void **state)
{
    (void)state;
    rig_init(&r, 5);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    rig_release(&r);
    return 0;
}

static enum status done(enum op op, const char *from, const char *to,
                        uint32_t flags)
{
    return rig_do(&r, 10, rig_op(op, from, to, flags))->status;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: a renamed key loses its deadline, is duplicated or is lost. */
FIXTURE_TEST(a_rename_moves_value_and_deadline)
{
    struct operation set = rig_op(OP_SET, "a", "value", OPERATION_DEADLINE);
    const struct change *changes;
    struct layout_value v;
    unsigned n;

    set.expire = 500;
    rig_do(&r, 10, set);
    assert_int_equal(done(OP_SET, "b", "old", 0), STATUS_OK);
    assert_int_equal(done(OP_RENAME, "a", "b", 0), STATUS_OK);
    assert_int_equal(r.results[0].argument, 5);
    assert_int_equal(r.results[0].expire_at, 500);
    changes = machine_changes(&r.step, &n);
    assert_int_equal(n, 2);
    assert_int_equal(changes[0].kind, CHANGE_DELETE);
    assert_slice(changes[0].key, "a");
    assert_int_equal(changes[1].kind, CHANGE_PUT);
    assert_slice(changes[1].key, "b");
    assert_slice(changes[1].value, "value");
    assert_false(rig_record(&r, "a", &v));
    assert_true(rig_record(&r, "b", &v));
    assert_slice(v.bytes, "value");
    assert_int_equal(v.expire_at_ms, 500);
    assert_true(v.version == rig_version(&r, 0));
    assert_int_equal(rig_lines(&r), 1);
    assert_int_equal(done(OP_RENAME, "a", "b", 0), STATUS_NOT_FOUND);
    assert_int_equal(rig_do(&r, 500, rig_op(OP_RENAME, "b", "c", 0))->status,
                     STATUS_NOT_FOUND); /* the key has expired */
}

FIXTURE_TEST(a_copy_leaves_what_it_copies)
{
    assert_int_equal(done(OP_SET, "a", "1", 0), STATUS_OK);
    assert_int_equal(done(OP_COPY, "a", "b", OPERATION_IF_ABSENT), STATUS_OK);
    assert_true(rig_holds(&r, "a", "1") && rig_holds(&r, "b", "1"));
    assert_int_equal(done(OP_SET, "a", "", 0), STATUS_OK);
    assert_int_equal(done(OP_COPY, "a", "b", OPERATION_IF_ABSENT),
                     STATUS_NOT_MET);
    assert_true(rig_holds(&r, "b", "1"));
    assert_int_equal(done(OP_COPY, "a", "b", 0), STATUS_OK);
    assert_true(rig_holds(&r, "a", "") && rig_holds(&r, "b", ""));
    assert_int_equal(done(OP_COPY, "none", "b", 0), STATUS_NOT_FOUND);
}

/* Would break: a key renamed to itself would be gone. */
FIXTURE_TEST(to_its_own_name_nothing_changes)
{
    struct change unused;

    assert_int_equal(done(OP_RENAME, "a", "a", 0), STATUS_NOT_FOUND);
    assert_int_equal(done(OP_SET, "a", "1", 0), STATUS_OK);
    assert_int_equal(done(OP_RENAME, "a", "a", 0), STATUS_OK);
    assert_int_equal(rig_changes(&r, &unused), 0);
    assert_int_equal(done(OP_RENAME, "a", "a", OPERATION_IF_ABSENT),
                     STATUS_NOT_MET);
    assert_true(rig_holds(&r, "a", "1"));
}

/* Would break: a key would be written into a group that does not own it. */
FIXTURE_TEST(a_key_of_another_group_is_refused)
{
    uint16_t slot = slot_of(slice_str("b"));
    struct buf t = {0};
    struct operation inside = rig_op(OP_RENAME, "a", "b", 0);
    struct operation all = {.op = OP_TRANSACT, .key = slice_str("a")};

    assert_int_equal(done(OP_SET, "a", "1", 0), STATUS_OK);
    r.m.slots[slot / 8] &= (uint8_t)~(1u << slot % 8);
    assert_int_equal(done(OP_RENAME, "a", "b", 0), STATUS_CROSS_GROUP);
    assert_int_equal(done(OP_COPY, "a", "b", 0), STATUS_CROSS_GROUP);
    /* The check also covers the transaction branch that is not executed. */
    transaction_begin(&t, 0, 0, 1);
    operation_encode(&inside, &t);
    all.value = buf_slice(&t);
    assert_int_equal(rig_do(&r, 10, all)->status, STATUS_CROSS_GROUP);
    assert_true(rig_holds(&r, "a", "1"));
    buf_release(&t);
}

/* Would break: a failed transaction leaves half of a rename behind. */
FIXTURE_TEST(a_transaction_takes_a_rename_back)
{
    struct operation inside[] = {rig_op(OP_RENAME, "a", "b", 0),
                                 rig_op(OP_INCR, "b", "", 0)};
    struct operation all = {.op = OP_TRANSACT, .key = slice_str("a")};
    struct buf t = {0};

    assert_int_equal(done(OP_SET, "a", "word", 0), STATUS_OK);
    assert_int_equal(done(OP_SET, "b", "7", 0), STATUS_OK);
    transaction_begin(&t, 0, 2, 0);
    operation_encode(&inside[0], &t);
    operation_encode(&inside[1], &t);
    all.value = buf_slice(&t);
    assert_int_equal(rig_do(&r, 10, all)->status, STATUS_NOT_A_NUMBER);
    assert_true(rig_holds(&r, "a", "word") && rig_holds(&r, "b", "7"));
    buf_release(&t);
}
