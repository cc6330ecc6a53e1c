/* promotion.h - decides the steps of a forced promotion.
 *
 * Before it starts, a promotion waits until the archive has had no sign of the
 * primary for a few seconds, and the next cut is overdue. It is refused if a
 * cut or a heartbeat arrives from after the command began, since the primary is
 * then alive. Silence proves nothing: it may only be cut off from the archive.
 *
 * It is then prepared, and can be cancelled until the agent confirms that it
 * can write the marker. After that, the cluster and its agent finish by
 * themselves. A deposed cluster takes the same steps. Pure. */
#ifndef CLIENT_AGENT_PROMOTION_H
#define CLIENT_AGENT_PROMOTION_H

#include "client/agent/step.h"

/* One run of the command. */
struct promotion {
    const char *name;     /* for messages */
    bool even_if_alive;   /* ignore signs of another primary */
    bool without_archive; /* do not wait for the marker and the last files */
    bool accept_torn;     /* nor for the file in progress */
    uint64_t prepare_ms;  /* the agent has this long to confirm */
    bool cancel;          /* may be set between steps */

    /* Private, and zero at first. */
    enum role_phase phase;
    bool seen;
    uint64_t epoch, changed_ms, started_ms, sequence; /* in the first status */
    uint64_t alive_ms, cancels;                       /* likewise */
    uint64_t blocked_ms; /* when the standby last could not follow */
};

/* Takes a fresh status, or NULL if the cluster did not answer. */
struct role_step promotion_next(struct promotion *p,
                                const struct standby_status *status);

#endif
