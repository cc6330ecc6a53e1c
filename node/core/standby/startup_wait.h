/* startup_wait.h - after a full outage, delays writes until the agent has
 * looked for a promotion in the archive (map_startup_wait()).
 *
 * Every shard starts out waiting. Its wait is over when it gets a renewal that
 * was prepared after its start, when the time is up, or when any peer's wait is
 * over. So a node that restarts beside a running one does not wait.
 *
 * Writes get UNAVAILABLE, which clients retry as they did during the outage. */
#ifndef NODE_CORE_STANDBY_STARTUP_WAIT_H
#define NODE_CORE_STANDBY_STARTUP_WAIT_H

#include <stdbool.h>

#include "proto/base/time.h"

struct replica;
struct shard;

struct startup_wait {
    bool applies; /* by the map with which the shard started */
    bool over;
    instant since; /* when it first knew a leader; the time counts from then */
};

/* Returns true while writes have to wait. */
bool startup_wait_blocks(const struct shard *s);
/* Call it several times a second. */
void startup_wait_check(struct shard *s);
/* The archive had no later marker after the clock of `r` showed `from_ms`. */
void startup_wait_on_renewal(struct shard *s, struct replica *r,
                             uint64_t from_ms);
/* `reason` is for the log. */
void startup_wait_end(struct shard *s, const char *reason);

#endif
