/* timekeeper.h - derives the group clocks (clock.h) from nodes' wall clocks.
 *
 * A group uses the median of the wall clocks that its voters' nodes report. A
 * group that is being created has only one voter so far, so it uses the clocks
 * of all nodes. Nothing here emits effects. */
#ifndef NODE_CORE_TIMEKEEPER_H
#define NODE_CORE_TIMEKEEPER_H

#include "node/core/replica/clock.h"

struct peer;
struct replica;
struct shard;

struct timekeeper {
    struct own_clock own;
    uint64_t wall_ms; /* Unix time of this loop iteration */
    /* The number of other nodes whose clocks count, and the two of their
     * offsets between which the median lies, whatever our own offset is. */
    unsigned others;
    int64_t low, high;
};

/* Records the wall clock at the start of a loop iteration. */
void timekeeper_turn(struct shard *s, uint64_t wall_ms);
/* Records the wall clock that a peer has reported at most `delay` ago. */
void timekeeper_on_clock(struct shard *s, struct peer *p, uint64_t wall_ms,
                         duration delay);
/* Called when the map changes, or a connection opens or closes. */
void timekeeper_review(struct shard *s);

/* Gets the group clock's offset from the monotonic clock. Returns false until
 * the clocks of a majority of the voters are known. A new group with one voter
 * needs as many nodes' clocks as a majority of the meta group. */
bool timekeeper_offset(struct shard *s, const struct replica *r,
                       int64_t *offset);
/* Gets the timestamp that `r` would give an entry now. Returns false unless `r`
 * leads, has applied all entries of earlier terms, and knows its offset. */
bool timekeeper_stamp(struct shard *s, const struct replica *r,
                      uint64_t *clock_ms);
/* Returns a conservative estimate of the current group clock, even if `r` has
 * seen no recent entry. It errs low, so that no key expires early, but is never
 * below the last applied timestamp. */
uint64_t timekeeper_reached(struct shard *s, const struct replica *r);

#endif
