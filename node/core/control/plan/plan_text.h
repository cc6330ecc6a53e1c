/* plan_text.h - describes the changes that are running, waiting (and why) and
 * planned, for `coatcheck plan` and --dry-run. Pure. */
#ifndef NODE_CORE_CONTROL_PLAN_PLAN_TEXT_H
#define NODE_CORE_CONTROL_PLAN_PLAN_TEXT_H

#include "node/core/control/plan/planner.h"
#include "proto/codec/plan_reply.h"

/* Appends the current plan to `out`. If `change` is not NULL, appends instead
 * the steps that this legal map change would cause. A long plan is truncated so
 * that computing it does not stall the leader. */
void plan_text(const struct cluster_map *map, const struct facts *facts,
               uint64_t clock_ms, const struct map_change *change,
               struct plan_reply *out);

#endif
