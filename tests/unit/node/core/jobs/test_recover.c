/* test_recover.c - recovery after most nodes of a busy cluster are lost. */
#include "tests/unit/node/core/jobs/recover_steps.h"

#include <stdio.h>

#include "node/core/jobs/jobs.h"
#include "proto/op/keyspace.h"
#include "proto/op/round.h"
#include "proto/slot.h"
#include "tests/unit/proto/typed_call.h"

enum { KEYS = 12 };

/* The last acknowledged value of each counter, and its time. */
static struct {
    uint64_t number, wall_ms;
} counters[KEYS];

static void start(uint64_t seed, unsigned nodes)
{
    struct cluster_options o = trial_three();

    o.seed = seed;
    o.nodes = nodes;
    o.groups = 2;
    o.replicas = nodes;
    o.contiguous = true; /* keeps the map small enough for one log entry */
    trial_start(&t, &o);
    /* Disable the checks, since recovery may lose acknowledged writes. */
    t.c.judge = (struct cluster_judge){0};
    asking_begin(&t);
    memset(counters, 0, sizeof counters);
}

static void end(void)
{
    trial_release(&t);
    asking_end();
}

static struct operation incr(unsigned k, char *key, size_t size)
{
    snprintf(key, size, "counter %u", k);
    return (struct operation){.op = OP_INCR, .key = slice_str(key),
                              .argument = 1};
}

/* Increments counter `k`. Returns false if the outcome is unknown. */
static bool add_one(struct sim_node *n, unsigned k, const struct session *q)
{
    char key[32];
    const struct reply *r = ask_op(n, "", incr(k, key, sizeof key), q);

    if (r->status != STATUS_OK)
        return false;
    counters[k].number = r->argument;
    counters[k].wall_ms = cluster_wall(&t.c, n);
    return true;
}

/* ---- the tests ---- */

static void lose_most(void)
{
    for (unsigned i = t.c.o.nodes / 2; i < t.c.o.nodes; i++)
        start_crash(&t.c, &t.c.nodes[i]);
    trial_run(&t, 3000); /* until all leaders step down */
}

static void assert_nothing_older_is_missing(const uint64_t *since)
{
    struct left x;

    look(&x);
    for (unsigned k = 0; k < KEYS; k++) {
        char key[32];
        struct operation o = incr(k, key, sizeof key);
        uint32_t group = x.map->owner[slot_in(0, o.key)];
        uint64_t had = counters[k].number;
        bool older = counters[k].wall_ms < since[group];
        assert_true(add_one(&t.c.nodes[0], k, NULL));
        if (older && counters[k].number <= had)
            fail_msg("seed %lu: counter %u was %lu, is %lu",
                     (unsigned long)t.c.o.seed, k, (unsigned long)had,
                     (unsigned long)counters[k].number);
    }
    map_free(x.map);
}

/* Would break: a write reported as safe is lost, or no group serves. */
TEST(survivors_serve_after_a_recovery)
{
    for (uint64_t seed = 1; seed <= 12; seed++) {
        uint64_t since[CLUSTER_GROUPS_MAX];
        struct left x;
        start(seed, seed % 3 ? 3 : 5);
        for (unsigned i = 0; i < 40; i++)
            add_one(&t.c.nodes[i % t.c.o.nodes],
                    (unsigned)cluster_random(&t.c, KEYS - 1), NULL);
        if (seed % 2) /* the survivor misses the last writes */
            trial_isolate(&t, &t.c.nodes[0], true);
        for (uint64_t i = cluster_random(&t.c, 20); i; i--)
            add_one(&t.c.nodes[t.c.o.nodes - 1],
                    (unsigned)cluster_random(&t.c, KEYS - 1), NULL);
        lose_most();
        trial_isolate(&t, &t.c.nodes[0], false);
        trial_run(&t, 2000);
        seal(&x);
        if (seed % 4 == 1) { /* the survivor also crashes */
            start_crash(&t.c, &t.c.nodes[0]);
            start_node(&t.c, &t.c.nodes[0]);
            trial_run(&t, 1000);
        }
        resume(&x, since);
        if (seed % 4 == 2) {
            start_crash(&t.c, &t.c.nodes[0]);
            start_node(&t.c, &t.c.nodes[0]);
        }
        settle();
        trial_wait(&t, 20000, serves, NULL, "groups that serve");
        assert_nothing_older_is_missing(since);
        end();
    }
}

