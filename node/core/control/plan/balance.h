/* balance.h - chooses the nodes that gain and lose replicas.
 *
 * A node's load is its replica count divided by its weight. Each balancing step
 * lowers the sum of replicas^2 / weight over all nodes, so balancing
 * terminates. A group's replicas are spread over the zones: no zone gets more
 * than an even share while another placement exists. Pure. */
#ifndef NODE_CORE_CONTROL_PLAN_BALANCE_H
#define NODE_CORE_CONTROL_PLAN_BALANCE_H

#include "node/core/control/plan/planner.h"

struct balance {
    const struct cluster_map *map;
    const struct facts *facts;
    uint64_t clock_ms;
    /* Number of zones that have a node that is not leaving. */
    unsigned zones;
    uint16_t zone[NODE_COUNT_MAX];        /* per node, in map order */
    unsigned replicas[NODE_COUNT_MAX];    /* not counting leaving replicas */
    unsigned leads[NODE_COUNT_MAX];       /* data groups that it should lead */
    uint64_t bytes[NODE_COUNT_MAX];       /* total size of the node's stores */
    /* New replicas being copied to the node, in groups that have a leader. */
    unsigned creating[NODE_COUNT_MAX];
    unsigned copies;                      /* sum of `creating` */
    uint16_t order[NODE_COUNT_MAX];       /* node indexes, least loaded first */
};

void balance_count(struct balance *p, const struct cluster_map *map,
                   const struct facts *facts, uint64_t clock_ms);

/* Returns the group's target number of voters: map_meta_voters() for the meta
 * group, and `g->wanted` for the others. */
unsigned balance_wanted(const struct cluster_map *map,
                        const struct map_group *g);

/* Returns the number of the group's replicas that are not leaving. */
unsigned balance_staying(const struct map_group *g);

/* Returns true if no replica of `g` is being added or removed. */
bool balance_is_settled(const struct map_group *g);

/* Returns true if the preferred leader of `g` is connected, and should stay
 * because it was chosen recently (leaders/leader_holds.h). */
bool balance_is_held(const struct balance *p, const struct map_group *g);

/* Returns true if the preferred leader of `g` must stay with its clients
 * (leaders/leader_follow.h). It still counts in `leads`. */
static inline bool balance_follows(const struct map_group *g)
{
    return g->leader_reason == LEADER_FOR_CLIENTS &&
           g->replicas[0].state == REPLICA_ACTIVE;
}

/* Returns the group's facts, or NULL if no leader has reported recently. */
const struct group_facts *balance_recent_facts(const struct balance *p,
                                               uint32_t group);

/* Returns true if `free_bytes` is enough for a replica of size `bytes`, with
 * headroom for data that is written during the copy. */
bool balance_suffices(uint64_t free_bytes, uint64_t bytes);

/* Returns true if the node at index `place` is silent and has no replicas. */
static inline bool balance_is_replaced(const struct balance *p, unsigned place)
{
    return p->map->nodes[place].silent_since && !p->replicas[place];
}

/* Returns true if so many nodes are silent that a network fault is likely.
 * Silent nodes without replicas were already replaced and do not count. */
bool balance_many_silent(const struct balance *p);

/* Returns true if the node at index `place` of the map is serving and was heard
 * from recently. */
bool balance_is_healthy(const struct balance *p, unsigned place);

/* Returns true if at least half of the nodes can reach the node at index
 * `place`, and it has space for a replica of `g`. */
bool balance_fit(const struct balance *p, unsigned place,
                 const struct map_group *g);

/* Returns true if `node` (may be 0) can start a replica of `g` now. */
bool balance_can_take(const struct balance *p, uint32_t node,
                      const struct map_group *g);

/* Chooses the node for a new replica of `g` that replaces `out` (may be NULL).
 * Prefers an even spread over zones, then a node that receives no other copy,
 * then the lowest load. The caller waits until balance_can_take(). Returns 0 if
 * no healthy node is eligible. */
uint32_t balance_replacement(const struct balance *p, const struct map_group *g,
                             const struct map_replica *out);

/* Returns `node`, unless moving `out` there makes `g` survive fewer zone
 * failures and another node avoids that. If `patient`, that may be one that is
 * drained, or unreachable but not yet due to be replaced. */
uint32_t balance_safer(const struct balance *p, const struct map_group *g,
                       const struct map_replica *out, uint32_t node,
                       bool patient);

/* Returns the number of healthy nodes without a replica of `g`. Sets `*now` to
 * how many of them could accept one immediately. */
unsigned balance_others(const struct balance *p, const struct map_group *g,
                        unsigned *now);

/* Finds the move of a replica of `g` that best evens out the load. Sets `*out`
 * to the replica and `*heir` to its new node. Returns the gain, or 0 if no move
 * helps. */
double balance_better(const struct balance *p, const struct map_group *g,
                      const struct map_replica **out, uint32_t *heir);
/* Like balance_better(), but moves a replica out of a zone that has too
 * many. */
bool balance_better_zone(const struct balance *p, const struct map_group *g,
                         const struct map_replica **out, uint32_t *heir);

/* Like balance_better(), but lowers the sum of bytes^2 / weight. The move must
 * be worth the copying and must not make the replica counts less even. */
bool balance_better_bytes(const struct balance *p, const struct map_group *g,
                          const struct map_replica **out, uint32_t *heir);

/* Like balance_better(), for leaders that no transfer can even out. That
 * happens if a few nodes share all their groups, and have too few because they
 * also hold the meta group. The move evens out the replicas of data groups. */
bool balance_better_leaders(const struct balance *p, const struct map_group *g,
                            const struct map_replica **out, uint32_t *heir);

/* Returns a number that is positive if the leaders become more even when the
 * node at index `from` has one less and `to` one more, and 0 if as even. */
int64_t balance_leader_gain(const struct balance *p, unsigned from,
                            unsigned to);

/* Returns true if a healthy node should lead a group instead of node `at`. */
bool balance_leads_too_many(const struct balance *p, unsigned at);

/* Returns a replica that would be a better preferred leader of `g`, or NULL. */
const struct map_replica *balance_leader(const struct balance *p,
                                         const struct map_group *g);

/* Returns the best replica to remove if `g` has too many. */
const struct map_replica *balance_spare(const struct balance *p,
                                        const struct map_group *g);

/* Returns the group's preferred leader, or NULL if all replicas are leaving. */
const struct map_replica *balance_preferred(const struct map_group *g);

#endif
