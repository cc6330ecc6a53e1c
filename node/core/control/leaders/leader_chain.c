/* leader_chain.c - see leader_chain.h. A breadth-first search, in which event
 * loops are the vertices and possible transfers the edges. */
#include "node/core/control/leaders/leader_chain.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/sorted.h"
#include "proto/map/map_move.h"

/* Bounds the time of one search for loops or load. */
enum { VISITS_MAX = 200000 };

/* What a chain evens out. It makes none of the earlier ones less even. */
enum goal { GOAL_NODES, GOAL_LOOPS, GOAL_LOAD };

struct edge {
    struct plan_transfer transfer;
    unsigned from, to; /* node indexes */
    unsigned from_loop, to_loop;
    double low, high;          /* load of the group */
    const struct edge *before; /* in the chain that reached it */
    struct edge *next;         /* in the search's queue */
};

struct host {
    bool usable;
    unsigned first_loop, loops;
    unsigned first_edge, n_edges;
    double weight, low, high;
};

struct graph {
    const struct balance *p;
    enum goal goal;
    struct host hosts[NODE_COUNT_MAX];
    struct edge *edges; /* by source, then the least loaded first */
    unsigned *loop_leads;
    bool *reached;      /* per loop */
    unsigned n_edges, n_loops, visits;
    double relief;      /* the least load that the first node must lose */
};

/* ---- the graph ---- */

static unsigned place_of(const struct graph *s, uint32_t node)
{
    return SORTED_PLACE(s->p->map->nodes, s->p->map->n_nodes, id, node);
}

static unsigned loop_of(const struct graph *s, unsigned at, uint32_t group)
{
    return s->hosts[at].first_loop + group % s->hosts[at].loops;
}

static void add_hosts(struct graph *s)
{
    const struct balance *p = s->p;

    for (unsigned i = 0; i < p->map->n_nodes; i++) {
        const struct node_facts *f = SORTED_FIND(
            p->facts->nodes, p->facts->n_nodes, node, p->map->nodes[i].id);
        unsigned loops = s->goal == GOAL_NODES ? 1 : f ? f->loops : 0;
        bool fit = s->goal != GOAL_LOAD ||
                   (f && f->free_bytes && !f->hidden && !f->slow && !f->hung);
        s->hosts[i] = (struct host){
            .usable = balance_is_healthy(p, i) && loops && fit,
            .first_loop = s->n_loops,
            .loops = MAX_OF(loops, 1u),
            .weight = p->map->nodes[i].weight};
        s->n_loops += s->hosts[i].loops;
    }
}

/* Adds each group's load to its actual leader. Excludes the nodes whose load is
 * unknown or about to change. Returns the others' mean load per weight. */
static double add_loads(struct graph *s)
{
    const struct cluster_map *map = s->p->map;
    double load = 0, weight = 0;

    for (unsigned i = 1; i < map->n_groups; i++) {
        const struct map_replica *first = balance_preferred(&map->groups[i]);
        const struct group_facts *f =
            balance_recent_facts(s->p, map->groups[i].id);
        struct host *h;
        if (first && (!f || f->leader != first->node))
            s->hosts[place_of(s, first->node)].usable = false;
        if (!f || !map_node_find(map, f->leader))
            continue;
        h = &s->hosts[place_of(s, f->leader)];
        h->usable &= f->load.known;
        h->low += f->load.low;
        h->high += f->load.high;
    }
    for (const struct host *h = s->hosts; h < s->hosts + map->n_nodes; h++) {
        load += h->usable ? (h->low + h->high) / 2 : 0;
        weight += h->usable ? h->weight : 0;
    }
    return weight > 0 ? load / weight : 0;
}

static bool is_in_step(const struct group_facts *f, uint64_t replica)
{
    for (unsigned i = 0; i < f->n; i++)
        if (f->replicas[i].replica == replica)
            return f->replicas[i].in_step && !f->replicas[i].broken;
    return false;
}

static void add_group(struct graph *s, const struct map_group *g, bool any)
{
    const struct map_replica *first = balance_preferred(g);
    const struct group_facts *f = balance_recent_facts(s->p, g->id);
    struct edge e = {.transfer.group = g->id};

    if (!first)
        return;
    e.from = place_of(s, first->node);
    e.from_loop = loop_of(s, e.from, g->id);
    s->loop_leads[e.from_loop]++;
    /* A new leader would have to repeat a part of a slot move. */
    if (!f || g->sealed || !balance_is_settled(g) || !s->hosts[e.from].usable ||
        balance_follows(g) || (!any && balance_is_held(s->p, g)) ||
        (s->goal == GOAL_LOAD && map_move_of(s->p->map, g->id)))
        return;
    e.low = f->load.low;
    e.high = f->load.high;
    for (unsigned k = 1; k < g->n_replicas; k++) {
        e.transfer.replica = g->replicas[k].id;
        e.to = place_of(s, g->replicas[k].node);
        e.to_loop = loop_of(s, e.to, g->id);
        if (s->hosts[e.to].usable &&
            (s->goal != GOAL_LOAD || is_in_step(f, e.transfer.replica)))
            s->edges[s->n_edges++] = e;
    }
}