static bool both_lanes_lock(struct trial *x, void *group)
{
    const struct locks *l =
        &trial_replica(&x->c.nodes[0], *(uint32_t *)group)->machine.locks;
    const struct lock *slow = locks_held(l, 0, TXN_LANE_SLOW);

    return slow && slow->chunk && locks_held(l, 0, TXN_LANE_QUICK);
}

/* Would break: a lane's slots stay locked, or a large transaction stays half
 * applied. Both rounds are in the coordinator's group, so the survivor has the
 * slow one's decision. The quick one has none. */
TEST(a_recovery_finishes_the_rounds_of_both_lanes)
{
    uint64_t since[CLUSTER_GROUPS_MAX];
    struct buf name = {0}, value = {0}, lines = {0};
    char keys[2][2] = {"A", "A"}, line[8100];
    struct operation o;
    uint32_t group;
    struct left x;

    start(1, 3);
    trial_run(&t, 3000);
    group = t.c.initial->owner[round_slot(0)];
    for (unsigned i = 0; i < 2; i++)
        while (t.c.initial->owner[slot_in(0, slice_str(keys[i]))] != group ||
               (i && keys[1][0] == keys[0][0]))
            keys[i][0]++;
    layout_data_key_append(&name, 0, slice_str(keys[0]));
    lock_request_begin((struct round_id){5, 1}, LOCK_NAMED, &value);
    lock_item_encode(&(struct lock_item){0, buf_slice(&name)}, &value);
    ask_op(trial_other(&t, trial_elect(&t, group)), "",
           (struct operation){.op = OP_LOCK, .argument = group,
                              .key = slice_str(""), .value = buf_slice(&value)},
           NULL);
    for (unsigned i = 0; i < 80; i++)
        buf_append(&lines, line,
                   (size_t)snprintf(line, sizeof line, "set {%s}%u %08000d;",
                                    keys[1], i, 0));
    buf_append(&lines, line,
               1 + (size_t)snprintf(line, sizeof line, "incr %s", keys[1]));
    o = typed_exec((struct exec){0}, (const char *)lines.data, &value);
    o.flags = OPERATION_ANY_GROUP;
    asking_send(trial_elect(&t, group), "", &o, NULL);
    trial_wait(&t, 2000, both_lanes_lock, &group, "locks in both lanes");
    lose_most();
    assert_true(both_lanes_lock(&t, &group));
    seal(&x);
    resume(&x, since);
    settle();
    trial_wait(&t, 20000, serves, NULL, "groups that serve");
    for (unsigned i = 0; i < 2; i++) {
        o = (struct operation){.op = OP_INCR, .key = slice_str(keys[i]),
                               .argument = 1};
        assert_int_equal(ask_op(&t.c.nodes[0], "", o, NULL)->status, STATUS_OK);
        assert_int_equal(asking.reply.argument, 1 + i);
    }
    buf_release(&name);
    buf_release(&value);
    buf_release(&lines);
    end();
}

/* Restarts `n` with a damaged log. A missing end affects every group. */
static void damage_log(struct sim_node *n)
{
    struct disk *d = &n->disk;
    const struct disk_batch *last =
        &d->batch[(d->n_batches - 1) % DISK_BATCHES];
    struct disk_file *f;

    start_crash(&t.c, n);
    n->damaged = true;
    for (uint64_t i = cluster_random(&t.c, 3); i; i--)
        disk_flip(d, &t.c.rng[STREAM_DISK]);
    f = disk_find(d, last->segment);
    f->size = last->offset;
    start_node(&t.c, n);
}

/* Quarantines the running replicas of `n`, as a failed comparison does. */
static void quarantine(struct sim_node *n)
{
    for (uint32_t g = 0; g <= t.c.o.groups; g++) {
        struct sim_loop *l = loop_of(n, g);
        n->damaged = cluster_replica(n, g)->aside = true;
        replica_stop(l->shard, trial_replica(n, g), REPLICA_QUARANTINED,
                     "its data differs", &l->fx);
        loop_step(&t.c, l, &(struct event){.type = EVENT_DISK});
    }
}

