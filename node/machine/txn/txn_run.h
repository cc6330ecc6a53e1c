/* txn_run.h - one pass of a transaction round: runs transactions across groups
 * on the records fetched so far (remote.h).
 *
 * A pass is a script run (calls/script_run.h) with a `remote`. Its tasks are
 * CALL, LOOK, EXEC, EVAL or TRANSACT operations, which run in order on one
 * scratch host. Each yields a reply and the calls that its participants will
 * replay.
 *
 * A task that lacks a record guesses that it is absent and continues, so that
 * one pass finds most of the missing records. The results of that task and all
 * later ones are discarded. A task that fails or needs an unavailable
 * participant is rolled back without affecting later tasks.
 *
 * Pure, except for what the tools do. */
#ifndef NODE_MACHINE_TXN_TXN_RUN_H
#define NODE_MACHINE_TXN_TXN_RUN_H

#include "node/machine/calls/script/script_run.h"

/* The limit on replies and writes in the entry that commits a transaction
 * round. Beyond it the run is `large`, and that entry holds only a single
 * reply. */
enum { TXN_RUN_DECISION_BYTES = VALUE_BYTES_MAX };
/* The maximum overhead of a reply in that entry. */
enum { TXN_RUN_OUTCOME_BYTES = 128 };
/* The limit on what a slow round reads, and on the values that it stores. It
 * does not follow the node's memory, because a group's own limits do not: what
 * does not fit spills (spill.h). */
enum { TXN_RUN_DATA_BYTES = 512 << 20 };

void txn_run(struct script_run *r, const struct script_context_tools *tools);

/* Returns true if the run may use a feature of proto/levels.h. */
static inline bool txn_run_has_level(const struct script_run *r, unsigned level)
{
    return !r->level || r->level >= level;
}

/* Returns true if a segment of a run's `writes` may add data. */
bool txn_segment_adds(struct slice operations);

/* Returns the end of the piece of a `long_answer` that starts at `offset`. A
 * piece holds whole items. Returns `offset` if the first is too large for a
 * reply. */
size_t txn_piece_end(struct slice answer, size_t offset);

/* Queues a task's declared keys for fetching, and returns their number. */
unsigned txn_want_declared(struct remote *t, const struct operation *o);

/* Returns a transaction round's memory limit for fetched records. */
static inline size_t txn_records_max(size_t writes_max)
{
    return 2 * writes_max;
}

#endif
