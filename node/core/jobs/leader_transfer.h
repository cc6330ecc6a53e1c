/* leader_transfer.h - transfers leadership to the preferred replica.
 *
 * The preferred replica is the group's first row in the map that is not leaving
 * and whose node serves. A leader whose node is being drained, or whose disk is
 * nearly full, transfers to any replica. Only a damaged leader transfers to
 * such a node (snapshots.h). Every other leader, even one that is leaving,
 * first finishes sending the snapshot that it has started.
 *
 * A slow node (fitness.h) transfers immediately to any replica on a fit node.
 * It receives leadership only from a leader that must step down and has no
 * other candidate.
 *
 * The target must be ready (raft/group_lag.h). If a leader that must step down
 * finds none for ten seconds, it pauses writes half of the time until one has
 * caught up. */
#ifndef NODE_CORE_JOBS_LEADER_TRANSFER_H
#define NODE_CORE_JOBS_LEADER_TRANSFER_H

#include "node/core/event.h"

struct shard;

/* Transfers leaderships that belong elsewhere. Call twice a second. */
void leader_transfer_turn(struct shard *s, struct effects *fx);

/* Reacts to a hung disk. If `write_age`, the age of the oldest pending log
 * write, exceeds an election timeout and other nodes' disks are much faster,
 * tries to transfer all leaderships and sets s->disk_hangs, which stops
 * heartbeats until the write ends. */
void leader_transfer_on_disk(struct shard *s, duration write_age,
                             struct effects *fx);

/* Short, because a rolling restart goes on as soon as the node is healthy, and
 * the last node cannot be drained while all others still are. */
enum { RETURN_EVERY_MS = 100 };

/* If this node was drained when it started, asks the meta group to end the
 * drain. Call every RETURN_EVERY_MS while that is so. */
void leader_transfer_return(struct shard *s, struct effects *fx);
/* Called when the map changes, so that leader_transfer_return() does not end a
 * drain that began after this node started. */
void leader_transfer_map(struct shard *s);

#endif
