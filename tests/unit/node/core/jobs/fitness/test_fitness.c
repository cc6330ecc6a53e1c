/* test_fitness.c - simulated clusters with slow nodes and hung disks. */
#include "node/core/jobs/fitness/fitness.h"

#include <stdio.h>

#include "proto/map/map_change.h"
#include "tests/unit/node/core/asking.h"

enum { GROUPS = 3 };

static struct trial t;
static struct sim_node *const first = &t.c.nodes[0];
/* For each node, how long run() pauses it in every second. */
static unsigned pause_ms[3];

static void start(unsigned loops)
{
    struct cluster_options o = trial_three();

    o.groups = GROUPS;
    o.loops = loops;
    memset(pause_ms, 0, sizeof pause_ms);
    trial_start(&t, &o);
}

static void settle(unsigned loops)
{
    start(loops);
    trial_run(&t, 8000);
}

/* Runs the cluster with a write every 250 ms. */
static void run(unsigned seconds)
{
    for (unsigned i = 0; i < 4 * seconds; i++) {
        trial_ask(&t, &t.c.nodes[1], OP_SET, i % GROUPS * KEYS_PER_GROUP);
        if (i % 4 < 3 && pause_ms[i % 4])
            t.c.nodes[i % 4].paused_until = t.c.now + pause_ms[i % 4];
        trial_run(&t, 250);
    }
}

static unsigned led_by(const struct sim_node *n)
{
    unsigned count = 0;

    for (uint32_t g = 0; g <= GROUPS; g++)
        count += trial_leader(&t, g) == n;
    return count;
}

static uint64_t terms(void)
{
    uint64_t sum = 0;

    for (uint32_t g = 0; g <= GROUPS; g++)
        sum += trial_replica(first, g)->term;
    return sum;
}

static enum not_leading reason(const struct sim_node *n)
{
    struct shard_vitals v = {0};

    vitals_add(n->loops[0].shard, &v);
    return v.leading.reason;
}

static void impair(unsigned place, enum not_leading how, unsigned ms)
{
    if (how == NOT_LEADING_SLOW_DISK)
        t.c.nodes[place].disk.lag_ms = ms;
    if (how == NOT_LEADING_PAUSES)
        pause_ms[place] = ms;
    for (unsigned i = 1; how == NOT_LEADING_SLOW_NETWORK && i < 3; i++)
        network_lag(&t.c, place, (place + i) % 3, ms);
}

static const struct fault_case {
    enum not_leading how;
    unsigned ms;
} cases[] = {
    {NOT_LEADING_SLOW_DISK, 20},    {NOT_LEADING_SLOW_DISK, 150},
    {NOT_LEADING_SLOW_DISK, 300},   {NOT_LEADING_SLOW_DISK, 1000},
    {NOT_LEADING_SLOW_NETWORK, 50}, {NOT_LEADING_PAUSES, 200},
};

TEST(leaders_leave_a_slow_node_and_return)
{
    for (unsigned i = 0; i < 2 * ARRAY_LEN(cases); i++) {
        const struct fault_case *c = &cases[i / 2];
        unsigned led;
        uint64_t before;
        settle(i % 2 ? 3 : 1);
        assert_ptr_equal(trial_leader(&t, 0), first);
        led = led_by(first);
        impair(0, c->how, c->ms);
        run(10);
        assert_int_equal(reason(first), c->how);
        assert_int_equal(led_by(first), 0);
        before = terms();
        run(20);
        impair(0, c->how, 0);
        run(10);
        assert_int_equal(terms(), before);
        run(10);
        assert_int_equal(led_by(first), led);
        trial_release(&t);
    }
}

TEST(nothing_moves_if_all_are_slow)
{
    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        uint64_t before;
        settle(1);
        before = terms();
        for (unsigned k = 0; k < 6; k++) {
            impair(k % 3, cases[i].how, k < 3 ? cases[i].ms : 0);
            run(k % 3 == 2 ? 20 : 0);
        }
        if (terms() != before)
            fail_msg("case %u: %u elections", i, (unsigned)(terms() - before));
        trial_release(&t);
    }
}

