/* auto_groups.c - see auto_groups.h. */
#include "node/core/control/auto_groups.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/core/control/demand_meter.h"
#include "node/core/control/leaders/leader_follow.h"
#include "node/core/control/space.h"
#include "proto/base/sorted.h"
#include "proto/map/founding.h"
#include "proto/map/map_recover.h"

/* Groups are added this long after a node joins, as more nodes may follow. A
 * new leader waits too, until it has heard from all nodes. */
enum { DELAY_MS = 10000 };

struct need {
    unsigned nodes, loops;
    unsigned groups;  /* data groups that are not being removed */
    unsigned serving; /* those that have their replicas */
    unsigned wanted;
    uint64_t bytes;   /* of all replicas, without their large slots */
    uint64_t median;  /* size of a group */
    bool moving;      /* slots are moving, so sizes and loads are unknown */
    struct demand demand; /* of the leader that needs more groups most */
    unsigned useful;      /* loops that could take over some of its load */
    enum plan_reason why; /* what decides `wanted` */
};

static const struct node_facts *facts_of(const struct balance *p, unsigned at)
{
    return SORTED_FIND(p->facts->nodes, p->facts->n_nodes, node,
                       p->map->nodes[at].id);
}

static int compare_sizes(const void *x, const void *y)
{
    const uint64_t *a = x, *b = y;

    return *a < *b ? -1 : *a > *b;
}

static uint64_t largest_slot(const struct group_facts *f)
{
    uint64_t bytes = 0;

    for (unsigned i = 0; i < f->large.n; i++)
        bytes = MAX_OF(bytes, (uint64_t)f->large.v[i].mib << 20);
    return MIN_OF(bytes, f->bytes);
}

/* Returns the size that counts for growth. On demand, there may be too few
 * groups for the median to hide one huge slot, so that must be known. */
static uint64_t size_of(const struct cluster_map *map,
                        const struct group_facts *f)
{
    if (!map->on_demand)
        return f->bytes;
    return f->unmeasured ? 0 : f->bytes - largest_slot(f);
}

/* Counts the groups, and finds the lower median of their sizes. */
static void count_groups(const struct balance *p, struct need *n)
{
    uint64_t sizes[GROUP_COUNT_MAX];

    n->moving = p->map->n_moves;
    for (unsigned i = 1; i < p->map->n_groups; i++) {
        const struct map_group *g = &p->map->groups[i];
        const struct group_facts *f =
            SORTED_FIND(p->facts->groups, p->facts->n_groups, group, g->id);

        n->moving |= g->placing;
        n->bytes += f ? space_spread_bytes(f) * balance_staying(g) : 0;
        n->groups += g->state != GROUP_LEAVING;
        if (g->state == GROUP_SERVING)
            sizes[n->serving++] = f ? size_of(p->map, f) : 0;
    }
    if (n->moving || !n->serving)
        return;
    qsort(sizes, n->serving, sizeof *sizes, compare_sizes);
    n->median = sizes[(n->serving - 1) / 2];
}

static void want(struct need *n, uint64_t groups, enum plan_reason why)
{
    if (groups <= n->wanted)
        return;
    n->wanted = (unsigned)MIN_OF(groups, (uint64_t)GROUP_COUNT_MAX);
    n->why = why;
}

/* Returns true if `groups` of `bytes` each leave nodes unused, and must spread
 * now: a slot move needs twice its size free. */
static bool outgrows_disks(const struct cluster_map *map,
                           const struct facts *facts, uint64_t groups,
                           uint64_t bytes)
{
    bool is_short = false;
    unsigned nodes = 0;

    for (unsigned i = 0; i < facts->n_nodes; i++) {
        const struct node_facts *f = &facts->nodes[i];
        const struct map_node *node = map_node_find(map, f->node);

        nodes += node && node->state != NODE_LEAVING && !node->silent_since;
        for (unsigned k = 1; k < map->n_groups; k++)
            is_short |= f->free_bytes && f->free_bytes / 2 < bytes &&
                        map_replica_on(&map->groups[k], f->node);
    }
    return is_short && groups * map->groups[1].wanted < nodes;
}

static unsigned useful_loops(const struct balance *p, const struct need *n,
                             const struct group_facts *f)
{
    const struct node_facts *node =
        SORTED_FIND(p->facts->nodes, p->facts->n_nodes, node, f->leader);

    return node && leader_follow_binds(f) ? node->loops : n->loops;
}

