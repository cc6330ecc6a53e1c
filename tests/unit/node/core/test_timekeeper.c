/* test_timekeeper.c - group clocks in whole clusters with wrong wall clocks. */
#include "tests/unit/node/core/core_test.h"

#include "tests/sim/faults/steward.h"
#include "tests/sim/trial.h"

#define YEAR_MS INT64_C(31536000000)

/* What a right wall clock shows; the simulated nodes differ by their skew. */
enum {
    TRUE_BASE = 1000000,
    SLACK_MS = 50,
};

static struct trial t;

static uint64_t true_ms(void)
{
    return t.c.now + TRUE_BASE;
}

/* Write through `n`, then look at the stamp which that write got. */
static uint64_t stamp_now(struct sim_node *n)
{
    struct sim_node *leader = trial_elect(&t, 1);

    assert_int_equal(trial_answer(&t, n, OP_SET, 0)->status, STATUS_OK);
    return trial_replica(leader, 1)->applied_clock_ms;
}

static void assert_right(uint64_t stamp)
{
    assert_in_range(stamp, true_ms() - SLACK_MS, true_ms() + 1);
}

/* One node a year off in either direction, leading or not. */
TEST(a_wrong_clock_of_three_is_outvoted)
{
    const int64_t skews[] = {YEAR_MS, -900000, 400, -400};

    for (unsigned i = 0; i < ARRAY_LEN(skews); i++)
        for (unsigned who = 0; who < 3; who++) {
            struct cluster_options o = trial_three();
            o.seed += i * 3 + who;
            trial_init(&t, &o);
            t.c.nodes[who].wall_skew_ms = skews[i];
            trial_elect(&t, 1);
            assert_right(stamp_now(&t.c.nodes[who]));
            trial_run(&t, 3000);
            assert_right(stamp_now(&t.c.nodes[(who + 1) % 3]));
            trial_judge(&t);
            trial_release(&t);
        }
}

/* A dead node's clock still counts: else the two that are left would have to
 * guess which of them is right. */
TEST(a_dead_node_still_votes_on_the_time)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader, *good;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    good = trial_other(&t, leader);
    leader->wall_skew_ms = -YEAR_MS / 365;
    trial_run(&t, 3000);
    start_crash(&t.c, good);
    trial_run(&t, 3000);
    assert_right(stamp_now(leader));
    trial_release(&t);
}

/* The majority's clocks are set back: the clock goes on at half speed, and is
 * right again when they have caught up. */
TEST(set_back_by_a_majority_it_goes_on)
{
    struct cluster_options o = trial_three();
    struct sim_node *n;
    uint64_t first, second;

    trial_start(&t, &o);
    n = trial_elect(&t, 1);
    trial_run(&t, 3000);
    first = stamp_now(n);
    for (unsigned i = 0; i < 3; i++)
        t.c.nodes[i].wall_skew_ms = -8000;
    trial_run(&t, 4000);
    second = stamp_now(n);
    assert_true(second > first + 1500 && second < first + 5000);
    trial_run(&t, 20000);
    first = stamp_now(n);
    assert_in_range(first, true_ms() - 8000 - SLACK_MS, true_ms() - 8000 + 1);
    trial_release(&t);
}

/* Clocks jump to and fro, leaders come and go: stamps only grow, and with one
 * clock wrong at a time they are right. */
TEST(changes_of_leader_do_not_disturb_it)
{
    struct cluster_options o = trial_three();
    uint64_t last = 0;

    trial_start(&t, &o);
    trial_run(&t, 3000);
    for (unsigned round = 0; round < 12; round++) {
        struct sim_node *n = trial_elect(&t, 1);
        uint64_t stamp = stamp_now(trial_other(&t, n));
        assert_true(stamp >= last);
        assert_right(stamp);
        last = stamp;
        for (unsigned i = 0; i < 3; i++)
            t.c.nodes[i].wall_skew_ms = 0;
        t.c.nodes[round % 3].wall_skew_ms =
            round % 2 ? YEAR_MS : -YEAR_MS / 1000;
        trial_isolate(&t, n, true);
        trial_run(&t, 3000);
        trial_isolate(&t, n, false);
        trial_run(&t, 3000);
    }
    trial_judge(&t);
    trial_release(&t);
}

static void delay_links(unsigned ms)
{
    for (unsigned from = 0; from < t.c.o.nodes; from++)
        for (unsigned to = 0; to < t.c.o.nodes; to++)
            if (from != to)
                network_slow(&t.c, from, to, ms);
}

static void assert_clocks_stay_right(unsigned ms)
{
    for (unsigned passed = 0; passed < ms; passed += 100) {
        trial_run(&t, 100);
        for (struct sim_node *n = t.c.nodes; n < t.c.nodes + 3; n++)
            for (unsigned i = 0; i < n->n_loops; i++) {
                const struct shard *s = n->loops[i].shard;
                assert_right(shard_clock(s) +
                             instant_since(cluster_clock(&t.c, n), s->now).ms);
            }
    }
}

