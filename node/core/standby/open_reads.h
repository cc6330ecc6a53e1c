/* open_reads.h - which requests must wait for a standby's open slot
 * (node/machine/standby/replay_state.h).
 *
 * They wait where they would wait for a lock (txn/participant.h), but stale
 * reads do too. A slot may open between this check and the read itself. A
 * script then waits, and the other reads get BUSY. */
#ifndef NODE_CORE_STANDBY_OPEN_READS_H
#define NODE_CORE_STANDBY_OPEN_READS_H

#include "node/core/replica/replica.h"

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

    return open_slot_any(o) && open_reads_is_exempt(x) ? (struct open_slot){0}
                                                       : o;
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

#endif