static void restart_survivors(void)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        if (!t.c.nodes[i].up)
            continue;
        start_crash(&t.c, &t.c.nodes[i]);
        start_node(&t.c, &t.c.nodes[i]);
    }
}

static uint64_t next_version(void)
{
    const struct operation o = {.op = OP_INCR, .key = slice_str("version"),
                                .argument = 1};
    const struct reply *r = ask_op(&t.c.nodes[0], "", o, NULL);

    assert_int_equal(r->status, STATUS_OK);
    return r->version;
}

/* Would break: damaged logs leave no way out, with or without lost nodes; a
 * crash loses what the report promised; or a version is issued twice. */
TEST(damaged_replicas_serve_after_a_recovery)
{
    static const struct {
        unsigned nodes, damaged, lost;
    } cases[] = {{1, 1, 0}, {3, 3, 0}, {3, 2, 0}, {3, 2, 1}, {3, 1, 2}};

    for (uint64_t seed = 1; seed <= 30; seed++) {
        unsigned which = seed % ARRAY_LEN(cases), nodes = cases[which].nodes;
        uint64_t since[CLUSTER_GROUPS_MAX], version;
        struct left x;
        start(seed, nodes);
        for (unsigned i = 0; i < 40; i++)
            add_one(&t.c.nodes[i % nodes],
                    (unsigned)cluster_random(&t.c, KEYS - 1), NULL);
        version = next_version();
        for (unsigned i = 0; i < cases[which].lost; i++)
            start_crash(&t.c, &t.c.nodes[nodes - 1 - i]);
        for (unsigned i = 0; i < cases[which].damaged; i++)
            (seed <= 20 ? damage_log : quarantine)(&t.c.nodes[i]);
        trial_run(&t, 5000);
        seal(&x);
        if (seed % 3 == 1)
            restart_survivors();
        trial_run(&t, 1000);
        resume(&x, since);
        trial_run(&t, cluster_random(&t.c, 150));
        if (seed % 2)
            restart_survivors();
        settle();
        trial_wait(&t, 20000, serves, NULL, "groups that serve");
        trial_run(&t, 3000);
        for (uint32_t g = 1; g <= t.c.o.groups; g++) /* the jump is durable */
            assert_true(trial_replica(trial_elect(&t, g), g)->flushed >
                        had_last[g]);
        assert_nothing_older_is_missing(since);
        assert_true(next_version() > version);
        end();
    }
}

/* Returns true if no move is left and slot ownership matches the map. */
static bool is_settled(struct trial *x, void *arg UNUSED)
{
    const struct cluster_map *map = x->c.nodes[0].map;

    for (uint32_t g = 1; g <= x->c.o.groups; g++) {
        struct sim_node *n = trial_leader(x, g);
        struct replica *r = n ? trial_replica(n, g) : NULL;
        if (!r || r->machine.move.phase != MOVE_NONE)
            return false;
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            if (slots_own(r->machine.slots, (uint16_t)s) !=
                (map->owner[s] == g))
                return false;
    }
    return true;
}

/* Would break: slots that were moving during the loss have two owners, none, or
 * an owner without their keys. */
TEST(slots_that_moved_have_one_owner)
{
    for (uint64_t seed = 1; seed <= 24; seed++) {
        uint64_t since[CLUSTER_GROUPS_MAX];
        struct map_change c = {.kind = MAP_MOVE_BEGIN, .group = 1, .to = 2};
        struct claims_summary said;
        struct left x;
        start(seed, 3);
        for (unsigned k = 0; k < KEYS; k++)
            assert_true(add_one(&t.c.nodes[1], k, NULL));
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            if (t.c.initial->owner[s] == 1)
                slot_set_add(&c.slots, s);
        ask_change(&c);
        trial_run(&t, cluster_random(&t.c, 300));
        if (seed % 2)
            trial_isolate(&t, &t.c.nodes[0], true);
        trial_run(&t, cluster_random(&t.c, 300));
        lose_most();
        trial_isolate(&t, &t.c.nodes[0], false);
        trial_run(&t, 1000);
        said = foresee();
        seal(&x);
        resume(&x, since);
        settle();
        trial_wait(&t, 20000, serves, NULL, "groups that serve");
        since[1] = since[2] = MIN_OF(since[1], since[2]);
        if (!said.sent && !said.partly && !said.empty && !said.unsure)
            assert_nothing_older_is_missing(since);
        trial_wait(&t, 60000, is_settled, NULL, "one owner of each slot");
        end();
    }
}

