/* map_initial.c - the first map of a cluster, from what `cluster init` asks.
 *
 * Replicas are dealt in rounds of as many groups as there are nodes. Within a
 * round each node is preferred leader once and holds each further place once,
 * so that load is even; from round to round the distance between a group's
 * replicas changes, so that the groups of a dead node do not all lean on the
 * same neighbour.
 *
 * If zones or weights differ, that order only breaks ties. Each replica goes to
 * a zone that has the fewest replicas of its group, and to the node there with
 * the lowest load for its weight. */
#include <assert.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "proto/map/map.h"
#include "proto/map/map_change.h"
#include "proto/map/map_zones.h"

enum { REPLICAS_DEFAULT = 3 };

static unsigned gcd(unsigned a, unsigned b)
{
    while (b) {
        unsigned rest = a % b;
        a = b;
        b = rest;
    }
    return a;
}

/* The `round`th of the steps that visit all of `n` places before repeating. */
static unsigned stride(unsigned n, unsigned round)
{
    unsigned coprimes = 0;

    for (unsigned s = 1; s < n; s++)
        coprimes += gcd(s, n) == 1;
    if (!coprimes)
        return 1;
    round %= coprimes;
    for (unsigned s = 1;; s++)
        if (gcd(s, n) == 1 && !round--)
            return s;
}

/* What each node has been dealt so far, by its place in the map. */
struct dealer {
    struct cluster_map *map;
    bool uniform; /* all nodes have the same zone and weight */
    unsigned replicas[NODE_COUNT_MAX], leads[NODE_COUNT_MAX];
};

/* The planner's measure (node/core/control/plan/balance.h). */
static bool has_less(const struct cluster_map *m, const unsigned *counts,
                     unsigned a, unsigned b)
{
    return (2 * (uint64_t)counts[a] + 1) * m->nodes[b].weight <
           (2 * (uint64_t)counts[b] + 1) * m->nodes[a].weight;
}

/* The place for a group's next replica, after the `n` in `chosen`. */
static unsigned choose(const struct dealer *d, const unsigned *chosen,
                       unsigned n, unsigned start, unsigned step)
{
    const struct cluster_map *m = d->map;
    unsigned best = 0, fewest = UINT_MAX;

    if (d->uniform)
        return (start + n * step) % m->n_nodes;
    for (unsigned i = 0; i < m->n_nodes; i++) {
        unsigned at = (start + i * step) % m->n_nodes, in_zone = 0;
        bool taken = false;
        for (unsigned k = 0; k < n; k++) {
            taken |= chosen[k] == at;
            in_zone += !strcmp(m->nodes[chosen[k]].zone, m->nodes[at].zone);
        }
        if (taken || in_zone > fewest ||
            (in_zone == fewest && !has_less(m, d->replicas, at, best)))
            continue;
        best = at;
        fewest = in_zone;
    }
    return best;
}

/* Deal the replicas of group `id` to nodes, beginning at place `start`. */
static void deal(struct dealer *d, uint32_t id, unsigned wanted, unsigned start,
                 unsigned step)
{
    struct cluster_map *m = d->map;
    struct map_group *g = &m->groups[id];
    unsigned replicas = MIN_OF(wanted, m->n_nodes);
    unsigned chosen[REPLICA_COUNT_MAX] = {0}, leader = 0;

    assert(replicas <= m->n_nodes && replicas <= REPLICA_COUNT_MAX);
    *g = (struct map_group){
        .id = id, .weight = MAP_WEIGHT_USUAL, .wanted = wanted};
    for (unsigned k = 0; k < replicas; k++) {
        chosen[k] = choose(d, chosen, k, start, step);
        d->replicas[chosen[k]]++;
        if (!d->uniform && has_less(m, d->leads, chosen[k], chosen[leader]))
            leader = k;
    }
    d->leads[chosen[leader]] += id != 0;
    for (unsigned k = 0; k < replicas; k++) {
        const struct map_node *node =
            &m->nodes[chosen[(leader + k) % replicas]];
        struct map_replica *r = &g->replicas[g->n_replicas++];
        r->id = m->next_replica++;
        r->node = node->id;
        memcpy(r->directory, node->directory, ID_BYTES);
        r->state = REPLICA_CREATING;
    }
}

