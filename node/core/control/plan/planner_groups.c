/* planner_groups.c - see planner_groups.h. */
#include "node/core/control/plan/planner_groups.h"

#include <stdlib.h>

#include "node/core/control/space.h"
#include "node/machine/history/cut_log.h"
#include "proto/base/planted.h"
#include "proto/base/sorted.h"
#include "proto/map/map_group.h"
#include "proto/map/map_recover.h"
#include "proto/map/slot_balance.h"

/* The limit on queued slot moves per group. It is enough to keep one busy. */
enum { MOVES_AHEAD = 3 };
/* Bounds the time that a step spends on moves that lack space. */
enum { SHORTAGES_MAX = 8 };

static struct plan wait_for(const struct map_group *g, enum plan_reason why)
{
    return (struct plan){.verdict = PLAN_WAIT, .group = g->id, .why = why};
}

static struct plan change(const struct balance *p, const struct map_group *g,
                          enum map_change_kind kind, enum plan_reason why)
{
    return (struct plan){.verdict = PLAN_CHANGE, .group = g->id, .why = why,
                         .change = {.kind = kind, .epoch = p->map->epoch,
                                    .group = g->id}};
}

/* ---- creation ---- */

/* Returns the least loaded healthy node, excluding node `but`, or 0. */
static uint32_t other_node(const struct balance *p, uint32_t but)
{
    for (unsigned i = 0; i < p->map->n_nodes; i++) {
        unsigned at = p->order[i];
        if (p->map->nodes[at].id != but && balance_is_healthy(p, at))
            return p->map->nodes[at].id;
    }
    return 0;
}

/* Returns a node of `g` that is down or has a broken replica, or 0. */
static uint32_t failed_node(const struct balance *p, const struct map_group *g)
{
    const struct group_facts *f =
        SORTED_FIND(p->facts->groups, p->facts->n_groups, group, g->id);
    unsigned n = PLANTED(BIRTH_WAITS_FOR_EVER) ? 1 : g->n_replicas;

    for (unsigned i = 0; i < n; i++) {
        const struct map_replica *r = &g->replicas[i];
        bool broken = false;
        for (unsigned k = 0; f && k < f->n; k++)
            broken |= f->replicas[k].replica == r->id && f->replicas[k].broken;
        if (broken || !balance_is_healthy(p, SORTED_PLACE(p->map->nodes,
                                                          p->map->n_nodes, id,
                                                          r->node)))
            return r->node;
    }
    return 0;
}

/* Returns true if no leader of `g` has reported in the last `ms`. */
static bool is_leaderless(const struct balance *p, const struct map_group *g,
                          uint64_t ms)
{
    const struct group_facts *f =
        SORTED_FIND(p->facts->groups, p->facts->n_groups, group, g->id);

    return MAX_OF(f ? f->reported_ms : 0, p->facts->since_ms) + ms <
           p->clock_ms;
}

/* Plans for a new group that has no leader or is still creating its first
 * replica. If one of its nodes has failed, the group is recreated elsewhere. */
static struct plan plan_creation(const struct balance *p,
                                 const struct map_group *g)
{
    uint32_t failed = failed_node(p, g);
    struct plan next = change(p, g, MAP_GROUP_ADD, PLAN_GROUP);

    next.node = next.change.node = failed ? other_node(p, failed) : 0;
    return next.node ? next : wait_for(g, PLAN_COPYING);
}

/* Returns true if `g` has as many voters as it wants or as there are nodes.
 * With only two nodes, one voter is enough (members_next.h). */
static bool has_all_voters(const struct balance *p, const struct map_group *g)
{
    unsigned nodes = 0, replaced = 0, voters = 0;

    for (unsigned i = 0; i < p->map->n_nodes; i++) {
        if (p->map->nodes[i].state == NODE_LEAVING)
            continue;
        nodes++;
        replaced += balance_is_replaced(p, i);
    }
    if (nodes - replaced >= 3)
        nodes -= replaced;
    for (unsigned i = 0; i < g->n_replicas; i++)
        voters += g->replicas[i].state == REPLICA_ACTIVE;
    return voters >= (nodes < 3 ? 1 : MIN_OF(nodes, g->wanted));
}

/* ---- slots ---- */

/* Computed at most once per step. */
struct placing {
    struct slot_balance *slots;          /* NULL until it is needed */
    uint16_t moves[GROUP_COUNT_MAX + 1]; /* per group, in the map's order */
    struct slot_set moving;
    bool blocked; /* no move can begin */
    unsigned shortages;
};

