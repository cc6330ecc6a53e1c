/* leader_transfer.h - leadership goes where it belongs.
 *
 * That is the first row of the group in the map that stays and whose node
 * serves. Away from a node that is being drained, and from one whose disk is
 * nearly full, anybody will do; nobody hands it to such a node but a leader
 * that is damaged (snapshots.h). Any other one, even if it is leaving, first
 * sends the snapshot that it has begun. */
#ifndef NODE_CORE_JOBS_LEADER_TRANSFER_H
#define NODE_CORE_JOBS_LEADER_TRANSFER_H

#include "node/core/event.h"

struct shard;

/* Twice a second: hand over what is led here and belongs elsewhere. */
void leader_transfer_turn(struct shard *s, struct effects *fx);

/* Every UPDATE_EVERY_MS: a drain ends with the node's next start. Was this one
 * drained when it started? Then it asks to serve again. */
void leader_transfer_return(struct shard *s, struct effects *fx);
/* The map is another: a drain that begins from now on is not ended. */
void leader_transfer_map(struct shard *s);

#endif
