/* group_commit.h - decides whether a log sync waits for more entries.
 *
 * A sync costs the same for few entries as for many. Before a sync, the main
 * loop therefore yields the processor to other runnable threads, which may be
 * about to send, and then polls its sockets. If input has arrived, it handles
 * that first, at most a few times. It never sleeps for this.
 *
 * Attempts become rarer while they find nothing, so a single client is not
 * slowed down. If another thread keeps the processor for a long time, no
 * attempt is made for 200 times that long. See docs/decisions/0041.
 *
 * Pure. A zeroed struct is ready. */
#ifndef NODE_SHELL_WAL_GROUP_COMMIT_H
#define NODE_SHELL_WAL_GROUP_COMMIT_H

#include <stdint.h>

enum {
    GROUP_COMMIT_TIMES = 4,
    /* A sync that has been postponed this long is not postponed again. */
    GROUP_COMMIT_US = 1000,
    GROUP_COMMIT_SKIPS_MAX = 64, /* most syncs that skip the wait, as backoff */
    GROUP_COMMIT_LONG_US = 3000,
    GROUP_COMMIT_LONG_TIMES = 200,
};

struct group_commit {
    unsigned times;    /* how often the pending sync was postponed */
    uint64_t since_us; /* when that sync first became due */
    /* `skip` more syncs will run without waiting for input. It is set from
     * `skips`, which grows with each wait that brings no input. */
    unsigned skips, skip;
    uint64_t again_us;
};

/* Call when a log sync is due. If this returns true, the caller yields the CPU,
 * polls its sockets and calls group_commit_tried(). Otherwise it syncs now. */
bool group_commit_try(struct group_commit *g, uint64_t now_us);

/* Records a yield from `began_us` to `now_us`; `came` is true if input has
 * arrived. Returns true to handle that input first, or false to sync now. */
bool group_commit_tried(struct group_commit *g, uint64_t began_us,
                        uint64_t now_us, bool came);

#endif
