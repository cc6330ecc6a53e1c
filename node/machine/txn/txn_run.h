/* txn_run.h - one pass of a round: runs transactions across groups on the
 * records that were fetched (remote.h).
 *
 * It is a script run (calls/script_run.h) that has a `remote`. Its takes are
 * CALL, LOOK, EXEC, EVAL or TRANSACT. They run in order on one scratch host.
 * Each yields its reply, and the calls that its participants will replay.
 *
 * A take that lacks a record GUESSES that it is absent and goes on, so that one
 * pass finds most of what all takes lack. Neither it nor a later take counts
 * then. A take that fails, or that needs a participant which is not available,
 * is rolled back, and those behind it still count.
 *
 * Pure, except for what the tools do. */
#ifndef NODE_MACHINE_TXN_TXN_RUN_H
#define NODE_MACHINE_TXN_TXN_RUN_H

#include "node/machine/calls/script_run.h"

/* The most bytes of replies and writes that share a round's deciding entry.
 * Beyond it the run is `large`, and that entry holds only its one reply. */
enum { TXN_RUN_DECISION_BYTES = VALUE_BYTES_MAX };

void txn_run(struct script_run *r, const struct script_context_tools *tools);

/* May these operations, a segment of a run's `writes`, add data? */
bool txn_segment_adds(struct slice operations);

/* Where the piece of a take's `long_answer` ends that begins at `offset`: after
 * whole items. `offset` itself if the first one is too large for a reply. */
size_t txn_piece_end(struct slice answer, size_t offset);

/* The most memory of a round's records, by the most bytes of its writes. */
static inline size_t txn_records_max(size_t writes_max)
{
    return 2 * writes_max;
}

#endif
