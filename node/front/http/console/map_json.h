/* map_json.h - the documents that need only the map and the users. Pure. */
#ifndef NODE_FRONT_HTTP_CONSOLE_MAP_JSON_H
#define NODE_FRONT_HTTP_CONSOLE_MAP_JSON_H

#include "client/view/json.h"
#include "proto/auth/rights.h"
#include "proto/map/map.h"

json_t *map_json_slots(const struct cluster_map *map);
json_t *map_json_users(const struct cluster_map *map, const struct access *a);
/* The keyspaces in which `who` may read or write some key. Only a primary
 * has writable keys. */
json_t *map_json_keyspaces(const struct cluster_map *map,
                           const struct holder *who);

#endif
