/* init_step.h - performs one step of forming a cluster (proto/map/founding.h)
 * on this node's data directory. Runs on the main loop and blocks on the disk.
 */
#ifndef NODE_SHELL_BOOTSTRAP_INIT_STEP_H
#define NODE_SHELL_BOOTSTRAP_INIT_STEP_H

#include "proto/map/map.h"

struct node;

/* Performs `step`, which is durable on return and safe to repeat. On failure,
 * writes a message to error[DATADIR_ERROR_SIZE].
 *
 * WRONG_NODE     this node is not in `map`
 * WRONG_CLUSTER  it has accepted another map
 * EXISTS         it is uninitialized, but a running cluster has contacted it
 * DENIED         it cannot hold its replicas, or the cluster would be open
 * others         from founding_advance() or the disk */
enum status init_step_run(struct node *n, enum init_step step,
                          const struct cluster_map *map, char *error);

#endif
