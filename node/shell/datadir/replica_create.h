/* replica_create.h - creates the first replica of a new group.
 *
 * Like the replicas of `cluster init`, it starts as if from a snapshot. Its
 * store has applied index 1, no slots and one member, and its log begins after
 * that index. The log is created first (replicas.c), so the replica is complete
 * if the store exists. An interrupted creation is repeated. */
#ifndef NODE_SHELL_DATADIR_REPLICA_CREATE_H
#define NODE_SHELL_DATADIR_REPLICA_CREATE_H

#include <stdint.h>

struct node;

/* Creates, on a worker, the store for the only replica of `group` in the map.
 * Then starts the replica in its shard and calls `done` on the main loop. On
 * failure, logs the reason and passes `made` as false. */
void replica_create_begin(struct node *n, uint32_t group,
                          void (*done)(struct node *n, uint32_t group,
                                       bool made));

#endif
