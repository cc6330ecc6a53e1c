/* planner.c - see planner.h. Each concern is a function that returns a plan. If
 * that is PLAN_DONE, the next concern is tried. */
#include "node/core/control/plan/planner.h"

#include "node/core/control/auto_groups.h"
#include "node/core/control/leader_spread.h"
#include "node/core/control/leaders/leader_chain.h"
#include "node/core/control/leaders/leader_follow.h"
#include "node/core/control/plan/balance.h"
#include "node/core/control/plan/planner_groups.h"
#include "node/core/control/succession.h"
#include "proto/base/planted.h"
#include "proto/base/sorted.h"

struct planner {
    const struct cluster_map *map;
    const struct facts *facts;
    uint64_t clock_ms;
    unsigned removals; /* a bit for each removal_reason() seen so far */
    struct balance places;
    struct plan waits; /* the reason to report if no change is possible */
    bool fills;        /* see auto_groups_next() */
};

static struct plan change(struct map_change c, enum plan_reason why)
{
    return (struct plan){.verdict = PLAN_CHANGE, .change = c, .why = why,
                         .node = c.node, .group = c.group,
                         .replica = c.replica};
}

/* Returns true for the reasons to wait that the map does not show. */
static bool needs_operator(enum plan_reason why)
{
    return why == PLAN_NO_ROOM || why == PLAN_ZONE_AWAITED ||
           why == PLAN_NO_SPACE;
}

/* Records a reason to wait, and returns PLAN_DONE so that planning continues.
 * The first reason wins, unless only a later one needs an operator. */
static struct plan wait_for(struct planner *t, struct plan w)
{
    w.verdict = PLAN_WAIT;
    if (t->waits.verdict == PLAN_DONE ||
        (needs_operator(w.why) && !needs_operator(t->waits.why)))
        t->waits = w;
    return (struct plan){0};
}

/* Returns the group's facts, or NULL if no leader has reported recently. */
static const struct group_facts *recent_facts(const struct planner *t,
                                              const struct map_group *g)
{
    const struct group_facts *f = SORTED_FIND(
        t->facts->groups, t->facts->n_groups, group, g->id);

    return f && f->reported_ms + FACTS_OLD_MS >= t->clock_ms ? f : NULL;
}

static const struct replica_facts *replica_facts_of(const struct group_facts *f,
                                                    uint64_t replica)
{
    for (unsigned i = 0; f && i < f->n; i++)
        if (f->replicas[i].replica == replica)
            return &f->replicas[i];
    return NULL;
}

/* Returns true if `n` is due to be replaced. This leader must have observed the
 * silence too: the node may have returned while the meta group had no leader,
 * or the whole cluster may have been paused. */
static bool silent_too_long(const struct planner *t, const struct map_node *n)
{
    return n->silent_since &&
           t->clock_ms >= n->silent_since + t->map->replace_after_ms &&
           t->clock_ms >= t->facts->since_ms + SILENT_AFTER_MS;
}

/* ---- nodes ---- */

static uint64_t heard_at(const struct planner *t, const struct map_node *n)
{
    const struct node_facts *f =
        SORTED_FIND(t->facts->nodes, t->facts->n_nodes, node, n->id);

    if (!f && n->silent_since)
        return t->facts->since_ms;
    return MAX_OF(f ? f->heard_ms : t->facts->joined_ms, t->facts->since_ms);
}

/* Returns true if the map overstates the node's silence because the group clock
 * has jumped. Then sets `*heard` to the corrected time. */
static bool is_misdated(const struct planner *t, const struct map_node *n,
                        uint64_t *heard)
{
    const struct node_facts *f =
        SORTED_FIND(t->facts->nodes, t->facts->n_nodes, node, n->id);

    if (!n->silent_since || !f || f->heard_ms <= n->silent_since + FACTS_OLD_MS)
        return false;
    *heard = f->heard_ms;
    return true;
}

static bool has_replicas(const struct planner *t, uint32_t node)
{
    for (unsigned i = 0; i < t->map->n_groups; i++)
        if (map_replica_on(&t->map->groups[i], node))
            return true;
    return false;
}

