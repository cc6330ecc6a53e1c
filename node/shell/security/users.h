/* users.h - the users and roles that this node enforces.
 *
 * The first shard receives the access document (node/core/jobs/users.h). This
 * module saves it in the file `access`, so that the node can start without its
 * peers, and builds the table that all loops share (loop.rights). Frontends are
 * notified of each change.
 *
 * If a node has no users but its map names a newer document, it cannot know
 * whether anonymous access is allowed. It serves no client until it has that
 * document (loop.rights_unknown). So a node that has just joined, or has lost
 * the file, is never open by accident.
 *
 * A document does not say at which feature level it was in force. After each
 * start, the table therefore grants only what old rules did (old_rules.h),
 * until the node has a map without such rules and the document that it names.
 * The file and the shard always have the cluster's own document.
 *
 * Until it is a member, a node with initial-admin-password-file has that admin
 * as its only user. The setting `requirepass` adds the user `default` to every
 * table of this node, but never to the document.
 *
 * From LEVEL_OF_REQUIRED_LOGINS, a node with `requirepass` has the cluster
 * record that a login is required, so that losing the setting opens nothing.
 * Until then, its file `logins` says so. It asks only once per start, or no
 * command could end the requirement.
 *
 * Call users_save() and users_tick() on loop 0, the rest on the main loop. */
#ifndef NODE_SHELL_SECURITY_USERS_H
#define NODE_SHELL_SECURITY_USERS_H

#include "proto/map/map.h"

struct node;

#define USERS_NO_LOGIN                                                         \
    "the cluster requires a login and has no users: restart this node with "   \
    "requirepass"

/* Loads the `access` file. Call when the loops exist but do not run yet. A
 * damaged file is fetched again from the cluster. Fails with WRONG_VERSION or
 * DENIED, and a message in error[DATADIR_ERROR_SIZE]. */
enum status users_open(struct node *n, char *error);
/* Call just before the node becomes a member. A founder makes its initial admin
 * durable, which may fail with IO_ERROR. A joining node drops that admin in
 * favor of the cluster's users. */
enum status users_enter(struct node *n, const struct cluster_map *map);
/* Updates loop.rights_unknown. Call before the loops receive `map`. */
void users_follow_map(struct node *n, const struct cluster_map *map);
/* Enforces and saves the shard's new users and roles (EFFECT_ACCESS_SAVE). */
void users_save(struct node *n);
/* Retries a failed save, and has required logins recorded. Call every
 * 100 ms. */
void users_tick(struct node *n);

#endif