TEST(a_distant_zone_leads_until_it_gets_slower)
{
    settle(1);
    start_crash(&t.c, first);
    impair(0, NOT_LEADING_SLOW_NETWORK, 60);
    start_node(&t.c, first);
    run(4); /* let the restart's map change arrive before editing the map */
    snprintf(first->loops[0].shard->map->nodes[0].zone, ZONE_NAME_MAX, "far");
    run(30);
    assert_int_not_equal(led_by(first), 0);
    impair(0, NOT_LEADING_SLOW_NETWORK, 180);
    run(10);
    assert_int_equal(reason(first), NOT_LEADING_SLOW_NETWORK);
    trial_release(&t);
}

TEST(a_busy_loop_is_not_paused)
{
    settle(1);
    first->tick_cpu_ms = 100;
    impair(0, NOT_LEADING_PAUSES, 200);
    run(20);
    assert_int_equal(reason(first), NOT_LEADING_NONE);
    trial_release(&t);
}

TEST(one_long_pause_is_no_verdict)
{
    settle(1);
    first->paused_until = t.c.now + 10000;
    run(15);
    assert_int_equal(reason(first), NOT_LEADING_NONE);
    trial_release(&t);
}

/* Pauses or isolates the first `nodes` nodes for 3 of the next 8 seconds. */
static void outage(enum not_leading how, unsigned nodes)
{
    for (unsigned i = 0; how == NOT_LEADING_PAUSES && i < nodes; i++)
        t.c.nodes[i].paused_until = t.c.now + 3000;
    for (int block = 1; block >= 0; block--) {
        for (unsigned a = 0; how != NOT_LEADING_PAUSES && a < nodes; a++)
            for (unsigned b = a + 1; b < 3; b++) {
                network_block(&t.c, a, b, block, false);
                network_block(&t.c, b, a, block, false);
            }
        trial_run(&t, block ? 3000 : 5000);
    }
}

static unsigned seconds_until_it_leads(void)
{
    unsigned seconds = 0;

    for (; !led_by(first) && seconds < 100; seconds++)
        trial_run(&t, 1000);
    return seconds;
}

static const enum not_leading outages[] = {NOT_LEADING_PAUSES,
                                           NOT_LEADING_SLOW_NETWORK};

/* Breaks if each outage of a flapping node stalls the same groups again. */
TEST(leaders_return_to_a_flapping_node_ever_later)
{
    for (unsigned i = 0; i < ARRAY_LEN(outages); i++) {
        settle(2 - i);
        for (unsigned k = 1; k <= 5; k++) {
            outage(outages[i], 1);
            assert_int_equal(reason(first), k < 3 ? 0 : outages[i]);
        }
        assert_in_range(seconds_until_it_leads(), 5, 10);
        outage(outages[i], 1);
        assert_in_range(seconds_until_it_leads(), 15, 20);
        trial_release(&t);
    }
}

TEST(restarts_and_common_outages_delay_no_leader)
{
    settle(1);
    for (unsigned i = 0; i < 9; i++) {
        if (i < 6) {
            outage(outages[i / 3], 3);
        } else {
            start_crash(&t.c, first);
            trial_run(&t, 3000);
            start_node(&t.c, first);
            assert_in_range(seconds_until_it_leads(), 0, 4);
        }
        for (unsigned k = 0; k < 3; k++)
            assert_int_equal(reason(&t.c.nodes[k]), NOT_LEADING_NONE);
    }
    trial_release(&t);
}

TEST(a_write_that_aged_in_a_pause_moves_nothing)
{
    struct event e = {.type = EVENT_DISK, .disk.write_age = {600}};

    settle(1);
    loop_step(&t.c, &first->loops[0], &e);
    assert_false(first->loops[0].shard->disk_hangs);
    loop_step(&t.c, &first->loops[0], &e);
    assert_true(first->loops[0].shard->disk_hangs);
    trial_release(&t);
}

