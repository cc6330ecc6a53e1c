/* leader_transfer.h - transfers leadership to the preferred replica.
 *
 * The preferred replica is the group's first row in the map that is not leaving
 * and whose node serves. A leader whose node is being drained, or whose disk is
 * nearly full, transfers to any replica. Only a damaged leader transfers to
 * such a node (snapshots.h). Every other leader, even one that is leaving,
 * first finishes sending the snapshot that it has started.
 *
 * A slow node (fitness.h) transfers at once to any replica on a fit node.
 * It receives a leadership only from a leader that must go and has no choice.
 */
#ifndef NODE_CORE_JOBS_LEADER_TRANSFER_H
#define NODE_CORE_JOBS_LEADER_TRANSFER_H

#include "node/core/event.h"

struct shard;

/* Twice a second: hand over what is led here and belongs elsewhere. */
void leader_transfer_turn(struct shard *s, struct effects *fx);

/* The log's oldest write has waited for `write_age`. If that exceeds an
 * election timeout and other disks are much faster, try to hand over everything
 * and set s->disk_hangs, which stops heartbeats until the write ends. */
void leader_transfer_on_disk(struct shard *s, duration write_age,
                             struct effects *fx);

/* Every UPDATE_EVERY_MS: a drain ends with the node's next start. Was this one
 * drained when it started? Then it asks to serve again. */
void leader_transfer_return(struct shard *s, struct effects *fx);
/* The map is another: a drain that begins from now on is not ended. */
void leader_transfer_map(struct shard *s);

#endif
