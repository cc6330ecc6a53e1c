/* leases.h - switches and checks read leases (cluster_options.leases).
 *
 * Leases are switched on and off during the trial. If the trial has a simulated
 * operator (steward.h), it changes the cluster map. Other trials set
 * shard_options.read_leases on each shard.
 *
 * Invariant: while a leader holds a lease, no replica has led a higher term of
 * its group. An election within a lease is rare even with a bug, so we also
 * check that a majority is unable to take part in one. */
#ifndef TESTS_SIM_CHECKS_LEASES_H
#define TESTS_SIM_CHECKS_LEASES_H

#include "tests/sim/cluster/cluster.h"

struct leases {
    struct rng rng;
    bool wanted;
    /* Faults are active; only then is the map changed. */
    bool storm;
    uint64_t led[CLUSTER_GROUPS_MAX]; /* the highest term with a leader */
};

/* Starts switching leases on and off at random. */
void leases_switch(struct leases *x, struct cluster *c);
/* Checks, after a step of `l`, that no leader holds a read lease while another
 * leader has been or could be elected. */
void leases_stepped(struct leases *x, struct cluster *c, struct sim_loop *l);

#endif
