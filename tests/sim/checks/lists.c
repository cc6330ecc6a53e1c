/* lists.c - see lists.h. */
#include "tests/sim/checks/lists.h"

#include <inttypes.h>

#include "node/core/control/controller.h"
#include "node/core/control/plan/balance.h"

void lists_init(struct lists *l, struct cluster *c)
{
    *l = (struct lists){.c = c};
}

void lists_release(struct lists *l)
{
    map_free(l->map);
    l->map = NULL;
}

/* ---- J3: members are in the map ---- */

static void check_rows(struct lists *l, const struct replica *r,
                       const struct members *list)
{
    const struct map_group *g = l->map ? map_group_find(l->map, r->group)
                                       : NULL;

    for (unsigned i = 0; g && i < list->n; i++)
        if (!map_replica_find(g, list->v[i].replica))
            cluster_fail(l->c, "group %u: replica %" PRIu64 " is a member, and "
                         "has no row in the map of epoch %" PRIu64,
                         r->group, list->v[i].replica, l->map->epoch);
}

/* ---- J4: changes preserve fault tolerance ---- */

/* A leader forgets a member once it has removed it. So we record beforehand
 * which members will count as responsive for another LONGER_MS. */
enum { LONGER_MS = 200 };

static void record_responsive(struct lists *l, const struct shard *s,
                              const struct replica *r)
{
    const struct members *last = &l->group[r->group].last;
    instant later = instant_add(s->now, MS(LONGER_MS));
    uint32_t heard = 0;

    for (unsigned i = 0; i < last->n; i++)
        if (group_caught_up(r->raft, later, last->v[i].replica, UINT64_MAX))
            heard |= 1u << i;
    l->group[r->group].heard = heard;
    l->group[r->group].heard_at = s->now;
}

static bool was_responsive(const struct lists *l, const struct shard *s,
                           const struct replica *r, uint64_t id)
{
    const struct members *last = &l->group[r->group].last;

    if (members_find(group_members(r->raft), id) ||
        instant_since(s->now, l->group[r->group].heard_at).ms >= LONGER_MS)
        return false;
    for (unsigned i = 0; i < last->n; i++)
        if (last->v[i].replica == id)
            return l->group[r->group].heard >> i & 1;
    return false;
}

/* Returns how many more voters of `list` can fail, in the leader's view. */
static int slack(const struct lists *l, const struct shard *s,
                 const struct replica *r, const struct members *list)
{
    int well = 0;

    for (unsigned i = 0; i < list->n; i++) {
        uint64_t id = list->v[i].replica;
        well += list->v[i].role == MEMBER_VOTER &&
                (id == r->id ||
                 ((group_caught_up(r->raft, s->now, id, UINT64_MAX) ||
                   was_responsive(l, s, r, id)) &&
                  !controller_is_broken(s, id)));
    }
    return well - (int)members_quorum(list);
}

/* Returns how many failures the replicas that are not leaving could
 * tolerate. */
static int best_slack(const struct shard *s, const struct replica *r)
{
    const struct map_group *g = map_group_find(s->map, r->group);
    int stay = 0;

    for (unsigned i = 0; g && i < g->n_replicas; i++)
        stay += g->replicas[i].state != REPLICA_LEAVING;
    return stay ? (stay - 1) / 2 : 0;
}

static bool same_voters(const struct members *a, const struct members *b)
{
    for (unsigned i = 0; i < a->n; i++)
        if (a->v[i].role == MEMBER_VOTER &&
            !members_is_voter(b, a->v[i].replica))
            return false;
    return members_voters(a) == members_voters(b);
}

static void check_slack(struct lists *l, const struct shard *s,
                        const struct replica *r, const struct members *to)
{
    uint64_t index;
    const struct members *from = group_members_committed(r->raft, &index);
    int before, after;

    if (same_voters(from, to))
        return;
    before = slack(l, s, r, from);
    after = slack(l, s, r, to);
    if (!members_is_voter(to, r->id))
        cluster_fail(l->c, "group %u: its leader, replica %" PRIu64
                     ", takes itself out", r->group, r->id);
    if (after < 0 || after < MIN_OF(MIN_OF(before, 1), best_slack(s, r)))
        cluster_fail(l->c, "group %u: %u voters that bear %d failures become "
                     "%u that bear %d",
                     r->group, members_voters(from), before,
                     members_voters(to), after);
}