static int compare_edges(const void *x, const void *y)
{
    const struct edge *a = x, *b = y;

    if (a->from != b->from)
        return a->from < b->from ? -1 : 1;
    if (a->high < b->high || a->high > b->high)
        return a->high < b->high ? -1 : 1;
    return (a->transfer.replica > b->transfer.replica) -
           (a->transfer.replica < b->transfer.replica);
}

static void add_edges(struct graph *s, bool any)
{
    const struct cluster_map *map = s->p->map;
    size_t rows = 0;

    for (unsigned i = 0; i < map->n_groups; i++)
        rows += map->groups[i].n_replicas;
    s->edges = xcalloc(rows, sizeof *s->edges);
    s->loop_leads = xcalloc(s->n_loops, sizeof *s->loop_leads);
    s->reached = xcalloc(s->n_loops, sizeof *s->reached);
    for (unsigned i = 1; i < map->n_groups; i++)
        add_group(s, &map->groups[i], any);
    qsort(s->edges, s->n_edges, sizeof *s->edges, compare_edges);
    for (unsigned i = s->n_edges; i--;) {
        s->hosts[s->edges[i].from].first_edge = i;
        s->hosts[s->edges[i].from].n_edges++;
    }
}

static void graph_release(struct graph *s)
{
    free(s->edges);
    free(s->loop_leads);
    free(s->reached);
}

/* ---- the search ---- */

static bool keeps_loops_even(const struct graph *s, const struct edge *in,
                             const struct edge *out)
{
    return in->to_loop == out->from_loop ||
           s->loop_leads[in->to_loop] < s->loop_leads[out->from_loop];
}

/* Returns the highest load per weight that the target of `in` may then have. */
static double load_after(const struct graph *s, const struct edge *in,
                         double shed)
{
    return (s->hosts[in->to].high + in->high - shed) / s->hosts[in->to].weight;
}

static double load_limit(const struct graph *s, const struct edge *first)
{
    const struct host *h = &s->hosts[first->from];

    return (h->low - s->relief) / h->weight;
}

static bool may_end(const struct graph *s, const struct edge *first,
                    const struct edge *last)
{
    const struct map_node *nodes = s->p->map->nodes;
    int64_t gain = balance_leader_gain(s->p, first->from, last->to);
    /* leader_spread.c rounds, and may break a tie between unequal weights. */
    bool as_even = gain > 0 || (!gain && nodes[first->from].weight ==
                                             nodes[last->to].weight);

    if (s->goal == GOAL_NODES)
        return gain > 0;
    if (s->goal == GOAL_LOOPS)
        return (as_even || last->to == first->from) &&
               s->loop_leads[last->to_loop] + 1 <
                   s->loop_leads[first->from_loop];
    if (!keeps_loops_even(s, last, first))
        return false;
    if (last->to == first->from) /* similar groups differ by chance */
        return first->low - last->high >= MAX_OF(s->relief, first->low / 3);
    return as_even && load_after(s, last, 0) <= load_limit(s, first);
}

static bool may_follow(const struct graph *s, const struct edge *first,
                       const struct edge *in, const struct edge *out)
{
    unsigned length = 0;

    if (s->reached[out->to_loop])
        return false;
    for (const struct edge *e = in; e; e = e->before)
        if (e->to == out->to || ++length > PLAN_CHAIN_MAX)
            return false;
    return keeps_loops_even(s, in, out) &&
           (s->goal != GOAL_LOAD ||
            load_after(s, in, out->high) <= load_limit(s, first));
}

/* Returns the last edge of a shortest chain that starts with `first`, or
 * NULL. */
static const struct edge *search(struct graph *s, struct edge *first)
{
    struct edge *tail = first;

    memset(s->reached, 0, s->n_loops * sizeof *s->reached);
    first->before = first->next = NULL;
    if (may_end(s, first, first))
        return first;
    for (const struct edge *in = first; in; in = in->next) {
        const struct host *h = &s->hosts[in->to];
        s->visits += h->n_edges;
        for (unsigned i = 0; i < h->n_edges; i++) {
            struct edge *out = &s->edges[h->first_edge + i];
            if (!may_follow(s, first, in, out))
                continue;
            out->before = in;
            out->next = NULL;
            if (may_end(s, first, out))
                return out;
            if (out->to == first->from)
                continue;
            s->reached[out->to_loop] = true;
            tail->next = out;
            tail = out;
        }
    }
    return NULL;
}

