/* states.h - a check of a shard's transaction state, for the simulator. */
#ifndef NODE_CORE_TXN_STATES_H
#define NODE_CORE_TXN_STATES_H

struct shard;

/* Asserts, with INVARIANT(), what holds in the states of the shard's rounds,
 * participants and flushes, and recomputes their counters. Call it between two
 * steps of the shard. */
void txn_check(const struct shard *s);

#endif
