/* safety_check.c - see safety_check.h. */
#include "node/core/control/safety_check.h"

#include <stdarg.h>
#include <stdio.h>

#include "node/core/control/plan/balance.h"
#include "proto/base/sorted.h"
#include "proto/map/map_group.h"

enum {
    ELECTION_MS = 2000, /* longest gap in a healthy group's reports */
    NAME_SIZE = 32,
};

struct view {
    const struct cluster_map *map;
    const struct facts *facts;
    uint64_t clock_ms;
};

static PRINTF(2, 3) struct safety_check reject(enum status status,
                                               const char *fmt, ...)
{
    struct safety_check o = {.status = status};
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(o.text, sizeof o.text, fmt, ap);
    va_end(ap);
    return o;
}

static const char *name_of(const struct map_group *g, char to[NAME_SIZE])
{
    if (!g->id)
        return "the meta group";
    snprintf(to, NAME_SIZE, "group %u", g->id);
    return to;
}

static const struct node_facts *of_node(const struct view *v, uint32_t node)
{
    return SORTED_FIND(v->facts->nodes, v->facts->n_nodes, node, node);
}

static const struct group_facts *of_group(const struct view *v,
                                          const struct map_group *g)
{
    return SORTED_FIND(v->facts->groups, v->facts->n_groups, group, g->id);
}

/* ---- majorities ---- */

/* Returns true if `node` is reachable. This uses the reports, because an
 * operator may act long before the map marks a node as silent. */
static bool is_reachable(const struct view *v, uint32_t node)
{
    const struct node_facts *f = of_node(v, node);

    return f && (f->heard_ms >= v->clock_ms ||
                 (!f->alone && !f->hidden &&
                  f->heard_ms + FACTS_OLD_MS >= v->clock_ms));
}

static bool is_hung(const struct view *v, uint32_t node)
{
    return is_reachable(v, node) && of_node(v, node)->hung;
}

struct voters {
    unsigned all, well;
    uint32_t ill;  /* the node of an unhealthy voter; 0 if none */
    bool broken;   /* that voter's data is damaged or lost */
    bool hung;     /* that voter's disk is hung */
};

/* Counts the voters by the leader's last report, or else by the map. The voter
 * on node `but` counts only toward `all`. */
static struct voters voters_of(const struct view *v, const struct map_group *g,
                               uint32_t but)
{
    const struct group_facts *f = of_group(v, g);
    struct voters n = {0};

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct map_replica *r = &g->replicas[i];
        struct replica_facts x = {.voter = !f && r->state != REPLICA_CREATING};
        for (unsigned k = 0; f && k < f->n; k++)
            if (f->replicas[k].replica == r->id)
                x = f->replicas[k];
        n.all += x.voter;
        if (!x.voter || r->node == but)
            continue;
        if (is_reachable(v, r->node) && !x.broken && !is_hung(v, r->node)) {
            n.well++;
        } else {
            n.ill = r->node;
            n.broken = x.broken;
            n.hung = is_hung(v, r->node);
        }
    }
    return n;
}

static const char *problem_of(const struct voters *n)
{
    if (n->hung)
        return "has a hung disk";
    return n->broken ? "has a damaged or lost replica" : "does not answer";
}

static struct safety_check without_majority(const struct view *v,
                                            const struct map_group *g)
{
    const struct group_facts *f = of_group(v, g);
    uint64_t told = MAX_OF(f ? f->reported_ms : 0, v->facts->since_ms);
    struct voters n = voters_of(v, g, 0);
    char name[NAME_SIZE];

    /* A group without slots needs no majority: the planner recreates or removes
     * it (planner_groups.h), unless its history may still be needed. */
    if (g->state == GROUP_BORN ||
        (g->state == GROUP_LEAVING && !map_slots_of(v->map, g->id) &&
         !v->map->archive_interval_ms &&
         !map_stream_outlasting(v->map, g->linger_ms)))
        return (struct safety_check){0};
    if (n.ill && 2 * n.well <= n.all)
        return reject(told + ELECTION_MS < v->clock_ms ? STATUS_DENIED
                                                       : STATUS_BUSY,
                      "%s has no majority: %u of its %u voters %s healthy, "
                      "node %u %s. Start the nodes that are down; if their "
                      "data is permanently lost, see `coatcheck recover`",
                      name_of(g, name), n.well, n.all,
                      n.well == 1 ? "is" : "are", n.ill, problem_of(&n));
    if (told + FACTS_OLD_MS < v->clock_ms)
        return reject(STATUS_BUSY,
                      "%s has no leader: see `coatcheck status`; if most of "
                      "its replicas are permanently lost, see `coatcheck "
                      "recover`", name_of(g, name));
    return (struct safety_check){0};
}

