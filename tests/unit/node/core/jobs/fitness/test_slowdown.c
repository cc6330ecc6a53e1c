/* test_slowdown.c - simulated clusters whose stores are under pressure. */
#include "node/core/jobs/fitness/slowdown.h"

#include "node/core/jobs/jobs.h"
#include "node/store/rocks/pressure.h"
#include "proto/slot.h"
#include "tests/unit/node/core/slot_moves.h"

enum { VALUE_KIB = 32 };

static struct trial t;
static struct sim_node *leader, *follower;

static void start(unsigned loops)
{
    struct cluster_options o = trial_three();

    o.loops = loops;
    trial_start(&t, &o);
    trial_run(&t, 8000);
    leader = trial_elect(&t, 1);
    follower = trial_other(&t, leader);
    asking_begin(&t);
}

static void end(void)
{
    asking_end();
    trial_release(&t);
}

static void press(struct sim_node *n, uint16_t pressure)
{
    n->pressure = pressure;
    trial_run(&t, 300);
}

static void send_write(void)
{
    static const uint8_t value[VALUE_KIB << 10];
    const struct operation set = {.op = OP_SET, .key = slice_str("bulk"),
                                  .value = slice_of(value, sizeof value)};

    asking_send(leader, "", &set, NULL);
}

/* Returns the throughput of pipelined writes, in KiB per second. */
static uint64_t write_rate(unsigned writes)
{
    uint64_t began = t.c.now;

    for (unsigned i = 0; i < writes; i++)
        send_write();
    assert_int_equal(asking_wait()->status, STATUS_OK);
    return UINT64_C(1000) * writes * VALUE_KIB / (t.c.now - began);
}

TEST(the_rate_falls_without_jumps)
{
    assert_int_equal(slowdown_rate(0), 0);
    for (unsigned p = 1; p < PRESSURE_MAX; p++)
        assert_in_range(slowdown_rate(p + 1), slowdown_rate(p) / 50 * 49,
                        slowdown_rate(p) - 1);
    assert_int_equal(slowdown_rate(PRESSURE_MAX), 64 << 10);
}

TEST(a_leader_slows_writes_and_keeps_its_term)
{
    struct shard_vitals v = {0};
    uint64_t term;

    start(1);
    term = trial_replica(leader, 1)->term;
    press(leader, 700);
    assert_in_range(write_rate(15), 450, 600);
    vitals_add(leader->loops[0].shard, &v);
    assert_int_equal(v.throttled_groups, 1);
    press(leader, 0);
    assert_true(write_rate(15) > 2000);
    assert_int_equal(trial_replica(leader, 1)->term, term);
    end();
}

/* Would break: a follower falls ever further behind; or it throttles its group
 * to a halt, even after it is disconnected. */
TEST(a_follower_slows_its_group_within_bounds)
{
    for (unsigned loops = 1; loops <= 2; loops++) {
        start(loops);
        press(follower, PRESSURE_MAX);
        assert_in_range(write_rate(25), 900, 1200);
        trial_isolate(&t, follower, true);
        trial_run(&t, 1500);
        assert_true(write_rate(25) > 2000);
        end();
    }
}

/* Would break: a deep pipeline fails although the store has room, or runs into
 * a store that has none. */
TEST(writes_are_rejected_only_at_full_pressure)
{
    start(1);
    press(leader, PRESSURE_MAX - 1);
    assert_in_range(write_rate(10), 250, 320);
    press(leader, PRESSURE_MAX);
    for (unsigned i = 0; i < 10; i++)
        send_write();
    assert_int_equal(asking_wait()->status, STATUS_BUSY);
    end();
}

