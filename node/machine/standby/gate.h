/* gate.h - whether a data group accepts changes of users' data.
 *
 * Each data group's leader logs the role in the cluster map as an OP_GATE.
 * The group checks its own mode whenever it applies a command, so neither an
 * outdated map nor a delayed request gets past it. read_only.h says what a
 * read-only group still applies; everything else gets READONLY.
 *
 *   command  u8 mode | u64 epoch | u64 version | u64 clock
 *   '~Kg'    u8 format | u8 mode | u64 epoch | u64 writable until
 *
 * Little-endian. Pure and deterministic. Needs feature level 7. */
#ifndef NODE_MACHINE_STANDBY_GATE_H
#define NODE_MACHINE_STANDBY_GATE_H

#include "proto/op/operation.h"

struct doing;
struct machine;
struct result;
struct write_set;

enum gate_mode {
    GATE_OPEN, /* a primary */
    /* Demoting, promoting or deposed: decided rounds finish and cuts are taken,
     * but no other data changes. */
    GATE_CLOSED,
    /* Data changes only by imports, and the group takes no cuts. Entering this
     * mode deletes its images. Entering or leaving it ends its streams and
     * watches, because imports have no events. */
    GATE_STANDBY,
};

/* A zeroed struct is open, and has no record. */
struct gate {
    enum gate_mode mode;
    uint64_t epoch; /* the role epoch of the last command */
    /* An open group is read-only from this group clock on. 0: no limit. */
    uint64_t writable_until_ms;
};

static inline bool gate_is_open(const struct gate *g, uint64_t clock_ms)
{
    return g->mode == GATE_OPEN &&
           (!g->writable_until_ms || clock_ms < g->writable_until_ms);
}

struct gate_command {
    enum gate_mode mode;
    uint64_t epoch;
    /* For a promotion; otherwise 0. Later versions are above `version`, and the
     * group clock is at least `clock_ms`. Neither ever goes back. */
    uint64_t version, clock_ms;
};
enum { GATE_COMMAND_BYTES = 25 };

/* Returns an OP_GATE that borrows `value`. It may be repeated, and epochs may
 * be skipped. Its result has the group's epoch as its argument:
 *
 *   OK       the group has this mode, epoch, version and clock
 *   NOT_MET  it has a later epoch, or another mode in this one */
struct operation gate_operation(uint8_t value[GATE_COMMAND_BYTES],
                                struct gate_command c);

/* ---- for the state machine ---- */

enum status gate_known(const struct machine *m, const struct operation *o);
void gate_apply(struct doing *d, const struct operation *o, struct result *r);

/* Makes the versions of later commands exceed `version`. */
void gate_raise_versions(struct doing *d, uint64_t version);

/* Appends the group's record to `set`. */
void gate_store(const struct gate *g, struct write_set *set);
/* Fails with CORRUPT or WRONG_VERSION. */
enum status gate_load(struct gate *g, struct slice record);

#endif
