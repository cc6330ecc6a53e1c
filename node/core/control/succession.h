/* succession.h - which replicas a node has yet to receive.
 *
 * A replaced node names its heir in the map. The heir may itself be replaced
 * before it has everything, so heirs form chains. Pure. */
#ifndef NODE_CORE_CONTROL_SUCCESSION_H
#define NODE_CORE_CONTROL_SUCCESSION_H

#include "proto/map/map_change.h"

/* Find a change that points a node at the end of its chain; false if none is
 * needed. It must come before the removal of the nodes in between. */
bool succession_shorten(const struct cluster_map *map, struct map_change *out);

/* Why `node` is not ready because of `g`, apart from the state of its own
 * replica. Static text, or NULL if there is no such reason. */
const char *succession_pending(const struct cluster_map *map,
                               const struct map_group *g, uint32_t node);

#endif
