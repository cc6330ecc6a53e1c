/* rate_limit.h - a limit in bytes per second, shared by threads.
 *
 * The caller asks before it transfers each piece. At most RATE_LIMIT_AHEAD_US
 * of unused time is carried over, so a slightly late timer costs nothing and
 * there are no bursts. The caller supplies the time. Any thread. */
#ifndef NODE_SHELL_SNAPSHOT_RATE_LIMIT_H
#define NODE_SHELL_SNAPSHOT_RATE_LIMIT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { RATE_LIMIT_AHEAD_US = 5000 };

/* Zero: as fast as it goes. */
struct rate_limit {
    atomic_uint_fast64_t rate;    /* bytes a second; 0: no limit */
    atomic_uint_fast64_t free_us; /* when what was let through is paid for */
};

/* 0: `bytes` may go now, and count. Else so many microseconds have to pass
 * before it is worth to ask again. A piece of any size gets through. */
uint64_t rate_limit_take(struct rate_limit *p, uint64_t now_us, size_t bytes);

/* Has anything been let through in the last half of a second? */
bool rate_limit_moves(const struct rate_limit *p, uint64_t now_us);

/* The rate that leaves the log its disk: `most` while its syncs take `usual_us`
 * or little more, less the longer they take, down to an eighth. `now_us`: how
 * long they take now. */
uint64_t rate_limit_beside(uint64_t most, uint64_t usual_us, uint64_t now_us);

#endif