/* Would break: a retried write is executed twice. */
TEST(a_retry_gets_its_cached_reply)
{
    uint64_t since[CLUSTER_GROUPS_MAX];
    struct session q = {.client = {7}, .sequence = 1, .acknowledged = 1};
    struct left x;

    start(5, 3);
    q.not_after = cluster_wall(&t.c, &t.c.nodes[0]) + 200000;
    assert_true(add_one(&t.c.nodes[0], 3, &q));
    trial_run(&t, 500);
    lose_most();
    seal(&x);
    resume(&x, since);
    settle();
    trial_wait(&t, 20000, serves, NULL, "groups that serve");
    assert_true(add_one(&t.c.nodes[0], 3, &q));
    assert_int_equal(counters[3].number, 1);
    assert_true(add_one(&t.c.nodes[0], 3, NULL));
    assert_int_equal(counters[3].number, 2);
    end();
}

/* Would break: the meta group loses the start of a switch that a data group has
 * applied, and that group refuses writes for good. */
TEST(a_lost_demotion_is_undone)
{
    uint64_t since[CLUSTER_GROUPS_MAX];
    struct left x;

    start(5, 3);
    lose_most();
    seal(&x);
    resume(&x, since);
    trial_replica(trial_elect(&t, 1), 1)->machine.gate =
        (struct gate){.mode = GATE_CLOSED, .epoch = 100};
    settle();
    trial_wait(&t, 20000, serves, NULL, "groups that serve");
    trial_run(&t, 500);
    for (unsigned k = 0; k < KEYS; k++)
        assert_true(add_one(&t.c.nodes[0], k, NULL));
    end();
}

/* Would break: lost nodes return, and two clusters serve the same keys; or the
 * survivors accept their messages. */
TEST(a_returning_lost_node_changes_nothing)
{
    uint64_t since[CLUSTER_GROUPS_MAX];
    struct left x;

    start(6, 3);
    assert_true(add_one(&t.c.nodes[0], 1, NULL));
    trial_run(&t, 500);
    lose_most();
    seal(&x);
    resume(&x, since);
    settle();
    trial_wait(&t, 20000, serves, NULL, "groups that serve");
    assert_true(add_one(&t.c.nodes[0], 1, NULL));
    start_node(&t.c, &t.c.nodes[1]);
    trial_run(&t, 5000);
    assert_false(t.c.nodes[1].up); /* exits on learning it is lost */
    assert_true(t.c.nodes[1].n_replicas == 3);
    assert_true(add_one(&t.c.nodes[0], 1, NULL));
    assert_int_equal(counters[1].number, 3);
    end();
}

static bool leads(struct trial *x, void *arg UNUSED)
{
    return trial_leader(x, 1) || trial_leader(x, 2);
}

/* Would break: while a recovery chooses the replica to continue from, a lost
 * node returns and forms a majority with a replica that is sealed, that is,
 * barred from Raft. */
TEST(a_sealed_replica_does_not_vote)
{
    struct left x;
    uint64_t last[2];

    start(7, 3);
    assert_true(add_one(&t.c.nodes[0], 1, NULL));
    lose_most();
    look(&x);
    map_recover_leap(x.map);
    for (uint32_t g = 0; g <= 2; g++)
        change(x.map, MAP_GROUP_SEAL, 0, g, 0);
    give(x.map);
    map_free(x.map);
    for (uint32_t g = 1; g <= 2; g++)
        last[g - 1] = group_last(trial_replica(&t.c.nodes[0], g)->raft);
    start_node(&t.c, &t.c.nodes[1]); /* this map still admits the node */
    for (unsigned i = 0; i < 5000; i++) {
        trial_run(&t, 1);
        assert_false(leads(&t, NULL));
    }
    for (uint32_t g = 1; g <= 2; g++)
        assert_int_equal(group_last(trial_replica(&t.c.nodes[0], g)->raft),
                         last[g - 1]);
    end();
}

