/* probes.h - what a follower does in the archive to be ready for a promotion.
 *
 * It tests its write access, and announces the standby to the primary. While no
 * log file arrives, it reads the primary's heartbeat. Pure. */
#ifndef CLIENT_AGENT_FOLLOW_PROBES_H
#define CLIENT_AGENT_FOLLOW_PROBES_H

#include "client/agent/follow/transfers.h"

struct archive_probe {
    struct transfer *transfer;
    instant due;
};

/* Starts zeroed. */
struct probes {
    bool can_write;
    uint64_t alive_ms; /* the time in the last heartbeat, or 0 */

    /* Private. */
    struct archive_probe write, announcement, heartbeat;
    uint64_t prepared_until_ms;
    instant written_at; /* the last success since that PREPARE, or 0 */
};

/* The location must be known to be the right one. `generation` is that of its
 * last marker. */
void probes_advance(struct probes *p, struct transfers *t,
                    const struct standby_status *s, uint64_t generation);
/* Returns true if a promotion is prepared, and a write has just succeeded. */
bool probes_confirm(const struct probes *p, const struct standby_status *s,
                    instant now);

#endif
