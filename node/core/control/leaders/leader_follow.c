/* leader_follow.c - see leader_follow.h. */
#include "node/core/control/leaders/leader_follow.h"

#include <stdio.h>

#include "node/core/control/leaders/client_meter.h"
#include "proto/base/sorted.h"
#include "proto/map/map_move.h"

enum {
    /* Requests in the meter's twenty seconds. */
    LOAD_MIN = 200,  /* fewer are no reason to move a leader */
    SAMPLE_MIN = 40, /* fewer do not tell where a group's clients are */
    /* Percent of the requests. */
    SHARE_TO_FOLLOW = 90,
    SHARE_TO_JOIN = 80, /* suffices for a group if the cluster has the above */
    SHARE_TO_STAY = 67,
    SHARE_COSTLY = 25,
    /* Percent of an event loop's time. */
    CPU_TO_FOLLOW = 80,
    CPU_TO_STAY = 90,
    /* Percent of the highest weight among the nodes of a group. */
    WEIGHT_TO_FOLLOW = 75,
};

/* The sums over the groups that have the same main entry node. */
struct entry {
    uint64_t requests, costly;
    unsigned gathered;
    /* It forwards requests, or would without the marks. Otherwise its clients
     * may be cluster clients that the frontend did not recognize. */
    bool forwards;
    uint64_t leads_costly; /* those that this node serves, from any node */
    double cpu_to_gain;    /* what other nodes spend on its costly requests */
};

struct totals {
    const struct balance *p;
    struct entry nodes[NODE_COUNT_MAX]; /* in map order */
    uint64_t all;
    unsigned spread;
    uint32_t main_node; /* has SHARE_TO_FOLLOW of all requests; or 0 */
};

static unsigned place_of(const struct totals *s, uint32_t node)
{
    return SORTED_PLACE(s->p->map->nodes, s->p->map->n_nodes, id, node);
}

static struct node_facts node_of(const struct totals *s, uint32_t node)
{
    const struct node_facts *f =
        SORTED_FIND(s->p->facts->nodes, s->p->facts->n_nodes, node, node);

    return f ? *f : (struct node_facts){0};
}

/* Returns NULL unless the group's clients are known, and name known nodes. */
static const struct group_facts *facts_of(const struct balance *p,
                                          const struct map_group *g)
{
    const struct group_facts *f = balance_recent_facts(p, g->id);

    if (!f || !f->clients.known || !map_node_find(p->map, f->leader))
        return NULL;
    return !f->clients.node || map_node_find(p->map, f->clients.node) ? f
                                                                      : NULL;
}

static bool has_share(const struct group_clients *c, uint32_t node,
                      uint64_t percent)
{
    return c->node == node && UINT64_C(100) * c->at_node >= percent * c->all;
}

static bool attracts(const struct entry *e)
{
    return e->forwards && e->requests >= LOAD_MIN &&
           client_meter_lasts(e->gathered);
}

static void add_group(struct totals *s, const struct map_group *g,
                      const struct group_facts *f)
{
    const struct group_clients *c = &f->clients;
    struct entry *e = &s->nodes[place_of(s, c->node)];

    s->all += c->all;
    s->spread |= c->spread;
    if (!c->node)
        return;
    e->requests += c->at_node;
    e->costly += c->costly;
    e->gathered |= c->gathered;
    e->forwards |= f->leader != c->node || balance_follows(g);
    if (c->costly && f->leader != c->node)
        e->cpu_to_gain += (double)node_of(s, f->leader).cpu_percent *
                          c->costly /
                          (double)s->nodes[place_of(s, f->leader)].leads_costly;
}

/* Returns false if leaders do not follow clients in this cluster. */
static bool totals_init(struct totals *s, const struct balance *p)
{
    const struct cluster_map *map = p->map;

    *s = (struct totals){.p = p};
    for (unsigned i = 1; i < map->n_groups; i++) {
        const struct group_facts *f = facts_of(p, &map->groups[i]);
        if (f)
            s->nodes[place_of(s, f->leader)].leads_costly += f->clients.costly;
    }
    for (unsigned i = 1; i < map->n_groups; i++)
        if (facts_of(p, &map->groups[i]))
            add_group(s, &map->groups[i], facts_of(p, &map->groups[i]));
    for (unsigned i = 0; i < map->n_nodes; i++)
        if (attracts(&s->nodes[i]) &&
            100 * s->nodes[i].requests >= SHARE_TO_FOLLOW * s->all)
            s->main_node = map->nodes[i].id;
    return !map->ignores_clients;
}

/* Serving most requests costs a node less than forwarding them, however busy it
 * is. Scans and scripts cost it more. */
static bool is_costly(const struct entry *e)
{
    return 100 * e->costly > SHARE_COSTLY * e->requests;
}

bool leader_follow_binds(const struct group_facts *f)
{
    const struct group_clients *c = &f->clients;
    const struct entry e = {.requests = c->at_node, .costly = c->costly};

    return c->known && has_share(c, f->leader, SHARE_TO_FOLLOW) &&
           !is_costly(&e);
}

/* Returns the node of the group's clients if it does not follow them yet. */
static uint32_t wanted_node(const struct totals *s, const struct map_group *g,
                            const struct group_facts *f)
{
    const struct group_clients *c = &f->clients;
    const bool quiet = f->load.known && c->all < SAMPLE_MIN;
    uint32_t node = 0;

    if (quiet || has_share(c, s->main_node, SHARE_TO_JOIN))
        node = s->main_node;
    else if (c->node && has_share(c, c->node, SHARE_TO_FOLLOW) &&
             __builtin_popcount(c->gathered) >= 4 &&
             attracts(&s->nodes[place_of(s, c->node)]))
        node = c->node;
    return balance_follows(g) && g->replicas[0].node == node ? 0 : node;
}

