/* replica_create.h - the first replica of a new group is made.
 *
 * It begins as if from a snapshot, like those of `cluster init`: a store that
 * says "applied 1", here of a group without slots and with one member, and a
 * log that begins behind it. The log is there first (replicas.c), so a store
 * means that all is; what a stop leaves half done is made again. */
#ifndef NODE_SHELL_DATADIR_REPLICA_CREATE_H
#define NODE_SHELL_DATADIR_REPLICA_CREATE_H

#include <stdbool.h>
#include <stdint.h>

struct node;

/* Have a worker make the store of the map's only replica of `group`; then it
 * begins in its loop's shard, and `done` hears of it, on the main loop. Not
 * made: why is told in the log. */
void replica_create_begin(struct node *n, uint32_t group,
                 void (*done)(struct node *n, uint32_t group, bool made));

#endif
