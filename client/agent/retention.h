/* retention.h - how `--keep` changes the retention in an archive's label.
 *
 * A longer retention applies at once. A shorter one deletes restore points, so
 * it is pending for a day first. An unknown one counts as endless. Pure. */
#ifndef CLIENT_AGENT_RETENTION_H
#define CLIENT_AGENT_RETENTION_H

#include "client/agent/rivals.h"

enum { RETENTION_DELAY_MS = 86400000 };

struct retention_request {
    uint64_t keep_ms; /* 0: as before */
    bool now;         /* skips the delay */
    /* Either clock may be wrong, so the delay must pass on both. */
    uint64_t cluster_ms, agent_ms;
    /* Beside a rival, a shorter retention may be a clone's, and is dropped. */
    enum rivalry rivalry;
};

/* Returns the label as it should be now. */
struct archive_label retention_next(struct archive_label label,
                                    const struct retention_request *r);
/* Returns the time from which `keep_ms` keeps every restore point. */
uint64_t retention_cutoff(uint64_t keep_ms, uint64_t now_ms);

#endif
