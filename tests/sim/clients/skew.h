/* skew.h - heavy load on a few groups, so that their leaders have to move.
 *
 * The load consists of reads of absent keys, by default sent straight to the
 * leaders. */
#ifndef TESTS_SIM_CLIENTS_SKEW_H
#define TESTS_SIM_CLIENTS_SKEW_H

#include "tests/sim/trial.h"

/* Zero-initialised is no load. */
struct skew {
    char keys[CLUSTER_GROUPS_MAX][16]; /* by group; empty if it is not busy */
    /* By group: the nodes of its stationary clients, a digit each, which take
     * turns. 0 is a client that goes to the leader. NULL means "0". */
    const char *entries[CLUSTER_GROUPS_MAX];
    unsigned burst;             /* requests per group in 100 ms; 0: 40 */
    struct operation operation; /* if set, it is sent instead of a read */
    uint64_t sent, turns;
    bool spread;                /* each request has another key */
};

/* Makes all groups busy whose preferred leader is `node` (0: any). */
void skew_add(struct skew *k, const struct cluster_map *map, uint32_t node);
/* Like trial_run(), with this load. */
void skew_run(struct skew *k, struct trial *t, uint64_t ms);
/* Returns true if `e` is a reply to one of these reads. */
bool skew_replied(struct cluster *c, const struct effect *e);

#endif