/* Would break: a group that was rolled back to before a slot move counts as the
 * slots' latest owner because it has appended entries since. */
TEST(new_entries_do_not_advance_a_claim)
{
    static struct claim v[CLUSTER_GROUPS_MAX];
    uint64_t since[CLUSTER_GROUPS_MAX];
    struct left x;

    start(8, 3);
    assert_true(add_one(&t.c.nodes[0], 1, NULL));
    trial_run(&t, 500);
    lose_most();
    seal(&x);
    resume(&x, since);
    trial_wait(&t, 20000, collect, v, "what groups say of their slots");
    for (uint32_t g = 1; g <= t.c.o.groups; g++) {
        struct replica *r = trial_replica(trial_leader(&t, g), g);
        assert_true(r->applied > had_last[g]);
        assert_int_equal(v[g - 1].version, had_last[g] << 10);
    }
    end();
}

/* ---- other nodes' stale state about a rolled-back group ---- */

static struct sim_node *node_of(const struct map_group *g, unsigned row)
{
    return &t.c.nodes[g->replicas[row].node - 1];
}

/* Returns a data group with no replica on the meta leader's node. */
static const struct map_group *apart_from_meta(void)
{
    const struct cluster_map *map = t.c.initial;
    unsigned i = 1;

    while (map_replica_on(&map->groups[i], map->groups[0].replicas[0].node))
        assert_true(++i < map->n_groups);
    return &map->groups[i];
}

static struct operation incr_in(uint32_t group, char *key, size_t size)
{
    struct operation o = incr(0, key, size);

    for (unsigned k = 1; t.c.initial->owner[slot_in(0, o.key)] != group; k++)
        o = incr(k, key, size);
    return o;
}

/* Recovers through the log of a meta group that still has its majority. */
static void recover_by_log(void)
{
    struct recover_group all[CLUSTER_GROUPS_MAX];
    struct left x;

    look(&x); /* borrows from the nodes' maps, until they change */
    for (uint32_t g = 1; g <= t.c.o.groups; g++)
        all[g] = recover_group(&x.q, map_group_find(x.map, g));
    for (unsigned i = 0; i < x.q.n_lost; i++)
        ask_change(&(struct map_change){
            .kind = (enum map_change_kind)MAP_NODE_LOST, .node = x.lost[i]});
    for (uint32_t g = 1; g <= t.c.o.groups; g++) {
        if (all[g].state == RECOVER_FINE)
            continue;
        ask_change(&(struct map_change){
            .kind = (enum map_change_kind)MAP_GROUP_SEAL, .group = g});
        trial_run(&t, 1000);
        ask_change(&(struct map_change){
            .kind = (enum map_change_kind)MAP_GROUP_ALONE, .group = g,
            .replica = all[g].replica, .value = all[g].last_index});
    }
    map_free(x.map);
    settle();
    trial_run(&t, 2000);
}

/* Loses two of five nodes, and with them a group's last terms and entries,
 * which the other nodes have seen. Returns the group. Keyspace 1 has a
 * limit. */