static void load_placing(const struct balance *p, struct placing *x)
{
    const struct cluster_map *map = p->map;

    if (x->slots)
        return;
    x->slots = space_slots(map, p->facts);
    x->blocked = map->n_moves == MOVE_COUNT_MAX || map_is_recovering(map);
    for (unsigned i = 0; i < map->n_moves; i++) {
        const struct map_move *m = &map->moves[i];
        const struct slot_set slots = m->slots; /* lets the loop vectorize */

        x->moves[SORTED_PLACE(map->groups, map->n_groups, id, m->from)]++;
        x->moves[SORTED_PLACE(map->groups, map->n_groups, id, m->to)]++;
        for (unsigned b = 0; b < SLOT_SET_BYTES; b++)
            x->moving.bits[b] |= slots.bits[b];
    }
}

/* Returns `move`, or a wait if it lacks space. A node that reports none may
 * only be short of open files; otherwise the mover waits for it. */
static struct plan if_it_fits(const struct balance *p,
                              const struct map_group *g, struct placing *x,
                              const struct plan *move)
{
    const struct space_shortage lack =
        space_for_move(&move->change, x->slots, p->map, p->facts, false);
    struct plan w = wait_for(g, p->map->n_moves ? PLAN_SLOTS : PLAN_NO_SPACE);

    if (!lack.node)
        return *move;
    x->blocked |= ++x->shortages == SHORTAGES_MAX;
    w.node = lack.node;
    w.bytes = lack.bytes;
    return w;
}

/* Like slot_balance_next(), but large slots stay if they would not fit. */
static bool next_move(const struct balance *p, struct slot_balance *b,
                      unsigned at, struct map_change *move)
{
    b->keeps_large = false;
    if (!slot_balance_next(b, at, move))
        return false;
    b->keeps_large = space_for_move(move, b, p->map, p->facts, true).node;
    return !b->keeps_large || slot_balance_next(b, at, move);
}

static struct plan place(const struct balance *p, const struct map_group *g,
                         struct placing *x)
{
    const unsigned at = (unsigned)(g - p->map->groups);
    const enum cluster_role role = p->map->role.kind;
    struct plan next = change(p, g, MAP_MOVE_BEGIN, PLAN_SLOTS);

    if (p->facts->switching ||
        (role != CLUSTER_PRIMARY && role != CLUSTER_DEPOSED))
        return wait_for(g, PLAN_SWITCH);
    if (p->map->restoring) /* MAP_RESTORE_BEGIN assigns its slots */
        return (struct plan){0};
    load_placing(p, x);
    if (x->moves[at] >= MOVES_AHEAD || x->blocked)
        return wait_for(g, PLAN_SLOTS);
    if (next_move(p, x->slots, at, &next.change))
        return slot_set_overlaps(&next.change.slots, &x->moving)
                   ? wait_for(g, PLAN_SLOTS)
                   : if_it_fits(p, g, x, &next);
    if (x->moves[at]) /* an operator or a switch may still cancel them */
        return wait_for(g, PLAN_SLOTS);
    next = change(p, g, MAP_GROUP_PLACED, PLAN_BEGUN);
    next.change.value = p->clock_ms;
    return next;
}

/* ---- compaction ---- */

/* Returns a slot whose move is due, or SLOT_COUNT. Among the idle groups, the
 * emptiest takes slots from the fullest, so that all stay near their shares. */
static unsigned next_to_compact(const struct balance *p,
                                const struct placing *x, const uint16_t *wanted)
{
    const struct slot_balance *b = x->slots;
    bool idle[GROUP_COUNT_MAX + 1] = {0};
    unsigned best = SLOT_COUNT;
    int most = 0;

    for (unsigned i = 1; i < b->n; i++)
        idle[i] = !x->moves[i] &&
                  !is_leaderless(p, &p->map->groups[i], FACTS_OLD_MS);
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        const struct slot_holder *from = &b->groups[b->holder[s]];
        const struct slot_holder *to = &b->groups[wanted[s]];
        const int gap = (from->held - from->share) - (to->held - to->share);

        /* An arc may be one slot longer than the share, due to rounding. */
        if (from != to && idle[b->holder[s]] && idle[wanted[s]] &&
            to->held <= to->share + 1 && (best == SLOT_COUNT || gap > most)) {
            best = s;
            most = gap;
        }
    }
    return best;
}

static struct plan compact(const struct balance *p, struct placing *x)
{
    const struct map_group *meta = p->map->groups;
    struct plan next = change(p, meta, MAP_MOVE_BEGIN, PLAN_SLOTS);
    const struct slot_balance *b;
    uint16_t wanted[SLOT_COUNT];
    unsigned first;
    int room;

