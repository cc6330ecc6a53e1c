/* group_retain.h - how close the retained log is to its limits, so that the
 * owner can slow its growth in time. */
#ifndef RAFT_GROUP_RETAIN_H
#define RAFT_GROUP_RETAIN_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/time.h"

struct group;

/* Of one group. Growing a larger index would stall the event loop. */
enum { GROUP_RETAINED_ENTRIES_MAX = 4000000 };

/* What the slowest member lacks, whether it is flushed or not. */
struct group_backlog {
    uint64_t entries;
    bool snapshot;     /* a member gets one, or catches up after one */
    unsigned permille; /* of that snapshot's limit in bytes */
};

/* A member without a snapshot counts only while the log has all that it needs,
 * and if it has made progress within `patience`. */
struct group_backlog group_backlog(const struct group *g, duration patience);

#endif
