/* write_fence.h - stops a primary that cannot see its archive.
 *
 * With `archive start --fence`, each data group accepts writes only until a
 * deadline on its own clock. The agent reads that clock, finds no later marker
 * in the archive, and only then extends the deadline from that reading. So no
 * group writes for longer than the fence after a marker appears, however late a
 * renewal arrives. A forced promotion waits twice that long.
 *
 * The command is an OP_GATE whose argument is the action, and whose value is a
 * u64 deadline. Its result's argument is the group clock. Pure. */
#ifndef NODE_MACHINE_STANDBY_WRITE_FENCE_H
#define NODE_MACHINE_STANDBY_WRITE_FENCE_H

#include "node/machine/standby/gate.h"

/* Logged: never renumber. */
enum write_fence_action {
    /* Sets a deadline, or moves it closer. 0 removes it. */
    WRITE_FENCE_LIMIT = 1,
    WRITE_FENCE_EXTEND, /* postpones the deadline, if there is one */
};
enum { WRITE_FENCE_BYTES = 8 };

/* Borrows `value`. */
struct operation write_fence_operation(uint8_t value[WRITE_FENCE_BYTES],
                                       enum write_fence_action action,
                                       uint64_t until_ms);
bool write_fence_known(const struct operation *o);
void write_fence_apply(struct gate *g, const struct operation *o);

/* Returns the deadline that agrees with the setting `fence_ms`. A group without
 * slots starts closed, or each new group would bring a fresh period. */
uint64_t write_fence_limit(const struct gate *g, uint64_t fence_ms,
                           uint64_t clock_ms, bool has_slots);

#endif
