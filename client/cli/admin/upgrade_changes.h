/* upgrade_changes.h - lists what raising the feature level changes for a
 * cluster, without anyone asking for it. Features that only become available
 * are not listed. */
#ifndef CLIENT_CLI_ADMIN_UPGRADE_CHANGES_H
#define CLIENT_CLI_ADMIN_UPGRADE_CHANGES_H

#include <jansson.h>

#include "proto/map/map.h"

/* Gives an array of objects with a `subject` and a `change`. */
json_t *upgrade_changes(const struct cluster_map *map);

#endif
