/* group_retain.h - how close the retained log is to its limits, so that the
 * owner can slow its growth in time. */
#ifndef RAFT_GROUP_RETAIN_H
#define RAFT_GROUP_RETAIN_H

#include <stdint.h>

#include "proto/base/time.h"

struct group;

/* The most log entries that a group retains. Growing a larger index of entries
 * would stall the event loop. */
enum { GROUP_RETAINED_ENTRIES_MAX = 4000000 };

/* The entries that the slowest member lacks, flushed or not. */
struct group_backlog {
    uint64_t entries;
    bool snapshot;     /* a member is catching up by snapshot */
    unsigned permille; /* log kept for such members, in 1/1000 of its limit */
};

/* Returns the backlog. Members that catch up by snapshot always count. Any
 * other member counts only if the log still has all the entries that it lacks,
 * and it has made progress within `patience`. */
struct group_backlog group_backlog(const struct group *g, duration patience);

/* Returns the first entry that a member may need, including the last one that
 * it has. While that is unknown, the result is as low as the limits allow. */
uint64_t group_first_needed(const struct group *g);

#endif