/* Records silent nodes in the map, so that the next leader does not restart
 * their timers, and removes leaving nodes that have no replicas left. */
static struct plan nodes(struct planner *t)
{
    struct map_change shorter;

    if (succession_shorten(t->map, &shorter))
        return change(shorter, PLAN_LEAVING);
    for (unsigned i = 0; i < t->map->n_nodes; i++) {
        const struct map_node *n = &t->map->nodes[i];
        uint64_t heard = heard_at(t, n);
        struct map_change c = {.node = n->id, .epoch = t->map->epoch};
        if (!n->silent_since && heard + SILENT_AFTER_MS < t->clock_ms) {
            c.kind = MAP_NODE_SILENT;
            c.value = heard;
            return change(c, PLAN_DEAD);
        }
        if (n->silent_since && heard > n->silent_since &&
            heard > t->facts->since_ms && heard + FACTS_OLD_MS >= t->clock_ms) {
            c.kind = MAP_NODE_SILENT;
            return change(c, PLAN_BEGUN);
        }
        if (is_misdated(t, n, &c.value)) {
            c.kind = MAP_NODE_SILENT;
            return change(c, PLAN_DEAD);
        }
        if (n->state == NODE_LEAVING && !has_replicas(t, n->id)) {
            c.kind = MAP_NODE_REMOVE;
            return change(c, PLAN_LEAVING);
        }
    }
    return (struct plan){0};
}

/* ---- finishing earlier changes ---- */

static struct plan finish_row(struct planner *t, const struct map_group *g,
                              const struct group_facts *f,
                              const struct map_replica *r)
{
    const struct replica_facts *x = replica_facts_of(f, r->id);
    struct map_change c = {.node = r->node, .group = g->id, .replica = r->id,
                           .epoch = t->map->epoch};
    struct plan w = {.node = r->node, .group = g->id, .replica = r->id};

    if (!f) {
        w.why = PLAN_FACTS;
        return wait_for(t, w);
    }
    if (r->state == REPLICA_CREATING) {
        c.kind = MAP_REPLICA_ACTIVE;
        w.why = PLAN_COPYING;
        return x && x->listed && x->voter ? change(c, PLAN_BEGUN)
                                          : wait_for(t, w);
    }
    c.kind = MAP_REPLICA_REMOVE;
    w.why = PLAN_GOING;
    return (!f->changing && f->epoch >= g->changed && (!x || !x->listed)) ||
                   PLANTED(ROW_DROPPED_EARLY)
               ? change(c, PLAN_BEGUN)
               : wait_for(t, w);
}

static struct plan finish_rows(struct planner *t, enum replica_state state)
{
    for (unsigned i = 0; i < t->map->n_groups; i++) {
        const struct map_group *g = &t->map->groups[i];
        for (unsigned k = 0; k < g->n_replicas; k++) {
            struct plan p;
            if (g->replicas[k].state != state)
                continue;
            p = finish_row(t, g, recent_facts(t, g), &g->replicas[k]);
            if (p.verdict)
                return p;
        }
    }
    return (struct plan){0};
}

/* Completes replica additions, then removals. In this order, a replica's data
 * is never deleted or set aside before the map shows its replacement as
 * complete. */
static struct plan finish(struct planner *t)
{
    struct plan p = finish_rows(t, REPLICA_CREATING);

    return p.verdict ? p : finish_rows(t, REPLICA_LEAVING);
}

/* ---- replicas that have to be replaced ---- */

/* Returns true if `r` blocks the group's membership change. It may then be
 * replaced although the group is not settled, or the change would never end. An
 * active replica can be a non-voter if its removal was cancelled too late. */
static bool blocks_change(const struct planner *t, const struct map_group *g,
                          const struct map_replica *r)
{
    const struct group_facts *f = recent_facts(t, g);

    return f && f->awaited == r->id &&
           (f->why == MEMBERS_NEXT_SILENT || f->why == MEMBERS_NEXT_ABSENT) &&
           r->state == REPLICA_ACTIVE && g->n_replicas < REPLICA_ROWS_MAX;
}

