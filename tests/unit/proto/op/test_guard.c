/* test_guard.c - IDs and tokens in operations: form, level and rights. */
#include "proto/op/guard.h"

#include "proto/auth/rights.h"
#include "proto/call/eval.h"
#include "proto/levels.h"
#include "proto/slot.h"
#include "tests/unit/test.h"
#include "tests/unit/proto/typed_call.h"

TEST(a_record_can_be_placed_in_any_slot)
{
    struct once once = {0};

    memset(once.name, '}', sizeof once.name);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        once_place(&once, (uint16_t)slot);
        assert_int_equal(slot_of(once_name(&once)), slot);
    }
}

TEST(a_fingerprint_tells_the_parts_of_a_request_apart)
{
    const char *const parts[][2] = {
        {"a", "bc"}, {"ab", "c"}, {"bc", "a"}, {"abc", ""}, {"", "abc"}};
    struct once v[ARRAY_LEN(parts)] = {0};

    for (unsigned i = 0; i < ARRAY_LEN(parts); i++) {
        once_describe(&v[i], slice_str(parts[i][0]));
        once_describe(&v[i], slice_str(parts[i][1]));
        for (unsigned k = 0; k < i; k++)
            assert_memory_not_equal(&v[i], &v[k], sizeof *v);
    }
}

TEST(an_id_must_be_whole_and_stand_alone)
{
    struct operation o = {.op = OP_SET, .key = slice_str("k")}, bad;
    struct once once = {0};
    struct buf list = {0};

    once_attach(&o, &once);
    assert_int_equal(operation_check(&o, NULL), STATUS_OK);
    bad = o;
    bad.if_value.size--;
    assert_int_equal(operation_check(&bad, NULL), STATUS_INVALID);
    bad = o;
    bad.flags |= OPERATION_IF_VALUE;
    assert_int_equal(operation_check(&bad, NULL), STATUS_INVALID);
    bad = guard_step(&once, 0, 0);
    assert_int_equal(operation_check(&bad, NULL), STATUS_INVALID);
    transaction_begin(&list, 0, 1, 0);
    operation_encode(&o, &list);
    bad = (struct operation){.op = OP_TRANSACT, .key = o.key,
                             .value = buf_slice(&list)};
    assert_int_equal(operation_check(&bad, NULL), STATUS_INVALID);
    buf_release(&list);
}

/* Broken: a user could delete any key by calling that a claim. */
TEST(a_claim_needs_no_right_and_names_only_its_record)
{
    struct operation o = {.op = OP_DELETE, .key = slice_str("k")};
    struct once once = {ONCE_CLAIM};

    once_attach(&o, &once);
    assert_int_equal(operation_check(&o, NULL), STATUS_INVALID);
    o.key = once_name(&once);
    assert_int_equal(operation_check(&o, NULL), STATUS_OK);
    assert_int_equal(rights_lack_for(&(struct holder){0}, 0, &o), LACK_NOTHING);
    once.flags = 0;
    assert_int_equal(rights_lack_for(&(struct holder){0}, 0, &o), LACK_WRITE);
}

TEST(only_the_token_of_a_native_write_works_below_level_11)
{
    const struct operation step = guard_step(NULL, 5, 1);
    struct operation set = {.op = OP_SET, .flags = OPERATION_IF_FENCE};
    struct buf room = {0}, steps = {0}, value = {0};
    struct operation o = typed_call("incr n", &room);

    assert_int_equal(operation_level(&set), 0);
    once_attach(&set, &(struct once){0});
    assert_int_equal(operation_level(&set), LEVEL_OF_GUARDS);
    operation_encode(&step, &steps);
    operation_encode(&o, &steps);
    o.flags = OPERATION_IF_FENCE;
    assert_int_equal(operation_level(&o), LEVEL_OF_GUARDS);
    eval_encode_multi(
        &(struct exec){.n_calls = 2, .calls = buf_slice(&steps)}, &value);
    o = eval_of_multi(slice_str("n"), buf_slice(&value));
    assert_int_equal(operation_level(&o), LEVEL_OF_GUARDS);
    buf_release(&room);
    buf_release(&steps);
    buf_release(&value);
}
