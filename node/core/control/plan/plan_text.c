/* plan_text.c - see plan_text.h. */
#include "node/core/control/plan/plan_text.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/core/control/auto_groups.h"
#include "node/core/control/dry_run.h"
#include "node/core/control/leaders/leader_follow.h"
#include "node/core/control/plan/balance.h"
#include "node/core/control/plan/planner_groups.h"
#include "node/core/control/safety_check.h"
#include "node/core/control/space.h"
#include "proto/base/sorted.h"
#include "proto/map/map_move.h"

/* Limits on simulated steps. The cost of a step grows with the map's size. */
enum { STEPS_MAX = 1000, WORK_MAX = 20000 };

enum { SPAN_MAX = 32 };

/* Formats a duration: "40 s", "2 min 50 s", "3 h 5 min", "2 days". */
static const char *span(char *to, uint64_t ms)
{
    unsigned long s = (unsigned long)(ms / 1000);

    if (s < 60)
        snprintf(to, SPAN_MAX, "%lu s", s);
    else if (s < 3600 && s % 60)
        snprintf(to, SPAN_MAX, "%lu min %lu s", s / 60, s % 60);
    else if (s < 3600)
        snprintf(to, SPAN_MAX, "%lu min", s / 60);
    else if (s < UINT64_C(48) * 3600)
        snprintf(to, SPAN_MAX, "%lu h %lu min", s / 3600, s / 60 % 60);
    else
        snprintf(to, SPAN_MAX, "%lu days", s / 86400);
    return to;
}

static const char *group_name(char *to, uint32_t group)
{
    if (group)
        snprintf(to, SPAN_MAX, "group %u", group);
    else
        snprintf(to, SPAN_MAX, "the meta group");
    return to;
}

/* ---- running changes ---- */

static const struct replica_facts *replica_facts_of(const struct group_facts *f,
                                                    uint64_t replica)
{
    for (unsigned i = 0; f && i < f->n; i++)
        if (f->replicas[i].replica == replica)
            return &f->replicas[i];
    return NULL;
}

static void add_running_replica(const struct map_group *g,
                                const struct map_replica *r,
                                const struct group_facts *f,
                                struct plan_reply *out)
{
    const struct replica_facts *x = replica_facts_of(f, r->id);
    const struct plan_line at = {.kind = PLAN_LINE_NOW, .node = r->node,
                                 .group = g->id, .replica = r->id};
    char name[SPAN_MAX];

    group_name(name, g->id);
    if (r->state == REPLICA_LEAVING)
        plan_reply_add(out, &at, "%s: removing the replica on node %u", name,
                       r->node);
    else if (r->state == REPLICA_CREATING && (!x || !x->listed))
        plan_reply_add(out, &at, "%s: the new replica on node %u is starting",
                       name, r->node);
    else if (r->state == REPLICA_CREATING)
        plan_reply_add(out, &at, "%s: the new replica on node %u %s", name,
                       r->node,
                       x->voter     ? "is a voter"
                       : x->in_step ? "is about to become a voter"
                                    : "is receiving data");
}

/* Returns the group's facts, or NULL if no leader has reported recently. */
static const struct group_facts *recent_facts(const struct facts *facts,
                                              uint32_t group, uint64_t clock_ms)
{
    const struct group_facts *f =
        SORTED_FIND(facts->groups, facts->n_groups, group, group);

    return f && f->reported_ms + FACTS_OLD_MS >= clock_ms ? f : NULL;
}

/* Lists the running slot moves or the queued ones, depending on `kind`. */
static void moves(const struct cluster_map *map, const struct facts *facts,
                  enum plan_line_kind kind, struct plan_reply *out)
{
    for (unsigned i = 0; i < map->n_moves; i++) {
        const struct map_move *m = &map->moves[i];
        const struct group_facts *f =
            SORTED_FIND(facts->groups, facts->n_groups, group, m->to);
        bool now = map_move_of(map, m->from) == m;
        unsigned slots = slot_set_count(&m->slots);
        struct plan_line at = {.kind = kind, .group = m->from,
                               .move = now ? m->id : 0};
        if (now != (kind == PLAN_LINE_NOW))
            continue;
        if (f && f->move.id == m->id && !m->taken && !m->cancelled) {
            at.pass = f->move.pass;
            at.copied = f->move.copied;
        }
        plan_reply_add(out, &at, "move %lu: %u slot%s from group %u to group "
                       "%u%s", (unsigned long)m->id, slots,
                       slots == 1 ? "" : "s", m->from, m->to,
                       m->taken       ? ": transferred, cleaning up"
                       : m->cancelled ? ": cancelled"
                       : now          ? ""
                                      : " after another move has finished");
    }
}

