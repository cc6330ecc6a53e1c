/* test_machine_move.c - slots go from one group to another. */
#include "tests/unit/node/machine/two_groups.h"

#include "tests/sim/checks/move_slots.h"

enum { NOW = 1000000 };

static struct side a, b;
static uint8_t slots[MOVE_SLOT_BYTES];

static int setup(void **state)
{
    (void)state;
    side_init(&a, 1, 5000);
    side_init(&b, 2, 10);
    memset(slots, 0, sizeof slots);
    move_add_slot(slots, slot_of(slice_str("x")));
    move_add_slot(slots, slot_of(slice_str("y")));
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    side_release(&a);
    side_release(&b);
    return 0;
}

static enum status set(struct side *g, const char *key, const char *value)
{
    struct operation o = rig_op(OP_SET, key, value, 0);

    return side_do(g, NOW, &o)->status;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(slots_move_with_all_that_is_in_them)
{
    struct move_spec w = {.id = 3, .from = 1, .to = 2, .slots = slots};
    struct layout_value v;
    unsigned n = 0;

    assert_int_equal(set(&a, "x", "1"), STATUS_OK);
    assert_int_equal(set(&a, "y", "1"), STATUS_OK);
    assert_int_equal(set(&a, "z", "1"), STATUS_OK);
    while (b.r.m.move.phase != MOVE_TAKEN) {
        assert_true(sides_step(&a, &b, &w, NOW, n > 6));
        if (++n == 4) {
            assert_int_equal(set(&a, "x", "2"), STATUS_OK);
            assert_int_equal(side_do(&a, NOW,
                                     &(struct operation){
                                         .op = OP_DELETE,
                                         .key = slice_str("y")})
                                 ->status,
                             STATUS_OK);
        }
    }
    assert_int_equal(set(&a, "x", "3"), STATUS_MOVED);
    assert_true(rig_holds(&b.r, "x", "2"));
    assert_false(rig_record(&b.r, "y", &v));
    assert_false(rig_record(&b.r, "z", &v));
    assert_int_equal(set(&b, "x", "3"), STATUS_OK);
    assert_true(b.r.results[0].version > a.r.index << 10);
    while (sides_step(&a, &b, &w, NOW, true))
        ;
    assert_int_equal(a.r.m.move.phase, MOVE_NONE);
    assert_int_equal(b.r.m.move.phase, MOVE_NONE);
    assert_false(rig_record(&a.r, "x", &v));
    assert_true(rig_holds(&a.r, "z", "1"));
}

static enum status step(struct side *g, enum move_step_kind kind, uint64_t id,
                        uint32_t pass)
{
    return side_step(g, NOW, &(struct move_step){.kind = kind, .id = id,
                                                 .pass = pass, .done = 1,
                                                 .slots = slots});
}

/* Sets both keys in one transaction and returns its status. */
static enum status transact(const char *route, const char *other)
{
    struct operation o = rig_op(OP_TRANSACT, route, "", 0);
    struct operation first = rig_op(OP_SET, route, "t", 0);
    struct operation second = rig_op(OP_SET, other, "t", 0);
    struct buf value = {0};
    enum status st;

