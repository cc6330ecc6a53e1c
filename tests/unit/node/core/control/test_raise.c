/* test_raise.c - a cluster of an old level raises it before it serves. */
#include "tests/unit/node/core/asking.h"

#include "node/core/jobs/jobs.h"
#include "node/core/request/propose.h"
#include "proto/auth/old_rules.h"
#include "tests/unit/proto/access_sample.h"

constexpr unsigned OLD_LEVEL = SERVING_LEVEL_MIN - 2;
constexpr unsigned SEEDS = 12;

static struct trial t;

static void set_next_attempt(instant when)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        t.c.nodes[i].loops[0].shard->jobs->raise.next = when;
}

/* The meta group has a leader, and nobody has asked for the level yet. */
static struct sim_node *start(uint64_t seed)
{
    struct cluster_options o = trial_three();

    o.seed = seed;
    o.level = OLD_LEVEL;
    o.loops = 1 + seed % 2;
    trial_init(&t, &o);
    asking_begin(&t);
    set_next_attempt(INSTANT_NEVER);
    return trial_elect(&t, 0);
}

static void end(void)
{
    trial_release(&t);
    asking_end();
}

/* Logs, as an old release did, a user who has rights on one prefix and a
 * pattern for other channels. */
static void store_users(struct sim_node *leader)
{
    const struct access_rule rules[] = {
        {RIGHTS_OF_KEYS, true, 0, slice_str("app:")},
        {RIGHT_READ, false, ACCESS_CHANNELS, slice_str("news:*")}};
    struct access_user app = sample_user("app", NULL);
    struct access_change c = {.kind = ACCESS_REPLACE};
    struct operation o = {.op = OP_ACCESS, .key = slice_str("-")};
    struct buf bytes = {0}, users = {0}, value = {0};
    struct effects none = {0};

    for (unsigned i = 0; i < ARRAY_LEN(rules); i++)
        access_rule_encode(&rules[i], &bytes);
    app.own = RIGHTS_OF_KEYS;
    app.rules = (struct access_rules){ARRAY_LEN(rules), buf_slice(&bytes)};
    assert_int_equal(sample_put_user(&users, sample_user("root", "admin")), 0);
    assert_int_equal(sample_put_user(&users, app), 0);
    c.body = buf_slice(&users);
    access_change_encode(&c, &value);
    o.value = buf_slice(&value);
    assert_true(propose_own(leader->loops[0].shard, trial_replica(leader, 0),
                            &o, RECEIVER_NONE, &none));
    trial_run(&t, 1000);
    buf_release(&bytes);
    buf_release(&users);
    buf_release(&value);
}

static bool would_gain(struct slice users)
{
    struct buf kept = {0};
    const bool gain = old_rules_keep(users, OLD_LEVEL, &kept);

    buf_release(&kept);
    return gain;
}

/* Also checks, at every step, that no replica has raised the level for users
 * who gain by it. */
static bool is_raised(struct trial *trial, void *arg UNUSED)
{
    bool all = true;

    for (unsigned i = 0; i < trial->c.o.nodes; i++) {
        struct sim_node *n = &trial->c.nodes[i];
        const struct replica *r = n->up ? trial_replica(n, 0) : NULL;
        if (r && r->machine.map && r->machine.map->level > OLD_LEVEL)
            assert_false(would_gain(buf_slice(&r->machine.access)));
        all &= !n->up || n->map->level == SERVING_LEVEL_MIN;
    }
    return all;
}

static enum status ask_once(struct sim_node *n, struct operation o)
{
    asking_send(n, "", &o, NULL);
    return asking_wait()->status;
}

static struct operation set(void)
{
    return (struct operation){.op = OP_SET, .key = slice_str("k")};
}

static enum status ask_change(struct sim_node *n, struct map_change c)
{
    struct buf value = {0};
    enum status st;

    map_change_encode(&c, &value);
    st = ask_once(n, (struct operation){.op = OP_MAP, .key = slice_str("-"),
                                        .value = buf_slice(&value)});
    buf_release(&value);
    return st;
}

TEST(nothing_is_served_or_changed_before_the_raise)
{
    struct sim_node *leader = start(2);
    const struct operation stale = {.op = OP_GET, .key = slice_str("k"),
                                    .flags = OPERATION_STALE};
    const uint64_t epoch = leader->map->epoch;

    trial_run(&t, 5000);
    assert_null(trial_leader(&t, 1));
    assert_int_equal(ask_once(leader, set()), STATUS_UNAVAILABLE);
    assert_int_equal(ask_once(leader, stale), STATUS_UNAVAILABLE);
    assert_int_equal(
        ask_change(leader, (struct map_change){.kind = MAP_PAUSE, .value = 1}),
        STATUS_UNAVAILABLE);
    assert_int_equal(leader->map->epoch, epoch);

    set_next_attempt((instant){0});
    trial_wait(&t, 2000, is_raised, NULL, "the raise");
    assert_int_equal(ask_op(leader, "", set(), NULL)->status, STATUS_OK);
    trial_run(&t, 5000);
    assert_int_equal(leader->map->level, SERVING_LEVEL_MIN);
    end();
}

