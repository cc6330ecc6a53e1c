/* prefetch.h - prefetches a replica's state into the processor's caches.
 *
 * With many groups, a replica's state has left the caches by the time its next
 * entry arrives, and about fifty cache lines would be missed one after another.
 * Requesting them together is much faster (proto/base/memory.h). These calls
 * change no state and affect only speed. */
#ifndef NODE_CORE_REPLICA_PREFETCH_H
#define NODE_CORE_REPLICA_PREFETCH_H

#include "proto/base/bytes.h"

struct replica;
struct shard;

/* Prefetches the group's replica, if there is one, without dereferencing it. */
void prefetch_replica(const struct shard *s, uint32_t group);

/* Prefetches the group's replica and its Raft state. */
void prefetch_raft(const struct shard *s, uint32_t group);

/* Prefetches the receivers of the Raft messages in `items` (peer_item.h). The
 * bytes need not be valid. */
void prefetch_messages(const struct shard *s, struct slice items);

/* Prefetches the groups in the rows of a READ_ROUND. */
void prefetch_read_round(const struct shard *s, struct reader items);

/* Call before adding a write to the open batch. */
void prefetch_proposal(const struct replica *r);

/* Call before submitting the batches and ReadIndex rounds of s->dirty. */
void prefetch_submits(const struct shard *s);

/* Call before starting an apply step. */
void prefetch_step(const struct replica *r);

#endif
