/* choice.c - see choice.h. */
#include "client/engine/primary/choice.h"

static bool has_lineage(const struct cluster_map *map)
{
    static const uint8_t none[ID_BYTES];

    return choice_is_primary(map) ||
           memcmp(map_lineage(map), none, ID_BYTES) != 0;
}

bool choice_has_relatives(const struct cluster_map *map)
{
    return map->role.epoch || map->archive_interval_ms;
}

bool choice_are_related(const struct cluster_map *a,
                        const struct cluster_map *b)
{
    return has_lineage(a) && !memcmp(map_lineage(a), map_lineage(b), ID_BYTES);
}

bool choice_are_compatible(const struct cluster_map *a,
                           const struct cluster_map *b)
{
    return !has_lineage(a) || !has_lineage(b) || choice_are_related(a, b);
}

bool choice_prefers(const struct cluster_map *ours,
                    const struct cluster_map *other)
{
    int order = memcmp(other->cluster, ours->cluster, ID_BYTES);

    if (!order || !choice_is_primary(other) ||
        !choice_are_compatible(ours, other))
        return false;
    if (other->role.generation != ours->role.generation)
        return other->role.generation > ours->role.generation;
    /* Rival promotions are ordered like their markers in the archive. */
    return !choice_is_primary(ours) || order > 0;
}
