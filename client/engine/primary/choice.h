/* choice.h - chooses between the maps of a primary and its standbys. Pure. */
#ifndef CLIENT_ENGINE_PRIMARY_CHOICE_H
#define CLIENT_ENGINE_PRIMARY_CHOICE_H

#include "proto/map/map.h"

static inline bool choice_is_primary(const struct cluster_map *map)
{
    return map->role.kind == CLUSTER_PRIMARY;
}

/* Returns true if the cluster is a standby, or may have one. */
bool choice_has_relatives(const struct cluster_map *map);
/* Returns true if both clusters have the same lineage. */
bool choice_are_related(const struct cluster_map *a,
                        const struct cluster_map *b);
/* Returns true if a client's endpoints may include both clusters. That also
 * holds for a new standby, which has neither a lineage nor data. */
bool choice_are_compatible(const struct cluster_map *a,
                           const struct cluster_map *b);
/* Returns true if a client should leave `ours` for the cluster `other`. */
bool choice_prefers(const struct cluster_map *ours,
                    const struct cluster_map *other);

#endif
