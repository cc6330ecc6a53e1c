/* log_pacing.h - keeps the retained log within its limits for longer.
 *
 * Each retained entry takes memory, however small it is. As room runs out, a
 * leader leaves a growing gap between batches, and so makes fewer, larger
 * entries. Full batches and the meta group never wait. As the log after a
 * snapshot nears its limit in bytes, slowdown.h also limits the write rate.
 *
 * Both measures are bounded. If a member is still too slow, the log is no
 * longer retained for it. */
#ifndef NODE_CORE_JOBS_FITNESS_LOG_PACING_H
#define NODE_CORE_JOBS_FITNESS_LOG_PACING_H

#include "proto/base/time.h"

struct replica;
struct shard;

struct log_pacing {
    bool active;  /* some member is far behind */
    instant next; /* when the first waiting batch is due */
};

struct group_log_pacing {
    unsigned gap_ms;
    unsigned pressure; /* input to the rate limit of slowdown.h */
    instant due;       /* earliest time of the next batch */
    bool waits;
};

/* Turns pacing on if a member of the group is far behind. Call regularly for
 * each replica. */
void log_pacing_watch(struct shard *s, const struct replica *r);
/* Recomputes each group's delay between batches and its input to the write rate
 * limit. Returns false if no member is far behind; all are then 0. */
bool log_pacing_review(struct shard *s);

/* Returns true if the open batch must wait; log_pacing_turn() then schedules
 * `r` when it is due. Otherwise starts the delay before the next batch. */
bool log_pacing_holds(struct shard *s, struct replica *r);
void log_pacing_turn(struct shard *s);

#endif
