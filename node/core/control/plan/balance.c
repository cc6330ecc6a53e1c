/* balance.c - see balance.h. */
#include "node/core/control/plan/balance.h"

#include <string.h>

#include "proto/base/planted.h"
#include "node/core/control/leaders/client_meter.h"
#include "proto/base/sorted.h"
#include "proto/map/map_zones.h"

/* Stores below this size are not moved to even out disk usage. */
#define BALANCE_BYTES_MIN (UINT64_C(1) << 30)

enum { LEADERLESS_MS = 2 * FACTS_OLD_MS };

static unsigned place_of(const struct balance *p, uint32_t node)
{
    return SORTED_PLACE(p->map->nodes, p->map->n_nodes, id, node);
}

const struct map_replica *balance_preferred(const struct map_group *g)
{
    for (unsigned i = 0; i < g->n_replicas; i++)
        if (g->replicas[i].state != REPLICA_LEAVING)
            return &g->replicas[i];
    return NULL;
}

static const struct group_facts *facts_of(const struct balance *p,
                                          uint32_t group)
{
    return SORTED_FIND(p->facts->groups, p->facts->n_groups, group, group);
}

const struct group_facts *balance_recent_facts(const struct balance *p,
                                               uint32_t group)
{
    const struct group_facts *f = facts_of(p, group);

    return f && f->reported_ms + FACTS_OLD_MS >= p->clock_ms ? f : NULL;
}

/* Returns true if `r` is on the node that the group's clients use. Of equally
 * good replicas, another is removed, or their requests would be forwarded. */
static bool has_clients(const struct balance *p, const struct map_group *g,
                        const struct map_replica *r)
{
    const struct group_facts *f = facts_of(p, g->id);

    if (balance_follows(g))
        return r == g->replicas;
    return f && f->clients.node == r->node &&
           client_meter_lasts(f->clients.gathered);
}

/* Returns a factor for the gain of moving `r` that only breaks ties. */
static double tie_factor(const struct balance *p, const struct map_group *g,
                         const struct map_replica *r)
{
    return has_clients(p, g, r) ? 0.999 : 1;
}

unsigned balance_wanted(const struct cluster_map *map,
                        const struct map_group *g)
{
    return g->id ? g->wanted : map_meta_voters(map);
}

unsigned balance_staying(const struct map_group *g)
{
    unsigned n = 0;

    for (unsigned i = 0; i < g->n_replicas; i++)
        n += g->replicas[i].state != REPLICA_LEAVING;
    return n;
}

bool balance_is_settled(const struct map_group *g)
{
    for (unsigned i = 0; i < g->n_replicas; i++)
        if (g->replicas[i].state != REPLICA_ACTIVE)
            return false;
    return true;
}

bool balance_is_held(const struct balance *p, const struct map_group *g)
{
    const struct group_facts *f = facts_of(p, g->id);
    const struct node_facts *n = SORTED_FIND(p->facts->nodes, p->facts->n_nodes,
                                             node, g->replicas[0].node);

    return f && f->held && n && n->loops;
}

bool balance_suffices(uint64_t free_bytes, uint64_t bytes)
{
    return free_bytes && bytes <= free_bytes / 2;
}

/* ---- counting ---- */

static void count_zones(struct balance *p)
{
    const struct cluster_map *m = p->map;

    for (unsigned i = 0; i < m->n_nodes; i++) {
        unsigned j = 0;
        while (strcmp(m->nodes[j].zone, m->nodes[i].zone))
            j++;
        p->zone[i] = (uint16_t)j; /* index of the zone's first node */
    }
    for (unsigned z = 0; z < m->n_nodes; z++) {
        bool serves = false;
        for (unsigned i = z; i < m->n_nodes && !serves; i++)
            serves = p->zone[i] == z && m->nodes[i].state != NODE_LEAVING;
        p->zones += serves;
    }
}

/* Returns true if one more replica costs less on node `a` than on node `b`. */
static bool is_less_loaded(const struct balance *p, unsigned a, unsigned b)
{
    uint64_t x = (2 * (uint64_t)p->replicas[a] + 1) * p->map->nodes[b].weight;
    uint64_t y = (2 * (uint64_t)p->replicas[b] + 1) * p->map->nodes[a].weight;

    return x < y;
}

