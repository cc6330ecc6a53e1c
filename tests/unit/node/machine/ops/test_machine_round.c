/* test_machine_round.c - the log commands of cross-group transactions: PREPARE
 * and COMMIT in a participant, OUTCOME and DECIDE in the coordinator's
 * group. */
#include "tests/unit/node/machine/calling.h"

#include "proto/call/eval.h"
#include "proto/levels.h"
#include "proto/op/keyspace.h"
#include "tests/sim/checks/move_slots.h"
#include "tests/unit/node/machine/two_groups.h"

static struct side g;
static struct rig *const r = &g.r;
static struct buf value, room;

static int setup(void **state UNUSED)
{
    side_init(&g, 1, 1);
    return 0;
}

static int teardown(void **state UNUSED)
{
    side_release(&g);
    buf_release(&value);
    buf_release(&room);
    return 0;
}

/* Applies `op` with the contents of `value`, then clears `value`. */
static const struct result *apply(uint32_t keyspace, enum op op,
                                  uint64_t argument, uint64_t clock)
{
    side_add(&g, keyspace,
             &(struct operation){.op = op, .argument = argument,
                                 .key = slice_str(""),
                                 .value = buf_slice(&value)},
             NULL);
    buf_clear(&value);
    rig_close(r, clock);
    side_run(&g);
    return &r->results[0];
}

static enum status prepare(uint32_t keyspace, uint64_t round, const char *key)
{
    struct slot_set slots = {0};

    slot_set_add(&slots, slot_of(slice_str(key)));
    prepare_encode((struct round_id){round, 1}, &slots, &value);
    return apply(0, OP_PREPARE, keyspace, 1000)->status;
}

/* Commits the command `line` as chunk `chunk` of `chunks` of the transaction
 * batch `round`. Returns the next expected chunk plus 1, or 0 if none is
 * expected. */
