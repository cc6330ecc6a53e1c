/* stalls.h - notices the steps of a change that make no progress.
 *
 * A step is a running slot move, or a group's change of replicas. If none runs
 * although work is left, the wait for the next one counts as a step. Each has a
 * signature that changes with any progress, so a slow step is not stalled.
 * Pure. */
#ifndef NODE_CORE_CONTROL_STALLS_H
#define NODE_CORE_CONTROL_STALLS_H

#include "node/core/control/plan/planner.h"
#include "proto/base/time.h"

enum { STALL_MS = 60000 };

/* Zero-initialized is empty. */
struct stalls {
    struct buf steps;
};
void stalls_release(struct stalls *s);

/* Call with each result of the planner. */
void stalls_observe(struct stalls *s, const struct cluster_map *map,
                    const struct facts *facts, enum plan_reason why,
                    instant now);

/* Describes the step that has been stalled longest. Leaves `text` alone if none
 * has been for STALL_MS. */
void stalls_describe(const struct stalls *s, instant now, char *text,
                     size_t size);

#endif
