/* turn.h - what a shard does at the end of each loop iteration. */
#ifndef NODE_CORE_TURN_H
#define NODE_CORE_TURN_H

#include "node/core/shard.h"

/* Runs the steps of the table in turn.c, which also defines shard_wake_at(). */
void turn_run(struct shard *s, uint64_t wall_ms, struct effects *fx);

#endif
