/* test_replay_work.c - a start or a catch-up repeats a few seconds of work,
 * at most, however much its log's small entries took. */
#include "tests/unit/node/core/txn/crossing.h"

enum { STEP_NS = 30, COMMAND_PAUSES = 50, COMMANDS_PER_SECOND = 10 };

static unsigned executed[3]; /* costly commands, by node */
static struct sim_node *slow;

/* Lets each command on a key that ends in '!' take 100 ms, which a real union
 * would also take from the test. The slow node needs ten times as long. */
static void peek_costly(void *loop, uint32_t group, struct slice key,
                        uint32_t want UNUSED, peek_found *found, void *with)
{
    const struct sim_loop *l = loop;
    const bool costly =
        key.data[0] == LAYOUT_DATA && key.data[key.size - 1] == '!';
    const struct mem_row *row;
    struct slice record;

    executed[l->node->place] += costly;
    for (unsigned i = 0; costly && i < COMMAND_PAUSES; i++) {
        if (l->node == slow)
            cluster_work(&sim.c, slow, UINT64_C(9) * PAUSE_INTERVAL);
        pause_point(PAUSE_INTERVAL);
        if (pause_is_cancelled())
            return;
    }
    row = mem_table_get(&cluster_replica(l->node, group)->open->live, key);
    record = row ? mem_row_value(row) : slice_str("");
    found(with, &(struct fetched){row != NULL, record.size, record}, NULL);
}

static void hook(struct sim_node *n)
{
    for (uint32_t group = 1; group <= sim.c.o.groups; group++) {
        struct applying *a = &trial_replica(n, group)->apply;
        a->steps[0].peek.ask = a->steps[1].peek.ask = peek_costly;
    }
    executed[n->place] = 0;
}

static void begin(unsigned nodes, unsigned groups)
{
    struct cluster_options o = trial_three();

    o.nodes = o.replicas = nodes;
    o.groups = groups;
    o.level = FEATURE_LEVEL;
    o.step_ns = STEP_NS;
    o.trailing = 4096;
    o.retention = (struct group_retention){
        .time = MS(600000), .bytes_max = 1 << 20};
    trial_start(&sim, &o);
    asking_begin(&sim);
    sim.c.judge.replied = crossing_replied;
    trial_run(&sim, 3000);
    for (unsigned i = 0; i < nodes; i++)
        hook(&sim.c.nodes[i]);
    n_asked = 0;
    slow = NULL;
    memset(told, 0, sizeof told);
}

static void add_to(const char *key)
{
    char line[40];

    snprintf(line, sizeof line, "ZADD %s 1 m%u", key, n_asked);
    assert_int_equal(done(key, typed_call(line, &room))->r.status, STATUS_OK);
}

static void work(unsigned seconds)
{
    for (unsigned i = 0; i < seconds * COMMANDS_PER_SECOND; i++) {
        char key[16];
        snprintf(key, sizeof key, "%u!", n_asked);
        add_to(key);
    }
}

static void restart(struct sim_node *n)
{
    start_node(&sim.c, n);
    hook(n);
    for (uint32_t group = 1; group <= sim.c.o.groups; group++)
        trial_elect(&sim, group);
    trial_converge(&sim);
}

#define REPLAY_TEST(f) TEST_WITH(f, NULL, crossing_end)

/* No group alone has enough work for a flush. */
REPLAY_TEST(a_start_repeats_little_work_of_all_groups)
{
    begin(1, 12);
    work(6);
    assert_int_equal(executed[0], 6 * COMMANDS_PER_SECOND);
    start_crash(&sim.c, &sim.c.nodes[0]);
    restart(&sim.c.nodes[0]);
    assert_in_range(executed[0], 1, 3 * COMMANDS_PER_SECOND / 2);
}

REPLAY_TEST(cheap_commands_count_no_work)
{
    begin(1, 1);
    for (unsigned i = 0; i < 1000; i++)
        add_to("cheap");
    assert_true(applying_work(&replica_of("cheap")->apply) >
                PAUSE_STEPS_PER_MS);
    assert_int_equal(replica_of("cheap")->unflushed_work.ms, 0);
}

/* Returns the number of commands that a node replays after `seconds`. */
static unsigned miss(unsigned seconds)
{
    struct sim_node *away;

    begin(3, 1);
    away = trial_other(&sim, trial_elect(&sim, 1));
    start_crash(&sim.c, away);
    work(seconds);
    restart(away);
    return executed[away->place];
}

REPLAY_TEST(a_replica_that_missed_little_work_gets_the_log)
{
    assert_int_equal(miss(2), 2 * COMMANDS_PER_SECOND);
    assert_int_equal(sim.c.count.installs, 0);
}

REPLAY_TEST(a_replica_that_missed_much_work_gets_a_snapshot)
{
    assert_in_range(miss(6), 0, COMMANDS_PER_SECOND);
    assert_int_equal(sim.c.count.installs, 1);
}

REPLAY_TEST(a_slow_follower_stays_within_seconds_of_work)
{
    struct sim_node *leader;
    uint64_t lag = 0;

    begin(3, 1);
    leader = trial_elect(&sim, 1);
    slow = trial_other(&sim, leader);
    for (unsigned i = 0; i < 30; i++) {
        work(1);
        lag = MAX_OF(lag, trial_replica(leader, 1)->applied -
                              trial_replica(slow, 1)->applied);
    }
    slow = NULL;
    assert_in_range(lag, 0, 13 * COMMANDS_PER_SECOND);
    assert_true(sim.c.count.installs > 1);
}
