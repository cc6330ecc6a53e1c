/* recover.h - the replicas' part in recovering a group that has permanently
 * lost its majority (proto/map/map_recover.h).
 *
 * Replicas of a SEALED group send and receive nothing and run no timers, so
 * their state is frozen. The survivor that the map selects restarts from its
 * disk under a new ID (`alone` in raft/group.h), and commits its whole log. It
 * serves clients once it has applied an OP_RECOVER. For the meta group, that
 * entry installs the map that was built while the group had no leader. For
 * other groups, it raises the versions and sets the owned slots.
 *
 * A quarantined replica can be the survivor too (struct remains). The shell
 * replaces a damaged log by its salvage before it answers EFFECT_RESTART. */
#ifndef NODE_CORE_JOBS_RECOVER_H
#define NODE_CORE_JOBS_RECOVER_H

#include "node/core/event.h"
#include "proto/map/claims.h"

struct cluster_map;
struct replica;
struct shard;

/* Called when the cluster map changes. */
void recover_map(struct shard *s, struct effects *fx);
/* Discards leader hints and reports for groups recovered since the map
 * `before`. The survivor's term and index may be lower than those last
 * reported, so it would otherwise be mistaken for a deposed leader. */
void recover_forget(struct shard *s, const struct cluster_map *before);
/* Returns true if `r` has yet to apply the entry that completes its group's
 * recovery from a lost majority (OP_RECOVER). */
bool recover_waits(const struct shard *s, const struct replica *r);
/* Proposes OP_RECOVER if it is needed and `r` leads. Call periodically. */
void recover_turn(struct shard *s, struct replica *r, struct effects *fx);

/* Reports the slots that the group owns according to this replica's applied
 * state. Returns false for the meta group or a replica without usable data. */
MUST_CHECK bool recover_claim(const struct shard *s, const struct replica *r,
                              struct claim *out);

#endif