static uint32_t roll_back(void)
{
    const struct keyspace_change limited = {
        .action = KEYSPACE_CREATE, .set = KEYSPACE_SET_KEYS, .keys_max = 100};
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str("limited")};
    struct cluster_options options = trial_three();
    const struct map_group *g;
    struct buf value = {0};
    uint64_t term, applied;
    char key[32];

    options.nodes = 5;
    options.groups = 4;
    options.contiguous = true;
    trial_start(&t, &options);
    t.c.judge = (struct cluster_judge){0};
    asking_begin(&t);
    keyspace_change_encode(&limited, &value);
    o.value = buf_slice(&value);
    assert_int_equal(ask_op(&t.c.nodes[0], "", o, NULL)->status, STATUS_OK);
    buf_release(&value);
    g = apart_from_meta();
    start_crash(&t.c, node_of(g, 0));
    for (unsigned i = 0; i < 6; i++) {
        struct sim_node *n = trial_elect(&t, g->id);
        start_crash(&t.c, n);
        start_node(&t.c, n);
    }
    o = incr_in(g->id, key, sizeof key);
    for (unsigned i = 0; i < 100; i++)
        ask_op(trial_elect(&t, g->id), "", o, NULL);
    trial_run(&t, 2000);
    term = trial_replica(trial_elect(&t, g->id), g->id)->term;
    applied = trial_replica(trial_elect(&t, g->id), g->id)->applied;
    start_crash(&t.c, node_of(g, 1));
    start_crash(&t.c, node_of(g, 2));
    start_node(&t.c, node_of(g, 0));
    trial_run(&t, 3000);
    /* Pause the controller. It would give the group replicas on other nodes,
     * which would then learn the new leader through Raft. */
    ask_change(&(struct map_change){.kind = MAP_PAUSE, .value = 1});
    recover_by_log();
    assert_true(trial_replica(node_of(g, 0), g->id)->term < term);
    assert_true(trial_replica(node_of(g, 0), g->id)->applied < applied);
    return g->id;
}

/* Would break: nodes without a replica forward to a lost node forever. */
TEST(all_find_the_leader_of_an_earlier_term)
{
    uint32_t group = roll_back();
    char key[32];
    struct operation o = incr_in(group, key, sizeof key);

    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        struct sim_node *n = &t.c.nodes[i];
        if (!n->up)
            continue;
        assert_int_equal(shard_leader_node(n->loops[0].shard, group),
                         trial_leader(&t, group)->id);
        assert_int_equal(ask_op(n, "", o, NULL)->status, STATUS_OK);
    }
    end();
}

/* Would break: other nodes keep the group's usage from before the rollback, so
 * a limit is exceeded or cannot be reached. */
TEST(usage_is_updated_after_a_rollback)
{
    uint32_t group = roll_back();

    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        const struct shard *s = t.c.nodes[i].loops[0].shard;
        const struct quota_use *u;
        if (!t.c.nodes[i].up)
            continue;
        u = quota_of(quotas_find(&s->jobs->tenancy.quotas, 1), group);
        assert_in_range(instant_since(s->now, u->heard).ms, 0, 1000);
    }
    end();
}

static bool has_three_voters(struct trial *x, void *arg)
{
    const struct map_group *g = map_group_find(
        trial_replica(trial_elect(x, 0), 0)->machine.map, *(uint32_t *)arg);
    unsigned voters = 0;

    for (unsigned i = 0; i < g->n_replicas; i++)
        voters += g->replicas[i].state == REPLICA_ACTIVE;
    return voters == 3;
}

/* Would break: the controller considers the recovered leader deposed, so the
 * group keeps only one replica. */
TEST(a_recovered_group_gets_new_replicas)
{
    uint32_t group = roll_back();

    ask_change(&(struct map_change){.kind = MAP_PAUSE});
    trial_wait(&t, 60000, has_three_voters, &group, "three voters");
    end();
}

/* Would break: two nodes that were declared lost restart, connect before the
 * survivor can reject them, and serve as a majority of the old group. */
TEST(lost_nodes_that_return_serve_nobody)
{
    const struct operation get = {.op = OP_GET, .key = slice_str("counter 1")};
    uint64_t since[CLUSTER_GROUPS_MAX];
    struct left x;

    start(6, 3);
    assert_true(add_one(&t.c.nodes[0], 1, NULL));
    trial_run(&t, 500);
    lose_most();
    seal(&x);
    resume(&x, since);
    settle();
    trial_wait(&t, 20000, serves, NULL, "groups that serve");
    for (unsigned i = 1; i <= 2; i++)
        network_dial_lag(&t.c, 0, i, 2500);
    trial_run(&t, 100);
    for (unsigned i = 1; i <= 2; i++)
        start_node(&t.c, &t.c.nodes[i]);
    for (unsigned i = 0; i < 200 && t.c.nodes[1].up; i++) {
        asking_send(&t.c.nodes[1], "", &get, NULL);
        trial_run(&t, 50);
        assert_false(asking.answered && asking.reply.status == STATUS_OK);
    }
    assert_false(t.c.nodes[1].up);
    end();
}
