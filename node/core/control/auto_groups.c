/* auto_groups.c - see auto_groups.h. */
#include "node/core/control/auto_groups.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/core/control/space.h"
#include "proto/base/sorted.h"
#include "proto/levels.h"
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
    uint64_t median;  /* size of a group, if that decides `wanted`; else 0 */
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

/* Counts the groups. Returns the lower median of their sizes, or 0 while slots
 * are moving. */
static uint64_t count_groups(const struct balance *p, struct need *n)
{
    uint64_t sizes[GROUP_COUNT_MAX];
    bool moving = p->map->n_moves;

    for (unsigned i = 1; i < p->map->n_groups; i++) {
        const struct map_group *g = &p->map->groups[i];
        const struct group_facts *f =
            SORTED_FIND(p->facts->groups, p->facts->n_groups, group, g->id);

        moving |= g->placing;
        n->bytes += f ? space_spread_bytes(f) * balance_staying(g) : 0;
        n->groups += g->state != GROUP_LEAVING;
        if (g->state == GROUP_SERVING)
            sizes[n->serving++] = f ? f->bytes : 0;
    }
    if (moving || !n->serving)
        return 0;
    qsort(sizes, n->serving, sizeof *sizes, compare_sizes);
    return sizes[(n->serving - 1) / 2];
}

static struct need need_of(const struct balance *p)
{
    const uint64_t limit = p->map->group_bytes ?: GROUP_BYTES_USUAL;
    struct need n = {0};
    const uint64_t median = count_groups(p, &n);
    uint64_t wanted;

    for (unsigned i = 0; i < p->map->n_nodes; i++) {
        const struct node_facts *f = facts_of(p, i);

        if (p->map->nodes[i].state == NODE_LEAVING || balance_is_replaced(p, i))
            continue;
        n.nodes++;
        n.loops += f && f->loops ? f->loops : 1;
    }
    /* A second node stores nothing until there is a third. */
    n.wanted = n.nodes == 2 ? 0 : founding_groups(n.nodes, n.loops);
    if (median <= limit || !n.nodes)
        return n;
    /* At least double the groups. The next median is then that of a new one,
     * and not of a store that has yet to free the space of its moved slots. */
    wanted = n.serving * ((median + median / 4) / limit + 1);
    wanted = (wanted + n.nodes - 1) / n.nodes * n.nodes;
    if (wanted > n.wanted) {
        n.wanted = (unsigned)MIN_OF(wanted, (uint64_t)GROUP_COUNT_MAX);
        n.median = median;
    }
    return n;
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
    if (n.serving >= n.wanted)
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
        .why = n.median ? PLAN_MORE_DATA : PLAN_MORE_NODES,
        .change = {.kind = MAP_GROUP_ADD, .epoch = p->map->epoch}};
}

static void format_need(const struct need *n, char *text, size_t size)
{
    if (n->median)
        snprintf(text, size, "the data needs %u groups, not %u of about %"
                 PRIu64 " MiB", n->wanted, n->groups, n->median >> 20);
    else
        snprintf(text, size, "%u node%s with %u thread%s can use %u groups, "
                 "not just %u", n->nodes, n->nodes == 1 ? "" : "s", n->loops,
                 n->loops == 1 ? "" : "s", n->wanted, n->groups);
}

void auto_groups_describe(const struct balance *p, struct plan_reply *out)
{
    const struct need n = need_of(p);
    bool fills;
    const struct plan next = auto_groups_next(p, &fills);
    struct plan_line at = {.kind = PLAN_LINE_WAITING, .node = next.node};
    char why[100];

    if (n.groups >= n.wanted || !may_grow(p))
        return;
    format_need(&n, why, sizeof why);
    if (!p->map->group_bytes) {
        snprintf(out->advice, sizeof out->advice,
                 "%s: to add them, run %s`coatcheck auto-groups on`", why,
                 p->map->level < LEVEL_OF_AUTO_GROUPS
                     ? "`coatcheck upgrade` and " : "");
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
