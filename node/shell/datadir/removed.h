/* removed.h - exits the process once the cluster has removed this node.
 *
 * The node learns of its removal from a map that omits it, or from a peer that
 * refuses its hello for that reason (node IDs are never reused). The identity
 * file records the removal, so every later start reports it again. The data is
 * kept. Runs on the main loop. */
#ifndef NODE_SHELL_DATADIR_REMOVED_H
#define NODE_SHELL_DATADIR_REMOVED_H

struct cluster_map;
struct node;

/* Returns true if `map` shows that this node was removed. */
bool removed_by(const struct node *n, const struct cluster_map *map);
/* Records the removal, reports it on stderr and stops with exit code 0. */
void removed_end(struct node *n);
/* If an earlier run recorded the removal, reports it and returns true. */
bool removed_earlier(const struct node *n);

#endif