/* Returns why `r` must be replaced, or PLAN_NO_REASON. */
static enum plan_reason removal_reason(struct planner *t,
                                       const struct map_group *g,
                                       const struct group_facts *f,
                                       const struct map_replica *r)
{
    const struct map_node *n = map_node_find(t->map, r->node);
    const struct replica_facts *x = replica_facts_of(f, r->id);
    struct plan w; /* too large to clear for every replica */

    if (x && x->broken)
        return PLAN_BROKEN;
    if (n->state == NODE_LEAVING)
        return PLAN_LEAVING;
    if (!n->silent_since)
        return PLAN_NO_REASON;
    if (silent_too_long(t, n) && !balance_many_silent(&t->places))
        return PLAN_DEAD;
    w = (struct plan){.node = n->id, .group = g->id, .replica = r->id};
    w.why = balance_many_silent(&t->places) ? PLAN_TOO_MANY_SILENT
                                           : PLAN_SILENT;
    w.at_ms = n->silent_since + t->map->replace_after_ms;
    wait_for(t, w);
    return PLAN_NO_REASON;
}

/* Returns true if `g` has one voter. Its two new replicas must become voters
 * together, because two voters are less fault-tolerant than one. */
static bool votes_alone(const struct map_group *g)
{
    unsigned voted = 0;

    for (unsigned i = 0; i < g->n_replicas; i++)
        voted += g->replicas[i].state != REPLICA_CREATING;
    return voted == 1;
}

/* Returns true if `node` (may be 0) may get a replica of `g` now. A third
 * replica does not wait for a busy node: the second keeps its own node busy
 * meanwhile, so two groups could wait for each other. */
static bool may_start(const struct planner *t, const struct map_group *g,
                      uint32_t node)
{
    return balance_can_take(&t->places, node, g) ||
           (node && g->n_replicas > 1 && votes_alone(g));
}

/* Returns the node that should take over `r`, now or later: the operator's
 * choice if that is eligible, else the best one, or 0. Only a replica that
 * still works waits for an absent node. */
static uint32_t replacement_of(const struct planner *t,
                               const struct map_group *g,
                               const struct map_replica *r,
                               enum plan_reason why)
{
    const struct map_node *from = map_node_find(t->map, r->node);
    uint32_t node = from->heir;
    unsigned at = SORTED_PLACE(t->map->nodes, t->map->n_nodes, id, node);

    if (!map_node_find(t->map, node) || !balance_is_healthy(&t->places, at) ||
        !balance_fit(&t->places, at, g) || map_replica_on(g, node))
        node = balance_replacement(&t->places, g, r);
    return balance_safer(&t->places, g, r, node,
                         why == PLAN_LEAVING && !from->silent_since &&
                             !votes_alone(g));
}

/* Returns why the replica in `w` cannot move to `node` (may be 0) now. */
static struct plan awaiting(const struct planner *t, struct plan w,
                            uint32_t node)
{
    unsigned at = SORTED_PLACE(t->map->nodes, t->map->n_nodes, id, node);

    if (node) {
        w.why = t->places.creating[at] ? PLAN_COPYING : PLAN_ZONE_AWAITED;
        w.node = node;
    }
    return w;
}

/* Returns true if a node could take a replica of `g` once it has finished
 * receiving another group's replica. */
static bool replacement_is_busy(const struct planner *t,
                                const struct map_group *g)
{
    for (unsigned i = 0; i < t->map->n_nodes; i++)
        if (t->places.creating[i] && balance_is_healthy(&t->places, i) &&
            !map_replica_on(g, t->map->nodes[i].id))
            return true;
    return false;
}

/* Returns the ID of a leaving replica that still votes, preferably or only on a
 * healthy node, or 0 if there is none. */
