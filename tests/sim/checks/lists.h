/* lists.h - checks Raft member lists while nodes and replicas are added and
 * removed (cluster_options.moves).
 *
 * J3: every member of a list in use is in the newest cluster map; otherwise no
 * node could reply to it.
 *
 * J4: after a change of voters, the group tolerates at least one failure, or as
 * many as before, or as many as the remaining replicas can at best. This is
 * judged by what the leader knows at the time. A leader never removes
 * itself.
 *
 * J9: a working replica is not moved so that its group survives fewer zone
 * failures, while another node would avoid that. Trials with zones have no
 * manual replica moves. */
#ifndef TESTS_SIM_CHECKS_LISTS_H
#define TESTS_SIM_CHECKS_LISTS_H

#include "tests/sim/cluster/cluster.h"

struct lists {
    struct cluster *c;
    struct cluster_map *map; /* newest map applied by the meta group */
    /* Per machine: until when the controller may think it full or damaged. */
    uint64_t unfit_until[CLUSTER_NODES_MAX];
    struct {
        uint64_t term;       /* term of the latest leader */
        uint64_t epoch;      /* map epoch at the last check */
        struct members last; /* member list at the last check */
        uint32_t heard;      /* bit i: member i of `last` was responsive */
        instant heard_at;    /* when `heard` was recorded */
    } group[CLUSTER_GROUPS_MAX];
};

void lists_init(struct lists *l, struct cluster *c);
void lists_release(struct lists *l);
/* Checks the Raft member list of `r` after a step of its shard `s`: all members
 * are in the cluster map (J3), and changes keep the fault tolerance (J4). */
void lists_check(struct lists *l, const struct sim_node *n,
                 const struct shard *s, const struct replica *r);

#endif
