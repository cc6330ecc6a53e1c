/* damaged_data.h - keeps a damaged replica's data for inspection.
 *
 * A damaged replica may be rebuilt on the same node. Its remaining data then
 * becomes groups/N.damaged. That directory is removed when the map shows that
 * the group has all its replicas again (placement_lacks()), or earlier if the
 * disk becomes nearly full. There is at most one per group: a replica that is
 * discarded while the directory exists has never voted. The directory is found
 * again after a restart.
 *
 * Runs on the main loop. */
#ifndef NODE_SHELL_DATADIR_DAMAGED_DATA_H
#define NODE_SHELL_DATADIR_DAMAGED_DATA_H

#include <stdint.h>

struct node;

/* One more was kept (replica_id_keep()), of so many bytes. */
void damaged_data_add(struct node *n, uint32_t group, uint64_t bytes);
/* The map has changed, or is there for the first time. */
void damaged_data_follow(struct node *n);
/* Every 100 ms: has the disk room for them? */
void damaged_data_tick(struct node *n);
/* What they take: it counts as free, as they give way. */
uint64_t damaged_data_bytes(const struct node *n);
void damaged_data_free(struct node *n);

#endif
