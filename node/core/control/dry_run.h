/* dry_run.h - lists the direct steps of an operator's map change, for
 * --dry-run. plan_text.h lists the steps that the cluster then takes
 * automatically. Pure. */
#ifndef NODE_CORE_CONTROL_DRY_RUN_H
#define NODE_CORE_CONTROL_DRY_RUN_H

#include "node/core/control/plan/planner.h"
#include "proto/codec/plan_reply.h"

/* Appends to `out` the effects of `change` on replicas and leaders. `map` is
 * the map before the change. */
void dry_run_steps(const struct cluster_map *map, const struct facts *facts,
                   const struct map_change *change, struct plan_reply *out);

/* Returns the facts to assume after `change`: a new node, with ID `id`, is up
 * and has space. `nodes` is storage for facts->n_nodes + 1 elements. */
struct facts dry_run_facts(const struct facts *facts,
                           const struct map_change *change, uint64_t id,
                           uint64_t clock_ms, struct node_facts *nodes);

/* Returns the size of the group's data, or 0 if it was not reported. */
uint64_t dry_run_bytes(const struct facts *facts, uint32_t group);

#endif
