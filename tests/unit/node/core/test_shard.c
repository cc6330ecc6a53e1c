/* test_shard.c - the turn: timers, handing over, hanging disks, sleep. */
#include "tests/unit/node/core/core_test.h"

#include "tests/sim/trial.h"

static struct trial t;

static bool led_by_another(struct trial *x, void *arg)
{
    struct sim_node *leader = trial_leader(x, 1);

    return leader && leader != arg;
}

/* A leader that cannot write keeps everybody waiting. */
TEST(a_hanging_disk_gives_leaderships_away)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    leader->slow_disk_until = t.c.now + 20000;
    trial_ask(&t, leader, OP_SET, 0);
    trial_wait(&t, 4000, led_by_another, leader, "another leader");
    trial_run(&t, 600);
    assert_int_equal(
        trial_answer(&t, trial_other(&t, leader), OP_SET, 0)->status,
        STATUS_OK);
    assert_true(leader->slow_disk_until > t.c.now);
    cluster_heal(&t.c);
    trial_judge(&t);
    trial_release(&t);
}

/* Stopping on purpose must not cost an election timeout. */
TEST(stopping_hands_over_first)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    struct event e = {.type = EVENT_STOP};
    uint64_t begun;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    begun = t.c.now;
    leader->stopping = true;
    loop_step(&t.c, &leader->loops[0], &e);
    trial_wait(&t, 1000, led_by_another, leader, "another leader");
    assert_true(t.c.now - begun < 400);
    trial_run(&t, 500);
    assert_false(leader->up); /* and it really stopped */
    assert_int_equal(
        trial_answer(&t, trial_other(&t, leader), OP_SET, 0)->status,
        STATUS_OK);
    cluster_heal(&t.c);
    trial_judge(&t);
    trial_release(&t);
}

static bool led_by(struct trial *x, void *arg)
{
    return trial_leader(x, 1) == arg;
}

/* Else one node would lead everything after a rolling restart. */
TEST(leadership_returns_to_the_preferred_replica)
{
    struct cluster_options o = trial_three();
    struct sim_node *preferred;

    trial_start(&t, &o);
    preferred = cluster_node(
        &t.c, map_group_find(t.c.initial, 1)->replicas[0].node);
    trial_wait(&t, 10000, led_by, preferred, "the preferred leader");
    start_crash(&t.c, preferred);
    trial_wait(&t, 5000, led_by_another, preferred, "another leader");
    start_node(&t.c, preferred);
    trial_wait(&t, 10000, led_by, preferred, "the preferred leader again");
    trial_release(&t);
}

static bool has_all(struct trial *x, void *arg)
{
    struct sim_node *leader = trial_leader(x, 1);
    struct replica *r = trial_replica(arg, 1);

    return leader && leader != arg && r &&
           r->applied == trial_replica(leader, 1)->applied;
}

/* No replica can read its log back, and none has it in memory: whoever leads,
 * a follower that lacks entries has to be brought up by a snapshot. */
TEST(a_log_that_cannot_be_read_stops_no_follower)
{
    struct cluster_options o = trial_three();
    struct sim_node *late;
    unsigned installs;

    o.trailing = 1000; /* no flush brings a snapshot by itself */
    trial_start(&t, &o);
    for (unsigned i = 0; i < o.nodes; i++)
        loop_of(&t.c.nodes[i], 1)->shard->tail_budget.bytes_max = 0;
    late = trial_other(&t, trial_elect(&t, 1));
    start_crash(&t.c, late);
    for (unsigned i = 0; i < 20; i++)
        trial_answer(&t, trial_elect(&t, 1), OP_SET, 0);
    t.c.log_reads_fail = true;
    installs = t.c.count.installs;
    start_node(&t.c, late);
    trial_run(&t, 100);
    trial_wait(&t, 10000, has_all, late, "a follower that has caught up");
    assert_true(t.c.count.installs > installs);
    cluster_heal(&t.c);
    trial_judge(&t);
    trial_release(&t);
}

static unsigned turns;

static void count_turns(void *arg UNUSED, struct sim_loop *l UNUSED)
{
    turns++;
}

/* A node with nothing to do must leave the processor alone. */
TEST(an_idle_cluster_hardly_wakes)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    trial_run(&t, 5000);
    turns = 0;
    t.c.judge.stepped = count_turns;
    trial_run(&t, 10000);
    /* Per second: 10 disk ticks, 20 heartbeats of two groups, gossip, each with
     * their turns, on three nodes; not a turn per millisecond. */
    assert_true(turns < 10 * 3 * 150);
    assert_true(turns > 10 * 3 * 10);
    trial_release(&t);
}

