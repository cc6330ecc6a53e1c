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
 * Pure. Zero-initialised is ready. */
#ifndef NODE_SHELL_WAL_GROUP_COMMIT_H
#define NODE_SHELL_WAL_GROUP_COMMIT_H

#include <stdbool.h>
#include <stdint.h>

enum {
    GROUP_COMMIT_TIMES = 4,
    GROUP_COMMIT_US = 1000,      /* no further time begins later */
    GROUP_COMMIT_SKIPS_MAX = 64, /* syncs between two tries in vain */
    GROUP_COMMIT_LONG_US = 3000,
    GROUP_COMMIT_LONG_TIMES = 200,
};

struct group_commit {
    unsigned times;    /* that the next sync has waited, */
    uint64_t since_us; /* ... from then on */
    unsigned skips, skip; /* after the last try in vain; left of them */
    uint64_t again_us;
};

/* A sync is due. True: try, then group_commit_tried(). False: sync now. */
bool group_commit_try(struct group_commit *g, uint64_t now_us);

/* Others have had the processor from `began_us` until `now_us`; `came`: there
 * is something to read. True: the sync waits for that. False: sync now. */
bool group_commit_tried(struct group_commit *g, uint64_t began_us,
                        uint64_t now_us, bool came);

#endif
