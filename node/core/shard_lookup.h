/* shard_lookup.h - looks up a shard's state and schedules its work.
 *
 * Nothing here changes the shard's decisions or emits effects. */
#ifndef NODE_CORE_SHARD_LOOKUP_H
#define NODE_CORE_SHARD_LOOKUP_H

#include <stdint.h>

#include "node/core/replica/term_table.h"
#include "proto/base/time.h"

struct cluster_map;
struct replica;
struct shard;

/* Returns this shard's replica of the group, or NULL. */
struct replica *shard_find(const struct shard *s, uint32_t group);

/* Returns the group's index in the map, or NO_PLACE if it is absent. Arrays use
 * this index because group IDs grow without bound. */
enum { NO_PLACE = -1 };
int shard_place_of(const struct shard *s, uint32_t group);
/* Records that `node` leads the group in `term`. Older terms are ignored. */
void shard_hint(struct shard *s, uint32_t group, uint32_t node, uint64_t term);
/* Like shard_hint(), for any term. `node` is 0 if the leader is unknown. */
void shard_hint_set(struct shard *s, int place, uint32_t node, uint64_t term);
/* The time since the group's leader last changed, as far as is known. */
duration shard_leader_age(const struct shard *s, uint32_t group);
/* Reindexes the leader hints after the map has changed from `before`. */
void shard_hints_follow(struct shard *s, const struct cluster_map *before);

/* Returns the node of a replica according to the map, or 0. */
uint32_t shard_node_of(const struct shard *s, uint32_t group,
                       uint64_t replica);

/* Returns the node of the leader that `r` knows, or 0. shard_leader_node() in
 * shard.h also covers groups without a local replica. */
uint32_t replica_leader_node(const struct shard *s, const struct replica *r);

/* Returns false while the cluster has to raise its level (control/raise.h). */
bool shard_level_serves(const struct shard *s);
/* Returns true if `r` may currently vote, acknowledge and confirm reads. */
bool replica_takes_part(const struct shard *s, const struct replica *r);
/* Returns the term for which `r` would confirm a read now, if any. */
struct replica_term replica_confirming_term(const struct shard *s,
                                            const struct replica *r);
/* Publishes replica_confirming_term() to the node's other shards. Call it in
 * the same step that changes the term. */
void replica_publish_term(const struct shard *s, const struct replica *r);

/* Schedules `r` for the end of the loop iteration, when batches are submitted
 * and ReadIndex rounds begin. */
void shard_mark(struct shard *s, struct replica *r);
/* Makes the shard's idle groups send Raft heartbeats again (quiesce.h). Call
 * when a replica's earlier messages may no longer be true. */
void shard_unquiesce(struct shard *s);

/* Sets the wakeup time `*when` to `t`, if that is earlier. */
static inline void shard_wake_by(instant *when, instant t)
{
    *when = instant_min(*when, t);
}

#endif