TEST(a_hung_leader_costs_one_election_timeout)
{
    for (unsigned loops = 1; loops <= 3; loops++) {
        uint64_t began;
        settle(loops);
        assert_ptr_equal(trial_leader(&t, 1), first);
        began = t.c.now;
        first->slow_disk_until = began + 15000;
        t.clients.deadline_ms = 5000;
        trial_answer(&t, &t.c.nodes[1], OP_SET, 0);
        assert_in_range(t.c.now - began, 500, 800);
        assert_ptr_not_equal(trial_leader(&t, 1), first);
        trial_release(&t);
    }
}

static bool is_ready(const struct sim_node *n)
{
    struct shard_vitals v = {0};

    for (unsigned i = 0; i < n->n_loops; i++)
        vitals_add(n->loops[i].shard, &v);
    return !v.unready.n;
}

TEST(a_hung_store_gets_no_leadership_back)
{
    for (unsigned loops = 1; loops <= 3; loops++) {
        uint64_t before;
        settle(loops);
        cluster_replica(first, 1)->store_hangs = true;
        run(2);
        before = terms();
        run(10);
        assert_int_equal(terms(), before);
        assert_ptr_not_equal(trial_leader(&t, 1), first);
        for (unsigned ms = 0; ms < 100; ms++) { /* also during a retry */
            trial_run(&t, 1);
            assert_false(is_ready(first));
        }
        cluster_replica(first, 1)->store_hangs = false;
        run(5);
        assert_ptr_equal(trial_leader(&t, 1), first);
        assert_true(is_ready(first));
        trial_release(&t);
    }
}

static enum status change(struct map_change c)
{
    struct operation o = {.op = OP_MAP, .key = slice_str("-")};
    struct buf value = {0};
    enum status status;

    map_change_encode(&c, &value);
    o.value = buf_slice(&value);
    status = ask_op(&t.c.nodes[1], "", o, NULL)->status;
    buf_release(&value);
    return status;
}

static enum status drain(uint32_t node)
{
    return change((struct map_change){.kind = MAP_NODE_STATE, .node = node,
                                      .value = NODE_DRAINING});
}

TEST(a_slow_node_leads_only_as_the_last_resort)
{
    struct map_change transfer = {.kind = MAP_REPLICA_FIRST, .group = 2};

    settle(1);
    impair(0, NOT_LEADING_SLOW_DISK, 50);
    trial_run(&t, 12000);
    asking_begin(&t);
    transfer.replica = trial_replica(first, 2)->id;
    assert_int_equal(change(transfer), STATUS_DENIED);
    assert_int_equal(drain(2), STATUS_OK);
    trial_run(&t, 4000);
    assert_int_equal(reason(&t.c.nodes[1]), NOT_LEADING_DRAINED);
    assert_int_equal(led_by(&t.c.nodes[2]), GROUPS + 1);
    assert_int_equal(drain(3), STATUS_OK);
    trial_run(&t, 4000);
    assert_int_equal(led_by(first), GROUPS + 1);
    trial_release(&t);
    asking_end();
}

TEST(an_idle_hung_disk_blocks_other_drains)
{
    settle(1);
    first->slow_disk_until = t.c.now + 15000;
    trial_run(&t, 12000);
    assert_int_equal(reason(first), NOT_LEADING_DISK_HUNG);
    assert_int_equal(led_by(first), 0);
    asking_begin(&t);
    assert_int_equal(drain(2), STATUS_DENIED);
    trial_run(&t, 5000);
    assert_int_equal(drain(2), STATUS_OK);
    trial_release(&t);
    asking_end();
}

TEST(a_malformed_report_is_refused)
{
    enum { SIZE = 39 };
    uint8_t body[SIZE + 1] = {0};
    const struct peer from = {.node = 2};
    struct shard *s;

    start(1);
    s = first->loops[0].shard;
    for (size_t n = 0; n <= sizeof body; n++)
        assert_true(fitness_on_report(s, &from, slice_of(body, n)) ==
                    (!n || n == SIZE));
    body[0] = FITNESS_HUNG + 1;
    assert_false(fitness_on_report(s, &from, slice_of(body, SIZE)));
    trial_release(&t);
}
