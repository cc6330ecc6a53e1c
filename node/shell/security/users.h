/* users.h - the users and roles that this node goes by.
 *
 * The first shard gets their document (node/core/jobs/users.h). Here it is kept
 * in the file `access`, for a start without anybody to ask, and made a table
 * that all loops share: loop.rights. Doors hear of each change.
 *
 * A node that knows of no users while its map says that their document has
 * changed cannot tell whether it may serve strangers. Until it has that
 * document it serves nobody: loop.rights_unknown. So a node that has joined,
 * or lost the file, is never open by accident.
 *
 * Until it is a member, a node with initial-admin-password-file has that admin
 * as its only user.
 *
 * On the main loop. */
#ifndef NODE_SHELL_SECURITY_USERS_H
#define NODE_SHELL_SECURITY_USERS_H

#include "proto/map/map.h"

struct node;

/* Read the file; the loops are made, and do not run yet. One that is damaged
 * is fetched anew. On failure a line in error[DATADIR_ERROR_SIZE].
 * WRONG_VERSION, DENIED */
MUST_CHECK enum status users_open(struct node *n, char *error);
/* The node is about to become a member. A founder makes its initial admin
 * durable; a joining node drops it in favor of the cluster's users. IO_ERROR */
MUST_CHECK enum status users_enter(struct node *n,
                                   const struct cluster_map *map);
/* The loops are about to get this map. */
void users_follow_map(struct node *n, const struct cluster_map *map);
/* EFFECT_ACCESS_SAVE. */
void users_save(struct node *n);
/* Every 100 ms: what could not be written is tried again. */
void users_tick(struct node *n);

#endif