static void add_running(const struct cluster_map *map,
                        const struct facts *facts, struct plan_reply *out)
{
    planner_groups_describe(map, out);
    moves(map, facts, PLAN_LINE_NOW, out);
    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        const struct group_facts *f =
            SORTED_FIND(facts->groups, facts->n_groups, group, g->id);
        for (unsigned k = 0; k < g->n_replicas; k++)
            add_running_replica(g, &g->replicas[k], f, out);
    }
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *n = &map->nodes[i];
        const struct plan_line at = {.kind = PLAN_LINE_NOW, .node = n->id};
        if (n->state == NODE_DRAINING)
            plan_reply_add(out, &at, "node %u is drained: it leads no groups "
                           "until you run `coatcheck node undrain %u` or "
                           "restart it", n->id, n->id);
    }
}

/* ---- waiting changes ---- */

static unsigned replicas_on(const struct cluster_map *map, uint32_t node)
{
    unsigned n = 0;

    for (unsigned i = 0; i < map->n_groups; i++)
        n += map_replica_on(&map->groups[i], node) != NULL;
    return n;
}

/* Returns true if another node could take over a replica of `g`, or if the
 * group could do without one (see planner.c). */
static bool is_replaceable(const struct cluster_map *map,
                           const struct map_group *g)
{
    if (balance_staying(g) > 3)
        return true;
    for (unsigned i = 0; i < map->n_nodes; i++)
        if (map->nodes[i].state == NODE_SERVING &&
            !map->nodes[i].silent_since &&
            !map_replica_on(g, map->nodes[i].id))
            return true;
    return false;
}

/* Counts the replicas on `node` that no other node could take over. */
static unsigned count_irreplaceable(const struct cluster_map *map,
                                    uint32_t node)
{
    unsigned n = 0;

    for (unsigned i = 0; i < map->n_groups; i++)
        n += map_replica_on(&map->groups[i], node) &&
             !is_replaceable(map, &map->groups[i]);
    return n;
}

/* Describes a silent node. `many` is the result of balance_many_silent(). */
static void silence(const struct cluster_map *map, const struct map_node *n,
                    uint64_t clock_ms, bool many, struct plan_reply *out)
{
    uint64_t at = n->silent_since + map->replace_after_ms;
    unsigned has = replicas_on(map, n->id);
    struct plan_line line = {.kind = PLAN_LINE_WAITING, .node = n->id,
                             .in_ms = at > clock_ms && !many ? at - clock_ms
                                                             : 0};
    char since[SPAN_MAX], in[SPAN_MAX];

    span(since, clock_ms - MIN_OF(clock_ms, n->silent_since));
    if (!has)
        plan_reply_add(out, &line, "node %u has been silent for %s and has no "
                       "replicas: if it is permanently gone, run `coatcheck "
                       "node remove %u`", n->id, since, n->id);
    else if (many)
        plan_reply_add(out, &line, "node %u has been silent for %s; so many "
                       "nodes are silent that a network fault is likely, and "
                       "nothing is replaced", n->id, since);
    else if (count_irreplaceable(map, n->id))
        plan_reply_add(out, &line,
                       "node %u has been silent for %s; no other "
                       "node can take over %u of its %u replicas: start it, or "
                       "add a node",
                       n->id, since, count_irreplaceable(map, n->id), has);
    else if (line.in_ms)
        plan_reply_add(out, &line, "node %u has been silent for %s: its %u "
                       "replica%s due to be replaced in %s", n->id, since, has,
                       has == 1 ? " is" : "s are", span(in, line.in_ms));
    else
        plan_reply_add(out, &line, "node %u has been silent for %s: its %u "
                       "replica%s being replaced", n->id, since, has,
                       has == 1 ? " is" : "s are");
}

/* Describes why the planner waits, for reasons that no other line covers. */
static void reason(const struct plan *p, uint64_t clock_ms,
                   struct plan_reply *out)
{
    const bool timed = p->why == PLAN_LINGERS || p->why == PLAN_STREAM;
    const struct plan_line at = {.kind = PLAN_LINE_WAITING, .node = p->node,
                                 .group = p->group, .replica = p->replica,
                                 .in_ms = timed ? p->at_ms - clock_ms : 0};
    char name[SPAN_MAX], in[SPAN_MAX];

