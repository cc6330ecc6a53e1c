/* replica_removal.h - a replica leaves its shard while that goes on.
 *
 * shard_replica_drop() ends its part in everything and answers everybody. It is
 * gone when the shell has answered all that was asked for it: then
 * EFFECT_DROPPED says that nothing of it is used any more. Until then a new
 * replica of its group cannot begin, so that no late answer is taken for that
 * one's. Reads that are out have their own ways back. */
#ifndef NODE_CORE_REPLICA_REMOVAL_H
#define NODE_CORE_REPLICA_REMOVAL_H

struct effects;
struct shard;

/* At the end of a turn: who has nothing out any more goes. */
void replica_removal_turn(struct shard *s, struct effects *fx);

#endif
