/* agent.h - `coatcheck archive run`.
 *
 * The agent keeps no state of its own, so it can be killed at any moment. It
 * waits for the lease, finds the end of the archive, and ships from there
 * (shipping.c). A child process meanwhile takes bases and prunes
 * (maintenance.c). If the lease or the timeline ends, it starts over.
 *
 * Shipping does not rely on the lease, because any agent writes the same files.
 * The deletion of unfinished bases does.
 *
 * On a standby, it applies the archive instead (follow/follow.h). */
#ifndef CLIENT_CLI_ARCHIVE_AGENT_AGENT_H
#define CLIENT_CLI_ARCHIVE_AGENT_AGENT_H

#include <sys/types.h>

#include "client/agent/site.h"
#include "client/cli/archive/agent/calls.h"
#include "client/cli/archive/agent/location.h"
#include "client/cli/archive/agent/marker_watch.h"
#include "client/cli/archive/agent/trouble.h"
#include "proto/archive/notice.h"

struct agent_options {
    const char *location;
    uint64_t keep_ms, base_every_ms; /* 0: not given */
    uint64_t rate; /* of bases, in bytes per second; 0: no limit */
    bool keep_now;
    bool new_archive, even_if_alive; /* cleared once the agent has shipped */
};

/* Runs until SIGTERM or SIGINT, or until the location turns out to be foreign.
 * Returns the exit code. */
int agent_run(struct cli *cli, const struct agent_options *options);

/* ---- for the agent's own files ---- */

/* Memory that the agent shares with its child. */
struct agent_shared {
    /* Written by the agent. */
    _Atomic uint64_t lease_end_ms; /* by agent_now() */
    _Atomic uint64_t shipped;      /* the log is durable up to here; 0: none */
    _Atomic bool timeline_exists;
    /* When an upload last found the storage full; 0 after any progress. */
    _Atomic uint64_t full_at_ms;
    /* Written by the child: the first restorable time, or 0. */
    _Atomic uint64_t oldest_ms;
    /* Written by both, for the notice. */
    _Atomic uint64_t base_ms;
    _Atomic uint32_t conditions;
};

struct agent {
    struct cli *cli;
    struct agent_options options;
    uint64_t id;
    int lock_fd; /* see choose_id() */
    struct agent_calls calls;
    struct location location;
    struct agent_shared *shared;
    struct trouble trouble;
    uint8_t cluster[ID_BYTES];
    struct archive_status status; /* the latest */
    struct archive_name timeline;
    struct archive_point start; /* shipping begins after this cut */
    /* Describes the primary, and its last promotion if it had one. */
    struct archive_timeline origin;
    bool deposed;
    uint64_t final_cut; /* the ID of a deposed cluster's, once archived */
    struct marker_watch *watch;
    uint64_t dead_end_id;       /* a cut after which shipping broke */
    uint64_t copy_of;           /* the start of its original's timeline */
    char fork_reason[512];
    struct rivals rivals;
    uint64_t own_end_id; /* a timeline that ends with this cut is no rival's */
    bool overtaken;      /* an upload has met another history */
    enum site site;
    instant compare_at; /* when a spare looks at its location again */
    struct agent_notice notice; /* the last one sent */
    instant notice_at;
    instant offered_at; /* see offer_lease() */
    duration patience;
};

bool agent_is_stopping(void);
uint64_t agent_random(void);
/* Returns early if the agent is stopping. */
void agent_sleep(struct agent *a, duration time);
/* Like fork(), but the child dies with the caller. It needs its own session and
 * storage. No transfer may be active. */
pid_t agent_fork(struct agent *a);
bool agent_has_lease(const struct agent *a);
/* Takes or renews the lease, and reports `durable` unless it is zeroed. */
enum status agent_report(struct agent *a, struct archive_point durable);
void agent_resign(struct agent *a);
/* Frees the lease, and waits long enough for a spare to take it. */
void agent_vacate_lease(struct agent *a);
/* Likewise, but takes it back unless another agent has had it meanwhile. */
void agent_offer_lease(struct agent *a);
/* Asks the archive, because a primary that has just returned may not have been
 * deposed yet. Also checks the lease. */
bool agent_owns_archive(struct agent *a);

void agent_set_condition(struct agent *a, enum agent_condition c, bool on);
/* Tells the cluster the conditions, if they have changed or are due again. */
void agent_send_notice(struct agent *a);

/* Updates a->rivals, and fails like location_survey(). */
MUST_CHECK enum storage_result agent_survey(struct agent *a);
/* Takes the results of location_find_tail(). Replaces them if the cluster
 * continues an earlier timeline. Returns false if the cluster fails. */
MUST_CHECK bool agent_find_own_tail(struct agent *a, struct location_tail *tail,
                                    enum storage_result *found);
/* Follows that. Returns false, and logs why, if a new timeline must wait. */
MUST_CHECK bool agent_may_fork(struct agent *a,
                               const struct location_tail *tail);

/* Ships for as long as possible. Returns an exit code, or 0 to be called again.
 * `*checked` tells whether the location could be read last time. */
int agent_primary_attempt(struct agent *a, bool *checked);

/* Ships until the agent stops, the lease or the timeline ends, or the child
 * exits. */
void agent_ship(struct agent *a);

/* Forks the child, which dies with the caller. No transfer may be active.
 * Returns -1 and sets errno on failure. */
pid_t agent_start_maintenance(struct agent *a);

#endif