    if (p->verdict != PLAN_WAIT)
        return;
    group_name(name, p->group);
    if (p->why == PLAN_FACTS && !p->replica)
        plan_reply_add(out, &at, "node %u has not reported its state yet",
                       p->node);
    else if (p->why == PLAN_FACTS)
        plan_reply_add(out, &at, "%s: its leader has not reported the group's "
                                 "state yet", name);
    if (p->why == PLAN_THIRD_NODE)
        plan_reply_add(out, &at, "%s waits for a third node, and keeps one "
                       "replica until then: two would be less fault-tolerant",
                       name);
    if (p->why == PLAN_LINGERS)
        plan_reply_add(out, &at,
                       "%s has no slots left, and will be removed in %s",
                       name, span(in, at.in_ms));
    if (p->why == PLAN_STREAM)
        plan_reply_add(out, &at, "%s has no slots left, but serves change "
                       "streams for another %s: `coatcheck group remove %u "
                       "--linger 0` ends that", name, span(in, at.in_ms),
                       p->group);
    if (p->why == PLAN_ARCHIVE)
        plan_reply_add(out, &at, "%s has no slots left, but its last changes "
                       "are not archived: it waits for `coatcheck archive "
                       "run` or `coatcheck archive stop --force`", name);
    if (p->why == PLAN_SWITCH)
        plan_reply_add(out, &at, "the remaining slots move when this cluster "
                       "is a primary and no switch is under way");
    if (p->why == PLAN_ZONE_AWAITED)
        plan_reply_add(out, &at, "%s waits for node %u, because any other node "
                       "would crowd a zone: start, undrain or remove it",
                       name, p->node);
    if (p->why == PLAN_NO_ROOM)
        plan_reply_add(out, &at, "%s: no node can take over its replica on "
                       "node %u: add a node or disk space", name, p->node);
}

/* Describes PLAN_NO_SPACE, and how to withdraw the change if that fits. */
static void lacks_space(const struct cluster_map *map,
                        const struct facts *facts, const struct plan *p,
                        struct plan_reply *out)
{
    const struct plan_line at = {.kind = PLAN_LINE_WAITING, .node = p->node,
                                 .group = p->group};
    const bool leaves = map_group_find(map, p->group)->state == GROUP_LEAVING;
    const struct map_change undo = {
        .kind = leaves ? MAP_GROUP_KEEP : MAP_GROUP_LEAVE, .group = p->group};
    char other[64] = "add a node";

    if (!p->group)
        snprintf(other, sizeof other,
                 "run `coatcheck rebalance --compact --stop`");
    else if ((leaves || !map_slots_of(map, p->group)) &&
             !space_for(&undo, map, facts).node)
        snprintf(other, sizeof other, "run `coatcheck group %s %u`",
                 leaves ? "keep" : "remove", p->group);
    plan_reply_add(out, &at, "the next slot move needs %lu MiB free on node "
                   "%u: add disk space, delete keys, or %s",
                   (unsigned long)(2 * p->bytes >> 20) + 1, p->node, other);
}

static void hidden(const struct cluster_map *map, const struct facts *facts,
                   uint64_t clock_ms, struct plan_reply *out)
{
    for (unsigned i = 0; i < facts->n_nodes; i++) {
        const struct node_facts *f = &facts->nodes[i];
        const struct map_node *n = map_node_find(map, f->node);
        const struct plan_line at = {.kind = PLAN_LINE_WAITING,
                                     .node = f->node};
        char since[SPAN_MAX];
        if (!f->hidden || !n || n->silent_since)
            continue;
        span(since, clock_ms - MIN_OF(clock_ms, f->heard_ms));
        if (f->alone)
            plan_reply_add(out, &at, "node %u has been unreachable for %s: it "
                           "counts as silent after %u s", n->id, since,
                           SILENT_AFTER_MS / 1000);
        else
            plan_reply_add(out, &at, "node %u gets no replicas, because most "
                           "nodes cannot reach it: check the network between "
                           "them and %s", n->id, n->peer_address);
    }
}

/* Describes what blocks a group's membership change. A replica that is still
 * receiving data is listed among the running changes instead. */
