/* rivals.h - whether a copy of the cluster writes to the same archive.
 *
 * A clone that was booted from disk snapshots has the cluster's ID, and looks
 * just like the cluster after a rollback. The difference is that the timeline
 * which it cannot continue keeps growing. A clone's clocks may be wrong, so
 * growth is observed, and not inferred from the times of cuts alone. Pure. */
#ifndef CLIENT_AGENT_RIVALS_H
#define CLIENT_AGENT_RIVALS_H

#include "proto/archive/archive_file.h"
#include "proto/base/time.h"

enum {
    RIVALS_IDLE_GAP_MS = ARCHIVE_IDLE_MAX_MS + 1000,
    RIVALS_SLACK_MS = 15000, /* for an upload, or a spare's takeover */
    /* A timeline that was seen growing may pause for so much longer. */
    RIVALS_OUTAGE_MS = 3600000,
    RIVALS_PRUNE_AFTER_MS = 2 * RIVALS_OUTAGE_MS,
};

struct timeline_end {
    struct archive_name name;
    struct archive_timeline file; /* zeroed if it is unreadable */
    /* Its last log file, or else its start. Only the sequence number is set if
     * that file is unreadable. */
    struct archive_point last;
    bool own;         /* by this primary, or by a copy of it */
    instant since;    /* when `last` was first seen */
    unsigned changes; /* of `last` */
};

/* Starts zeroed. */
struct rivals {
    struct timeline_end *ends; /* of all timelines, in the order of names */
    unsigned count;
    /* The latest survey: when it began, and the cluster's status before. */
    instant now;
    uint64_t now_ms, interval_ms;
};
void rivals_release(struct rivals *r);
/* Returns NULL if there is no such timeline. */
const struct timeline_end *rivals_find(const struct rivals *r,
                                       const char *timeline);

enum rivalry {
    RIVALRY_NONE,
    RIVALRY_POSSIBLE, /* a timeline has to be observed for longer */
    RIVALRY_CERTAIN,
};
/* Looks for a rival of the timeline `current`: one that grows, or began later.
 * Before a fork, `current` is NULL. Names the rival unless there is none. */
enum rivalry rivals_judge(const struct rivals *r, const char *current,
                          const char **rival);

/* Returns true if pruning must leave this earlier timeline alone. */
bool rivals_protect(const struct rivals *r, const char *timeline,
                    uint64_t cutoff_ms, bool storage_is_full);

/* Two histories part after a cut at `common_ms`, and have their next cuts at
 * the other times. Returns true if ours ran on while theirs had to boot. */
bool rivals_is_original(uint64_t interval_ms, uint64_t common_ms,
                        uint64_t ours_ms, uint64_t theirs_ms);
/* Returns true if theirs came first, and went on beside ours until `end_ms`.
 * After a rollback, it has ended before ours began. */
bool rivals_is_copy(uint64_t ours_ms, uint64_t theirs_ms, uint64_t end_ms);

#endif
