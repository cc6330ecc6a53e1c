/* group_work.h - what entries cost to apply, beyond what their size suggests.
 *
 * An entry of a few bytes can take seconds. The owner reports such work, and
 * the group uses it twice. It does not retain entries that cost more to replay
 * than a snapshot. And as a follower, it refuses entries while it has seconds
 * of work left. A slow follower thus gets a snapshot, or slows down a group
 * that needs it for a majority.
 *
 * Work is not stored: entries that were flushed before a start count as 0. */
#ifndef RAFT_GROUP_WORK_H
#define RAFT_GROUP_WORK_H

#include "proto/base/time.h"

struct group;

/* Charges `work` to the entry that the next group_applied() names. */
void group_worked(struct group *g, duration work);

/* From the next truncation on, a member gets a snapshot if the flushed entries
 * that it lacks took more than `work`. 0, the default, means no limit. */
void group_limit_replay(struct group *g, duration work);

#endif