/* ---- J9: moves preserve the tolerance of zone failures ---- */

/* Returns the fewest zones whose loss stops `g` once `out` is on node `to`. */
static int fatal_zones(const struct lists *l, const struct map_group *g,
                       const struct map_replica *out, uint32_t to)
{
    int fewest = (int)l->c->o.zones;

    for (unsigned failed = 1; failed < 1u << l->c->o.zones; failed++) {
        unsigned lost = 0;

        for (unsigned i = 0; i < g->n_replicas; i++) {
            uint32_t node = &g->replicas[i] == out ? to : g->replicas[i].node;
            lost += failed >> (map_node_find(l->map, node)->zone[0] - 'a') & 1;
        }
        if (2 * lost >= g->n_replicas)
            fewest = MIN_OF(fewest, __builtin_popcount(failed));
    }
    return fewest;
}

static bool is_fit(const struct lists *l, uint32_t node)
{
    const struct sim_node *n = cluster_node(l->c, node);

    return n && l->unfit_until[n->place] <= l->c->now &&
           !map_node_find(l->map, node)->silent_since;
}

static void check_move(struct lists *l, const struct map_group *g,
                       const struct map_replica *out, uint32_t to)
{
    const int before = fatal_zones(l, g, NULL, 0);

    if (!is_fit(l, out->node) || fatal_zones(l, g, out, to) >= before)
        return;
    for (unsigned i = 0; i < l->map->n_nodes; i++) {
        const struct map_node *n = &l->map->nodes[i];

        if (n->state != NODE_LEAVING && is_fit(l, n->id) &&
            (n->id == out->node || !map_replica_on(g, n->id)) &&
            fatal_zones(l, g, out, n->id) >= before)
            cluster_fail(l->c, "group %u: the move from node %u to node %u "
                         "crowds a zone, and node %u would not",
                         g->id, out->node, to, n->id);
    }
}

static void check_zones(struct lists *l, const struct cluster_map *next)
{
    if (!l->c->o.zones || !l->map || next->epoch != l->map->epoch + 1)
        return;
    for (unsigned i = 0; i < l->map->n_groups; i++) {
        const struct map_group *g = &l->map->groups[i];
        const struct map_group *then = map_group_find(next, g->id);

        if (!then || then->n_replicas <= g->n_replicas ||
            !balance_is_settled(g))
            continue;
        for (unsigned k = 0; k < g->n_replicas; k++)
            if (then->replicas[k].state == REPLICA_LEAVING)
                check_move(l, g, &g->replicas[k],
                           then->replicas[g->n_replicas].node);
    }
}

/* ---- entry point ---- */

void lists_check(struct lists *l, const struct sim_node *n,
                 const struct shard *s, const struct replica *r)
{
    const struct members *list;
    uint64_t epoch;
    bool known;

    if (!l->c->o.moves || n->outside)
        return;
    if (!s->free_bytes || n->damaged)
        l->unfit_until[n->place] = l->c->now + SILENT_AFTER_MS;
    if (!r->group && r->machine.map &&
        (!l->map || r->machine.map->epoch > l->map->epoch)) {
        check_zones(l, r->machine.map);
        map_free(l->map);
        l->map = map_copy(r->machine.map);
    }
    if (group_role(r->raft) != GROUP_LEADER ||
        group_term(r->raft) < l->group[r->group].term || !l->map)
        return;
    list = group_members(r->raft);
    epoch = l->map->epoch;
    /* A new leader may have inherited its member list, so a loss of fault
     * tolerance is only checked within one term. */
    known = l->group[r->group].term == group_term(r->raft);
    if (known && l->group[r->group].epoch == epoch &&
        members_equal(&l->group[r->group].last, list)) {
        record_responsive(l, s, r);
        return;
    }
    check_rows(l, r, list);
    if (known && !members_equal(&l->group[r->group].last, list))
        check_slack(l, s, r, list);
    l->group[r->group].term = group_term(r->raft);
    l->group[r->group].epoch = epoch;
    l->group[r->group].last = *list;
    record_responsive(l, s, r);
}
