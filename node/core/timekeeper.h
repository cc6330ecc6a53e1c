/* timekeeper.h - whose clocks the groups' clocks are made of (clock.h).
 *
 * Of a group's voters: the median of their wall clocks, as their nodes tell
 * them. A group that is being born has one voter, but will have more: until
 * then all nodes' clocks count. Nothing here emits effects. */
#ifndef NODE_CORE_TIMEKEEPER_H
#define NODE_CORE_TIMEKEEPER_H

#include "node/core/replica/clock.h"

struct peer;
struct replica;
struct shard;

struct timekeeper {
    struct own_clock own;
    uint64_t wall_ms; /* as of this turn, since 1970 */
};

/* A turn begins; the shell has read the wall clock. */
void timekeeper_turn(struct shard *s, uint64_t wall_ms);
/* A node told its wall clock. */
void timekeeper_told(struct shard *s, struct peer *p, uint64_t wall_ms);

/* The offset of this group's clock; false while fewer voters' clocks are known
 * than a quorum has. */
bool timekeeper_offset(struct shard *s, const struct replica *r,
                       int64_t *offset);
/* The clock that a stamp would have now; false: this replica gives none. */
bool timekeeper_stamp(struct shard *s, const struct replica *r,
                      uint64_t *clock_ms);
/* What the group's clock has reached by now, for who may not have heard of its
 * entries for long: never less than what is applied. */
uint64_t timekeeper_reached(struct shard *s, const struct replica *r);

#endif
