/* test_gate.c - applying OP_GATE. */
#include "node/machine/machine_state.h"
#include "tests/unit/node/machine/standby/gating.h"

static enum status set_key(void)
{
    return apply(rig_op(OP_SET, "k", "v", 0));
}

/* Would break: a delayed command makes a demoted group writable. */
GATING_TEST(only_a_later_epoch_changes_the_mode)
{
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(apply_gate((struct gate_command){GATE_CLOSED, 5}),
                         STATUS_OK);
    side_restart(&g);
    for (uint64_t epoch = 4; epoch <= 5; epoch++)
        assert_int_equal(apply_gate((struct gate_command){GATE_OPEN, epoch}),
                         STATUS_NOT_MET);
    assert_int_equal(set_key(), STATUS_READONLY);
    set_mode(GATE_OPEN);
    assert_int_equal(set_key(), STATUS_OK);
}

GATING_TEST(a_mode_applies_within_its_entry)
{
    uint8_t value[GATE_COMMAND_BYTES];
    const struct operation commands[] = {
        rig_op(OP_SET, "k", "before", 0),
        gate_operation(value, (struct gate_command){GATE_CLOSED, 1})};

    side_add(&g, 0, &commands[0], NULL);
    side_add(&g, 0, &commands[1], NULL);
    (void)set_key();
    assert_int_equal(g.r.results[2].status, STATUS_READONLY);
    assert_true(rig_holds(&g.r, "k", "before"));
}

/* Would break: fencing tokens repeat, and expired keys return. */
GATING_TEST(a_promotion_raises_versions_and_the_clock)
{
    const uint64_t version = UINT64_C(1) << 40 | 1023;

    set_mode(GATE_STANDBY);
    (void)apply_gate(
        (struct gate_command){GATE_CLOSED, 2, version, NOW + HOUR});
    /* This lowers nothing. */
    (void)apply_gate((struct gate_command){GATE_OPEN, 3, 1, 1});
    side_restart(&g);
    assert_int_equal(set_key(), STATUS_OK);
    assert_in_range(g.r.results[0].version, version + 1, version + 4096);
    assert_int_equal(g.r.results[0].clock, NOW + HOUR);
}

GATING_TEST(a_stream_survives_a_demotion_but_not_a_standby)
{
    uint64_t cursor;

    stream_set(&g, 0, 1, HOUR);
    cursor = stream_head(&g);
    (void)set_key();
    set_mode(GATE_CLOSED);
    set_mode(GATE_OPEN);
    assert_string_equal(stream_since(&g, 0, cursor), "+k:1 ");
    set_mode(GATE_STANDBY);
    assert_string_equal(stream_since(&g, 0, cursor), "COMPACTED");
    cursor = stream_head(&g);
    set_mode(GATE_OPEN);
    assert_string_equal(stream_since(&g, 0, cursor), "COMPACTED");
    cursor = stream_head(&g);
    (void)set_key();
    assert_string_equal(stream_since(&g, 0, cursor), "+k:1 ");
}

/* Would break: a standby fills its disk with rows that no client can read. */
GATING_TEST(a_standby_stores_no_events)
{
    set_mode(GATE_STANDBY);
    stream_set(&g, 0, 1, HOUR);
    machine_change(&(struct doing){.m = &g.r.m, .s = &g.r.step}, CHANGE_PUT,
                   slice_str("imported"), (struct piece){0}, NULL);
    event_logs_append(&g.r.m, &g.r.step);
    assert_int_equal(event_logs_usage(&g.r.m).bytes, 0);
}

/* Would break: a late cut makes a standby record its imports forever. */
GATING_TEST(a_standby_takes_no_cuts)
{
    uint8_t cut[IMAGES_CUT_BYTES];

    set_mode(GATE_CLOSED);
    assert_int_equal(apply(images_cut_operation(cut, 5, 1, 0)), STATUS_OK);
    set_mode(GATE_STANDBY);
    assert_int_equal(apply(images_cut_operation(cut, 6, 2, 0)),
                     STATUS_READONLY);
    assert_false(g.r.m.images.on);
}

/* Would break: a standby takes writes or sweeps between loading its base and
 * its first OP_GATE. */
GATING_TEST(a_standby_is_created_read_only)
{
    static struct cluster_map map = {.role = {CLUSTER_STANDBY, 1}};
    struct write_set set = {0};

    map.owner[slot_of(slice_str("k"))] = 1;
    machine_create(&g.r.m, &map, &set);
    mem_table_apply(&g.r.store, &set);
    write_set_release(&set);
    side_restart(&g);
    assert_int_equal(set_key(), STATUS_READONLY);
}