static uint64_t could_stay(const struct planner *t, const struct map_group *g,
                           bool only_healthy)
{
    uint64_t found = 0;

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct map_replica *r = &g->replicas[i];
        const struct replica_facts *x =
            replica_facts_of(recent_facts(t, g), r->id);
        unsigned at = SORTED_PLACE(t->map->nodes, t->map->n_nodes, id, r->node);
        if (r->state == REPLICA_LEAVING && x && x->voter && !x->broken &&
            ((!found && !only_healthy) || balance_is_healthy(&t->places, at)))
            found = r->id;
    }
    return found;
}

/* Plans the removal of `r`, a new replica that was meant to replace another but
 * is still incomplete. The original leaves as soon as no replacement is
 * pending, so the same map change must either add a new one or keep the
 * original (docs/decisions/0040). A forced move of a group's only replica is
 * cancelled instead, as it would end with two voters. */
static struct plan change_replacement(struct planner *t,
                                      const struct map_group *g,
                                      const struct map_replica *r,
                                      enum plan_reason why)
{
    struct map_change c = {.kind = MAP_REPLICA_LEAVE, .group = g->id,
                           .replica = r->id, .epoch = t->map->epoch};
    struct plan p, w = {.node = r->node, .group = g->id, .replica = r->id,
                        .why = PLAN_COPYING};
    bool is_last = balance_staying(g) == 1;

    if (!(is_last && could_stay(t, g, false)) &&
        balance_staying(g) <= balance_wanted(t->map, g) &&
        g->n_replicas < REPLICA_ROWS_MAX) {
        c.node = replacement_of(t, g, r, why);
        if (c.node && !may_start(t, g, c.node))
            return wait_for(t, awaiting(t, w, c.node));
        if (!c.node && (replacement_is_busy(t, g) ||
                        (why == PLAN_DEAD && votes_alone(g))))
            return wait_for(t, w);
    }
    if (!c.node && balance_staying(g) <= balance_wanted(t->map, g))
        c.value = could_stay(t, g, false);
    if (is_last && !c.node && !c.value) { /* a group must keep a replica */
        w.why = PLAN_NO_ROOM;
        return wait_for(t, w);
    }
    p = change(c, why);
    p.node = r->node;
    return p;
}

/* Returns true if a replica may be removed although no node can take it
 * over. */
static bool may_drop(const struct planner *t,
                     const struct map_group *g,
                     enum plan_reason why)
{
    /* A broken replica needs no other node: once removed, it is recreated on
     * the same one. */
    if (why == PLAN_BROKEN)
        return balance_staying(g) >= 3;
    /* A group of more than three loses no fault tolerance by dropping a dead
     * replica. The dead node then stops counting as silent, which allows the
     * next failed node to be replaced. */
    return why == PLAN_DEAD && balance_staying(g) > 3 &&
           !replacement_is_busy(t, g);
}

/* Returns true if a group of two should get a third replica first. Replacing
 * one would leave two voters again, and either one's failure stops the
 * group. */
static bool grows_first(const struct planner *t, const struct map_group *g,
                        enum plan_reason why)
{
    unsigned now, heirs = 0;

    if (why != PLAN_LEAVING || !balance_is_settled(g) || g->n_replicas != 2 ||
        balance_wanted(t->map, g) <= 2)
        return false;
    for (unsigned i = 0; i < g->n_replicas; i++)
        heirs +=
            map_node_find(t->map, g->replicas[i].node)->state == NODE_LEAVING;
    (void)balance_others(&t->places, g, &now);
    return now > heirs;
}

