/* failover.h - starts elections when the failure detector suspects a leader.
 *
 * The evidence is a closed control connection, or a node that is silent as a
 * whole. A single stalled loop, and the silence of an erratic node, are left to
 * Raft's election timers. Lease promises hold either way. */
#ifndef NODE_CORE_PEER_FAILOVER_H
#define NODE_CORE_PEER_FAILOVER_H

struct shard;

/* Tell each follower whether its leader is suspected now. */
void failover_review(struct shard *s);

#endif
