/* recover_force.h - `recover --force`: restarts each group that has lost its
 * majority from one surviving replica (proto/map/map_recover.h).
 *
 * Each step is a change of the map that is skipped if already made, so an
 * interrupted run can be repeated. If the meta group has a leader, the changes
 * go through its log. If it has lost its majority too, this program edits the
 * map and sends it to all nodes. */
#ifndef CLIENT_CLI_CLUSTER_RECOVER_RECOVER_FORCE_H
#define CLIENT_CLI_CLUSTER_RECOVER_RECOVER_FORCE_H

#include "client/cli/admin/survey.h"
#include "proto/map/claims.h"
#include "proto/map/recover.h"

/* Runs the recovery; `q` holds the nodes' replies from the survey `found`.
 * Stores the outcome for moving slots in `*said`. Prints any error, and returns
 * the exit code. */
MUST_CHECK int recover_force(struct cli *cli, const struct survey *found,
                             const struct recover_input *q,
                             struct claims_summary *said);

/* Returns the survey's replies, one per node. The caller frees the array. */
struct recover_status *recover_answers(const struct survey *s);

#endif
