/* grants.h - the commands that give roles their rights to a recreated keyspace.
 *
 * Rules name a keyspace by its ID, so they do not cover a new one of the same
 * name. Only roles have such rules. Blocking. */
#ifndef CLIENT_CLI_RESCUE_GRANTS_H
#define CLIENT_CLI_RESCUE_GRANTS_H

#include <jansson.h>

#include "client/cli/rescue/workspace.h"

/* Keeps the roles of the source's access document, without any secrets. Prints
 * errors and returns an exit code. */
MUST_CHECK int grants_save(struct cli *cli, const struct workspace *w,
                           struct slice access);

/* Gives an array of shell commands, one for each rule for keyspace `old_id`
 * that its role lacks for `new_id`, which is cli->keyspace. The rules are the
 * saved ones and, in the `same_cluster`, those that the roles still have. */
json_t *grants_missing(struct cli *cli, const struct workspace *w,
                       bool same_cluster, uint32_t old_id, uint32_t new_id);

#endif
