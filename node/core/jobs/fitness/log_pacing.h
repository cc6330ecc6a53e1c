/* log_pacing.h - keeps the retained log within its limits for longer.
 *
 * Each retained entry takes memory, however small it is. As room runs out, a
 * leader leaves a growing gap between batches, and so makes fewer, larger
 * entries. Full batches and the meta group never wait. As the log behind a
 * snapshot nears its limit in bytes, slowdown.h also limits the write rate.
 *
 * Both are bounded: a member that is too slow even so is given up. */
#ifndef NODE_CORE_JOBS_FITNESS_LOG_PACING_H
#define NODE_CORE_JOBS_FITNESS_LOG_PACING_H

#include <stdbool.h>

#include "proto/base/time.h"

struct replica;
struct shard;

struct log_pacing {
    bool active;  /* some member is far behind */
    instant next; /* the first waiting batch is due */
};

struct group_log_pacing {
    unsigned gap_ms;
    unsigned pressure; /* for slowdown.h */
    instant due;       /* of the next batch */
    bool waits;
};

/* Call regularly for each replica. */
void log_pacing_watch(struct shard *s, const struct replica *r);
/* Renews all gaps and pressures. False: they are all 0. */
bool log_pacing_review(struct shard *s);

/* Must the open batch wait? If so, log_pacing_turn() marks `r` when it is due;
 * otherwise the next gap begins. */
bool log_pacing_holds(struct shard *s, struct replica *r);
void log_pacing_turn(struct shard *s);

#endif
