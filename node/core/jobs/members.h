/* members.h - a leader makes its group's Raft membership match the cluster map.
 *
 * The map lists the replicas that a group should have (members_next.h). The
 * leader takes the next step as soon as the last one is committed, and
 * transfers leadership if it is itself being removed. It keeps no state, so a
 * new leader continues from wherever its predecessor stopped.
 *
 * A later leader may have an older map. So before changing the membership, a
 * leader logs the map epoch that it follows (OP_MEMBERS). A leader with an
 * older map changes nothing until it has that epoch. */
#ifndef NODE_CORE_JOBS_MEMBERS_H
#define NODE_CORE_JOBS_MEMBERS_H

#include "node/core/control/plan/planner.h"
#include "node/core/event.h"
#include "node/core/jobs/members_next.h"

struct replica;
struct shard;

struct members_jobs {
    instant next; /* time of the next check */
};

/* Per-replica state, used while the replica leads. */
struct group_members_job {
    struct members_next_step last; /* the result of the last check */
    instant propose_at;      /* earliest retry of logging the map epoch */
};

/* Advances the membership of all groups led here, if a check is due. */
void members_turn(struct shard *s, struct effects *fx);
/* These schedule a check after the map or the role of `r` has changed. */
void members_map(struct shard *s);
void members_role(struct shard *s, struct replica *r);

/* Fills in the controller's report on a group that is led here. */
void members_facts(const struct shard *s, const struct replica *r,
                   struct group_facts *out);

#endif
