/* removed.h - the cluster has removed this node: its process ends by itself.
 *
 * The node learns it from a map that does not have it, or from whoever refuses
 * its hello for that (node ids are given once). The identity remembers it, so
 * that each later start says so again. The data stays. Main loop. */
#ifndef NODE_SHELL_DATADIR_REMOVED_H
#define NODE_SHELL_DATADIR_REMOVED_H

#include <stdbool.h>

struct cluster_map;
struct node;

/* Does this map say so? */
bool removed_by(const struct node *n, const struct cluster_map *map);
/* Remember it, tell it on stderr, end with exit code 0. */
void removed_end(struct node *n);
/* Was it removed in an earlier life? Then that has been told. */
bool removed_earlier(const struct node *n);

#endif
