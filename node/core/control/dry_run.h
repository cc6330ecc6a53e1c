/* dry_run.h - lists the direct steps of an operator's map change, for
 * --dry-run. plan_text.h lists the steps that the cluster then takes
 * automatically. Pure. */
#ifndef NODE_CORE_CONTROL_DRY_RUN_H
#define NODE_CORE_CONTROL_DRY_RUN_H

#include "node/core/control/planner.h"
#include "proto/codec/plan_reply.h"

/* Append to `out` what `change` does to replicas and leaders of `map`, which
 * does not have it yet. */
void dry_run_steps(const struct cluster_map *map, const struct facts *facts,
                   const struct map_change *change, struct plan_reply *out);

/* What is known once `change` has been carried out, which gave `id`: a new node
 * answers, and has room. Copies into `nodes`, of facts->n_nodes + 1. */
struct facts dry_run_facts(const struct facts *facts,
                           const struct map_change *change, uint64_t id,
                           uint64_t clock_ms, struct node_facts *nodes);

/* The size of the group's data; 0: not reported. */
uint64_t dry_run_bytes(const struct facts *facts, uint32_t group);

#endif