TEST(other_clients_pass_a_bulk_load)
{
    uint64_t began;

    start(1);
    press(leader, 500);
    for (unsigned i = 0; i < 100; i++)
        send_write();
    trial_run(&t, 100);
    began = t.c.now;
    (void)trial_answer(&t, leader, OP_SET, 0);
    (void)trial_answer(&t, leader, OP_GET, 0);
    assert_true(t.c.now - began < 100);
    assert_false(asking.answered);
    /* The last bulk write succeeds, although throttling delays it beyond its
     * deadline. */
    assert_int_equal(asking_wait()->status, STATUS_OK);
    began = t.c.now;
    (void)trial_answer(&t, leader, OP_SET, 0);
    assert_true(t.c.now - began < 100);
    end();
}

enum { WRITERS = 200, READERS = 100 };

static unsigned reads_answered;

static void count_read(void *arg UNUSED, struct sim_node *n UNUSED,
                       const struct effect *e)
{
    reads_answered += e->reply.to.id >= WRITERS;
}

/* Would break: a reader waits behind another connection's throttled write
 * because their connection IDs hash alike. */
TEST(readers_pass_many_throttled_writers)
{
    static const uint8_t value[4096];

    start(1);
    press(leader, 900);
    t.c.judge.replied = count_read;
    for (uint64_t i = 0; i < WRITERS + READERS; i++) {
        struct request q = {
            .from = {.conn = (i * i + 1) << 32 | i, .id = i},
            .keyspace = slice_str(""),
            .operation = {.op = i < WRITERS ? OP_SET : OP_GET,
                          .key = slice_str("bulk"),
                          .value = {value, i < WRITERS ? sizeof value : 0}},
            .deadline = {t.c.now + 2000}};
        loop_request(&t.c, &leader->loops[0], &q);
    }
    trial_run(&t, 200);
    assert_int_equal(reads_answered, READERS);
    end();
}

/* A small write that is throttled does not wait for all of another client's
 * queued bulk writes. Each of those takes 125 ms at this rate, which exceeds
 * the burst allowance. */
TEST(a_held_light_write_passes_a_pipeline)
{
    uint64_t began;

    start(1);
    press(leader, 800);
    for (unsigned i = 0; i < 20; i++)
        send_write();
    trial_run(&t, 10);
    began = t.c.now;
    (void)trial_answer(&t, leader, OP_SET, 0);
    assert_in_range(t.c.now - began, 50, 250);
    end();
}

static enum status set_in_group(uint32_t group, size_t size)
{
    static const uint8_t value[VALUE_KIB << 10];
    static uint8_t key[4];
    const struct operation set = {.op = OP_SET, .key = {key, sizeof key},
                                  .value = {value, size}};

    do
        put_u32(key, get_u32(key) + 1);
    while (moves_map()->owner[slot_in(0, set.key)] != group);
    return ask_op(trial_elect(&t, group), "", set, NULL)->status;
}

/* Would break: a slot move ignores the throttling of its target group, or
 * leaves none of the throttled write rate to clients. */
TEST(a_move_slows_down_and_lets_clients_write)
{
    struct cluster_options o = trial_three();
    uint64_t move = 1, began;

    o.groups = 2;
    o.segment_bytes = 2 << 20; /* fits any batch of moved records */
    trial_start(&t, &o);
    trial_run(&t, 8000);
    asking_begin(&t);
    for (unsigned i = 0; i < 40; i++)
        assert_int_equal(set_in_group(1, VALUE_KIB << 10), STATUS_OK);
    press(trial_elect(&t, 2), 900); /* throttles to 128 KiB/s */
    moves_all(1, 2);
    for (unsigned i = 0; i < 30; i++) {
        trial_run(&t, 100);
        began = t.c.now;
        assert_int_equal(set_in_group(2, 1), STATUS_OK);
        assert_in_range(t.c.now - began, 0, 100);
    }
    assert_false(moves_is_over(&t, &move));
    moves_wait(move);
    end();
}

/* Breaks if writes outrun a reader of key events, if it can stop them, or if
 * they stay slow after its reports have ended. */