static void members_wait(const struct map_group *g,
                         const struct group_facts *f, struct plan_reply *out)
{
    const struct map_replica *r = map_replica_find(g, f->awaited);
    struct plan_line at = {.kind = PLAN_LINE_WAITING, .group = g->id,
                           .replica = f->awaited};
    char name[SPAN_MAX];

    if (!r)
        return;
    at.node = r->node;
    group_name(name, g->id);
    if (f->why == MEMBERS_NEXT_SILENT)
        plan_reply_add(out, &at, "%s: waits for node %u, because continuing "
                       "without it would reduce fault tolerance",
                       name, r->node);
    else if (f->why == MEMBERS_NEXT_ABSENT)
        plan_reply_add(out, &at, "%s: waits for node %u, which should become a "
                       "voter but does not answer", name, r->node);
    else if (f->why == MEMBERS_NEXT_LAST_VOTERS)
        plan_reply_add(out, &at, "%s: the replica on node %u stays until there "
                       "is a third one: a group never shrinks from two voters "
                       "to one", name, r->node);
    else if (f->why == MEMBERS_NEXT_NO_REPLACEMENT)
        plan_reply_add(out, &at, "%s: node %u remains leader until another "
                       "replica has caught up", name, r->node);
}

static bool is_short_of_space(const struct facts *facts, uint32_t node)
{
    const struct node_facts *f =
        SORTED_FIND(facts->nodes, facts->n_nodes, node, node);

    return f && !f->free_bytes;
}

/* Returns a node of `g` that is short of space, or `otherwise` if none is. */
static uint32_t full_node(const struct map_group *g, const struct facts *facts,
                          uint32_t otherwise)
{
    for (unsigned i = 0; g && i < g->n_replicas; i++)
        if (is_short_of_space(facts, g->replicas[i].node))
            return g->replicas[i].node;
    return otherwise;
}

/* Adds a line if the group needs another replica and the cluster has enough
 * nodes, but too few of them can accept it. */
static void lacks_node(const struct balance *p, const struct map_group *g,
                       struct plan_reply *out)
{
    const struct plan_line at = {.kind = PLAN_LINE_WAITING, .group = g->id};
    unsigned has = balance_staying(g), nodes = 0, fit = 0, wanted;
    char name[SPAN_MAX];

    for (unsigned i = 0; i < p->map->n_nodes; i++) {
        nodes += p->map->nodes[i].state != NODE_LEAVING;
        fit += balance_is_healthy(p, i) && balance_fit(p, i, g) &&
               !map_replica_on(g, p->map->nodes[i].id);
    }
    wanted = MIN_OF(balance_wanted(p->map, g), nodes);
    if (wanted < 3 || has >= wanted || fit >= (has == 1 ? 2 : 1))
        return;
    plan_reply_add(out, &at, "%s has %u of %u replicas: too few nodes are up, "
                   "undrained and have space. Start, replace or add a node, "
                   "or free space%s", group_name(name, g->id), has, wanted,
                   g->state == GROUP_BORN ? "; or run `coatcheck group remove`"
                                          : "");
}

/* Describes what keeps a group from changing or from getting its replicas. */
static void group_waits(const struct balance *p, const struct map_group *g,
                        struct plan_reply *out)
{
    const struct group_facts *f = recent_facts(p->facts, g->id, p->clock_ms);
    struct plan_line at = {.kind = PLAN_LINE_WAITING, .group = g->id};
    char name[SPAN_MAX];

    if (!f) {
        struct safety_check o =
            safety_check_leaderless(g, p->map, p->facts, p->clock_ms);
        if (o.status && p->facts->since_ms + FACTS_OLD_MS < p->clock_ms)
            plan_reply_add(out, &at, "%s", o.text);
        return;
    }
    members_wait(g, f, out);
    lacks_node(p, g, out);
    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct map_replica *r = &g->replicas[i];
        const struct replica_facts *x = replica_facts_of(f, r->id);
        at.node = r->node;
        at.replica = r->id;
        if (r->state == REPLICA_CREATING && !(x && x->in_step) &&
            is_short_of_space(p->facts, r->node))
            plan_reply_add(out, &at, "%s: node %u is short of disk space or "
                           "open files for its new replica: provide more, or "
                           "run `coatcheck node remove %u`",
                           group_name(name, g->id), r->node, r->node);
    }
}

/* Describes what blocks a running slot move. */
static void move_waits(const struct cluster_map *map, const struct map_move *m,
                       const struct facts *facts, uint64_t clock_ms,
                       struct plan_reply *out)
{
    const struct group_facts *to = recent_facts(facts, m->to, clock_ms);
    enum move_reason why =
        to && to->move.id == m->id ? to->move.why : MOVE_NO_REASON;
    struct plan_line at = {.kind = PLAN_LINE_WAITING, .move = m->id,
                           .group = to ? m->from : m->to};
    unsigned long id = (unsigned long)m->id;

