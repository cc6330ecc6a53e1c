/* map_scatter.h - the slot table of a cluster that was upgraded from 0.2.0. */
#ifndef TESTS_UNIT_PROTO_MAP_SCATTER_H
#define TESTS_UNIT_PROTO_MAP_SCATTER_H

#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "proto/map/map.h"
#include "proto/slot.h"

struct ring_point {
    uint64_t hash;
    uint32_t group;
};

static inline int ring_compare(const void *x, const void *y)
{
    const struct ring_point *a = x, *b = y;

    return (a->hash > b->hash) - (a->hash < b->hash);
}

static inline uint64_t ring_hash(uint32_t a, uint32_t b, uint64_t seed)
{
    uint8_t bytes[8];

    put_u32(bytes, a);
    put_u32(bytes + 4, b);
    return XXH3_64bits_withSeed(bytes, sizeof bytes, seed);
}

/* Each group has points on a ring, and a slot belongs to the next point. */
static inline void map_scatter(struct cluster_map *map)
{
    struct buf ring = {0};
    struct ring_point *v;
    size_t n;

    for (unsigned i = 1; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        for (uint32_t k = 0; k < (g->weight * 512 + 99) / 100; k++)
            buf_append(&ring,
                       &(struct ring_point){ring_hash(g->id, k, 1), g->id},
                       sizeof *v);
    }
    v = (void *)ring.data;
    n = ring.size / sizeof *v;
    if (!n)
        abort();
    qsort(v, n, sizeof *v, ring_compare);
    for (uint32_t s = 0; s < SLOT_COUNT; s++) {
        const uint64_t hash = ring_hash(s, 0, 2);
        size_t at = 0;
        for (size_t left = n; left > 1; left -= left / 2)
            at += v[at + left / 2 - 1].hash < hash ? left / 2 : 0;
        map->owner[s] = v[(at + (v[at].hash < hash)) % n].group;
    }
    buf_release(&ring);
}

static inline unsigned map_ranges(const struct cluster_map *map)
{
    unsigned n = 1;

    for (unsigned s = 1; s < SLOT_COUNT; s++)
        n += map->owner[s] != map->owner[s - 1];
    return n;
}

#endif