static struct plan replace(struct planner *t, const struct map_group *g,
                           const struct map_replica *r, enum plan_reason why)
{
    struct map_change c = {.kind = MAP_REPLICA_LEAVE, .group = g->id,
                           .replica = r->id, .epoch = t->map->epoch};
    struct plan p, w = {.node = r->node, .group = g->id, .replica = r->id,
                        .why = PLAN_NO_ROOM};
    bool is_replacement = r->state == REPLICA_CREATING && g->n_replicas > 1;

    if (!is_replacement && !balance_is_settled(g) && !blocks_change(t, g, r))
        return (struct plan){0};
    if (!recent_facts(t, g)) { /* a copy cannot finish without a leader */
        w.why = PLAN_FACTS;
        return wait_for(t, w);
    }
    if (is_replacement)
        return change_replacement(t, g, r, why);
    if (t->places.copies >= map_copies(t->map)) {
        w.why = PLAN_COPYING;
        return wait_for(t, w);
    }
    if (grows_first(t, g, why))
        return (struct plan){0}; /* replica_counts() adds the third */
    if (balance_staying(g) <= balance_wanted(t->map, g)) {
        /* A sole replica is not replaced until replica_counts() has added
         * others. */
        const uint32_t node =
            balance_staying(g) > 1 ? replacement_of(t, g, r, why) : 0;

        /* A leaving replica may occupy the only node that could take over, and
         * be unable to leave while `r` is silent. */
        c.value = node ? 0 : could_stay(t, g, true);
        if (may_start(t, g, node))
            c.node = node;
        else if (!c.value && !may_drop(t, g, why))
            return wait_for(t, awaiting(t, w, node));
    }
    p = change(c, why);
    p.node = r->node;
    return p;
}

/* Plans a change for a replica that must leave for reason `of`. For dead nodes,
 * changes with a replacement come first, as they restore redundancy. */
static struct plan replacements(struct planner *t, enum plan_reason of)
{
    struct plan without = {0};

    if (t->removals && !(t->removals >> of & 1))
        return without; /* an earlier call has seen all replicas */
    for (unsigned i = 0; i < t->map->n_groups; i++) {
        const struct map_group *g = &t->map->groups[i];
        const struct group_facts *f = recent_facts(t, g);
        for (unsigned k = 0; k < g->n_replicas; k++) {
            const struct map_replica *r = &g->replicas[k];
            const enum plan_reason why = r->state == REPLICA_LEAVING
                                             ? PLAN_NO_REASON
                                             : removal_reason(t, g, f, r);
            struct plan p;
            t->removals |= 1u << why;
            if (why != of)
                continue;
            p = replace(t, g, r, of);
            if (p.verdict && (of != PLAN_DEAD || p.change.node))
                return p;
            if (!without.verdict)
                without = p;
        }
    }
    return without;
}

/* ---- replica counts and placement ---- */

/* Returns true if `g` has one active replica and a second is being created. */
static bool grows_from_one(const struct planner *t, const struct map_group *g)
{
    unsigned active = g->replicas[0].state != REPLICA_ACTIVE;

    return g->n_replicas == 2 &&
           g->replicas[active].state == REPLICA_ACTIVE &&
           g->replicas[!active].state == REPLICA_CREATING &&
           map_node_find(t->map, g->replicas[active].node)->state !=
               NODE_LEAVING;
}

/* Returns true if two nodes can each take a replica of the one-replica group
 * `g` now. It must grow straight to three, because two voters are less
 * fault-tolerant than one. */
static bool may_begin_to_grow(struct planner *t, const struct map_group *g)
{
    const struct plan w = {.why = PLAN_THIRD_NODE, .group = g->id};
    unsigned now, others = balance_others(&t->places, g, &now);

    if (others == 1)
        wait_for(t, w);
    return now >= 2;
}

static struct plan add_or_remove(struct planner *t, const struct map_group *g)
{
    struct map_change c = {.group = g->id, .epoch = t->map->epoch};

    if (balance_staying(g) > balance_wanted(t->map, g)) {
        c.kind = MAP_REPLICA_LEAVE;
        c.replica = balance_spare(&t->places, g)->id;
        return change(c, PLAN_TOO_MANY);
    }
    if ((t->places.copies >= map_copies(t->map) && !grows_from_one(t, g)) ||
        (g->n_replicas == 1 && !may_begin_to_grow(t, g)))
        return (struct plan){0};
    c.kind = MAP_REPLICA_ADD;
    c.node = balance_replacement(&t->places, g, NULL);
    return may_start(t, g, c.node) ? change(c, PLAN_TOO_FEW) : (struct plan){0};
}