    if (p->facts->switching || p->map->role.kind != CLUSTER_PRIMARY)
        return wait_for(meta, PLAN_SWITCH);
    load_placing(p, x);
    b = x->slots;
    slot_balance_arcs(b, wanted);
    if (!p->map->n_moves && !memcmp(wanted, b->holder, sizeof wanted))
        return change(p, meta, MAP_COMPACT, PLAN_BEGUN);
    first = next_to_compact(p, x, wanted);
    if (first == SLOT_COUNT || x->blocked)
        return wait_for(meta, PLAN_SLOTS);
    next.change.group = b->groups[b->holder[first]].group;
    next.change.to = next.group = b->groups[wanted[first]].group;
    room = slot_balance_room(&b->groups[wanted[first]]);
    for (unsigned s = first; s < SLOT_COUNT && room; s++)
        if (b->holder[s] == b->holder[first] && wanted[s] == wanted[first]) {
            slot_set_add(&next.change.slots, s);
            room--;
        }
    return if_it_fits(p, meta, x, &next);
}

void planner_groups_describe(const struct cluster_map *map,
                             struct plan_reply *out)
{
    const struct plan_line at = {.kind = PLAN_LINE_NOW};
    uint16_t wanted[SLOT_COUNT];
    struct slot_balance *b;
    unsigned left = 0;

    if (!map->compacting)
        return;
    b = slot_balance_new(map);
    slot_balance_arcs(b, wanted);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        left += b->groups[wanted[s]].group != map->owner[s];
    free(b);
    plan_reply_add(out, &at, "compaction: %u slot%s left to move; `coatcheck "
                   "rebalance --compact --stop` ends it", left,
                   left == 1 ? "" : "s");
}

/* ---- removal ---- */

/* A failed group skips its lingering, but not the wait for its history: its
 * nodes may come back. */
static struct plan plan_removal(const struct balance *p,
                                const struct map_group *g)
{
    const struct map_keyspace *k = map_stream_outlasting(p->map, g->linger_ms);
    struct plan w = wait_for(g, k ? PLAN_STREAM : PLAN_LINGERS);

    if (p->facts->cuts && cut_log_needs(p->facts->cuts, g))
        return wait_for(g, PLAN_ARCHIVE);
    w.at_ms = g->empty_since + (k ? k->stream_ms : g->linger_ms);
    if (p->clock_ms >= w.at_ms ||
        (!k && is_leaderless(p, g, FACTS_OLD_MS) && failed_node(p, g)))
        return change(p, g, MAP_GROUP_REMOVE, PLAN_LEAVING);
    return w;
}

/* ---- choosing the step ---- */

static struct plan next_of(const struct balance *p, const struct map_group *g,
                           struct placing *x)
{
    if (g->sealed) /* a recovery is in charge of this group */
        return (struct plan){0};
    if (g->state == GROUP_BORN &&
        (!map_group_is_created(g) || is_leaderless(p, g, FACTS_OLD_MS)))
        return plan_creation(p, g);
    if (g->state == GROUP_BORN)
        return has_all_voters(p, g) ? change(p, g, MAP_GROUP_SERVES, PLAN_BEGUN)
                             : wait_for(g, PLAN_COPYING);
    if (g->placing)
        return place(p, g, x);
    if (g->state != GROUP_LEAVING)
        return (struct plan){0};
    return plan_removal(p, g);
}

static bool has_new_group(const struct cluster_map *map)
{
    for (unsigned i = 1; i < map->n_groups; i++)
        if (map->groups[i].state == GROUP_BORN)
            return true;
    return false;
}

static struct plan next_of_all(const struct balance *p, struct placing *x)
{
    bool more_come = has_new_group(p->map);
    struct plan first = {0};

    for (unsigned i = 1; i < p->map->n_groups; i++) {
        const struct map_group *g = &p->map->groups[i];
        struct plan next;
        if ((more_come || !g->placing) && g->state == GROUP_SERVING)
            /* Move no slots while a group is being created, as they would have
             * to move again. */
            continue;
        next = next_of(p, g, x);
        if (next.verdict == PLAN_CHANGE)
            return next;
        if (!first.verdict || next.why == PLAN_NO_SPACE)
            first = next;
    }
    return first;
}

struct plan planner_groups_next(const struct balance *p)
{
    struct placing x = {0};
    struct plan next = next_of_all(p, &x);

    /* Compaction waits for groups that are still to get their shares. */
    if (p->map->compacting && next.verdict != PLAN_CHANGE && !x.slots &&
        !has_new_group(p->map) && !map_is_recovering(p->map))
        next = compact(p, &x);
    free(x.slots);
    return next;
}