/* Would break: the clock lags, and cuts TTLs short when it catches up. */
TEST(latency_does_not_move_it)
{
    const int64_t skews[] = {0, 200, -200, YEAR_MS};

    for (unsigned i = 0; i < ARRAY_LEN(skews); i++) {
        struct cluster_options o = trial_three();

        o.loops = CLUSTER_LOOPS_MAX;
        trial_start(&t, &o);
        cluster_skew(trial_elect(&t, 1), skews[i]);
        trial_run(&t, 3000);
        delay_links(300);
        assert_clocks_stay_right(20000);
        delay_links(0);
        assert_clocks_stay_right(3000);
        assert_right(stamp_now(trial_elect(&t, 1)));
        trial_release(&t);
    }
}

/* A step that is as small as a delay is not mistaken for one. */
TEST(a_small_correction_is_followed)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    for (unsigned i = 0; i < 3; i++)
        cluster_skew(&t.c.nodes[i], 200);
    trial_run(&t, 3000);
    for (unsigned i = 0; i < 3; i++)
        cluster_skew(&t.c.nodes[i], 0);
    trial_run(&t, 3000);
    assert_right(stamp_now(trial_elect(&t, 1)));
    trial_release(&t);
}

/* Alone there is nobody to ask: a jump is followed slowly, and told. */
TEST(a_sole_voter_says_that_its_clock_jumped)
{
    struct cluster_options o = trial_three();
    struct sim_node *n;
    uint64_t first;

    o.nodes = 1;
    o.replicas = 1;
    trial_start(&t, &o);
    n = trial_elect(&t, 1);
    assert_null(shard_clock_note(n->loops[0].shard));
    first = stamp_now(n);
    assert_right(first);
    n->wall_skew_ms = 3600000;
    trial_run(&t, 10000);
    assert_non_null(shard_clock_note(n->loops[0].shard));
    assert_in_range(stamp_now(n), first + 19000, first + 21000);
    n->wall_skew_ms = 15000;
    trial_run(&t, 10000);
    stamp_now(n);
    assert_null(shard_clock_note(n->loops[0].shard));
    trial_release(&t);
}

/* Doors tell clients a clock that no single node can spoil. */
TEST(a_node_tells_the_clusters_clock)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    t.c.nodes[1].wall_skew_ms = YEAR_MS;
    trial_run(&t, 4000);
    for (unsigned i = 0; i < 3; i++)
        assert_right(shard_clock(t.c.nodes[i].loops[0].shard));
    trial_release(&t);
}

/* The third machine, a year ahead, loses its disk and rejoins `times` times.
 * The planner is paused, so its former nodes stay in the map. */
static void replace_wrong_machine(unsigned times)
{
    struct cluster_options o = trial_three();
    struct sim_node *wrong;

    trial_start(&t, &o);
    wrong = &t.c.nodes[2];
    cluster_skew(wrong, YEAR_MS);
    steward_begin(&t.c);
    steward_ask(&t.c, &(struct map_change){.kind = MAP_PAUSE, .value = 1});
    trial_run(&t, 3000);
    for (unsigned i = 0; i < times; i++) {
        start_crash(&t.c, wrong);
        steward_join(&t.c, wrong, wrong->id);
        trial_run(&t, 5000);
    }
    assert_int_equal(wrong->id, 3 + times);
}

/* Would break: one wrong clock forms a majority, and all keys expire. */
TEST(a_replaced_machine_votes_once_on_the_time)
{
    for (unsigned times = 1; times <= 2; times++) {
        struct map_change move = {.kind = MAP_REPLICA_LEAVE, .group = 1,
                                  .node = 3 + times, .forced = true};
        struct sim_node *n;

        replace_wrong_machine(times);
        n = trial_elect(&t, 1);
        move.replica = trial_replica(&t.c.nodes[1 - n->place], 1)->id;
        steward_ask(&t.c, &move);
        trial_run(&t, 5000);
        assert_false(members_is_voter(group_members(trial_replica(n, 1)->raft),
                                      move.replica));
        assert_right(stamp_now(n));
        assert_right(shard_clock(n->loops[0].shard));
        trial_release(&t);
    }
}

/* Would break: the cached median misses a change of some node's clock. */
TEST(the_median_follows_every_clock)
{
    for (unsigned nodes = 1; nodes <= 6; nodes++) {
        struct shard *s = xcalloc(1, sizeof *s);
        int64_t clocks[6] = {0}, sorted[6];

        for (uint32_t node = 1; node < nodes; node++) {
            peers_expect(s, node, 1);
            peers_find(s, node, 0)->up[CHANNEL_CONTROL] = true;
        }
        for (unsigned i = 0; i < 100; i++) {
            unsigned node = i % nodes, known = MIN_OF(i + 1, nodes);
            uint64_t ms = TRUE_BASE + i * i * 37 % 101;
            clocks[node] = (int64_t)ms;
            if (!node)
                timekeeper_turn(s, ms);
            for (unsigned k = 0; node && k < CLOCK_TOLD_MAX; k++)
                timekeeper_on_clock(s, peers_find(s, node, 0), ms, MS(0));
            memcpy(sorted, clocks, sizeof sorted);
            assert_int_equal(shard_clock(s), clock_median(sorted, known));
        }
        peers_release(s);
        free(s);
    }
}
