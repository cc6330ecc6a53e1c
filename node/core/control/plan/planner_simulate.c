/* planner_simulate.c - lists all steps that the planner would take if each of
 * them succeeded. */
#include <stdlib.h>

#include "node/core/control/plan/planner.h"
#include "proto/base/sorted.h"

/* Builds the facts that the groups would report once all running changes have
 * finished: new replicas vote, and leaving ones are no longer members. */
static void ideal(struct group_facts *out, const struct cluster_map *map,
                  const struct facts *facts, uint64_t clock_ms)
{
    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        const struct group_facts *f =
            SORTED_FIND(facts->groups, facts->n_groups, group, g->id);
        out[i] = (struct group_facts){.group = g->id, .reported_ms = clock_ms,
                                      .epoch = map->epoch,
                                      .bytes = f ? f->bytes : 0};
        if (f) {
            out[i].large = f->large;
            out[i].unmeasured = f->unmeasured;
        }
        if (f && f->reported_ms + FACTS_OLD_MS >= clock_ms) {
            out[i].leader = f->leader;
            out[i].load = f->load;
            out[i].held = f->held;
            out[i].clients = f->clients;
            out[i].backs_off = f->backs_off;
        }
        for (unsigned k = 0; k < g->n_replicas; k++) {
            const struct map_replica *r = &g->replicas[k];
            bool stays = r->state != REPLICA_LEAVING;
            struct replica_facts *x = &out[i].replicas[out[i].n++];
            *x = (struct replica_facts){r->id, stays, stays, stays, false};
            for (unsigned j = 0; f && j < f->n; j++) {
                if (f->replicas[j].replica != r->id)
                    continue;
                x->broken = f->replicas[j].broken;
                x->in_step = f->replicas[j].in_step;
            }
        }
    }
}

/* Skips the group's remaining slot moves. Simulating them takes a step per
 * group, and the command line can compute them itself (client/cli). */
static void slots_moved(struct cluster_map *m, uint32_t group)
{
    const struct map_group *found = map_group_find(m, group);
    struct map_group *g = &m->groups[found - m->groups];

    g->placing = false;
    g->linger_ms = UINT64_MAX / 2;
}

unsigned planner_run(const struct cluster_map *map, const struct facts *facts,
                     uint64_t clock_ms, struct plan *out, unsigned max,
                     struct cluster_map **end)
{
    struct cluster_map *m = map_copy(map);
    struct group_facts *groups = xcalloc(GROUP_COUNT_MAX + 1, sizeof *groups);
    struct facts now = *facts;
    struct plan p = {0};
    unsigned n = 0;

    m->compacting = false; /* its many moves are not listed */
    now.groups = groups;
    now.simulated = true;
    while (n < max) {
        now.n_groups = m->n_groups;
        ideal(groups, m, facts, clock_ms);
        if (!plan_advance(&p))
            p = planner_next(m, &now, clock_ms);
        if (p.verdict != PLAN_CHANGE ||
            map_change_apply(m, &p.change, NULL, NULL))
            break;
        if (p.change.kind == MAP_MOVE_BEGIN)
            slots_moved(m, p.group);
        out[n++] = p;
        if (p.why == PLAN_LOAD && !p.n_chain)
            break; /* later steps depend on new measurements */
    }
    free(groups);
    if (end)
        *end = m;
    else
        map_free(m);
    return n;
}