static uint64_t commit(uint64_t round, uint32_t chunk, uint32_t chunks,
                       const char *line)
{
    struct operation o = typed_call(line, &room);

    commit_encode(&(struct commit){{round, 1}, 1000, chunk, chunks,
                                   .level_11 = true}, &value);
    operation_encode(&o, &value);
    assert_int_equal(apply(0, OP_COMMIT, 1, 1000)->status, STATUS_OK);
    return r->results[0].argument;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(a_locked_slot_refuses_all_others)
{
    struct operation copy = rig_op(OP_COPY, "b", "a", 0);

    rig_says(r, "mset a 1 b 1");
    assert_int_equal(prepare(0, 5, "a"), STATUS_OK);
    side_restart(&g);
    assert_int_equal(prepare(0, 6, "b"), STATUS_NOT_MET);
    assert_string_equal(rig_says(r, "incr {a}other"), "!BUSY");
    assert_string_equal(rig_says(r, "mset b 2 a 2"), "!BUSY");
    assert_int_equal(rig_do(r, 1000, rig_op(OP_SET, "a", "2", 0))->status,
                     STATUS_BUSY);
    assert_int_equal(rig_do(r, 1000, copy)->status, STATUS_BUSY);
    assert_string_equal(rig_says(r, "incr b"), "2");
    commit(5, 0, 0, "incr a"); /* zero chunks abort the round */
    assert_string_equal(rig_says(r, "incr a"), "2");
    assert_int_equal(prepare(0, 5, "a"), STATUS_STALE_REQUEST);
}

FIXTURE_TEST(each_chunk_is_applied_once_and_in_order)
{
    (void)prepare(0, 5, "a");
    assert_int_equal(commit(4, 0, 1, "append a other"), 0);
    assert_int_equal(r->results[0].version, 1);
    assert_int_equal(commit(5, 1, 3, "append a early"), 1);
    assert_int_equal(commit(5, 0, 3, "append a x"), 2);
    side_restart(&g);
    assert_int_equal(commit(5, 0, 3, "append a x"), 2);
    assert_int_equal(commit(5, 1, 3, "append a y"), 3);
    assert_string_equal(rig_says(r, "get a"), "!BUSY");
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(commit(5, 2, 3, "append a z"), 0);
    assert_int_equal(r->results[0].version, 0);
    assert_string_equal(rig_says(r, "get a"), "'xyz'");
}

/* Returns the last entry's changes: each step's size, and "k" for a key. */
static const char *listed(void)
{
    static char text[32];
    unsigned n;
    const struct change *c = machine_changes(&r->step, &n);
    int at = 0;

    for (text[0] = 0; n--; c++)
        if (c->kind == CHANGE_STEP || c->key.size)
            at += snprintf(text + at, sizeof text - (size_t)at,
                           c->key.size ? "k " : "%zu ", c->value.size);
    return text;
}

/* Would break: notifications cannot tell what belongs to a round. */
FIXTURE_TEST(locks_and_chunks_have_bounds)
{
    r->level = SINCE_11;
    (void)prepare(0, 5, "a");
    assert_string_equal(listed(), "12 ");
    commit(5, 0, 2, "set a x");
    assert_string_equal(listed(), "8 k 8 ");
    commit(5, 0, 2, "set a x");
    assert_string_equal(listed(), "");
    commit(5, 1, 2, "set a y");
    assert_string_equal(listed(), "8 k 16 ");
}

/* Would break: a key that a transaction has read expires before its commit. */
FIXTURE_TEST(a_locked_key_does_not_expire)
{
    rig_says(r, "set a 7 pxat 1500");
    (void)prepare(0, 5, "a");
    sweep_begin(&value);
    sweep_add(&value, &(struct sweep_line){
                          {1500, LAYOUT_DATA, 0, slice_str("a")},
                          SWEEP_UNKNOWN});
    assert_int_equal(apply(0, OP_SWEEP, 0, 2000)->argument, 0);
    commit(5, 0, 1, "persist a");
    assert_string_equal(rig_says(r, "get a"), "'7'");
}

FIXTURE_TEST(a_purge_takes_the_locks_along)
{
    (void)prepare(3, 5, "a");
    assert_string_equal(rig_says(r, "incr a"), "1");
    keyspace_purge_encode(3, &value);
    apply(0, OP_PURGE, 0, 1000);
    assert_int_equal(prepare(3, 6, "a"), STATUS_NO_KEYSPACE);
    commit_encode(&(struct commit){{5, 1}, 1000, 0, 0}, &value);
    apply(3, OP_COMMIT, 1, 1000);
    assert_false(locks_overlap(&r->m.locks, NULL));
    assert_int_equal(rig_rows(r, LAYOUT_LOCK), 0);
}

FIXTURE_TEST(locked_slots_are_not_frozen)
{
    uint8_t slots[MOVE_SLOT_BYTES] = {0};
    struct move_spec wish = {.id = 1, .from = 1, .to = 2, .slots = slots};
    struct side *target = xmalloc(sizeof *target);
    struct move_next n;

    side_init(target, 2, 1);
    move_add_slot(slots, slot_of(slice_str("a")));
    (void)prepare(0, 5, "a");
    while (n = move_next(&wish, &r->m.move, &target->r.m.move, true, false),
           n.kind != MOVE_NEXT_STEP || n.step.kind != MOVE_STEP_FREEZE)
        assert_true(sides_step(&g, target, &wish, 1000, true));
    assert_int_equal(side_step(&g, 1000, &n.step), STATUS_NOT_MET);
    commit(5, 0, 1, "set a 1");
    assert_int_equal(side_step(&g, 1000, &n.step), STATUS_OK);
    assert_int_equal(prepare(0, 6, "a"), STATUS_OK);
    assert_int_equal(
        slot_set_count(&locks_held(&r->m.locks, 0, TXN_LANE_QUICK)->slots), 0);
    side_release(target);
    free(target);
}

/* Applies a coordinator's decision to commit three transactions, with these
 * sequence numbers and the writes x, y and z. Returns the writes in the stored
 * decision. */
static const char *decide(const uint64_t sequences[3])
{
    static const uint8_t header[COMMIT_HEADER_BYTES];
    static const char segments[] =
        "\0\0\1\0\0\0x" "\1\0\1\0\0\0y" "\2\0\1\0\0\0z";
    static char text[8];
    struct layout_value v;

    for (unsigned i = 0; i < 3; i++) {
        operation_reply_encode(
            &(struct operation_reply){.has_value = true, .argument = r->index,
                                      .value = slice_str("said")},
            &value);
        side_add(&g, 0,
                 &(struct operation){.op = OP_OUTCOME, .argument = i > 0,
                                     .key = slice_str(""),
                                     .value = buf_slice(&value)},
                 &(struct session){.sequence = sequences[i],
                                   .not_after = 9000});
        buf_clear(&value);
    }
    decision_encode(
        &(struct decision){slice_str("d"), slice_of(header, sizeof header),
                           slice_of(segments, sizeof segments - 1)},
        &value);
    apply(0, OP_DECIDE, 0, 1000);
    buf_clear(&room);
    layout_data_key_append(&room, EVAL_STORE_KEYSPACE, slice_str("d"));
    assert_int_equal(
        layout_value_parse(
            mem_row_value(mem_table_get(&r->store, buf_slice(&room))), &v),
        STATUS_OK);
    snprintf(text, sizeof text, "%.*s", (int)(v.bytes.size - sizeof header),
             (const char *)v.bytes.data + sizeof header);
    return text;
}

/* Would break: a retry is executed twice; or a transaction that read the
 * retry's writes is committed. */
FIXTURE_TEST(a_decision_ends_at_the_first_repeated_request)
{
    assert_string_equal(decide((uint64_t[]){1, 2, 3}), "xyz");
    assert_int_equal(r->results[3].argument, 3);
    assert_string_equal(decide((uint64_t[]){4, 2, 5}), "x");
    assert_int_equal(r->results[1].argument, 1); /* the cached reply */
    assert_slice(rig_value(r, 1), "said");
    assert_int_equal(r->results[2].status, STATUS_BUSY);
    assert_int_equal(r->results[3].argument, 1);
    assert_string_equal(decide((uint64_t[]){4, 5, 6}), "x");
    assert_int_equal(r->results[3].argument, 0);
    assert_string_equal(decide((uint64_t[]){5, 6, 4}), "xy");
}
