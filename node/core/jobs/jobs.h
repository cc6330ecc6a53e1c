/* jobs.h - the state and event hooks of all background jobs.
 *
 * Each job declares its state in its own header. `struct jobs` collects the
 * per-shard state, and `struct group_jobs` the per-replica state. Shards and
 * replicas treat them as opaque. */
#ifndef NODE_CORE_JOBS_JOBS_H
#define NODE_CORE_JOBS_JOBS_H

#include "node/core/control/controller.h"
#include "node/core/control/demand_meter.h"
#include "node/core/control/leaders/client_meter.h"
#include "node/core/control/leaders/load_meter.h"
#include "node/core/control/raise.h"
#include "node/core/history/archive_requests.h"
#include "node/core/history/cut_driver.h"
#include "node/core/history/cut_hold.h"
#include "node/core/history/footprint.h"
#include "node/core/history/trimmer.h"
#include "node/core/jobs/eviction/evictor.h"
#include "node/core/jobs/fitness/log_pacing.h"
#include "node/core/jobs/fitness/slowdown.h"
#include "node/core/jobs/leaving.h"
#include "node/core/jobs/map_sync.h"
#include "node/core/jobs/members.h"
#include "node/core/jobs/reaper.h"
#include "node/core/jobs/reclaimer.h"
#include "node/core/jobs/spread.h"
#include "node/core/jobs/tenancy.h"
#include "node/core/jobs/users.h"
#include "node/core/jobs/verify.h"
#include "node/core/move/mover.h"
#include "node/core/standby/role_driver.h"
#include "node/core/standby/startup_wait.h"
#include "node/machine/state/keyspaces.h"

struct jobs {
    struct reaper reaper;
    struct reclaimer reclaimer;
    struct trimmer trimmer;
    struct tenancy tenancy;
    struct evictor evictor;
    struct spread spread;
    struct leaving leaving;
    struct members_jobs members;
    struct controller *controller;
    struct raise raise;
    struct demand_meter demand;
    struct verify_jobs verify;
    struct mover mover;
    struct users_job users;
    struct map_sync map_sync;
    struct cut_driver cuts;
    struct role_driver role;
    struct startup_wait startup;
    uint64_t meta_epoch; /* of the meta leader's map, when last seen */
    struct archive_replies archive_replies;
    struct notice_board agent_notices;
    struct slowdown slowdown;
    struct log_pacing pacing;
    struct fitness_state *fitness;
    struct cpu_meter cpu;
    /* Age of the oldest pending log write at the last check. */
    duration write_age;
};

/* Per-replica job state. It lives as long as the replica. */
struct group_jobs {
    struct group_reaper reaper;
    struct group_reclaimer reclaimer;
    struct group_trimmer trimmer;
    struct footprint footprint;
    struct keyspaces told; /* keyspace settings that this leader has proposed */
    uint64_t report_index; /* report the usage once this entry is applied */
    /* The group has applied the keyspaces and the role of this map epoch. */
    uint64_t knows;
    struct buf leaving;    /* IDs of ended clients, not yet proposed */
    struct group_members_job members;
    struct group_verify verify;
    struct group_mover mover;
    struct cut_hold cut;
    struct group_role_job role;
    struct {
        uint64_t term, after, last;
    } keyless; /* the latest run of entries from propose_own_now() */
    struct group_slowdown slowdown;
    struct admission *admission; /* order/admission.h; NULL until it is used */
    struct load_meter load;
    struct client_meter clients;
    struct large_slots large;
    uint64_t measured_bytes; /* the store's size when `large` was measured */
    struct group_log_pacing pacing;
    instant patient_until; /* see PATIENCE_MS in leader_transfer.c */
    instant recover_again; /* earliest retry of OP_RECOVER */
    struct buf restore;    /* the reply to a restore request */
};

struct jobs *jobs_new(void);
void jobs_free(struct jobs *j);
struct group_jobs *group_jobs_new(void);
void group_jobs_free(struct group_jobs *j);

/* ---- event hooks ---- */

/* Called after `r` has applied entries. */
void jobs_applied(struct shard *s, struct replica *r);
/* Called when the role of `r` changes or its store is replaced. */
void jobs_role(struct shard *s, struct replica *r);
/* Called when the cluster map changes. */
void jobs_map(struct shard *s);

#endif
