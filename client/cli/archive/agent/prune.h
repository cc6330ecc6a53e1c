/* prune.h - deletes what no restore within the retention needs.
 *
 * The anchor is the newest base that is restorable at the cutoff. Once it has
 * been verified, all earlier bases and timelines are deleted. So are unfinished
 * bases, and expired log folders that precede their timeline's oldest base.
 * A base that a promotion has abandoned is never the anchor.
 *
 * A base loses its record before anything that it needs, so an interrupted run
 * leaves a valid archive, and the next run completes it. Blocking. */
#ifndef CLIENT_CLI_ARCHIVE_AGENT_PRUNE_H
#define CLIENT_CLI_ARCHIVE_AGENT_PRUNE_H

#include "client/cli/archive/agent/location.h"

struct prune {
    struct location *location;
    const char *timeline; /* the current one; later ones are left alone */
    uint64_t cutoff_ms;
    /* Asked after a timeline was listed. Without the lease, an unfinished base
     * in the list may be one that another agent is writing. Asked again after
     * a verification, during which another cluster may have been promoted. */
    bool (*has_lease)(struct prune *p);
    /* Returns true if the backup in this folder is intact. */
    bool (*verify)(struct prune *p, const char *base);
    /* Returns true if nothing of this earlier timeline may be deleted. */
    bool (*protects)(struct prune *p, const char *timeline);
    /* Results: the first restorable time of the current timeline and its
     * ancestors, or 0; and whether that is an ancestor's. */
    uint64_t oldest_ms;
    bool inherits;
    bool deleted, expired; /* any folder; a finished base or a timeline */
    uint64_t next_ms; /* of the first base after the cutoff, or UINT64_MAX */
};

/* The caller must not be writing a base. Returns false if the storage fails. */
MUST_CHECK bool prune_run(struct prune *p);
/* Follows a run. Advances the cutoff until something has expired, but not
 * beyond `limit_ms`. */
MUST_CHECK bool prune_oldest(struct prune *p, uint64_t limit_ms);

#endif