static void sort_by_load(struct balance *p)
{
    for (unsigned i = 0; i < p->map->n_nodes; i++) {
        unsigned at = i;
        while (at && is_less_loaded(p, i, p->order[at - 1])) {
            p->order[at] = p->order[at - 1];
            at--;
        }
        p->order[at] = (uint16_t)i;
    }
}

/* Returns true if `g` has had no leader for longer than an election takes, so
 * no data is being copied. The first replica of a new group needs no leader. */
static bool is_leaderless(const struct balance *p, const struct map_group *g)
{
    const struct group_facts *f = facts_of(p, g->id);
    uint64_t told = MAX_OF(f ? f->reported_ms : 0, p->facts->since_ms);

    return g->n_replicas > 1 && told + LEADERLESS_MS < p->clock_ms;
}

void balance_count(struct balance *p, const struct cluster_map *map,
                   const struct facts *facts, uint64_t clock_ms)
{
    *p = (struct balance){.map = map, .facts = facts, .clock_ms = clock_ms};
    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        const struct map_replica *first = balance_preferred(g);
        const struct group_facts *f = facts_of(p, g->id);
        bool has_leader = !is_leaderless(p, g);
        for (unsigned k = 0; k < g->n_replicas; k++) {
            const struct map_replica *r = &g->replicas[k];
            unsigned at = place_of(p, r->node);
            if (f && r->state != REPLICA_LEAVING)
                p->bytes[at] += f->bytes;
            p->replicas[at] += r->state != REPLICA_LEAVING;
            p->creating[at] += has_leader && r->state == REPLICA_CREATING;
            p->copies += has_leader && r->state == REPLICA_CREATING;
            p->leads[at] += r == first && g->id;
        }
    }
    count_zones(p);
    sort_by_load(p);
}

bool balance_many_silent(const struct balance *p)
{
    unsigned nodes = 0, silent = 0;

    for (unsigned i = 0; i < p->map->n_nodes; i++) {
        bool is_silent = p->map->nodes[i].silent_since;
        nodes += !is_silent || p->replicas[i];
        silent += is_silent && p->replicas[i];
    }
    return silent > MAX_OF(1u, nodes / 4);
}

/* Like balance_is_healthy(), but the node may be drained. */
static bool is_present(const struct balance *p, unsigned place)
{
    const struct map_node *n = &p->map->nodes[place];
    const struct node_facts *f =
        SORTED_FIND(p->facts->nodes, p->facts->n_nodes, node, n->id);

    return n->state != NODE_LEAVING && !n->silent_since && f &&
           f->heard_ms + FACTS_OLD_MS >= p->clock_ms;
}

bool balance_is_healthy(const struct balance *p, unsigned place)
{
    return p->map->nodes[place].state == NODE_SERVING && is_present(p, place);
}

bool balance_fit(const struct balance *p, unsigned place,
                 const struct map_group *g)
{
    const struct node_facts *n = SORTED_FIND(
        p->facts->nodes, p->facts->n_nodes, node, p->map->nodes[place].id);
    const struct group_facts *f = facts_of(p, g->id);

    return n && !n->hidden &&
           balance_suffices(n->free_bytes, f ? f->bytes : 0);
}

/* ---- zones ---- */

/* Counts the group's replicas in `zone`, except `out` and leaving ones. */
static unsigned in_zone(const struct balance *p, const struct map_group *g,
                        unsigned zone, const struct map_replica *out)
{
    unsigned n = 0;

    for (unsigned i = 0; i < g->n_replicas; i++)
        n += g->replicas[i].state != REPLICA_LEAVING &&
             &g->replicas[i] != out &&
             p->zone[place_of(p, g->replicas[i].node)] == zone;
    return n;
}

static unsigned zone_share(const struct balance *p, const struct map_group *g)
{
    return (balance_wanted(p->map, g) + p->zones - 1) / MAX_OF(p->zones, 1u);
}

/* Returns how many zones may fail, whichever they are, once `out` (may be NULL)
 * has moved to the node at index `at`. */