enum { MANY = 300 };

/* Replicas that are out of service, on their own. */
static struct shard *many_replicas(struct effects *fx)
{
    const struct map_node node = {.id = 1, .directory = {1},
                                  .client_address = "a:1",
                                  .peer_address = "a:2", .weight = 1};
    const struct map_plan plan = {.cluster = {1}, .nodes = &node,
                                  .n_nodes = 1, .data_groups = MANY};
    const struct shard_options o = {.node = 1, .seed = 1,
                                    .node_flush_bytes = UINT64_C(100) * MANY};
    struct cluster_map *map;
    struct shard *s;

    assert_int_equal(map_initial(&plan, &map, NULL), STATUS_OK);
    s = shard_new(&o, map);
    for (uint32_t g = 1; g <= MANY; g++) {
        const struct replica_restore r = {
            .group = g,
            .replica = map_group_find(map, g)->replicas[0].id,
            .broken = "for a test"};
        shard_replica_add(s, (instant){1}, &r, fx);
    }
    map_free(map);
    return s;
}

/* So many turns with chores; gives the effects of that type. */
static unsigned sweep(struct shard *s, struct effects *fx, unsigned times,
                      enum effect_type type)
{
    unsigned n = 0;

    fx->n = 0;
    while (times--) {
        const struct event e = {.type = EVENT_TURN,
                                .now = instant_add(s->now, MS(50))};
        shard_step(s, &e, fx);
    }
    for (unsigned i = 0; i < fx->n; i++)
        n += fx->v[i].type == type;
    return n;
}

/* Would break: those behind the first part would never begin again. */
TEST(chores_come_to_each_of_many_replicas)
{
    struct effects fx = {0};
    struct shard *s = many_replicas(&fx);

    for (unsigned i = 0; i < MANY; i++) {
        s->replicas[i]->mode = REPLICA_FAILED;
        s->replicas[i]->restart_at = s->now;
    }
    assert_int_equal(sweep(s, &fx, 1, EFFECT_RESTART), 128);
    assert_int_equal(sweep(s, &fx, 2, EFFECT_RESTART), MANY - 128);
    shard_free(s);
    effects_release(&fx);
}

/* The more groups, the less one flush gives back: they must not come more
 * seldom as well, nor wait for one that cannot be flushed. */
TEST(many_replicas_are_flushed_until_it_is_enough)
{
    struct effects fx = {0};
    struct shard *s = many_replicas(&fx);

    for (unsigned i = 0; i < MANY; i++) {
        s->replicas[i]->applied = 5;
        s->replicas[i]->unflushed_bytes = 100;
    }
    s->replicas[7]->unflushed_bytes += 600;
    s->replicas[7]->flush_again = INSTANT_NEVER;
    assert_int_equal(sweep(s, &fx, 6, EFFECT_FLUSH), 6);
    assert_int_equal(sweep(s, &fx, 6, EFFECT_FLUSH), 0);
    shard_free(s);
    effects_release(&fx);
}

/* Would break: a busy group's short-lived keys reach its files, although the
 * loop could hold more log. */
TEST(one_group_may_use_the_whole_flush_budget)
{
    struct effects fx = {0};
    struct shard *s = many_replicas(&fx);

    assert_int_equal(s->o.group_flush_bytes, s->o.node_flush_bytes);
    s->replicas[7]->applied = 5;
    s->replicas[7]->unflushed_bytes = s->o.node_flush_bytes - 1;
    assert_int_equal(sweep(s, &fx, 6, EFFECT_FLUSH), 0);
    s->replicas[7]->unflushed_bytes++;
    assert_int_equal(sweep(s, &fx, 6, EFFECT_FLUSH), 1);
    shard_free(s);
    effects_release(&fx);
}

/* Would break: shard_find() would give what was freed. */
TEST(a_dropped_replica_is_not_found)
{
    struct effects fx = {0};
    struct shard *s = many_replicas(&fx);

    sweep(s, &fx, 2, EFFECT_DROPPED);
    for (uint32_t g = 2; g <= MANY; g++)
        shard_replica_drop(s, s->now, g, &fx);
    assert_int_equal(sweep(s, &fx, 2, EFFECT_DROPPED), MANY - 1);
    assert_null(s->near[2]);
    assert_null(shard_find(s, 2));
    assert_non_null(shard_find(s, 1));
    assert_null(shard_find(s, 1 + NEAR_GROUPS));
    assert_int_equal(s->chores_at, 0);
    shard_free(s);
    effects_release(&fx);
}