struct safety_check safety_check_leaderless(const struct map_group *g,
                                            const struct cluster_map *map,
                                            const struct facts *facts,
                                            uint64_t clock_ms)
{
    const struct view v = {map, facts, clock_ms};

    return without_majority(&v, g);
}

/* ---- target nodes ---- */

static struct safety_check check_target(const struct view *v, uint32_t node,
                                        uint64_t bytes)
{
    const struct map_node *n = map_node_find(v->map, node);
    const struct node_facts *f = of_node(v, node);

    if (n->state == NODE_LEAVING)
        return reject(STATUS_DENIED,
                      "node %u is being removed: choose another node", node);
    if (n->state == NODE_DRAINING)
        return reject(STATUS_DENIED, "node %u is drained: run `coatcheck node "
                      "undrain %u` first, or choose another node", node, node);
    /* Return BUSY unless the node is known to be down, because one that has
     * just joined may not have reported yet. */
    if (!is_reachable(v, node))
        return reject(n->silent_since || (f && f->alone) ? STATUS_DENIED
                                                         : STATUS_BUSY,
                      "node %u does not answer: start it, or choose another "
                      "node", node);
    if (f->hung)
        return reject(STATUS_DENIED,
                      "node %u has a hung disk: choose another node", node);
    if (f->hidden)
        return reject(STATUS_BUSY, "most nodes cannot reach node %u: check the "
                      "network, or choose another node", node);
    if (!balance_suffices(f->free_bytes, bytes))
        return reject(STATUS_DENIED,
                      "node %u would receive %lu MiB, and has no space for it: "
                      "twice that amount must be free. Add disk space, or "
                      "choose another node",
                      node, (unsigned long)(bytes >> 20) + 1);
    return (struct safety_check){0};
}

static uint64_t bytes_of(const struct view *v, const struct map_group *g)
{
    const struct group_facts *f = of_group(v, g);

    return f ? f->bytes : 0;
}

/* ---- the changes ---- */

static struct safety_check check_removal(const struct view *v,
                                         const struct map_change *c)
{
    const struct map_node *n = map_node_find(v->map, c->node);
    bool begun = n->state == NODE_LEAVING;
    struct safety_check o = {0};
    uint64_t bytes = 0;

    for (unsigned i = 0; i < v->map->n_groups && !o.status; i++) {
        const struct map_group *g = &v->map->groups[i];
        if (!map_replica_on(g, n->id))
            continue;
        if (!map_replica_on(g, c->heir))
            bytes += bytes_of(v, g);
        if (!begun)
            o = without_majority(v, g);
    }
    if (!o.status && c->heir && !(begun && c->heir == n->heir))
        o = check_target(v, c->heir, bytes);
    return o;
}

/* Refuses to drain `node` if a group would have no majority without it. A
 * healthy group of one or two voters is unavailable during any restart, so it
 * causes a refusal only if it is due to get a third voter. */
static struct safety_check check_drain(const struct view *v, uint32_t node)
{
    char name[NAME_SIZE];

    for (unsigned i = 0; i < v->map->n_groups; i++) {
        const struct map_group *g = &v->map->groups[i];
        struct voters n = voters_of(v, g, node);
        if (g->state == GROUP_BORN) /* it is empty, and can be recreated */
            continue;
        if (map_replica_on(g, node) && n.ill && 2 * n.well <= n.all)
            return reject(STATUS_DENIED,
                          "%s would have no majority while node %u is stopped, "
                          "because node %u %s: wait until `coatcheck status` "
                          "shows it as healthy, or use --force",
                          name_of(g, name), node, n.ill, problem_of(&n));
        if (n.all == 2 && n.well == 1 && !n.ill && v->map->n_nodes >= 3 &&
            balance_wanted(v->map, g) >= 3)
            return reject(STATUS_DENIED,
                          "%s would have no majority while node %u is stopped, "
                          "because its third replica does not vote yet: see "
                          "`coatcheck plan`, or use --force",
                          name_of(g, name), node);
    }
    return (struct safety_check){0};
}