static unsigned zones_survived(const struct balance *p,
                               const struct map_group *g,
                               const struct map_replica *out, unsigned at)
{
    unsigned zones[REPLICA_ROWS_MAX + 1] = {p->zone[at]};
    unsigned sizes[REPLICA_ROWS_MAX + 1] = {1};
    unsigned all = 1, lost = 0, survived = 0;

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct map_replica *r = &g->replicas[i];
        unsigned zone = p->zone[place_of(p, r->node)], k = 0;

        if (r == out || r->state == REPLICA_LEAVING)
            continue;
        while (sizes[k] && zones[k] != zone)
            k++;
        zones[k] = zone;
        sizes[k]++;
        all++;
    }
    for (unsigned size = all; size; size--)
        for (unsigned k = 0; k < all; k++)
            if (sizes[k] == size) {
                lost += size;
                survived += 2 * lost < all;
            }
    return survived;
}

static bool lowers_tolerance(const struct balance *p, const struct map_group *g,
                             const struct map_replica *out, unsigned at)
{
    const unsigned from = place_of(p, out->node);

    return p->zone[at] != p->zone[from] &&
           zones_survived(p, g, out, at) < zones_survived(p, g, out, from);
}

/* ---- choices ---- */

static bool is_eligible(const struct balance *p, unsigned place,
                        const struct map_group *g)
{
    return balance_is_healthy(p, place) &&
           !map_replica_on(g, p->map->nodes[place].id) &&
           balance_fit(p, place, g) &&
           !(PLANTED(BUSY_ZONE_SKIPPED) && p->creating[place]);
}

static bool can_take(const struct balance *p, unsigned place,
                     const struct map_group *g)
{
    return !p->creating[place] && is_eligible(p, place, g);
}

bool balance_can_take(const struct balance *p, uint32_t node,
                      const struct map_group *g)
{
    return node && can_take(p, place_of(p, node), g);
}

uint32_t balance_replacement(const struct balance *p, const struct map_group *g,
                             const struct map_replica *out)
{
    unsigned least = UINT32_MAX;
    uint32_t best = 0;

    for (unsigned i = 0; i < p->map->n_nodes && least; i++) {
        unsigned at = p->order[i];
        unsigned there, cost;
        if (!is_eligible(p, at, g))
            continue;
        there = in_zone(p, g, p->zone[at], out);
        cost = (there < zone_share(p, g) ? 0 : 2 * there) + !!p->creating[at];
        if (cost < least) {
            least = cost;
            best = p->map->nodes[at].id;
        }
    }
    return best;
}

/* Returns true if the node is drained or unreachable, and may soon be back. */
static bool is_away(const struct balance *p, unsigned place)
{
    const struct map_node *n = &p->map->nodes[place];
    const struct node_facts *f =
        SORTED_FIND(p->facts->nodes, p->facts->n_nodes, node, n->id);

    return n->state != NODE_LEAVING &&
           (!f || f->hidden || !balance_is_healthy(p, place)) &&
           (!n->silent_since ||
            p->clock_ms < n->silent_since + p->map->replace_after_ms);
}

uint32_t balance_safer(const struct balance *p, const struct map_group *g,
                       const struct map_replica *out, uint32_t node,
                       bool patient)
{
    if (!node || !lowers_tolerance(p, g, out, place_of(p, node)))
        return node;
    for (unsigned i = 0; i < p->map->n_nodes; i++) {
        const unsigned at = p->order[i];
        const uint32_t id = p->map->nodes[at].id;

        if (map_replica_on(g, id) || lowers_tolerance(p, g, out, at))
            continue;
        if (is_eligible(p, at, g))
            return id;
        if (patient && is_away(p, at))
            node = id;
    }
    return node;
}

unsigned balance_others(const struct balance *p, const struct map_group *g,
                        unsigned *now)
{
    unsigned n = 0;

    *now = 0;
    for (unsigned i = 0; i < p->map->n_nodes; i++) {
        n +=
            balance_is_healthy(p, i) && !map_replica_on(g, p->map->nodes[i].id);
        *now += can_take(p, i, g);
    }
    return n;
}

/* These return how much the sum of replicas^2 / weight falls when the node
 * loses a replica, and how much it rises when the node gains one. */
static double less(const struct balance *p, unsigned place)
{
    return (2.0 * p->replicas[place] - 1) / p->map->nodes[place].weight;
}

static double more(const struct balance *p, unsigned place)
{
    return (2.0 * p->replicas[place] + 1) / p->map->nodes[place].weight;
}

/* Returns true if moving replica `r` to the node at index `at` leaves the
 * spread over zones even, or no worse than it is now. */
