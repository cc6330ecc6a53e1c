/* damaged_data.h - what a replica has left behind, for people to look into.
 *
 * A damaged replica may be made anew on the same node. What there is of its
 * data then becomes groups/N.damaged, and goes when the map says that the group
 * has all its replicas again (placement_lacks()); sooner if the disk becomes
 * nearly full. There is at most one of each group: what is given up while it is
 * there has never voted. The next start finds it again.
 *
 * On the main loop. */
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