    if (!to || !recent_facts(facts, m->from, clock_ms)) {
        /* Call the group leaderless only once this controller has run long
         * enough to have received its report. */
        if (facts->since_ms + FACTS_OLD_MS < clock_ms)
            plan_reply_add(out, &at, "move %lu waits: group %u has no known "
                           "leader", id, at.group);
    } else if (why == MOVE_FULL) {
        at.group = m->to;
        at.node = full_node(map_group_find(map, m->to), facts, to->leader);
        plan_reply_add(out, &at, "move %lu waits: the disk of node %u, which "
                       "holds group %u, is nearly full: free some space, or "
                       "run `coatcheck move cancel %lu`",
                       id, at.node, m->to, id);
    } else if (why == MOVE_UNHEARD) {
        plan_reply_add(out, &at, "move %lu waits: the leader of group %u does "
                       "not answer node %u", id, m->from, to->leader);
    } else if (why == MOVE_SKEWED) {
        plan_reply_add(out, &at, "move %lu waits: the clocks of groups %u and "
                       "%u differ, and keys would expire early: check the "
                       "nodes' clocks, or run `coatcheck move cancel %lu`",
                       id, m->from, m->to, id);
    } else if (why == MOVE_EARLIER) {
        plan_reply_add(out, &at, "move %lu waits: keys left by an earlier move "
                       "must be deleted first", id);
    }
}

static void waiting(const struct cluster_map *map, const struct facts *facts,
                    uint64_t clock_ms, struct plan_reply *out)
{
    const struct plan_line all = {.kind = PLAN_LINE_WAITING};
    const struct plan p = planner_next(map, facts, clock_ms);
    struct balance places;

    balance_count(&places, map, facts, clock_ms);
    for (unsigned i = 0; i < map->n_moves; i++)
        if (map_move_of(map, map->moves[i].from) == &map->moves[i])
            move_waits(map, &map->moves[i], facts, clock_ms, out);
    moves(map, facts, PLAN_LINE_WAITING, out);
    if (map->paused)
        plan_reply_add(out, &all, "paused: nothing is moved or replaced until "
                       "you run `coatcheck resume`");
    for (unsigned i = 0; i < map->n_nodes; i++)
        if (map->nodes[i].silent_since)
            silence(map, &map->nodes[i], clock_ms, balance_many_silent(&places),
                    out);
    hidden(map, facts, clock_ms, out);
    for (unsigned i = 0; i < map->n_groups; i++)
        group_waits(&places, &map->groups[i], out);
    reason(&p, clock_ms, out);
    if (p.why == PLAN_NO_SPACE)
        lacks_space(map, facts, &p, out);
    leader_follow_describe(&places, out);
    auto_groups_describe(&places, out);
}

/* ---- planned changes ---- */

static const char *cause(enum plan_reason why)
{
    switch (why) {
    case PLAN_BROKEN:
        return "its data is damaged or lost";
    case PLAN_DEAD:
        return "the node is silent";
    case PLAN_LEAVING:
        return "the node is being removed";
    case PLAN_TOO_FEW:
        return "it has too few replicas";
    case PLAN_TOO_MANY:
        return "it has too many replicas";
    case PLAN_MORE_NODES:
        return "the nodes can use more groups";
    case PLAN_MORE_DATA:
        return "the groups are too large";
    case PLAN_ZONE:
        return "too many replicas are in one zone";
    case PLAN_CLIENTS:
        return "its clients use that node";
    case PLAN_CLIENTS_LEFT:
        return "its clients use other nodes";
    case PLAN_SATURATED:
        return "scans or scripts saturate that node";
    case PLAN_LOW_WEIGHT:
        return "that node's weight is too low";
    default:
        return "nodes have unequal loads";
    }
}

static uint32_t node_of(const struct cluster_map *map, uint32_t group,
                        uint64_t replica)
{
    const struct map_group *g = map_group_find(map, group);
    const struct map_replica *r = g ? map_replica_find(g, replica) : NULL;

    return r ? r->node : 0;
}

