/* recover_steps.h - the steps of the command line's recover_force.c, for a
 * simulated cluster. */
#ifndef TESTS_UNIT_NODE_CORE_JOBS_RECOVER_STEPS_H
#define TESTS_UNIT_NODE_CORE_JOBS_RECOVER_STEPS_H

#include "tests/unit/node/core/asking.h"

#include "node/core/jobs/jobs.h"
#include "proto/map/claims.h"
#include "proto/map/map_recover.h"
#include "proto/map/recover.h"

static struct trial t;

struct left {
    struct cluster_map *map;
    struct replica_status replicas[CLUSTER_NODES_MAX][8];
    struct recover_status told[CLUSTER_NODES_MAX];
    uint32_t lost[CLUSTER_NODES_MAX];
    struct recover_input q;
};

static inline void look(struct left *x)
{
    *x = (struct left){0};
    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        struct sim_node *n = &t.c.nodes[i];
        struct node_status *s = &x->told[i].status;
        x->told[i].node = n->id;
        if (!n->up) {
            x->lost[x->q.n_lost++] = n->id;
            continue;
        }
        x->told[i].answered = true;
        *s = (struct node_status){
            .node = n->id, .level = FEATURE_LEVEL,
            .state = slice_str("serving"),
            .directory = slice_of(map_node_find(n->map, n->id)->directory,
                                  ID_BYTES),
            .map_epoch = n->map->epoch, .replicas = x->replicas[i],
            .n_replicas = shard_replicas(n->loops[0].shard, x->replicas[i],
                                         8)};
        if (!x->map || n->map->epoch > x->map->epoch)
            x->map = n->map;
    }
    x->map = map_copy(x->map);
    x->q.map = x->map;
    x->q.told = x->told;
    x->q.n_told = t.c.o.nodes;
    x->q.lost = x->lost;
}

static inline void change(struct cluster_map *map, int kind, uint32_t node,
                          uint32_t group, uint64_t replica)
{
    const struct map_change c = {.kind = (enum map_change_kind)kind,
                                 .node = node, .group = group,
                                 .replica = replica};

    assert_int_equal(map_change_apply(map, &c, NULL, NULL), STATUS_OK);
}

/* Installs `map` on each surviving node in turn. */
static inline void give(const struct cluster_map *map)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        if (t.c.nodes[i].up)
            effects_map(&t.c, &t.c.nodes[i], map);
        trial_run(&t, cluster_random(&t.c, 20));
    }
    trial_run(&t, 100);
}

/* Returns the predicted outcome of a recovery, without changing anything. */
static inline struct claims_summary foresee(void)
{
    static struct left x;
    struct buf claims[CLUSTER_GROUPS_MAX] = {{0}};
    struct claims_summary said;

    look(&x);
    for (unsigned i = 0; i < x.told[0].status.n_replicas; i++) {
        struct replica_status *r = &x.replicas[0][i];
        shard_claim(t.c.nodes[0].loops[0].shard, r->group, &claims[i]);
        r->claim = buf_slice(&claims[i]);
    }
    assert_true(recover_predict(&x.q, &said));
    for (unsigned i = 0; i < CLUSTER_GROUPS_MAX; i++)
        buf_release(&claims[i]);
    map_free(x.map);
    return said;
}

static inline void seal(struct left *x)
{
    struct buf why = {0};

    look(x);
    if (!recover_possible(&x->q, &why))
        fail_msg("%.*s", (int)why.size, (char *)why.data);
    map_recover_leap(x->map);
    for (unsigned i = 0; i < x->q.n_lost; i++)
        change(x->map, MAP_NODE_LOST, x->lost[i], 0, 0);
    for (uint32_t g = 0; g <= t.c.o.groups; g++) {
        struct recover_group r =
            recover_group(&x->q, map_group_find(x->map, g));
        assert_int_equal(r.state, RECOVER_LOST);
        assert_null(r.not_yet);
        change(x->map, MAP_GROUP_SEAL, 0, g, 0);
    }
    give(x->map);
    map_free(x->map);
}

