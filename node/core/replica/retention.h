/* retention.h - how much log a node keeps for members that are behind.
 *
 * Replaying the entries that a member missed is cheaper than copying a store to
 * it, as long as the log is the smaller of the two and is quick to apply.
 * raft/group_retain.c decides which entries are needed; this file sets its
 * limits. Pure. */
#ifndef NODE_CORE_REPLICA_RETENTION_H
#define NODE_CORE_REPLICA_RETENTION_H

#include "node/core/event.h"
#include "raft/group.h"

struct replica;
struct shard;

/* The limits of one group. `free_bytes` is UINT64_MAX if unknown. */
struct group_retention retention_limits(const struct cluster_map *map,
                                        uint64_t store_bytes,
                                        uint64_t free_bytes);

/* The most work that a member should replay instead of getting a snapshot. */
duration retention_replay_max(uint64_t store_bytes);

/* How many entries a node with `memory_bytes` may retain in all its groups. */
uint64_t retention_entries_max(uint64_t memory_bytes);

/* Returns which entries may stay in the oldest segment of a log that is
 * `excess_bytes` longer than usual. The groups' own limits do not bound that
 * length: one retained entry keeps all later segments, for all groups. */
enum log_keep retention_keep(uint64_t excess_bytes, uint64_t free_bytes);

struct group_retention retention_of(const struct shard *s,
                                    const struct replica *r);
/* Returns true if `r` retains too many entries to copy them into the newest WAL
 * segment. */
bool retention_is_large(const struct shard *s, const struct replica *r);
/* Lets the WAL drop the entries up to `index`, but never an unflushed one: a
 * group restarted on an open store assumes that all applied entries are
 * flushed. Returns the last entry dropped. */
uint64_t retention_release(const struct replica *r, uint64_t index,
                           struct effects *fx);
/* Releases the flushed entries that no member can use, including the trailing
 * ones. Returns the last entry dropped, or 0. */
uint64_t retention_release_replicated(const struct shard *s, struct replica *r,
                                      struct effects *fx);
/* Call regularly: renews the limits and releases what is no longer retained. */
void retention_tick(struct shard *s, struct replica *r, struct effects *fx);

#endif
