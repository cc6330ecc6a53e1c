/* shard_lookup.h - looks up a shard's state and schedules its work.
 *
 * Nothing here changes the shard's decisions or emits effects. */
#ifndef NODE_CORE_SHARD_LOOKUP_H
#define NODE_CORE_SHARD_LOOKUP_H

#include <stdbool.h>
#include <stdint.h>

#include "node/core/replica/term_table.h"
#include "proto/base/time.h"

struct cluster_map;
struct replica;
struct shard;

/* This shard's replica of the group; NULL: it has none. */
struct replica *shard_find(const struct shard *s, uint32_t group);

/* The group's place in the map, by which it has its place in arrays (ids grow
 * for ever); NO_PLACE: it is not in the map. */
enum { NO_PLACE = -1 };
int shard_place_of(const struct shard *s, uint32_t group);
/* `node` leads the group, as was heard of `term`; an earlier one is no news. */
void shard_hint(struct shard *s, uint32_t group, uint32_t node, uint64_t term);
/* As shard_hint(), whatever the term. `node` is 0 if the leader is unknown. */
void shard_hint_set(struct shard *s, int place, uint32_t node, uint64_t term);
/* The time since the group's leader last changed, as far as is known. */
duration shard_leader_age(const struct shard *s, uint32_t group);
/* The map has other groups than `before`: each keeps its hint. */
void shard_hints_follow(struct shard *s, const struct cluster_map *before);

/* The node which the map has for this replica of the group, by its Raft id; 0:
 * none. */
uint32_t shard_node_of(const struct shard *s, uint32_t group,
                       uint64_t replica);

/* The node of the leader that `r` knows; 0: it knows none. shard.h has
 * shard_leader_node(), for groups without a replica here as well. */
uint32_t replica_leader_node(const struct shard *s, const struct replica *r);

/* May it vote, acknowledge and confirm reads just now? */
bool replica_takes_part(const struct shard *s, const struct replica *r);
/* The term that it would confirm just now, if any. */
struct replica_term replica_confirming_term(const struct shard *s,
                                            const struct replica *r);
/* Show that to the node's other shards. Call it in the step that changes it. */
void replica_publish_term(const struct shard *s, const struct replica *r);

/* Look at this replica when the turn ends: a batch may leave, a round begin. */
void shard_mark(struct shard *s, struct replica *r);
/* What one of its replicas has told others may hold no more (quiesce.h). */
void shard_stir(struct shard *s);

/* Make `*when`, one of the shard's times to wake, at most `t`. */
static inline void shard_wake_by(instant *when, instant t)
{
    *when = instant_min(*when, t);
}

#endif
