/* prefetch.h - having a replica's memory come before it is looked at.
 *
 * Among many groups each has left the processor's caches when its next entry
 * comes, and would wait for some fifty lines, one after the other. Asked for
 * together they take much less (proto/base/memory.h). Nothing changes by these
 * calls, and nothing depends on them but time. */
#ifndef NODE_CORE_REPLICA_PREFETCH_H
#define NODE_CORE_REPLICA_PREFETCH_H

#include "proto/base/bytes.h"

struct replica;
struct shard;

/* Something is asked of this group, which need not be here. Waits for nothing
 * of it. */
void prefetch_replica(const struct shard *s, uint32_t group);

/* The same, and its Raft group is called next. */
void prefetch_raft(const struct shard *s, uint32_t group);

/* The same for the messages among these items (peer_item.h), of any bytes. */
void prefetch_messages(const struct shard *s, struct slice items);

/* A round of reads asks about these groups: items of `each` bytes, which begin
 * with their numbers. */
void prefetch_round(const struct shard *s, struct reader items, size_t each);

/* A write is about to join the open batch. */
void prefetch_proposal(const struct replica *r);

/* The open batches of s->dirty are about to be submitted, and their reads to
 * begin a round. */
void prefetch_submits(const struct shard *s);

/* A step of applying is about to begin. */
void prefetch_step(const struct replica *r);

#endif
