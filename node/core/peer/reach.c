/* reach.c - see reach.h. */
#include "node/core/peer/reach.h"

#include "node/core/vitals.h"
#include "proto/base/sorted.h"

/* The map does not say whether a leaving replica still votes, so a majority
 * with or without such replicas counts. */
bool reach_has_majority(const struct map_group *g, uint32_t self,
                        const struct peer_vitals *peers, unsigned n_peers)
{
    int active = 0, leaving = 0; /* reachable minus unreachable replicas */

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct map_replica *r = &g->replicas[i];
        const struct peer_vitals *p =
            SORTED_FIND(peers, n_peers, node, r->node);
        int vote = r->node == self || (p && p->up) ? 1 : -1;
        active += r->state == REPLICA_ACTIVE ? vote : 0;
        leaving += r->state == REPLICA_LEAVING ? vote : 0;
    }
    return active > 0 || active + leaving > 0;
}

static unsigned seconds_of(const struct reach *r, uint32_t group)
{
    const struct unreached *u = SORTED_FIND(r->v, r->n, group, group);

    return u ? u->seconds : 0;
}

bool reach_has_lost(const struct reach *r, uint32_t group)
{
    return seconds_of(r, group) >= REACH_LOST_S;
}

void reach_step(struct reach *r, const struct cluster_map *map, uint32_t self,
                const struct peer_vitals *peers, unsigned n_peers)
{
    const struct reach before = *r;
    bool follows_any = false;

    r->n = 0;
    r->lost_any = false;
    for (unsigned i = 1; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        if (g->state == GROUP_BORN)
            continue;
        if (!reach_has_majority(g, self, peers, n_peers))
            r->v[r->n++] =
                (struct unreached){g->id, seconds_of(&before, g->id) + 1};
        if (reach_has_lost(r, g->id))
            r->lost_any = true;
        else
            follows_any = true;
    }
    r->lost_all = r->lost_any && !follows_any;
}