static struct plan plan_of(const struct graph *s, const struct edge *e)
{
    struct plan p = {.verdict = PLAN_CHANGE,
                     .why = s->goal == GOAL_LOAD ? PLAN_LOAD : PLAN_LEADERS};

    for (; e->before; e = e->before)
        p.chain[p.n_chain++] = e->transfer;
    p.node = s->p->map->nodes[e->from].id;
    p.group = e->transfer.group;
    p.replica = e->transfer.replica;
    p.change = (struct map_change){.kind = MAP_REPLICA_FIRST, .group = p.group,
                                   .replica = p.replica,
                                   .value = LEADER_FOR_BALANCE,
                                   .epoch = s->p->map->epoch};
    return p;
}

/* ---- counts ---- */

static struct plan even_out_loops(const struct balance *p)
{
    struct graph s = {.p = p, .goal = GOAL_LOOPS};
    const struct edge *last = NULL;
    unsigned fewest = UINT32_MAX;
    struct plan next = {0};

    add_hosts(&s);
    if (s.n_loops == p->map->n_nodes)
        return next;
    add_edges(&s, false);
    for (unsigned i = 0; i < s.n_edges; i++)
        fewest = MIN_OF(fewest, s.loop_leads[s.edges[i].to_loop]);
    for (unsigned i = 0; i < s.n_edges && !last && s.visits < VISITS_MAX; i++)
        if (s.loop_leads[s.edges[i].from_loop] > fewest + 1)
            last = search(&s, &s.edges[i]);
    if (last)
        next = plan_of(&s, last);
    graph_release(&s);
    return next;
}

struct plan leader_chain_for_counts(const struct balance *p, bool any)
{
    struct graph s = {.p = p};
    struct plan best = {0};

    add_hosts(&s);
    for (unsigned at = 0; at < p->map->n_nodes && !best.verdict; at++) {
        if (!balance_leads_too_many(p, at))
            continue;
        if (!s.edges)
            add_edges(&s, any);
        for (unsigned i = 0; i < s.hosts[at].n_edges; i++) {
            const struct edge *last =
                search(&s, &s.edges[s.hosts[at].first_edge + i]);
            struct plan next = last ? plan_of(&s, last) : best;
            if (!best.verdict || next.n_chain < best.n_chain)
                best = next;
        }
    }
    graph_release(&s);
    return best.verdict || any ? best : even_out_loops(p);
}

/* ---- load ---- */

/* Returns the highest load per weight that a chain leaves on its nodes. Each
 * transfer adds 1%, so that the shorter of two similar chains wins. */
static double cost_of(const struct graph *s, const struct edge *first,
                      const struct edge *last)
{
    const struct host *h = &s->hosts[first->from];
    double most = (h->high - first->high) / h->weight, factor = 1;
    double shed = last->to == first->from ? first->high : 0;

    for (const struct edge *e = last; e; e = e->before) {
        most = MAX_OF(most, load_after(s, e, shed));
        shed = e->high;
        factor += 0.01;
    }
    return most * factor;
}

/* Returns the best chain that relieves the node at index `at` of a tenth of its
 * load, or of half of its average group's if that is less. */
static struct plan relieve(struct graph *s, unsigned at)
{
    const struct host *h = &s->hosts[at];
    struct plan best = {0};
    double lowest = 0;

    s->relief = h->low / MAX_OF(10u, 2 * s->p->leads[at]);
    for (unsigned i = h->n_edges; i-- && s->visits < VISITS_MAX;) {
        struct edge *first = &s->edges[h->first_edge + i];
        const struct edge *last =
            first->low >= s->relief ? search(s, first) : NULL;
        if (last && (!best.verdict || cost_of(s, first, last) < lowest)) {
            lowest = cost_of(s, first, last);
            best = plan_of(s, last);
        }
    }
    return best;
}

struct plan leader_chain_for_load(const struct balance *p)
{
    struct graph s = {.p = p, .goal = GOAL_LOAD};
    struct plan best = {0};
    double mean, busiest;

    add_hosts(&s);
    mean = add_loads(&s);
    busiest = 1.25 * mean;
    for (unsigned at = 0; at < p->map->n_nodes; at++) {
        const struct host *h = &s.hosts[at];
        struct plan next;
        if (h->low < LOAD_LIGHT || h->low / h->weight <= busiest)
            continue;
        if (!s.edges)
            add_edges(&s, false);
        next = relieve(&s, at);
        if (!next.verdict)
            continue;
        busiest = h->low / h->weight;
        best = next;
        best.load_percent = (unsigned)(100 * busiest / mean);
    }
    graph_release(&s);
    return best;
}
