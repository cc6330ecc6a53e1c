/* stalls.c - see stalls.h. */
#include "node/core/control/stalls.h"

#include <inttypes.h>
#include <stdio.h>

#include "node/core/control/plan/balance.h"
#include "proto/base/sorted.h"
#include "proto/map/map_move.h"

struct step {
    const char *what; /* static; it is followed by `id` */
    uint64_t id, signature;
    instant since;
};

struct observation {
    struct buf before, after; /* arrays of steps */
    instant now;
};

void stalls_release(struct stalls *s)
{
    buf_release(&s->steps);
}

static void note(struct observation *o, const char *what, uint64_t id,
                 uint64_t signature)
{
    const struct step *v = (const void *)o->before.data;
    struct step step = {what, id, signature, o->now};

    for (size_t i = 0; i < o->before.size / sizeof *v; i++)
        if (v[i].id == id && v[i].what == what && v[i].signature == signature)
            step.since = v[i].since;
    buf_append(&o->after, &step, sizeof step);
}

static const struct group_facts *facts_of(const struct facts *facts,
                                          uint32_t group)
{
    static const struct group_facts none;

    return SORTED_FIND(facts->groups, facts->n_groups, group, group) ?: &none;
}

/* Returns true if any step is running. */
static bool note_running(struct observation *o, const struct cluster_map *map,
                         const struct facts *facts)
{
    bool any = map->n_moves;

    for (unsigned i = 0; i < map->n_moves; i++) {
        const struct map_move *m = &map->moves[i];
        const struct group_facts *to = facts_of(facts, m->to);

        if (map_move_of(map, m->from) == m)
            note(o, "move", m->id,
                 (uint64_t)to->move_progress << 32 |
                     facts_of(facts, m->from)->move_progress);
    }
    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];

        if (balance_is_settled(g))
            continue;
        any = true;
        note(o, "the change of replicas in group", g->id,
             g->changed << 32 | facts_of(facts, g->id)->copy_progress);
    }
    return any;
}

static void note_waiting(struct observation *o, const struct cluster_map *map,
                         enum plan_reason why, bool may_move_slots)
{
    uint64_t begun = map->next_replica + map->next_move;
    const struct map_group *open = NULL;

    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];

        if (g->state == GROUP_BORN || (g->placing && may_move_slots))
            open = open ? open : g;
    }
    for (unsigned i = 0; i < map->n_nodes; i++)
        if (map->nodes[i].state == NODE_LEAVING)
            note(o, "the removal of node", map->nodes[i].id, begun);
    if (open)
        note(o, "the change of group", open->id, begun);
    else if (map->compacting && may_move_slots)
        note(o, "the compaction before move", map->next_move, begun);
    else if (why == PLAN_NODE_FULL)
        note(o, "the addition of group", map->next_group, begun);
}

void stalls_observe(struct stalls *s, const struct cluster_map *map,
                    const struct facts *facts, enum plan_reason why,
                    instant now)
{
    struct observation o = {.before = s->steps, .now = now};

    if (!note_running(&o, map, facts) && !map->paused)
        note_waiting(&o, map, why,
                     map->role.kind == CLUSTER_PRIMARY && !facts->switching);
    buf_release(&o.before);
    s->steps = o.after;
}

void stalls_describe(const struct stalls *s, instant now, char *text,
                     size_t size)
{
    const struct step *v = (const void *)s->steps.data;
    uint64_t longest = STALL_MS;

    for (size_t i = 0; i < s->steps.size / sizeof *v; i++) {
        const uint64_t ms = instant_since(now, v[i].since).ms;

        if (ms <= longest)
            continue;
        longest = ms;
        snprintf(text, size, "%s %" PRIu64 " has made no progress for %" PRIu64
                 " s", v[i].what, v[i].id, ms / 1000);
    }
}