static void add_demand(const struct balance *p, struct need *n)
{
    for (unsigned i = 0; i < p->facts->n_groups && !n->moving; i++) {
        const struct group_facts *f = &p->facts->groups[i];
        const struct demand *d = &f->demand;

        if (!f->group || d->groups != n->serving ||
            f->reported_ms + FACTS_OLD_MS < p->clock_ms)
            continue;
        if (d->seconds == n->demand.seconds
                ? d->cpu_percent < n->demand.cpu_percent
                : d->seconds < n->demand.seconds)
            continue;
        n->demand = *d;
        n->useful = useful_loops(p, n, f);
    }
    if (n->demand.seconds >= DEMAND_SECONDS)
        want(n, MIN_OF(2 * n->serving, n->useful), PLAN_MORE_LOAD);
    if (outgrows_disks(p->map, p->facts, n->serving, n->median))
        want(n, n->nodes, PLAN_MORE_DATA);
}

static struct need need_of(const struct balance *p)
{
    const uint64_t limit = p->map->group_bytes ?: GROUP_BYTES_USUAL;
    struct need n = {0};
    uint64_t wanted;

    count_groups(p, &n);
    for (unsigned i = 0; i < p->map->n_nodes; i++) {
        const struct node_facts *f = facts_of(p, i);

        if (p->map->nodes[i].state == NODE_LEAVING || balance_is_replaced(p, i))
            continue;
        n.nodes++;
        n.loops += f && f->loops ? f->loops : 1;
    }
    /* A second node stores nothing until there is a third. */
    if (n.nodes == 2)
        n.loops /= 2;
    if (p->map->on_demand)
        add_demand(p, &n);
    else if (n.nodes != 2)
        want(&n, founding_groups(n.nodes, n.loops), PLAN_MORE_NODES);
    if (n.median <= limit || !n.nodes)
        return n;
    /* At least double the groups. The next median is then that of a new one,
     * and not of a store that has yet to free the space of its moved slots. */
    wanted = n.serving * ((n.median + n.median / 4) / limit + 1);
    want(&n, (wanted + n.nodes - 1) / n.nodes * n.nodes, PLAN_MORE_DATA);
    return n;
}

/* Returns true if programs may rely on all keys being in one group. Across
 * groups, a reply or a moved element cannot exceed the default value limit. */
static bool needs_one_group(const struct cluster_map *map, uint64_t groups)
{
    return groups == 1 && map->value_limit.peak_steps;
}

bool auto_groups_would_split(const struct cluster_map *map,
                             const struct facts *facts, uint64_t groups)
{
    uint64_t bytes = 0, largest = 0;
    struct balance p;
    struct need n;

    balance_count(&p, map, facts, 0);
    n = need_of(&p);
    for (unsigned i = 0; i < facts->n_groups; i++) {
        const struct group_facts *f = &facts->groups[i];

        if (!map_slots_of(map, f->group))
            continue;
        bytes += f->bytes;
        largest = MAX_OF(largest, largest_slot(f));
    }
    bytes = (bytes - largest) / groups;
    /* The merge itself takes up to `bytes` of the free space. */
    return map->group_bytes && !needs_one_group(map, groups) &&
           (bytes + bytes / 4 > map->group_bytes ||
            (n.demand.seconds >= DEMAND_SECONDS && n.useful > groups) ||
            outgrows_disks(map, facts, groups, 2 * bytes));
}

/* Returns a wait for a node that could not take its share of the groups. */
static struct plan check_nodes(const struct balance *p, const struct need *n)
{
    const uint64_t incoming =
        n->bytes / n->nodes / n->wanted * (n->wanted - n->serving);

    for (unsigned i = 0; i < p->map->n_nodes; i++) {
        const struct node_facts *f = facts_of(p, i);
        struct plan w = {.verdict = PLAN_WAIT, .node = p->map->nodes[i].id};

        if (balance_is_replaced(p, i))
            continue;
        if (!f || f->hidden || !balance_is_healthy(p, i))
            w.why = PLAN_NODE_ABSENT;
        else if (!balance_suffices(f->free_bytes, incoming))
            w.why = PLAN_NODE_FULL;
        if (w.why)
            return w;
    }
    return (struct plan){0};
}

static bool may_grow(const struct balance *p)
{
    const struct cluster_map *map = p->map;

    return map->role.kind == CLUSTER_PRIMARY && !p->facts->switching &&
           !map->restoring && !map->compacting && !map_is_recovering(map) &&
           map->n_groups <= GROUP_COUNT_MAX;
}

struct plan auto_groups_next(const struct balance *p, bool *fills)
{
    const uint64_t due_ms =
        MAX_OF(p->facts->joined_ms, p->facts->since_ms) + DELAY_MS;
    struct plan next = {0};
    struct need n;

