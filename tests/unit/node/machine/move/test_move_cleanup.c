/* test_move_cleanup.c - what a move leaves behind is found, and nothing
 * else. */
#include "tests/unit/node/machine/two_groups.h"

#include "tests/sim/checks/move_slots.h"

enum { NOW = 1000000 };

TEST(leftover_keys_and_deadlines_are_discarded)
{
    struct operation x = rig_op(OP_SET, "x", "1", OPERATION_TTL),
                     z = rig_op(OP_SET, "z", "1", OPERATION_TTL);
    struct move_step s = {.kind = MOVE_STEP_OUT, .id = 3};
    uint8_t slots[MOVE_SLOT_BYTES] = {0};
    struct buf value = {0}, next = {0};
    struct copy_source source;
    struct table_walk w = {0};
    struct layout_value v;
    struct reader r;
    struct slice key;
    struct side a;
    unsigned n = 0;

    side_init(&a, 1, 100);
    x.expire = z.expire = 5000;
    side_do(&a, NOW, &x);
    side_do(&a, NOW, &z);
    move_add_slot(slots, slot_of(slice_str("x")));
    s.slots = slots;
    assert_int_equal(side_step(&a, NOW, &s), STATUS_OK);
    w.t = &a.r.store;
    source = table_source(&w);
    /* Cleanup is refused while the group still owns the slots. */
    assert_int_equal(move_cleanup_run(&source, 3, slice_str(""), &value, &next),
                     STATUS_NOT_MET);
    s = (struct move_step){.kind = MOVE_STEP_FREEZE, .id = 3, .pass = 2};
    assert_int_equal(side_step(&a, NOW, &s), STATUS_OK);
    s = (struct move_step){.kind = MOVE_STEP_GIVEN, .id = 3};
    assert_int_equal(side_step(&a, NOW, &s), STATUS_OK);
    assert_int_equal(move_cleanup_run(&source, 3, slice_str(""), &value, &next),
                     STATUS_OK);
    assert_int_equal(next.size, 0);
    r = reader_of(buf_slice(&value));
    while (move_cleanup_next(&r, &key))
        n++;
    assert_false(r.failed);
    assert_int_equal(n, 2);
    assert_int_equal(rig_lines(&a.r), 2);
    side_discard(&a, NOW);
    assert_int_equal(rig_lines(&a.r), 1);
    assert_false(rig_record(&a.r, "x", &v));
    assert_true(rig_record(&a.r, "z", &v));
    side_release(&a);
    buf_release(&value);
    buf_release(&next);
}