static bool suits_zones(const struct balance *p, const struct map_group *g,
                        const struct map_replica *r, unsigned at)
{
    unsigned from = place_of(p, r->node);

    return in_zone(p, g, p->zone[at], r) <
               MAX_OF(zone_share(p, g), in_zone(p, g, p->zone[from], NULL)) &&
           !lowers_tolerance(p, g, r, at);
}

/* Returns true if a replica of `g` is on a node that should serve but is
 * silent. Such a group is not rebalanced: the copy would not restore its
 * redundancy, and replacing the absent replica would often undo the move. */
static bool has_absent_replica(const struct balance *p,
                               const struct map_group *g)
{
    for (unsigned k = 0; k < g->n_replicas; k++) {
        unsigned at = place_of(p, g->replicas[k].node);
        if (p->map->nodes[at].state == NODE_SERVING &&
            !balance_is_healthy(p, at))
            return true;
    }
    return false;
}

double balance_better(const struct balance *p, const struct map_group *g,
                      const struct map_replica **out, uint32_t *heir)
{
    double best = 0;

    for (unsigned k = 0; k < g->n_replicas; k++) {
        const struct map_replica *r = &g->replicas[k];
        const double factor = tie_factor(p, g, r);
        unsigned from = place_of(p, r->node);
        for (unsigned i = 0; i < p->map->n_nodes; i++) {
            unsigned at = p->order[i];
            double gain = factor * (less(p, from) - more(p, at));
            if (gain <= best + 1e-9 || !balance_is_healthy(p, from))
                break; /* the remaining nodes have higher loads */
            if (!can_take(p, at, g) || !suits_zones(p, g, r, at))
                continue;
            best = gain;
            *out = r;
            *heir = p->map->nodes[at].id;
            break;
        }
    }
    return best > 0 && !has_absent_replica(p, g) ? best : 0;
}

bool balance_better_zone(const struct balance *p, const struct map_group *g,
                         const struct map_replica **out, uint32_t *heir)
{
    const unsigned first = has_clients(p, g, g->replicas);

    for (unsigned k = first; k < first + g->n_replicas; k++) {
        const struct map_replica *r = &g->replicas[k % g->n_replicas];
        unsigned zone = p->zone[place_of(p, r->node)];
        if (in_zone(p, g, zone, NULL) <= zone_share(p, g) ||
            !balance_is_healthy(p, place_of(p, r->node)))
            continue;
        for (unsigned i = 0; i < p->map->n_nodes; i++) {
            unsigned at = p->order[i];
            if (p->zone[at] == zone || !can_take(p, at, g) ||
                in_zone(p, g, p->zone[at], NULL) >= zone_share(p, g))
                continue;
            *out = r;
            *heir = p->map->nodes[at].id;
            return true;
        }
    }
    return false;
}

/* Like less() - more(), without the meta group's replicas. */
static double data_gain(const struct balance *p, unsigned from, unsigned to)
{
    const struct map_group *meta = &p->map->groups[0];
    const struct map_node *a = &p->map->nodes[from], *b = &p->map->nodes[to];

    return less(p, from) - (map_replica_on(meta, a->id) ? 2.0 / a->weight : 0) -
           more(p, to) + (map_replica_on(meta, b->id) ? 2.0 / b->weight : 0);
}

/* Returns true if balance_better_bytes() would have no reason to undo the move
 * of a replica of `g`. */
static bool suits_bytes(const struct balance *p, const struct map_group *g,
                        unsigned from, unsigned to)
{
    const struct group_facts *f = facts_of(p, g->id);

    return !f || f->bytes < BALANCE_BYTES_MIN ||
           (2 * p->bytes[from] - f->bytes) / p->map->nodes[from].weight >=
               (2 * p->bytes[to] + f->bytes) / p->map->nodes[to].weight;
}

bool balance_better_leaders(const struct balance *p, const struct map_group *g,
                            const struct map_replica **out, uint32_t *heir)
{
    const struct map_group *meta = &p->map->groups[0];

    for (unsigned i = 0; i < meta->n_replicas; i++) {
        unsigned at = place_of(p, meta->replicas[i].node);
        for (unsigned k = 0; k < g->n_replicas && can_take(p, at, g); k++) {
            unsigned from = place_of(p, g->replicas[k].node);
            *out = &g->replicas[k];
            *heir = p->map->nodes[at].id;
            if (less(p, from) >= more(p, at) - 1e-9 &&
                data_gain(p, from, at) > 1e-9 && suits_zones(p, g, *out, at) &&
                suits_bytes(p, g, from, at))
                return true;
        }
    }
    return false;
}

