/* gating.h - one group's state machine, whose mode a test changes. */
#ifndef TESTS_UNIT_NODE_MACHINE_STANDBY_GATING_H
#define TESTS_UNIT_NODE_MACHINE_STANDBY_GATING_H

#include "tests/unit/node/machine/history/streaming.h"

static struct side g;
static struct buf room;

static inline int gating_start(void **state UNUSED)
{
    side_init(&g, 1, 10);
    g.r.level = SINCE_7;
    return 0;
}

static inline int gating_end(void **state UNUSED)
{
    side_release(&g);
    buf_release(&room);
    return 0;
}

#define GATING_TEST(f) TEST_WITH(f, gating_start, gating_end)

static inline enum status apply_at(uint64_t now, struct operation o)
{
    return side_do(&g, now, &o)->status;
}

static inline enum status apply(struct operation o)
{
    return apply_at(NOW, o);
}

static inline enum status apply_gate(struct gate_command c)
{
    uint8_t value[GATE_COMMAND_BYTES];

    return apply(gate_operation(value, c));
}

static inline void set_mode(enum gate_mode mode)
{
    assert_int_equal(
        apply_gate((struct gate_command){mode, g.r.m.gate.epoch + 1}),
        STATUS_OK);
}

#endif