    transaction_begin(&value, 0, 2, 0);
    operation_encode(&first, &value);
    operation_encode(&second, &value);
    o.value = buf_slice(&value);
    st = side_do(&a, NOW, &o)->status;
    buf_release(&value);
    return st;
}

/* A command whose second key is in a slot that is being handed over gets the
 * retryable BUSY, not CROSS_GROUP, since the handover takes only
 * milliseconds. */
FIXTURE_TEST(a_frozen_slot_gives_a_retryable_error)
{
    struct operation copy = rig_op(OP_COPY, "z", "x", 0);

    assert_int_equal(transact("z", "x"), STATUS_OK);
    assert_int_equal(step(&a, MOVE_STEP_OUT, 3, 0), STATUS_OK);
    assert_int_equal(transact("z", "x"), STATUS_OK);
    assert_int_equal(step(&a, MOVE_STEP_FREEZE, 3, 2), STATUS_OK);
    assert_int_equal(transact("z", "x"), STATUS_BUSY);
    assert_int_equal(transact("x", "z"), STATUS_MOVED);
    assert_int_equal(side_do(&a, NOW, &copy)->status, STATUS_BUSY);
    assert_int_equal(step(&a, MOVE_STEP_GIVEN, 3, 0), STATUS_OK);
    assert_int_equal(transact("z", "x"), STATUS_CROSS_GROUP);
    assert_int_equal(side_do(&a, NOW, &copy)->status, STATUS_CROSS_GROUP);
}

FIXTURE_TEST(a_step_out_of_turn_does_nothing)
{
    assert_int_equal(step(&a, MOVE_STEP_PASS, 3, 2), STATUS_NOT_MET);
    assert_int_equal(step(&a, MOVE_STEP_IN, 3, 0), STATUS_NOT_MET);
    assert_int_equal(step(&b, MOVE_STEP_OUT, 3, 0), STATUS_NOT_MET);
    assert_int_equal(step(&a, MOVE_STEP_OUT, 3, 0), STATUS_OK);
    assert_int_equal(step(&a, MOVE_STEP_OUT, 3, 0), STATUS_OK); /* idempotent */
    assert_int_equal(step(&a, MOVE_STEP_OUT, 4, 0), STATUS_NOT_MET);
    assert_int_equal(step(&a, MOVE_STEP_THAW, 3, 2), STATUS_NOT_MET);
    assert_int_equal(step(&a, MOVE_STEP_GIVEN, 3, 0), STATUS_NOT_MET);
    assert_int_equal(step(&a, MOVE_STEP_CLEAN, 3, 0), STATUS_NOT_MET);
    assert_int_equal(step(&a, MOVE_STEP_FREEZE, 3, 2), STATUS_OK);
    assert_int_equal(step(&a, MOVE_STEP_PASS, 3, 3), STATUS_NOT_MET);
    assert_int_equal(step(&a, MOVE_STEP_THAW, 3, 1), STATUS_NOT_MET);
    assert_int_equal(step(&a, MOVE_STEP_BACK, 3, 0), STATUS_OK);
    assert_int_equal(set(&a, "x", "1"), STATUS_OK);
    assert_int_equal(step(&a, MOVE_STEP_OUT, 3, 0), STATUS_NOT_MET);

    assert_int_equal(step(&b, MOVE_STEP_REFUSE, 5, 0), STATUS_OK);
    assert_int_equal(step(&b, MOVE_STEP_IN, 4, 0), STATUS_NOT_MET);
    assert_int_equal(step(&b, MOVE_STEP_IN, 6, 0), STATUS_OK);
    assert_int_equal(step(&b, MOVE_STEP_TAKE, 6, 1), STATUS_NOT_MET);
    /* The move's first copy pass cannot be skipped, since later passes copy
     * only changed records. */
    assert_int_equal(step(&b, MOVE_STEP_SKIP, 6, 1), STATUS_NOT_MET);
    assert_int_equal(step(&b, MOVE_STEP_REFUSE, 6, 0), STATUS_OK);
    assert_int_equal(step(&b, MOVE_STEP_TAKE, 6, 1), STATUS_NOT_MET);
    assert_int_equal(set(&b, "x", "1"), STATUS_MOVED);
}

/* A replica stops at a slot move command from a later release, instead of
 * skipping it. */
FIXTURE_TEST(an_unknown_step_stops_the_replica)
{
    struct operation o = {.op = OP_MOVE, .value = slice_str("\x02 new")};

    side_add(&a, 0, &o, NULL);
    rig_close(&a.r, NOW);
    machine_step_begin(&a.r.step, &a.r.m, NOW);
    assert_int_equal(machine_needs(&a.r.m, &a.r.step, a.r.index + 1,
                                   buf_slice(&a.r.entries[0])),
                     STATUS_WRONG_VERSION);
}

/* A slot move copies a large value again after an EXPIRE, although that
 * rewrites only the record's header. */
FIXTURE_TEST(a_deadline_that_changes_in_place_moves_along)
{
    struct move_spec w = {.id = 3, .from = 1, .to = 2, .slots = slots};
    struct operation expire = rig_op(OP_EXPIRE, "x", "", OPERATION_TTL);
    static char large[FETCH_SMALL_BYTES * 2];
    struct layout_value v;

    memset(large, 'l', sizeof large - 1);
    assert_int_equal(set(&a, "x", large), STATUS_OK);
    while (b.r.m.move.pass < 2)
        assert_true(sides_step(&a, &b, &w, NOW, true));
    expire.expire = 5000;
    assert_int_equal(side_do(&a, NOW, &expire)->status, STATUS_OK);
    while (sides_step(&a, &b, &w, NOW, true))
        ;
    assert_true(rig_record(&b.r, "x", &v));
    assert_int_equal(v.expire_at_ms, NOW + 5000);
    assert_int_equal(v.bytes.size, sizeof large - 1);
    assert_int_equal(rig_lines(&b.r), 1);
    assert_int_equal(rig_lines(&a.r), 0);
}