static struct plan move(const struct planner *t, const struct map_group *g,
                        const struct map_replica *r, uint32_t heir,
                        enum plan_reason why)
{
    struct map_change c = {.kind = MAP_REPLICA_LEAVE, .group = g->id,
                           .replica = r->id, .node = heir,
                           .epoch = t->map->epoch};

    return change(c, why);
}

/* Returns true if the number of replicas of `g` may change now. That is allowed
 * during a removal if only one replica would stay: a group never shrinks from
 * two voters to one, so the removal waits for a new replica. */
static bool may_grow(const struct planner *t, const struct map_group *g)
{
    return balance_is_settled(g) || grows_from_one(t, g) ||
           (balance_staying(g) == 1 &&
            balance_preferred(g)->state == REPLICA_ACTIVE);
}

static bool may_move(const struct planner *t, const struct map_group *g)
{
    return g->n_replicas > 1 && balance_is_settled(g) && recent_facts(t, g) &&
           g->state != GROUP_LEAVING;
}

static struct plan replica_counts(struct planner *t)
{
    for (unsigned i = 0; i < t->map->n_groups; i++) {
        const struct map_group *g = &t->map->groups[i];
        struct plan p;
        if (balance_staying(g) == balance_wanted(t->map, g) ||
            !may_grow(t, g) || !recent_facts(t, g))
            continue;
        p = add_or_remove(t, g);
        if (p.verdict)
            return p;
    }
    return (struct plan){0};
}

static struct plan zones(struct planner *t)
{
    const struct map_replica *r;
    uint32_t heir;

    if (t->places.zones < 2)
        return (struct plan){0};
    for (unsigned i = 0; i < t->map->n_groups; i++) {
        const struct map_group *g = &t->map->groups[i];
        if (may_move(t, g) && balance_better_zone(&t->places, g, &r, &heir))
            return move(t, g, r, heir, PLAN_ZONE);
    }
    return (struct plan){0};
}

static struct plan groups(struct planner *t)
{
    struct plan p = auto_groups_next(&t->places, &t->fills);

    if (p.why == PLAN_JOINING) /* the shares are about to change */
        return wait_for(t, p);
    if (p.verdict == PLAN_WAIT)
        p = wait_for(t, p);
    if (!p.verdict)
        p = planner_groups_next(&t->places);
    return p.verdict == PLAN_WAIT ? wait_for(t, p) : p;
}

/* Picks the replica move with the largest gain, so that few moves are
 * needed. */
static struct plan balance(struct planner *t)
{
    struct plan best = {0};
    double most = 0;

    for (unsigned i = 0; i < t->map->n_groups; i++) {
        const struct map_group *g = &t->map->groups[i];
        const struct map_replica *r;
        uint32_t heir;
        double gain =
            may_move(t, g) ? balance_better(&t->places, g, &r, &heir) : 0;
        if (gain > most) {
            most = gain;
            best = move(t, g, r, heir, PLAN_BALANCE);
        }
    }
    return best;
}

/* Evens out the counts of leaders. Held groups move only if `any` is set. */
static struct plan leaders(struct planner *t, bool any)
{
    struct map_change c = {.kind = MAP_REPLICA_FIRST, .epoch = t->map->epoch,
                           .value = LEADER_FOR_BALANCE};
    /* leader_spread_next() may swap two leaders in two steps. It runs first, or
     * balance_leader() could undo the first step. */
    const struct map_replica *r =
        any ? NULL : leader_spread_next(&t->places, &c.group);

    for (unsigned i = 0; !r && i < t->map->n_groups; i++) {
        const struct map_group *g = &t->map->groups[i];
        if (balance_is_settled(g) && any == balance_is_held(&t->places, g))
            r = balance_leader(&t->places, g);
        c.group = g->id;
    }
    if (!r) /* a new replica may soon allow a single transfer */
        return t->places.copies ? (struct plan){0}
                                : leader_chain_for_counts(&t->places, any);
    c.replica = r->id;
    return change(c, PLAN_LEADERS);
}

