/* open_reads.h - which requests must wait for a standby's open slot or hold
 * (node/machine/standby/replay_state.h).
 *
 * They wait where they would wait for a lock (txn/participant.h), but stale
 * reads also wait for an open slot. A page may come between this check and the
 * read itself. A script then waits, and the other reads get BUSY.
 *
 * An eased hold still stops all that may be part of a read of several slots:
 * scans, LOCKs, and the GETs that are compared later (OPERATION_ABSENCE). */
#ifndef NODE_CORE_STANDBY_OPEN_READS_H
#define NODE_CORE_STANDBY_OPEN_READS_H

#include "node/core/replica/replica.h"
#include "proto/levels.h"

struct routed;

/* Use the inline functions below. */
bool open_reads_is_exempt(const struct read *x);
bool open_reads_uses(const struct replica *r, const struct read *x,
                     struct open_slot open);

/* Returns the slots that `x` must not read from the store now. */
static inline struct open_slot open_reads_slot(const struct replica *r,
                                               const struct read *x)
{
    const struct open_slot o = open_slot_at(r->machine.open_slot, r->applied);

    if (open_slot_any(o) && open_reads_is_exempt(x))
        return (struct open_slot){0};
    return x->stale ? open_slot_torn(o) : o;
}

/* Returns true if a GET, LOOK, SCAN or LOCK must wait. */
static inline bool open_reads_stops(const struct replica *r,
                                    const struct read *x)
{
    const struct open_slot o = open_reads_slot(r, x);

    return open_slot_any(o) && open_reads_uses(r, x, o);
}

/* Returns true if a transaction, which reads when it is applied, must wait. */
bool open_reads_blocks(const struct replica *r, const struct routed *q);

static inline bool open_reads_are_held(const struct replica *r)
{
    return r->machine.open_slot.now & OPEN_HOLDS;
}

/* A standby's grant has no cut number of its own. It has this bit instead, plus
 * the first file that the group lacks. */
#define OPEN_READS_GRANT (UINT64_C(1) << 63)
static inline uint64_t open_reads_grant(const struct replica *r, unsigned level)
{
    return r->machine.gate.mode == GATE_STANDBY &&
                   level >= LEVEL_OF_STANDBY_CUTS
               ? OPEN_READS_GRANT | r->machine.replay.position.sequence
               : 0;
}

#endif