static struct safety_check check_auto_replace(const struct view *v,
                                              uint32_t node)
{
    const struct node_facts *f = of_node(v, node);
    uint64_t heard =
        MAX_OF(f ? f->heard_ms : v->facts->joined_ms, v->facts->since_ms);
    char name[NAME_SIZE];

    if (heard + FACTS_OLD_MS >= v->clock_ms)
        return reject(STATUS_DENIED,
                      "it would replace node %u, which may still be running: "
                      "waiting until that node has been silent for %d s. If "
                      "they are different nodes, give each its own `name`",
                      node, FACTS_OLD_MS / 1000);
    for (unsigned i = 0; i < v->map->n_groups; i++) {
        const struct map_group *g = &v->map->groups[i];
        struct voters n = voters_of(v, g, node);
        if (g->state != GROUP_BORN && 2 * n.well <= n.all)
            return reject(STATUS_DENIED,
                          "it would replace node %u, but %s has no majority "
                          "without that node. Start the nodes that are down; "
                          "if their data is permanently lost, see `coatcheck "
                          "recover`", node, name_of(g, name));
    }
    return (struct safety_check){0};
}

static struct safety_check check_move(const struct view *v,
                                      const struct map_change *c)
{
    const struct map_group *g = map_group_find(v->map, c->group);
    struct safety_check o = {0};
    char name[NAME_SIZE];

    if (map_replica_find(g, c->replica)->state == REPLICA_LEAVING)
        return o;
    if (g->n_replicas == 1)
        return reject(STATUS_DENIED,
                      "%s has one replica, which cannot move: give it three "
                      "replicas first (this needs three nodes and `coatcheck "
                      "group replicas`)", name_of(g, name));
    for (unsigned i = 0; i < g->n_replicas; i++)
        if (g->replicas[i].state != REPLICA_ACTIVE)
            return reject(STATUS_DENIED,
                          "%s changes one replica at a time, and the one on "
                          "node %u is %s: wait until `coatcheck plan` no "
                          "longer shows it",
                          name_of(g, name), g->replicas[i].node,
                          g->replicas[i].state == REPLICA_LEAVING
                              ? "being removed" : "being added");
    if (c->node)
        o = check_target(v, c->node, bytes_of(v, g));
    return o.status ? o : without_majority(v, g);
}

static struct safety_check check_transfer(const struct view *v,
                                          const struct map_change *c)
{
    const struct map_group *g = map_group_find(v->map, c->group);
    const struct map_replica *r = g ? map_replica_find(g, c->replica) : NULL;
    const struct node_facts *f = r ? of_node(v, r->node) : NULL;

    if (!f || !(f->slow || f->hung))
        return (struct safety_check){0};
    return reject(STATUS_DENIED,
                  "node %u %s and would not keep the leadership: see "
                  "`coatcheck status`", f->node,
                  f->hung ? "has a hung disk" : "is slower than its peers");
}

struct safety_check safety_check_change(const struct map_change *c,
                                        const struct cluster_map *map,
                                        const struct facts *facts,
                                        uint64_t clock_ms)
{
    const struct view v = {map, facts, clock_ms};

    if (c->forced)
        return (struct safety_check){0};
    if (c->kind == MAP_NODE_ADD && c->value)
        return check_auto_replace(&v, c->node);
    if (c->kind == MAP_REPLICA_FIRST)
        return check_transfer(&v, c);
    if (c->kind == MAP_REPLICA_LEAVE)
        return check_move(&v, c);
    if (c->kind == MAP_NODE_STATE && c->value == NODE_LEAVING)
        return check_removal(&v, c);
    if (c->kind == MAP_NODE_STATE && c->value == NODE_DRAINING)
        return check_drain(&v, c->node);
    return (struct safety_check){0};
}