/* Moves a replica if leaders stay uneven in a healthy, settled cluster. */
static struct plan room_to_lead(struct planner *t)
{
    const struct map_replica *r;
    bool uneven = false;
    uint32_t heir;

    for (unsigned i = 0; i < t->map->n_nodes; i++) {
        if (t->places.replicas[i] && !balance_is_healthy(&t->places, i))
            return (struct plan){0};
        uneven |= balance_leads_too_many(&t->places, i);
    }
    for (unsigned i = 1; i < t->map->n_groups; i++)
        uneven &= !balance_follows(&t->map->groups[i]);
    for (unsigned i = 1; uneven && i < t->map->n_groups; i++) {
        const struct map_group *g = &t->map->groups[i];
        if (may_move(t, g) && balance_better_leaders(&t->places, g, &r, &heir))
            return move(t, g, r, heir, PLAN_BALANCE);
    }
    return (struct plan){0};
}

static struct plan bytes(struct planner *t)
{
    const struct map_replica *r;
    uint32_t heir;

    for (unsigned i = 0; i < t->map->n_groups; i++) {
        const struct map_group *g = &t->map->groups[i];
        if (may_move(t, g) && balance_better_bytes(&t->places, g, &r, &heir))
            return move(t, g, r, heir, PLAN_BALANCE);
    }
    return (struct plan){0};
}

/* Returns PLAN_WAIT if a node or group has not reported yet. Without this, a
 * new leader that lacks reports would claim that all is done. */
static struct plan missing_reports(const struct planner *t)
{
    for (unsigned i = 0; i < t->map->n_nodes; i++) {
        const struct map_node *n = &t->map->nodes[i];
        if (n->state == NODE_SERVING && !n->silent_since &&
            !SORTED_FIND(t->facts->nodes, t->facts->n_nodes, node, n->id))
            return (struct plan){.verdict = PLAN_WAIT, .why = PLAN_FACTS,
                                 .node = n->id};
    }
    if (t->clock_ms >= t->facts->since_ms + FACTS_OLD_MS)
        return (struct plan){0};
    for (unsigned i = 0; i < t->map->n_groups; i++) {
        const struct map_group *g = &t->map->groups[i];
        if (!recent_facts(t, g))
            return (struct plan){.verdict = PLAN_WAIT, .why = PLAN_FACTS,
                                 .group = g->id,
                                 .replica = g->replicas[0].id};
    }
    return (struct plan){0};
}

struct plan planner_next(const struct cluster_map *map,
                         const struct facts *facts, uint64_t clock_ms)
{
    struct planner t = {.map = map, .facts = facts, .clock_ms = clock_ms};
    struct plan p = nodes(&t);

    if (!p.verdict)
        p = finish(&t);
    if (!p.verdict && map->paused) {
        if (!t.waits.verdict)
            t.waits = (struct plan){.verdict = PLAN_WAIT, .why = PLAN_PAUSED};
        return t.waits;
    }
    if (!p.verdict)
        balance_count(&t.places, map, facts, clock_ms);
    if (!p.verdict)
        p = replacements(&t, PLAN_BROKEN);
    if (!p.verdict)
        p = replacements(&t, PLAN_DEAD);
    if (!p.verdict)
        p = replacements(&t, PLAN_LEAVING);
    if (!p.verdict)
        p = replica_counts(&t);
    if (!p.verdict && t.places.copies < map_copies(map))
        p = zones(&t);
    if (!p.verdict)
        p = groups(&t);
    if (!p.verdict && !t.fills && t.places.copies < map_copies(map))
        p = balance(&t);
    if (!p.verdict)
        p = leader_follow_next(&t.places);
    if (!p.verdict)
        p = leaders(&t, false);
    if (!p.verdict)
        p = leaders(&t, true);
    if (!p.verdict && !t.waits.verdict)
        p = room_to_lead(&t);
    if (!p.verdict && !t.fills && t.places.copies < map_copies(map))
        p = bytes(&t);
    if (!p.verdict)
        p = leader_chain_for_load(&t.places);
    if (!p.verdict)
        p = t.waits;
    return p.verdict ? p : missing_reports(&t);
}
