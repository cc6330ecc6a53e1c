/* failover.h - starts elections when the failure detector suspects a leader.
 *
 * The evidence is a closed control connection, or a node that is silent as a
 * whole. Raft's election timers deal with a single stalled loop, an erratic
 * node, and silence while stalls are expected. Lease promises always hold.
 *
 * A node whose log hangs reports that itself (fitness.h). */
#ifndef NODE_CORE_PEER_FAILOVER_H
#define NODE_CORE_PEER_FAILOVER_H

struct shard;

/* Tell each follower whether its leader is suspected now. */
void failover_review(struct shard *s);

#endif
