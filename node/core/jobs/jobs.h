/* jobs.h - all that leaders do without being asked, as a whole.
 *
 * Each job has a header of its own, with a struct for what it keeps; here they
 * come together: `struct jobs` belongs to a shard, `struct group_jobs` to one
 * of its replicas. Both have a pointer to theirs and do not look inside. */
#ifndef NODE_CORE_JOBS_JOBS_H
#define NODE_CORE_JOBS_JOBS_H

#include "node/core/control/controller.h"
#include "node/core/jobs/eviction/evictor.h"
#include "node/core/jobs/fitness/log_pacing.h"
#include "node/core/jobs/fitness/slowdown.h"
#include "node/core/jobs/leaving.h"
#include "node/core/jobs/members.h"
#include "node/core/jobs/reaper.h"
#include "node/core/jobs/reclaimer.h"
#include "node/core/jobs/spread.h"
#include "node/core/jobs/tenancy.h"
#include "node/core/jobs/users.h"
#include "node/core/jobs/verify.h"
#include "node/core/move/mover.h"
#include "node/machine/state/keyspaces.h"

struct jobs {
    struct reaper reaper;
    struct reclaimer reclaimer;
    struct tenancy tenancy;
    struct evictor evictor;
    struct spread spread;
    struct leaving leaving;
    struct members_jobs members;
    struct controller *controller;
    struct verify_jobs verify;
    struct mover mover;
    struct users_job users;
    struct slowdown slowdown;
    struct log_pacing pacing;
    struct fitness_state *fitness; /* fitness.h */
    duration write_age;            /* at the last leader_transfer_on_disk() */
};

/* As long as the group's replica is here. */
struct group_jobs {
    struct group_reaper reaper;
    struct group_reclaimer reclaimer;
    struct keyspaces told; /* as leader: settings that were proposed */
    uint64_t knows;        /* the group's state has all that it has to know of
                              keyspaces up to this epoch of the map */
    struct buf leaving;    /* as leader: ids of clients that have ended */
    struct group_members_job members;
    struct group_verify verify;
    struct group_mover mover;
    struct group_slowdown slowdown;
    struct group_log_pacing pacing;
    instant recover_again; /* OP_RECOVER is not proposed before */
    struct buf restore;    /* an answer */
};

struct jobs *jobs_new(void);
void jobs_free(struct jobs *j);
struct group_jobs *group_jobs_new(void);
void group_jobs_free(struct group_jobs *j);

/* ---- what they have to hear of ---- */

/* Something was applied. */
void jobs_applied(struct shard *s, struct replica *r);
/* The role has changed, or what is in the store. */
void jobs_role(struct shard *s, struct replica *r);
/* The map has changed. */
void jobs_map(struct shard *s);

/* When one of them wants a turn. */
instant jobs_wake_at(const struct shard *s);

#endif