/* A sole voter leads without an election. Breaks if the checks that run on
 * every disk report can log an entry at the old level. */
TEST(a_sole_voter_logs_nothing_before_the_raise)
{
    const struct operation sweep = {.op = OP_SWEEP};
    struct cluster_options o = trial_three();
    struct effects fx = {0};
    struct sim_node *n;

    o.nodes = o.replicas = 1;
    o.level = OLD_LEVEL;
    trial_init(&t, &o);
    set_next_attempt(INSTANT_NEVER);
    n = trial_elect(&t, 1);
    trial_run(&t, 2000);
    assert_int_equal(n->map->level, OLD_LEVEL);
    assert_int_equal(propose_own_now(n->loops[0].shard, trial_replica(n, 1),
                                     &sweep, RECEIVER_NONE, 0, &fx), 0);
    trial_release(&t);
}

TEST(the_raise_survives_crashes_and_widens_no_rights)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_node *leader = start(seed);

        store_users(leader);
        assert_true(would_gain(buf_slice(&leader->access)));
        set_next_attempt((instant){0});
        for (unsigned round = 0; round < 3; round++) {
            /* Each step is tried every 100 ms, and commits within a few. */
            trial_run(&t, (seed + round) % 3 * 100 + seed);
            for (unsigned i = 0; i < t.c.o.nodes; i++)
                start_crash(&t.c, &t.c.nodes[i]);
            for (unsigned i = 0; i < t.c.o.nodes; i++)
                start_node(&t.c, &t.c.nodes[i]);
            leader = trial_elect(&t, 0);
        }
        trial_wait(&t, 5000, is_raised, NULL, "the raise");
        assert_int_equal(ask_op(leader, "", set(), NULL)->status, STATUS_OK);
        trial_converge(&t);
        end();
    }
}

TEST(an_operator_cannot_raise_it_ahead_of_the_users)
{
    const struct map_change upgrade = {.kind = MAP_LEVEL,
                                       .value = FEATURE_LEVEL};
    struct sim_node *leader = start(1);

    store_users(leader);
    assert_int_equal(ask_change(leader, upgrade), STATUS_UNAVAILABLE);
    end();
}

TEST(a_minority_waits_and_a_majority_does_not)
{
    struct sim_node *n = start(1);
    struct sim_node *other = trial_other(&t, n);

    for (unsigned i = 0; i < t.c.o.nodes; i++)
        start_crash(&t.c, &t.c.nodes[i]);
    start_node(&t.c, n);
    trial_run(&t, 10000);
    assert_int_equal(n->map->level, OLD_LEVEL);
    assert_non_null(
        strstr(n->loops[0].shard->jobs->raise.waits_for, "coatcheck recover"));
    start_node(&t.c, other);
    trial_wait(&t, 10000, is_raised, NULL, "the raise");
    assert_int_equal(ask_op(n, "", set(), NULL)->status, STATUS_OK);
    end();
}

static void fill_log(void *arg UNUSED, struct sim_loop *l)
{
    l->shard->log_full = true;
}

TEST(a_full_disk_is_named_and_only_delays_the_raise)
{
    struct sim_node *leader = start(2);
    auto stepped = t.c.judge.stepped;

    t.c.judge.stepped = fill_log;
    trial_run(&t, 200);
    set_next_attempt((instant){0});
    trial_run(&t, 3000);
    assert_int_equal(leader->map->level, OLD_LEVEL);
    assert_non_null(
        strstr(leader->loops[0].shard->jobs->raise.waits_for, "free space"));
    t.c.judge.stepped = stepped;
    trial_wait(&t, 10000, is_raised, NULL, "the raise");
    end();
}

/* That release would give the users what the mark withholds. */
TEST(users_who_would_gain_make_it_wait_for_the_last_release)
{
    struct sim_node *leader = start(1);
    struct sim_node *old = trial_other(&t, leader);

    store_users(leader);
    start_crash(&t.c, old);
    old->level = SERVING_LEVEL_MIN;
    start_node(&t.c, old);
    trial_run(&t, 3000);
    set_next_attempt((instant){0});
    old->loops[0].shard->jobs->raise.next = INSTANT_NEVER;
    trial_run(&t, 3000);
    assert_int_equal(leader->map->level, OLD_LEVEL);

    start_crash(&t.c, old);
    old->level = 0;
    start_node(&t.c, old);
    trial_wait(&t, 5000, is_raised, NULL, "the raise");
    end();
}
