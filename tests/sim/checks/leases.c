/* leases.c - see leases.h. */
#include "tests/sim/checks/leases.h"

#include <inttypes.h>

#include "node/core/peer/lease.h"
#include "tests/sim/faults/steward.h"

/* On average, leases stay on for ON_TICKS and off for OFF_TICKS. */
enum { TICK_MS = 100, ON_TICKS = 100, OFF_TICKS = 10 };

static void switch_map(struct leases *x, struct cluster *c)
{
    const struct map_change change = {.kind = MAP_READ_LEASES,
                                      .value = x->wanted};
    const struct cluster_map *map = steward_map(c);

    if (x->storm && map && map->read_leases != x->wanted &&
        !c->o.no_controller && !rng_below(&x->rng, 3))
        steward_ask(c, &change);
}

static void switch_shards(struct leases *x, struct cluster *c)
{
    for (unsigned i = 0; i < c->o.nodes; i++) {
        struct sim_node *n = &c->nodes[i];
        for (unsigned k = 0; n->up && k < n->n_loops; k++)
            if (rng_below(&x->rng, 2))
                n->loops[k].shard->o.read_leases = x->wanted;
    }
}

static void tick(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                 bool dropped)
{
    struct leases *x = arg;

    if (dropped)
        return;
    cluster_later(c, NULL, TICK_MS, tick, x);
    if (!rng_below(&x->rng, x->wanted ? ON_TICKS : OFF_TICKS)) {
        x->wanted = !x->wanted;
        cluster_say(c, "leases %s", x->wanted ? "on" : "off");
    }
    if (c->steward)
        switch_map(x, c);
    else
        switch_shards(x, c);
}

void leases_switch(struct leases *x, struct cluster *c)
{
    rng_init(&x->rng, c->o.seed * 0xd1342543de82ef95u + 100);
    x->wanted = true;
    cluster_later(c, NULL, 0, tick, x);
}

static void check(const struct leases *x, struct cluster *c, struct sim_node *n,
                  uint32_t group)
{
    const struct shard *s = n->up ? loop_of(n, group)->shard : NULL;
    const struct replica *r = s ? shard_find(s, group) : NULL;

    if (r && r->term < x->led[group] && lease_holds(s, r, cluster_clock(c, n)))
        cluster_fail(c, "node %u holds a lease of group %u in term %" PRIu64
                     ", but term %" PRIu64 " has had a leader",
                     n->id, group, r->term, x->led[group]);
}

/* Returns true if `r` has voted or campaigned after `term`, or could now. */
static bool is_free(const struct shard *s, const struct replica *r, instant now,
                    uint64_t term)
{
    if (r->role == GROUP_CANDIDATE || (r->term > term && group_vote(r->raft)))
        return true;
    for (unsigned i = 0; r->bound.number && i < s->n_peers; i++)
        if (s->peers[i].granted.number == r->bound.number &&
            !instant_reached(now, s->peers[i].granted_until))
            return false;
    return !group_promised(r->raft, now);
}

static void check_promises(struct cluster *c, const struct replica *leader)
{
    const struct members *m = group_members(leader->raft);
    unsigned bound = members_voters(m);

    for (struct sim_node *n = c->nodes; n < c->nodes + c->o.nodes; n++) {
        const struct shard *s = n->up ? loop_of(n, leader->group)->shard : NULL;
        const struct replica *r = s ? shard_find(s, leader->group) : NULL;
        if (r && r != leader && r->raft && members_is_voter(m, r->id))
            bound -= is_free(s, r, cluster_clock(c, n), leader->term);
    }
    if (bound < members_quorum(m))
        cluster_fail(c, "the lease of group %u in term %" PRIu64 " rests on "
                     "only %u voters", leader->group, leader->term, bound);
}

void leases_stepped(struct leases *x, struct cluster *c, struct sim_loop *l)
{
    for (unsigned i = 0; c->o.leases && i < l->shard->n_replicas; i++) {
        const struct replica *r = l->shard->replicas[i];
        if (r->role != GROUP_LEADER)
            continue;
        if (lease_holds(l->shard, r, l->shard->now))
            check_promises(c, r);
        if (r->term == x->led[r->group])
            continue;
        x->led[r->group] = MAX_OF(x->led[r->group], r->term);
        for (unsigned k = 0; k < c->o.nodes; k++)
            check(x, c, &c->nodes[k], r->group);
    }
}