static bool is_fit(const struct totals *s, uint32_t node)
{
    const struct node_facts n = node_of(s, node);

    return balance_is_healthy(s->p, place_of(s, node)) && n.loops &&
           n.free_bytes && !n.hidden && !n.slow && !n.hung;
}

/* Returns true if the owner wants another of the group's nodes to do clearly
 * more of the work than `node`. */
static bool is_outweighed(const struct cluster_map *map,
                          const struct map_group *g, uint32_t node)
{
    const uint32_t weight = map_node_find(map, node)->weight;

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct map_node *n = map_node_find(map, g->replicas[i].node);
        if (g->replicas[i].state == REPLICA_ACTIVE &&
            100 * weight < WEIGHT_TO_FOLLOW * n->weight)
            return true;
    }
    return false;
}

/* Returns why `node` must not lead the group now, or NULL. */
static const char *obstacle(const struct totals *s, const struct map_group *g,
                            const struct group_facts *f, uint32_t node)
{
    const struct entry *e = &s->nodes[place_of(s, node)];

    if (!map_replica_on(g, node))
        return "it has no replica there";
    if (is_outweighed(s->p->map, g, node))
        return "that node's weight is too low";
    if (!is_fit(s, node))
        return "that node is drained, unreachable, slow or short of space";
    if (g->sealed || !balance_is_settled(g) || map_move_of(s->p->map, g->id))
        return "its replicas or slots are moving";
    if (is_costly(e) &&
        node_of(s, node).cpu_percent + e->cpu_to_gain >= CPU_TO_FOLLOW)
        return "scans or scripts would saturate that node";
    if (g->leader_reason == LEADER_ON_REQUEST && balance_is_held(s->p, g))
        return "its leader was recently transferred";
    return f->backs_off ? "its clients have moved too often" : NULL;
}

/* Returns why a group should stop following, or PLAN_NO_REASON. */
static enum plan_reason reason_to_stop(const struct totals *s,
                                       const struct map_group *g,
                                       const struct group_facts *f)
{
    const uint32_t node = g->replicas[0].node;
    const struct group_clients *c = &f->clients;
    const struct entry *e = &s->nodes[place_of(s, node)];
    bool left;

    if (is_outweighed(s->p->map, g, node))
        return PLAN_LOW_WEIGHT;
    if (is_costly(e) && node_of(s, node).cpu_percent >= CPU_TO_STAY)
        return PLAN_SATURATED;
    if (!f->load.known || has_share(c, node, SHARE_TO_STAY))
        return PLAN_NO_REASON;
    if (c->all >= LOAD_MIN)
        left = client_meter_lasts(c->spread) ||
               (c->node != node && client_meter_lasts(c->gathered));
    else
        left = s->all >= LOAD_MIN &&
               100 * e->requests < SHARE_TO_STAY * s->all &&
               (s->main_node || client_meter_lasts(s->spread));
    return left ? PLAN_CLIENTS_LEFT : PLAN_NO_REASON;
}

struct plan leader_follow_next(const struct balance *p)
{
    struct plan next = {0};
    struct totals s;

    if (!totals_init(&s, p))
        return next;
    for (unsigned i = 1; i < p->map->n_groups; i++) {
        const struct map_group *g = &p->map->groups[i];
        const struct group_facts *f = facts_of(p, g);
        const uint32_t node = f ? wanted_node(&s, g, f) : 0;
        const struct map_replica *r = g->replicas;
        enum plan_reason why = PLAN_NO_REASON;

        if (node && !obstacle(&s, g, f, node)) {
            why = PLAN_CLIENTS;
            r = map_replica_on(g, node);
        } else if (f && balance_follows(g) && !g->sealed) {
            why = reason_to_stop(&s, g, f);
        }
        if (why && !next.verdict)
            next = (struct plan){.verdict = PLAN_CHANGE, .why = why,
                                 .group = g->id, .replica = r->id};
        else if (why && why == next.why && next.n_chain < PLAN_CHAIN_MAX)
            next.chain[next.n_chain++] = (struct plan_transfer){g->id, r->id};
    }
    next.change = (struct map_change){
        .kind = MAP_REPLICA_FIRST, .epoch = p->map->epoch,
        .group = next.group, .replica = next.replica,
        .value = next.why == PLAN_CLIENTS ? LEADER_FOR_CLIENTS
                                          : LEADER_FOR_BALANCE};
    return next;
}

void leader_follow_describe(const struct balance *p, struct plan_reply *out)
{
    unsigned following = 0;
    char kept[128] = "";
    struct totals s;

    if (!totals_init(&s, p))
        return;
    for (unsigned i = 1; i < p->map->n_groups; i++) {
        const struct map_group *g = &p->map->groups[i];
        const struct group_facts *f = facts_of(p, g);
        const uint32_t first = g->replicas[0].node;
        /* The mark stays while the node cannot lead. */
        const bool away = f && balance_follows(g) && f->leader != first &&
                          !is_fit(&s, first);
        const uint32_t wanted = f ? wanted_node(&s, g, f) : 0;
        const uint32_t node = !wanted && away ? first : wanted;
        const char *why = node ? obstacle(&s, g, f, node) : NULL;

        following += balance_follows(g) && !away;
        if (why && !kept[0])
            snprintf(kept, sizeof kept, "; group %u does not follow them to "
                     "node %u: %s", g->id, node, why);
    }
    if (following || kept[0])
        snprintf(out->leaders, sizeof out->leaders,
                 "%u of %u leaders follow their clients%s", following,
                 p->map->n_groups - 1, kept);
}