/* Describes all of a group's slot moves in one line, based on the first. */
static void slots(const struct plan *p, struct plan_reply *out)
{
    const struct plan_line at = {.kind = PLAN_LINE_NEXT, .group = p->group};

    if (p->change.to == p->group)
        plan_reply_add(out, &at, "group %u gets its share of the slots",
                       p->group);
    else
        plan_reply_add(out, &at, "group %u gives slots to the others",
                       p->group);
}

/* Describes one step. `from` is the node of the affected replica, or 0. */
static void step(const struct plan *p, const struct facts *facts,
                 uint32_t from, struct plan_reply *out)
{
    const struct map_change *c = &p->change;
    bool copies = c->kind == MAP_REPLICA_ADD ||
                  (c->kind == MAP_REPLICA_LEAVE && c->node);
    const struct plan_line at = {
        .kind = PLAN_LINE_NEXT,
        .node = c->node ? c->node : from,
        .group = c->group,
        .replica = c->replica,
        .bytes = copies ? dry_run_bytes(facts, c->group) : 0};
    char name[SPAN_MAX];

    group_name(name, c->group);
    if (c->kind == MAP_REPLICA_LEAVE && c->node)
        plan_reply_add(out, &at, "%s: add a replica on node %u, then remove "
                       "the one on node %u (%s)",
                       name, c->node, from, cause(p->why));
    else if (c->kind == MAP_REPLICA_LEAVE)
        plan_reply_add(out, &at, "%s: remove the replica on node %u (%s)",
                       name, from, cause(p->why));
    else if (c->kind == MAP_REPLICA_ADD)
        plan_reply_add(out, &at, "%s: add a replica on node %u (%s)", name,
                       c->node, cause(p->why));
    else if (p->why == PLAN_LOAD)
        plan_reply_add(out, &at, "%s: node %u becomes leader (node %u has %u%% "
                       "of its share of the load)", name, from, p->node,
                       p->load_percent);
    else if (p->why == PLAN_CLIENTS_LEFT || p->why == PLAN_SATURATED ||
             p->why == PLAN_LOW_WEIGHT)
        plan_reply_add(out, &at, "%s: its leader may leave node %u (%s)", name,
                       from, cause(p->why));
    else if (c->kind == MAP_REPLICA_FIRST)
        plan_reply_add(out, &at, "%s: node %u becomes leader (%s)", name, from,
                       cause(p->why));
    else if (c->kind == MAP_MOVE_BEGIN)
        slots(p, out);
    else if (c->kind == MAP_GROUP_ADD && !c->group)
        plan_reply_add(out, &at, "add a group (%s)", cause(p->why));
    else if (c->kind == MAP_NODE_REMOVE)
        plan_reply_add(out, &at, "node %u leaves the cluster", c->node);
}

static void add_planned(const struct cluster_map *map,
                        const struct facts *facts, uint64_t clock_ms,
                        struct plan_reply *out)
{
    unsigned size = map->n_groups + map->n_nodes;
    unsigned max = MIN_OF(WORK_MAX / size + 1, (unsigned)STEPS_MAX);
    struct plan *steps = xcalloc(max, sizeof *steps);
    unsigned n = planner_run(map, facts, clock_ms, steps, max, NULL);
    /* Replay the steps on a copy, as they change where the replicas are. */
    struct cluster_map *now = map_copy(map);

    for (unsigned i = 0; i < n; i++) {
        const struct map_change *c = &steps[i].change;
        step(&steps[i], facts, node_of(now, c->group, c->replica), out);
        if (map_change_apply(now, c, NULL, NULL))
            break;
    }
    out->cut |= n == max;
    map_free(now);
    free(steps);
}

void plan_text(const struct cluster_map *map, const struct facts *facts,
               uint64_t clock_ms, const struct map_change *change,
               struct plan_reply *out)
{
    struct cluster_map *then;
    struct node_facts *nodes;
    struct facts known;
    uint64_t id;

    out->epoch = map->epoch;
    out->paused = map->paused;
    if (!change) {
        add_running(map, facts, out);
        waiting(map, facts, clock_ms, out);
        add_planned(map, facts, clock_ms, out);
        return;
    }
    then = map_copy(map);
    nodes = xcalloc(facts->n_nodes + 1, sizeof *nodes);
    if (map_change_apply(then, change, &id, NULL) == STATUS_OK) {
        if (then->epoch != map->epoch) /* the change altered the map */
            dry_run_steps(map, facts, change, out);
        known = dry_run_facts(facts, change, id, clock_ms, nodes);
        add_planned(then, &known, clock_ms, out);
    }
    free(nodes);
    map_free(then);
}