/* Returns how much the sum of bytes^2 / weight falls if `bytes` move between
 * two nodes. Returns 0 unless the source's term falls by more than 1.5 times
 * what the target's rises. With a lower factor, the loss of a node would cause
 * more copying for balance than for repair. */
static double bytes_gain(const struct balance *p, unsigned from, unsigned to,
                         double bytes)
{
    double out = (2.0 * (double)p->bytes[from] - bytes) /
                 p->map->nodes[from].weight;
    double in = (2.0 * (double)p->bytes[to] + bytes) /
                p->map->nodes[to].weight;

    return out > 1.5 * in ? bytes * (out - in) : 0;
}

bool balance_better_bytes(const struct balance *p, const struct map_group *g,
                          const struct map_replica **out, uint32_t *heir)
{
    const struct group_facts *f = facts_of(p, g->id);
    double best = 0;

    if (!f || f->bytes < BALANCE_BYTES_MIN)
        return false;
    for (unsigned k = 0; k < g->n_replicas; k++) {
        const struct map_replica *r = &g->replicas[k];
        const double factor = tie_factor(p, g, r);
        unsigned from = place_of(p, r->node);
        for (unsigned at = 0; at < p->map->n_nodes; at++) {
            double gain = factor * bytes_gain(p, from, at, (double)f->bytes);
            if (at == from || gain <= best ||
                less(p, from) < more(p, at) - 1e-9 ||
                !balance_is_healthy(p, from) || !can_take(p, at, g) ||
                !suits_zones(p, g, r, at))
                continue;
            best = gain;
            *out = r;
            *heir = p->map->nodes[at].id;
        }
    }
    return best > 0 && !has_absent_replica(p, g);
}

int64_t balance_leader_gain(const struct balance *p, unsigned from, unsigned to)
{
    return (2 * (int64_t)p->leads[from] - 1) * p->map->nodes[to].weight -
           (2 * (int64_t)p->leads[to] + 1) * p->map->nodes[from].weight;
}

bool balance_leads_too_many(const struct balance *p, unsigned at)
{
    for (unsigned i = 0; i < p->map->n_nodes; i++)
        if (balance_leader_gain(p, at, i) > 0 && balance_is_healthy(p, i))
            return true;
    return false;
}

const struct map_replica *balance_leader(const struct balance *p,
                                         const struct map_group *g)
{
    const struct map_replica *first = balance_preferred(g);
    unsigned from = place_of(p, first->node);

    if (!g->id || balance_follows(g))
        return NULL;
    for (unsigned k = 0; k < g->n_replicas; k++) {
        const struct map_replica *r = &g->replicas[k];
        unsigned at = place_of(p, r->node);
        if (r != first && r->state == REPLICA_ACTIVE &&
            balance_is_healthy(p, at) && balance_leader_gain(p, from, at) > 0)
            return r;
    }
    return NULL;
}

/* Returns true if replica `a` is a better candidate for removal than `b`. */
static bool is_more_expendable(const struct balance *p,
                               const struct map_group *g,
                               const struct map_replica *a,
                               const struct map_replica *b)
{
    unsigned at = place_of(p, a->node), bt = place_of(p, b->node);
    unsigned near_a = in_zone(p, g, p->zone[at], NULL);
    unsigned near_b = in_zone(p, g, p->zone[bt], NULL);

    if (is_present(p, at) != is_present(p, bt))
        return is_present(p, bt);
    if (near_a != near_b)
        return near_a > near_b;
    if (balance_is_healthy(p, at) != balance_is_healthy(p, bt))
        return balance_is_healthy(p, bt);
    if (is_less_loaded(p, at, bt) || is_less_loaded(p, bt, at))
        return is_less_loaded(p, bt, at);
    return has_clients(p, g, b);
}

const struct map_replica *balance_spare(const struct balance *p,
                                        const struct map_group *g)
{
    const struct map_replica *spare = NULL;

    for (unsigned k = 0; k < g->n_replicas; k++)
        if (g->replicas[k].state != REPLICA_LEAVING &&
            (!spare || is_more_expendable(p, g, &g->replicas[k], spare)))
            spare = &g->replicas[k];
    return spare;
}
