/* plan_text.h - describes the changes that are running, waiting (and why) and
 * planned, for `coatcheck plan` and --dry-run. Pure. */
#ifndef NODE_CORE_CONTROL_PLAN_TEXT_H
#define NODE_CORE_CONTROL_PLAN_TEXT_H

#include "node/core/control/planner.h"
#include "proto/codec/plan_reply.h"

/* Append to `out`. `change` (NULL: none): not what is, but the steps that this
 * change of the map, which is legal, would lead to. Of long plans only the
 * beginning, as the answer must not keep a leader from its work. */
void plan_text(const struct cluster_map *map, const struct facts *facts,
               uint64_t clock_ms, const struct map_change *change,
               struct plan_reply *out);

#endif
