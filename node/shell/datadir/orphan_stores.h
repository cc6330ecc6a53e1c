/* orphan_stores.h - stores in groups/N that no CURRENT names: of an install or
 * a checkpoint that a stop cut short.
 *
 * For a start alone: while the node runs, such directories are in use. All of
 * it waits for the disk. */
#ifndef NODE_SHELL_DATADIR_ORPHAN_STORES_H
#define NODE_SHELL_DATADIR_ORPHAN_STORES_H

#include <stdint.h>

struct node;

/* Remove all of the group's but the one whose path is `kept` (NULL: all). What
 * stays is told in the log. */
void orphan_stores_remove(const struct node *n, uint32_t group,
                          const char *kept);

/* The start lacks space, before it knows which stores are whole: remove what
 * has come of snapshots (partial_snapshot.h), and the leftovers of each group
 * whose CURRENT names a store that is there. The data directory is locked. */
void orphan_stores_make_room(struct node *n);

#endif