/* By group: last log index of the surviving replica. */
static uint64_t had_last[CLUSTER_GROUPS_MAX];

/* Lets one surviving replica of each group continue alone. Stores in
 * `since[group]` the time after which writes may be lost. */
static inline void resume(struct left *x, uint64_t *since)
{
    look(x);
    for (uint32_t g = 0; g <= t.c.o.groups; g++) {
        struct recover_group r =
            recover_group(&x->q, map_group_find(x->map, g));
        assert_int_equal(r.state, RECOVER_LOST);
        const struct map_change c = {
            .kind = (enum map_change_kind)MAP_GROUP_ALONE, .group = g,
            .replica = r.replica, .value = r.last_index};
        since[g] = r.since_ms;
        had_last[g] = r.last_index;
        assert_int_equal(map_change_apply(x->map, &c, NULL, NULL), STATUS_OK);
    }
    give(x->map);
    map_free(x->map);
}

static inline void ask_change(const struct map_change *c)
{
    struct operation o = {.op = OP_MAP, .key = slice_str("-")};
    struct buf value = {0};

    map_change_encode(c, &value);
    o.value = buf_slice(&value);
    assert_int_equal(ask_op(trial_elect(&t, 0), "", o, NULL)->status,
                     STATUS_OK);
    buf_release(&value);
}

/* Collects the slots that each group claims. Returns true if all are final. */
static inline bool collect(struct trial *x, void *arg)
{
    struct claim *v = arg;
    struct sim_node *meta = trial_leader(x, 0);
    struct replica *m = meta ? trial_replica(meta, 0) : NULL;

    if (!m || !m->machine.map || !m->machine.map->recovered)
        return false;
    for (uint32_t g = 1; g <= x->c.o.groups; g++) {
        struct sim_node *n = trial_leader(x, g);
        struct buf b = {0};
        bool told;
        if (n)
            shard_claim(loop_of(n, g)->shard, g, &b);
        told = b.size && !claim_decode(buf_slice(&b), &v[g - 1]) &&
               v[g - 1].final;
        buf_release(&b);
        if (!told)
            return false;
    }
    return true;
}

static inline struct claims_summary settle(void)
{
    static uint32_t owner[SLOT_COUNT];
    static struct claim v[CLUSTER_GROUPS_MAX];
    unsigned groups = t.c.o.groups;
    struct cluster_map *map;
    struct claims_summary said;
    uint64_t highest;

    trial_wait(&t, 20000, collect, v, "what groups say of their slots");
    map = map_copy(trial_replica(trial_elect(&t, 0), 0)->machine.map);
    highest = claims_settle(map, v, groups, owner, &said);
    for (uint32_t g = 1; g <= groups; g++) {
        struct map_change c = {.kind = (enum map_change_kind)MAP_GROUP_SLOTS,
                               .group = g};
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            if (owner[s] == g)
                slot_set_add(&c.slots, s);
        ask_change(&c);
    }
    memcpy(map->owner, owner, sizeof owner);
    for (uint32_t g = 1; g <= groups; g++)
        if (!claim_is_settled(map, &v[g - 1]))
            ask_change(&(struct map_change){
                .kind = (enum map_change_kind)MAP_GROUP_SETTLE, .group = g,
                .value = highest});
    map_free(map);
    return said;
}

static inline bool serves(struct trial *x, void *arg UNUSED)
{
    for (uint32_t g = 0; g <= x->c.o.groups; g++) {
        struct sim_node *n = trial_leader(x, g);
        struct replica *r = n ? trial_replica(n, g) : NULL;
        if (!r || r->sealed || !r->applied ||
            (g ? r->settle > r->machine.move.last || !r->settle
               : r->machine.map->epoch < MAP_LEAP))
            return false;
    }
    return true;
}

#endif
