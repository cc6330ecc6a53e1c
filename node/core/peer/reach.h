/* reach.h - the data groups whose changes this node cannot follow.
 *
 * A group is LOST once the node has reached no majority of its replicas for
 * REACH_LOST_S. Leaders and slots play no part, so neither an election nor a
 * move loses a group. Time is counted in steps, so the node's own stalls do not
 * count. Pure; a zeroed struct has lost nothing. */
#ifndef NODE_CORE_PEER_REACH_H
#define NODE_CORE_PEER_REACH_H

#include "proto/map/map.h"

struct peer_vitals;

enum { REACH_LOST_S = 20 }; /* outlasts a restart of most nodes */

struct reach {
    struct unreached {
        uint32_t group;
        unsigned seconds;
    } v[GROUP_COUNT_MAX]; /* sorted by group */
    unsigned n;
    bool lost_any, lost_all;
};

/* Returns true if `self` and those of `peers` that are up hold a majority of
 * `g`. */
bool reach_has_majority(const struct map_group *g, uint32_t self,
                        const struct peer_vitals *peers, unsigned n_peers);

/* Call once a second. */
void reach_step(struct reach *r, const struct cluster_map *map, uint32_t self,
                const struct peer_vitals *peers, unsigned n_peers);
bool reach_has_lost(const struct reach *r, uint32_t group);

#endif
