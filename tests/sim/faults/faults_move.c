/* faults_move.c - faults that add and remove nodes and replicas. See faults.h
 * and steward.h. */
#include "tests/sim/faults/faults_impl.h"

#include <stdlib.h>

#include "tests/sim/faults/steward.h"

/* Picks a random machine. Returns NULL if it is not a cluster member. */
static struct sim_node *any_member(struct happening *h)
{
    struct sim_node *n = any_node(h);

    return cluster_is_out(n) ? NULL : n;
}

/* Returns a stopped machine that is neither a member nor joining, or NULL. */
static struct sim_node *any_outside(struct happening *h)
{
    unsigned first = (unsigned)draw(h, h->c->o.nodes - 1);

    for (unsigned i = 0; i < h->c->o.nodes; i++) {
        struct sim_node *n = &h->c->nodes[(first + i) % h->c->o.nodes];
        if (n->outside && !n->up && !steward_is_joining(h->c, n))
            return n;
    }
    return NULL;
}

/* ---- replicas ---- */

/* Returns true if `n` has a new replica with a durable term but no data. */
static bool has_empty(const struct sim_node *n)
{
    if (!n->up || wal_pending_bytes(n->journal.wal))
        return false;
    for (unsigned i = 0; n->up && i < n->n_loops; i++) {
        const struct shard *s = n->loops[i].shard;
        for (unsigned k = 0; s && k < s->n_replicas; k++)
            if (s->replicas[k]->raft && !s->replicas[k]->applied &&
                s->replicas[k]->term)
                return true;
    }
    return false;
}

struct early_end {
    struct happening h;
    uint64_t until;
};

/* Crashes the first node that has a new replica without data. */
static void crash_when_empty(struct cluster *c, struct sim_loop *none UNUSED,
                             void *arg, bool dropped)
{
    struct early_end *e = arg;

    dropped |= over(&e->h) || c->now > e->until;
    for (unsigned i = 0; !dropped && i < c->o.nodes; i++) {
        struct sim_node *n = &c->nodes[i];
        if (!has_empty(n))
            continue;
        start_crash(c, n);
        rise_later(&e->h, n);
        dropped = true;
    }
    if (dropped)
        free(e);
    else
        cluster_later(c, NULL, 1, crash_when_empty, e);
}

static uint32_t node_without(struct happening *h, const struct cluster_map *map,
                             const struct map_group *g)
{
    unsigned first = (unsigned)draw(h, map->n_nodes - 1);

    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *n = &map->nodes[(first + i) % map->n_nodes];
        if (!map_replica_on(g, n->id))
            return n->id;
    }
    return 0;
}

void fault_rows(struct happening *h)
{
    enum { PATIENCE_MS = 3000 };
    const struct cluster_map *map = steward_map(h->c);
    struct map_change change = {.kind = MAP_REPLICA_LEAVE,
                                .forced = draw(h, 3)};
    const struct map_group *g;
    struct early_end *e;

    if (!map)
        return;
    g = &map->groups[draw(h, map->n_groups - 1)];
    change.epoch = map->epoch;
    change.group = g->id;
    change.replica = g->replicas[draw(h, g->n_replicas - 1)].id;
    change.node = node_without(h, map, g);
    cluster_say(h->c, "group %u: replica %u is to go to node %u", g->id,
                (unsigned)change.replica, change.node);
    if (change.node)
        steward_ask(h->c, &change);
    if (draw(h, 2))
        return;
    e = xcalloc(1, sizeof *e);
    *e = (struct early_end){*h, h->c->now + PATIENCE_MS};
    crash_when_empty(h->c, NULL, e, false);
}

/* ---- nodes ---- */

void fault_join(struct happening *h)
{
    struct sim_node *n = any_outside(h);

    if (n)
        steward_join(h->c, n, 0);
}

void fault_leave(struct happening *h)
{
    const struct sim_node *n = any_member(h);
    struct map_change change = {.kind = MAP_NODE_STATE, .value = NODE_LEAVING,
                                .forced = draw(h, 3)};

    if (!n)
        return;
    change.node = n->id;
    cluster_say(h->c, "node %u is to go", n->id);
    steward_ask(h->c, &change);
}

/* Restarts a removed node under its old id, as if it had not recorded its
 * removal. */
void fault_return(struct happening *h)
{
    struct sim_node *n = any_outside(h);

    if (!n || !n->map)
        return;
    cluster_say(h->c, "node %u returns", n->id);
    start_node(h->c, n);
}

/* ---- data loss ---- */

/* A data loss that is postponed until the cluster can survive it. */
struct losing {
    struct happening h;
    struct sim_node *node;
    uint64_t until;
    bool all; /* the whole disk, not one replica */
};

static void lose_one(struct happening *h, struct sim_node *n)
{
    struct sim_replica *r;

    if (!n->n_replicas)
        return;
    r = &n->replicas[draw(h, n->n_replicas - 1)];
    r->aside = true;
    n->damaged = true;
    cluster_say(h->c, "node %u group %u: replica %u is damaged", n->id,
                r->group, (unsigned)r->id);
}

static void lose(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                 bool dropped)
{
    struct losing *k = arg;
    struct sim_node *n = k->node;

    if (dropped || over(&k->h) || c->now > k->until || cluster_is_out(n)) {
        free(k);
        return;
    }
    if (!steward_can_lose(c, n)) {
        cluster_later(c, NULL, 20, lose, k);
        return;
    }
    if (n->up)
        start_crash(c, n);
    if (k->all) {
        cluster_say(c, "node %u has lost its disk", n->id);
        steward_join(c, n, n->id);
    } else {
        lose_one(&k->h, n);
        rise_later(&k->h, n);
    }
    free(k);
}

static void lose_soon(struct happening *h, bool all)
{
    enum { PATIENCE_MS = 4000 };
    struct sim_node *n = any_member(h);
    struct losing *k;

    if (!n)
        return;
    k = xcalloc(1, sizeof *k);
    *k = (struct losing){*h, n, h->c->now + PATIENCE_MS, all};
    lose(h->c, NULL, k, false);
}

void fault_replace(struct happening *h)
{
    lose_soon(h, true);
}

void fault_in_place(struct happening *h)
{
    lose_soon(h, false);
}

/* ---- releases ---- */

static void upgraded(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                     bool dropped)
{
    struct sim_node *n = arg;

    if (dropped || !n->level)
        return;
    if (n->up)
        start_crash(c, n);
    n->level = 0;
    rise(c, NULL, n, false);
}

/* Runs an earlier release on a random node for a while. */
void fault_old_release(struct happening *h)
{
    struct sim_node *n = any_member(h);

    if (!n || n->level)
        return;
    if (n->up)
        start_crash(h->c, n);
    n->level = SERVING_LEVEL_MIN - (unsigned)draw(h, 1);
    cluster_say(h->c, "node %u runs a release of level %u", n->id, n->level);
    rise_later(h, n);
    cluster_later(h->c, NULL, 2000 + draw(h, 6000), upgraded, n);
}