static void deal_all(struct cluster_map *m, unsigned replicas)
{
    struct dealer d = {.map = m, .uniform = !map_has_zones(m)};
    unsigned n = m->n_nodes;

    assert(n);
    for (unsigned i = 1; i < n; i++)
        d.uniform &= m->nodes[i].weight == m->nodes[0].weight;
    /* The meta group is led by the node whose turn it is after the others. */
    deal(&d, 0, map_meta_voters(m), (m->n_groups - 1) % n, 1);
    for (unsigned g = 1; g < m->n_groups; g++)
        deal(&d, g, replicas, (g - 1) % n, stride(n, (g - 1) / n));
}

static int compare_nodes(const void *x, const void *y)
{
    const struct map_node *a = x, *b = y;

    return a->id < b->id ? -1 : a->id > b->id;
}

static void fill_slots(struct cluster_map *m)
{
    const unsigned n = m->n_groups - 1;

    for (unsigned g = 1, s = 0; g <= n; g++)
        while (s < g * SLOT_COUNT / n)
            m->owner[s++] = g;
}

static const char *plan_check(const struct map_plan *p)
{
    if (!p->n_nodes || p->n_nodes > NODE_COUNT_MAX)
        return "the number of nodes is out of range";
    if (!p->data_groups || p->data_groups > GROUP_COUNT_MAX)
        return "the number of groups is out of range (1 to 1024)";
    if (p->replicas > REPLICA_COUNT_MAX)
        return "the number of replicas is out of range (1 to 7)";
    if (p->replicas > p->n_nodes)
        return "there are fewer nodes than replicas requested";
    return NULL;
}

static struct cluster_map *build(const struct map_plan *p)
{
    struct cluster_map *m = xcalloc(1, sizeof *m);
    unsigned n = p->n_nodes;
    unsigned replicas = p->replicas ? p->replicas : REPLICAS_DEFAULT;

    memcpy(m->cluster, p->cluster, ID_BYTES);
    m->epoch = 1;
    m->next_replica = 1;
    m->n_nodes = n;
    m->nodes = xcalloc(n, sizeof *m->nodes);
    memcpy(m->nodes, p->nodes, n * sizeof *m->nodes);
    qsort(m->nodes, n, sizeof *m->nodes, compare_nodes);
    for (unsigned i = 0; i < n; i++)
        if (!m->nodes[i].weight)
            m->nodes[i].weight = MAP_WEIGHT_USUAL;
    m->n_keyspaces = 1;
    m->keyspaces = xcalloc(1, sizeof *m->keyspaces);
    memcpy(m->keyspaces[0].name, "default", sizeof "default");
    m->next_keyspace = 1;
    m->next_node = m->nodes[n - 1].id + 1;
    /* A restore is each group's move 1. */
    m->restoring = p->restoring || p->standby;
    m->next_move = m->restoring ? 2 : 1;
    if (p->standby)
        m->role = (struct map_role){.kind = CLUSTER_STANDBY, .epoch = m->epoch};
    m->level = p->level ? p->level : FEATURE_LEVEL;
    assert(m->level >= SERVING_LEVEL_MIN);
    m->keyspaces[0].atomic = true;
    m->replace_after_ms = REPLACE_AFTER_MS;
    m->copies = COPIES_USUAL;
    if (p->auto_groups)
        m->group_bytes = GROUP_BYTES_USUAL;
    m->on_demand = p->on_demand;
    m->move_rate = MOVE_RATE_USUAL;
    m->n_groups = p->data_groups + 1;
    m->groups = xcalloc(m->n_groups, sizeof *m->groups);
    deal_all(m, replicas);
    m->next_group = p->data_groups + 1;
    fill_slots(m);
    return m;
}

enum status map_initial(const struct map_plan *plan, struct cluster_map **out,
                        const char **why)
{
    const char *text = plan_check(plan);
    struct cluster_map *m;

    *out = NULL;
    if (text) {
        if (why)
            *why = text;
        return STATUS_INVALID;
    }
    m = build(plan);
    if (map_check(m, why)) {
        map_free(m);
        return STATUS_INVALID;
    }
    *out = m;
    return STATUS_OK;
}