TEST(a_lagging_reader_slows_writes_for_a_moment)
{
    struct shard *s;

    start(1);
    s = leader->loops[0].shard;
    slowdown_for_reader(s, 5000, s->now);
    trial_run(&t, 100);
    assert_in_range(write_rate(10), 900, 1500);
    trial_run(&t, 600);
    assert_true(write_rate(10) > 4000);
    end();
}

static uint32_t limit_of(struct sim_node *n)
{
    return trial_replica(n, 1)->jobs->slowdown.rate;
}

static bool has_another_leader(struct trial *trial, void *arg UNUSED)
{
    const struct sim_node *n = trial_leader(trial, 1);

    return n && n != leader;
}

/* Breaks if a limit starts only at the next tick. A burst can fill a reader's
 * buffer by then, which disconnects it. */
TEST(a_lagging_reader_limits_every_leader_at_once)
{
    struct replica *r;

    start(1);
    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        struct shard *s = t.c.nodes[i].loops[0].shard;
        slowdown_for_reader(s, PRESSURE_MAX, s->now);
    }
    assert_int_equal(limit_of(leader), 1 << 20);
    r = trial_replica(leader, 1);
    assert_int_equal(group_transfer(r->raft, cluster_clock(&t.c, leader), 0,
                                    &leader->loops[0].shard->raft_fx),
                     STATUS_OK);
    cluster_carry(&t.c, leader, r);
    trial_wait(&t, 200, has_another_leader, NULL, "a transfer");
    assert_int_equal(limit_of(trial_leader(&t, 1)), 1 << 20);
    end();
}

/* Breaks if a report uses the time of the shard's last event. Writes that were
 * long paid for would count again, at the lower rate. */
TEST(a_lagging_reader_revives_no_paid_debt)
{
    struct shard *s;

    start(1);
    s = leader->loops[0].shard;
    slowdown_for_reader(s, 100, s->now); /* 32 MiB/s */
    slowdown_charge(s, trial_replica(leader, 1), 1 << 20);
    slowdown_for_reader(s, PRESSURE_MAX, instant_add(s->now, MS(50)));
    trial_run(&t, 50);
    assert_int_equal(limit_of(leader), 1 << 20);
    assert_false(slowdown_blocks(s, 1, SLOWDOWN_NEW));
    end();
}

/* Breaks if a fast feed lifts a slow one's limit, or a dead feed keeps it. */
TEST(the_feed_that_is_furthest_behind_sets_the_limit)
{
    struct replica *r;
    struct shard *s;

    start(1);
    s = leader->loops[0].shard;
    r = trial_replica(leader, 1);
    slowdown_for_feed(s, r, 1, 100, 1000);
    slowdown_for_feed(s, r, 2, 900, 1000);
    slowdown_for_feed(s, r, 1, 0, 1000);
    assert_int_equal(limit_of(leader), 1 << 20);
    trial_run(&t, 700);
    assert_int_equal(limit_of(leader), 0);
    end();
}

/* Breaks if mass expiry uses up the rate that a lagging feed has set. */
TEST(expiry_is_charged_only_for_stores)
{
    struct replica *r;

    start(1);
    r = trial_replica(leader, 1);
    slowdown_for_feed(leader->loops[0].shard, r, 1, 900, 1000);
    assert_true(slowdown_counts(r, OP_SET));
    assert_false(slowdown_counts(r, OP_SWEEP));
    press(leader, 100);
    assert_false(slowdown_counts(r, OP_SWEEP));
    press(leader, 700);
    assert_true(slowdown_counts(r, OP_SWEEP));
    end();
}

/* Breaks if more groups can send a lagging reader more events. */
TEST(groups_share_the_rate_for_a_lagging_reader)
{
    struct cluster_options o = trial_three();
    struct shard *s;

    o.groups = 4;
    trial_start(&t, &o);
    trial_run(&t, 8000);
    leader = trial_elect(&t, 1);
    s = leader->loops[0].shard;
    slowdown_for_reader(s, 100, s->now);
    assert_int_equal(limit_of(leader), slowdown_rate(100) / 4);
    trial_release(&t);
}
