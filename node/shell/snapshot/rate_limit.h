/* rate_limit.h - a limit in bytes per second, shared by threads.
 *
 * The caller asks before it transfers each piece. Transfers may run at most
 * RATE_LIMIT_AHEAD_US ahead of schedule, so a slightly late timer costs nothing
 * and there are no bursts. The caller supplies the time. Any thread. */
#ifndef NODE_SHELL_SNAPSHOT_RATE_LIMIT_H
#define NODE_SHELL_SNAPSHOT_RATE_LIMIT_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

enum { RATE_LIMIT_AHEAD_US = 5000 };

/* A zeroed struct sets no limit. */
struct rate_limit {
    atomic_uint_fast64_t rate;    /* bytes a second; 0: no limit */
    /* When the bytes admitted so far will have been transferred at `rate`. */
    atomic_uint_fast64_t free_us;
};

/* Returns 0 and charges `bytes` if they may be transferred now. Otherwise
 * returns the microseconds to wait before retrying. No piece is too large. */
uint64_t rate_limit_take(struct rate_limit *p, uint64_t now_us, size_t bytes);

/* Returns true if a transfer was active in the last half second. */
bool rate_limit_is_active(const struct rate_limit *p, uint64_t now_us);

/* Returns a rate that leaves the log enough disk bandwidth. `now_us` is the
 * current duration of a log sync. The rate is `most` while that is near
 * `usual_us`, and falls to an eighth as syncs get slower. */
uint64_t rate_limit_for_syncs(uint64_t most, uint64_t usual_us,
                              uint64_t now_us);

#endif
