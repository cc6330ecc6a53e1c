/* replica_create.h - creates the first replica of a new group.
 *
 * Like the replicas of `cluster init`, it starts as if from a snapshot. Its
 * store has applied index 1, no slots and one member, and its log begins after
 * that index. The log is created first (replicas.c), so the replica is complete
 * if the store exists. An interrupted creation is repeated. */
#ifndef NODE_SHELL_DATADIR_REPLICA_CREATE_H
#define NODE_SHELL_DATADIR_REPLICA_CREATE_H

#include <stdbool.h>
#include <stdint.h>

struct node;

/* Have a worker make the store of the map's only replica of `group`; then it
 * begins in its loop's shard, and `done` hears of it, on the main loop. Not
 * made: why is told in the log. */
void replica_create_begin(struct node *n, uint32_t group,
                          void (*done)(struct node *n, uint32_t group,
                                       bool made));

#endif
