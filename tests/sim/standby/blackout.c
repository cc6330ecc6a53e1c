/* blackout.c - checks the startup wait; see world.h. */
#include "tests/sim/standby/world.h"

#include "node/core/replica/replica.h"
#include "proto/slot.h"
#include "tests/sim/faults/outage.h"

enum {
    /* Clocks drift, and messages are delayed. */
    OUTAGE_MS = STANDBY_QUIET_MARGIN_MS + 2500,
    WATCH_MS = 4000,
    AGENT_MS = 10000, /* far below the limit of the wait */
};

static bool has_written(struct trial *t, void *since)
{
    return t->region->probe.written_at > *(uint64_t *)since;
}

static bool is_announced(struct trial *t, void *arg UNUSED)
{
    for (unsigned i = 0; i < t->c.o.nodes; i++) {
        const struct sim_node *n = &t->c.nodes[i];
        if (n->up && !cluster_is_out(n) && n->map && !n->map->has_standby)
            return false;
    }
    return true;
}

/* Leaves the group less than a majority, and strikes some other nodes too. */
static void strike(struct region *g, uint32_t group, uint64_t until)
{
    static const enum outage_kind kinds[] = {OUTAGE_CRASH, OUTAGE_FROZEN,
                                             OUTAGE_UNPLUGGED};
    const struct map_group *members = map_group_find(g->map, group);
    const uint64_t first = world_below(g->w, g->c->o.nodes);
    /* An only voter needs no network. */
    const unsigned n_kinds = ARRAY_LEN(kinds) - (members->n_replicas == 1);
    unsigned spared = (members->n_replicas - 1) / 2;

    for (unsigned i = 0; i < g->c->o.nodes; i++) {
        struct sim_node *n = &g->c->nodes[(first + i) % g->c->o.nodes];
        const bool votes = map_replica_on(members, n->id);

        if (!n->up || cluster_is_out(n))
            continue;
        if ((!votes || spared) && world_below(g->w, 4))
            spared -= votes;
        else
            outage_begin(g->c, &(struct outage){
                .kind = kinds[world_below(g->w, n_kinds)], .node = n,
                .peer = n, .until = until});
    }
}

void blackout_run(struct region *g)
{
    uint64_t began, ms = OUTAGE_MS + world_below(g->w, 2000);

    trial_wait(g->t, AGENT_MS, is_announced, NULL, "a standby's announcement");
    began = g->c->now;
    g->offline_until = UINT64_MAX;
    strike(g, g->map->owner[slot_of(slice_str("probe"))], began + ms);
    trial_run(g->t, ms + WATCH_MS);
    if (has_written(g->t, &began))
        cluster_fail(g->c, "writes after an outage, before its agent has "
                     "looked for a promotion");
    g->offline_until = 0;
    trial_wait(g->t, AGENT_MS, has_written, &began, "the end of the wait");
}