    *fills = false;
    if (!p->map->group_bytes || !may_grow(p))
        return next;
    n = need_of(p);
    if (n.serving >= n.wanted || needs_one_group(p->map, n.groups))
        return next;
    if (n.groups < n.wanted && p->clock_ms < due_ms && !p->facts->simulated) {
        *fills = true;
        return (struct plan){.verdict = PLAN_WAIT, .why = PLAN_JOINING,
                             .at_ms = due_ms};
    }
    next = check_nodes(p, &n);
    *fills = !next.verdict;
    if (n.groups >= n.wanted)
        return (struct plan){0};
    if (next.verdict)
        return next;
    return (struct plan){
        .verdict = PLAN_CHANGE,
        .why = n.why,
        .change = {.kind = MAP_GROUP_ADD, .epoch = p->map->epoch}};
}

static void format_need(const struct need *n, char *text, size_t size)
{
    if (n->why == PLAN_MORE_LOAD)
        snprintf(text, size, "a saturated leader needs %u groups, not %u",
                 n->wanted, n->groups);
    else if (n->why == PLAN_MORE_DATA)
        snprintf(text, size, "the data needs %u groups, not %u of about %"
                 PRIu64 " MiB", n->wanted, n->groups, n->median >> 20);
    else
        snprintf(text, size, "%u node%s with %u thread%s can use %u groups, "
                 "not just %u", n->nodes, n->nodes == 1 ? "" : "s", n->loops,
                 n->loops == 1 ? "" : "s", n->wanted, n->groups);
}

/* Says why a saturated leader gets no more groups, or not yet. */
static void format_saturation(const struct need *n, char *text, size_t size)
{
    const struct demand *d = &n->demand;

    if (d->multi_slot_percent > DEMAND_MULTI_SLOT_PERCENT)
        snprintf(text, size, ", but %u%% of its load spans several slots",
                 d->multi_slot_percent);
    else if (d->hot_slot_percent > DEMAND_HOT_SLOT_PERCENT)
        snprintf(text, size, ", but %u%% of its load is on one slot",
                 d->hot_slot_percent);
    else if (!d->seconds)
        snprintf(text, size, ", but serves few keys");
    else if (n->groups >= n->useful && n->useful >= n->loops)
        snprintf(text, size, ": add nodes or threads");
    else if (n->groups >= n->useful)
        snprintf(text, size, ": spread its clients over the nodes, or add "
                 "threads");
    else
        snprintf(text, size, ", and needs more groups if that lasts another "
                 "%d s", DEMAND_SECONDS - d->seconds);
}

static void describe_demand(const struct need *n, uint64_t limit,
                            struct plan_reply *out)
{
    char load[48] = "the load is being measured", reason[64] = "";

    if (n->demand.groups)
        snprintf(load, sizeof load, "the busiest leader uses %u%% of a core",
                 n->demand.cpu_percent);
    if (n->demand.cpu_percent >= DEMAND_CPU_PERCENT)
        format_saturation(n, reason, sizeof reason);
    snprintf(out->advice, sizeof out->advice, "keep %u group%s: %" PRIu64
             " of %" PRIu64 " MiB per group; %s%s", n->groups,
             n->groups == 1 ? "" : "s", n->median >> 20, limit >> 20, load,
             reason);
}

void auto_groups_describe(const struct balance *p, struct plan_reply *out)
{
    const struct need n = need_of(p);
    bool fills;
    const struct plan next = auto_groups_next(p, &fills);
    struct plan_line at = {.kind = PLAN_LINE_WAITING, .node = next.node};
    char why[100];

    if (!may_grow(p))
        return;
    if (n.groups >= n.wanted) {
        if (p->map->on_demand && p->map->group_bytes && !n.moving &&
            n.groups == n.serving)
            describe_demand(&n, p->map->group_bytes, out);
        return;
    }
    format_need(&n, why, sizeof why);
    if (needs_one_group(p->map, n.groups)) {
        snprintf(out->advice, sizeof out->advice,
                 "%s: none is added, as LMOVE and MULTI could then fail on "
                 "values above 16 MiB; run `coatcheck group add`", why);
    } else if (!p->map->group_bytes) {
        snprintf(out->advice, sizeof out->advice,
                 "%s: to add them, run `coatcheck auto-groups on`", why);
    } else if (next.why == PLAN_JOINING) {
        at.in_ms = next.at_ms - p->clock_ms;
        plan_reply_add(out, &at, "%s: they are added in %" PRIu64 " s, unless "
                       "more nodes join", why, (at.in_ms + 999) / 1000);
    } else if (next.verdict == PLAN_WAIT) {
        plan_reply_add(out, &at, "%s: none is added while node %u is %s", why,
                       next.node,
                       next.why == PLAN_NODE_FULL
                           ? "short of disk space or open files"
                           : "unreachable, drained or leaving");
    } else if (!p->map->paused) {
        at.kind = PLAN_LINE_NOW;
        plan_reply_add(out, &at, "%s: adding them", why);
    }
}
