/* leader_spread.c - see leader_spread.h. */
#include "node/core/control/leader_spread.h"

#include <stdlib.h>

#include "proto/base/sorted.h"

enum { NO_LOOP = 0, COST_FRACTION_BITS = 40 };

/* Indexes into `node_leads` and `loop_leads`. */
struct position {
    unsigned node, loop;
};

struct transfer {
    struct position from, to;
    uint32_t group;
    const struct map_replica *replica;
};

struct cost {
    int64_t nodes, loops;
};

struct spread {
    const struct cluster_map *map;
    unsigned loops[NODE_COUNT_MAX]; /* 0 if the node is excluded */
    unsigned first_loop[NODE_COUNT_MAX];
    int64_t node_leads[NODE_COUNT_MAX], *loop_leads;
    struct cost cost; /* relative to the current placement */
    struct transfer *transfers;
    unsigned n_transfers;
};

static struct position position_of(const struct spread *s, uint32_t group,
                                   const struct map_replica *r)
{
    unsigned at = SORTED_PLACE(s->map->nodes, s->map->n_nodes, id, r->node);

    if (!group || !s->loops[at])
        return (struct position){at, NO_LOOP};
    return (struct position){at, s->first_loop[at] + group % s->loops[at]};
}

/* Counts the group's leader, and lists its possible leader transfers. */
static void add_group(struct spread *s, const struct map_group *g, bool held)
{
    const struct map_replica *leader = balance_preferred(g);
    struct transfer t = {.group = g->id};

    if (!leader || !g->id)
        return;
    t.from = position_of(s, g->id, leader);
    s->loop_leads[t.from.loop]++;
    if (held || balance_follows(g) || g->sealed || !s->loops[t.from.node] ||
        !balance_is_settled(g))
        return;
    for (unsigned k = 1; k < g->n_replicas; k++) {
        t.replica = &g->replicas[k];
        t.to = position_of(s, g->id, t.replica);
        if (s->loops[t.to.node])
            s->transfers[s->n_transfers++] = t;
    }
}

/* Returns a key that is equal for transfers with the same effect on the
 * cost. */
static uint64_t route_of(const struct transfer *t)
{
    return (uint64_t)t->from.loop << 40 | (uint64_t)t->to.loop << 16 |
           t->to.node;
}

static int compare_transfers(const void *x, const void *y)
{
    const struct transfer *a = x, *b = y;

    if (route_of(a) != route_of(b))
        return route_of(a) > route_of(b) ? -1 : 1; /* the meta group last */
    return a->group < b->group ? -1 : a->group > b->group;
}

/* Keeps one of each set of transfers that have the same effect on the cost.
 * This shortens the search for pairs when few nodes have many groups. */
static void drop_equivalent_transfers(struct spread *s)
{
    struct transfer *v = s->transfers;
    unsigned kept = 0;

    qsort(v, s->n_transfers, sizeof *v, compare_transfers);
    for (unsigned i = 0; i < s->n_transfers; i++)
        if (!kept || route_of(&v[i]) != route_of(&v[kept - 1]))
            v[kept++] = v[i];
    s->n_transfers = kept;
}

static int64_t node_cost(const struct spread *s, unsigned at)
{
    return (s->node_leads[at] * s->node_leads[at] << COST_FRACTION_BITS) /
           s->map->nodes[at].weight;
}

static void add_leaders(struct spread *s, struct position at, int64_t n)
{
    s->cost.nodes -= node_cost(s, at.node);
    s->node_leads[at.node] += n;
    s->cost.nodes += node_cost(s, at.node);
    if (at.loop != NO_LOOP)
        s->cost.loops += n * (2 * s->loop_leads[at.loop] + n);
    s->loop_leads[at.loop] += n;
}

static void move_leader(struct spread *s, struct position from,
                        struct position to)
{
    add_leaders(s, from, -1);
    add_leaders(s, to, 1);
}

/* Returns the leader transfer that spreads leaders most evenly, or NULL if none
 * improves on the current placement. If `after` is set, considers only
 * transfers away from the node that it adds a leader to, or to the node that it
 * takes one from. */
static const struct transfer *best_transfer(struct spread *s,
                                            const struct transfer *after)
{
    const struct transfer *best = NULL;
    struct cost lowest = {0};

    for (unsigned i = 0; i < s->n_transfers; i++) {
        const struct transfer *t = &s->transfers[i];
        if (after && t->from.node != after->to.node &&
            t->to.node != after->from.node)
            continue;
        move_leader(s, t->from, t->to);
        if (s->cost.nodes < lowest.nodes ||
            (s->cost.nodes == lowest.nodes && s->cost.loops < lowest.loops)) {
            lowest = s->cost;
            best = t;
        }
        move_leader(s, t->to, t->from);
    }
    return best;
}

static const struct transfer *next_transfer(struct spread *s)
{
    const struct transfer *next = best_transfer(s, NULL);

    for (unsigned i = 0; !next && i < s->n_transfers; i++) {
        const struct transfer *t = &s->transfers[i];
        move_leader(s, t->from, t->to);
        if (s->cost.loops < 0 && best_transfer(s, t))
            next = t;
        move_leader(s, t->to, t->from);
    }
    return next;
}

const struct map_replica *leader_spread_next(const struct balance *p,
                                             uint32_t *group)
{
    struct spread s = {.map = p->map};
    const struct map_replica *replica = NULL;
    const struct transfer *next;
    unsigned n_loops = NO_LOOP + 1;
    bool several = false;

    for (unsigned i = 0; i < p->map->n_nodes; i++) {
        const struct node_facts *f = SORTED_FIND(
            p->facts->nodes, p->facts->n_nodes, node, p->map->nodes[i].id);
        s.loops[i] = f && balance_is_healthy(p, i) ? f->loops : 0;
        s.first_loop[i] = n_loops;
        s.node_leads[i] = p->leads[i];
        n_loops += s.loops[i];
        several |= s.loops[i] > 1;
    }
    if (!several)
        return NULL;
    s.loop_leads = xcalloc(n_loops, sizeof *s.loop_leads);
    s.transfers = xcalloc((size_t)p->map->n_groups * REPLICA_ROWS_MAX,
                          sizeof *s.transfers);
    for (unsigned i = 0; i < p->map->n_groups; i++)
        add_group(&s, &p->map->groups[i],
                  balance_is_held(p, &p->map->groups[i]));
    drop_equivalent_transfers(&s);
    next = next_transfer(&s);
    if (next) {
        *group = next->group;
        replica = next->replica;
    }
    free(s.transfers);
    free(s.loop_leads);
    return replica;
}
