/* archiver.h - two rival agents that write one archive in memory.
 *
 * They run the product's shipper.h and base_plan.h. The lease and the choice of
 * a timeline follow client/cli/archive/agent/agent.c, except that an agent
 * keeps shipping until it is told that its lease is lost. During storms agents
 * crash and pause, and uploads finish in any order. */
#ifndef TESTS_SIM_CLIENTS_ARCHIVER_H
#define TESTS_SIM_CLIENTS_ARCHIVER_H

#include "proto/archive/archive_file.h"
#include "tests/sim/checks/restored.h"
#include "tests/sim/rows/rows.h"

struct sim_timeline {
    struct sim_timeline *older;
    struct archive_point start;
    struct archive_point complete; /* no file up to this cut is missing */
    struct buf *files;             /* from the cut after `start` on */
    size_t n_files;
};

struct sim_base {
    struct sim_base *older;
    const struct sim_timeline *timeline;
    struct archive_base plan;
    struct backup_image backup;
    struct buf catalog;
    uint64_t checked; /* the last cut that the row has checked */
};

struct archiver {
    /* Set by the owner. */
    uint64_t interval_ms; /* during storms */
    bool restarts; /* archiving is sometimes stopped during storms */
    bool may_fork; /* otherwise a second timeline fails the trial */
    bool absent;   /* no agent runs */

    struct sim_timeline *timeline; /* the newest, or NULL */
    struct sim_base *base;         /* the newest, or NULL */

    struct rows *rows;
    struct rng rng;
    struct sim_agent *agents;
    uint64_t requests;
    uint32_t leaders[CLUSTER_GROUPS_MAX];
};

/* Turns archiving on within a few seconds. */
void archiver_start(struct archiver *x, struct rows *rows);
void archiver_release(struct archiver *x);
/* Returns false if the reply is for another client. */
bool archiver_replied(struct archiver *x, const struct effect *e);

static inline struct slice archiver_file(const struct sim_timeline *t,
                                         uint64_t sequence)
{
    return buf_slice(&t->files[sequence - t->start.sequence - 1]);
}

#endif
