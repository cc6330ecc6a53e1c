/* members.h - a group's leader makes its member list what the cluster map says.
 *
 * The map has a row for each replica that a group should have (members_next.h).
 * Its leader takes the next step towards that as soon as the last one is
 * committed, hands over when it is itself to go, and goes on from whatever its
 * predecessor has left: nothing is remembered.
 *
 * Two leaders in a row may have maps of different age. So before a group's
 * list follows rows that have changed, its log says so (OP_MEMBERS): who leads
 * later and has an older map changes nothing until it has that one.
 *
 * Only in clusters of level 2: an earlier program does not know OP_MEMBERS. */
#ifndef NODE_CORE_JOBS_MEMBERS_H
#define NODE_CORE_JOBS_MEMBERS_H

#include "node/core/control/planner.h"
#include "node/core/event.h"
#include "node/core/jobs/members_next.h"

struct replica;
struct shard;

struct members_jobs {
    instant next; /* a look, while something is left to do */
};

/* Of a replica that leads. */
struct group_members_job {
    struct members_next_step last; /* the result of the last check */
    instant tell_again;      /* OP_MEMBERS is not proposed before */
};

/* Look after all groups led here, if it is time. */
void members_turn(struct shard *s, struct effects *fx);
/* The map has changed; the role of `r` has: look at once. */
void members_map(struct shard *s);
void members_role(struct shard *s, struct replica *r);

/* What the controller has to know of a group that is led here. */
void members_facts(const struct shard *s, const struct replica *r,
                   struct group_facts *out);

#endif
