/* test_read_queue.c - bursts of reads: bounded turns, and fair shares. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/request/read/read_queue.h"
#include "node/core/txn/progress.h"
#include "proto/call/calls.h"
#include "proto/codec/report.h"
#include "proto/op/scan.h"
#include "tests/sim/trial.h"

enum {
    FIRST_CONN = 1000, /* above those of the trial's clients */
    HERD = 2000,
    BYSTANDER = HERD,
    FAIR_MS = 50,
};

static struct trial t;
static void (*others)(void *arg, struct sim_node *n, const struct effect *e);
static struct sim_node *leader;

static struct caller {
    unsigned asked, answered;
    uint64_t next_look; /* the lowest ID that may be answered */
    uint64_t clock;     /* of the last GET */
    enum status failed;
} callers[HERD + 1];

static void on_replied(void *arg, struct sim_node *n, const struct effect *e)
{
    const enum status st = e->reply.reply.status;
    struct caller *c;

    if ((uint32_t)e->reply.to.conn < FIRST_CONN) {
        others(arg, n, e);
        return;
    }
    c = &callers[(uint32_t)e->reply.to.conn - FIRST_CONN];
    if (st != STATUS_OK && st != STATUS_NOT_FOUND)
        c->failed = st;
    if (e->reply.op == OP_LOOK && !c->failed) {
        assert_true(e->reply.to.id >= c->next_look);
        c->next_look = e->reply.to.id + 1;
    }
    if (e->reply.op == OP_GET)
        c->clock = e->reply.reply.clock;
    c->answered++;
}

/* A GET takes 10 us, and any other read 1 ms. */
static struct cluster_options costly(void)
{
    struct cluster_options o = trial_three();

    o.step_ns = 25;
    o.get_steps = 400;
    o.look_steps = 40000;
    return o;
}

static void start(struct cluster_options o)
{
    memset(callers, 0, sizeof callers);
    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    trial_run(&t, 1000);
    t.c.store_max = 0;
    others = t.c.judge.replied;
    t.c.judge.replied = on_replied;
}

static void stop(void)
{
    trial_judge(&t);
    trial_release(&t);
}

static uint64_t conn_of(unsigned caller)
{
    return UINT64_C(1) << 32 | (FIRST_CONN + caller);
}

static void ask(struct sim_node *n, unsigned caller, struct operation o)
{
    const struct request q = {
        .from = {.conn = conn_of(caller), .id = callers[caller].asked++},
        .operation = o,
        .deadline = instant_add(cluster_clock(&t.c, n), MS(1000))};

    loop_request(&t.c, &n->loops[0], &q);
}

static void get(struct sim_node *n, unsigned caller)
{
    ask(n, caller, (struct operation){.op = OP_GET, .key = slice_str("k")});
}

static void look(struct sim_node *n, unsigned caller)
{
    const struct slice words[] = {slice_str("HLEN"), slice_str("k")};
    struct buf value = {0};
    struct operation o;

    call_encode(&(struct call_words){call_kind_named(words[0]), words, 2}, 0,
                &value, &o);
    ask(n, caller, o);
    buf_release(&value);
}

static void scan(struct sim_node *n, unsigned caller, uint32_t keys_max)
{
    const struct scan s = {.group = 1, .keys_max = keys_max};
    struct buf value = {0};

    scan_encode(&s, &value);
    ask(n, caller,
        (struct operation){.op = OP_SCAN, .value = buf_slice(&value)});
    buf_release(&value);
}

static bool is_answered(struct trial *x UNUSED, void *arg)
{
    const struct caller *c = arg;

    return c->answered == c->asked;
}

/* Returns how long the caller has waited. */
static uint64_t await(unsigned caller, enum status expected)
{
    const uint64_t began = t.c.now;

    trial_wait(&t, 30000, is_answered, &callers[caller], "the answers");
    assert_int_equal(callers[caller].failed, expected);
    return t.c.now - began;
}

static void await_all(void)
{
    for (unsigned i = 0; i < ARRAY_LEN(callers); i++)
        await(i, STATUS_OK);
}

static struct queue_waits waits(void)
{
    struct shard_vitals v = {0};

    vitals_add(leader->loops[0].shard, &v);
    return v.waits[WAIT_FOR_TURN];
}

/* For 200 ms, reads come ten times as fast as the leader can serve them. Half
 * of them wait beyond their deadline. */
static void burst(bool forwarded)
{
    struct sim_node *n;
    uint64_t term;

    start(costly());
    n = forwarded ? trial_other(&t, leader) : leader;
    term = group_term(trial_replica(leader, 1)->raft);
    for (unsigned i = 0; i < HERD; i++) {
        look(n, i);
        if (i % 100 == 99)
            trial_run(&t, 10);
    }
    for (unsigned i = 0; i < 10; i++) {
        get(n, BYSTANDER);
        assert_in_range(await(BYSTANDER, STATUS_OK), 0, FAIR_MS);
    }
    assert_in_range(waits().waiting, HERD / 2, HERD);
    assert_in_range(waits().longest_ms, 150, 1000);
    assert_int_equal(waits().longest_node,
                     forwarded ? n->loops[0].shard->o.node : 0);
    await_all();
    assert_int_equal(waits().longest_ms, 0);
    trial_run(&t, 1000);
    assert_int_equal(group_term(trial_replica(leader, 1)->raft), term);
    assert_true(progress_reported(n->loops[0].shard, slice_str("")).ms);
    assert_in_range(waits().waited_ms / waits().requests, 500, 2000);
    stop();
}

TEST(a_burst_only_makes_its_own_clients_wait)
{
    burst(false);
}

TEST(a_forwarded_burst_only_makes_its_own_clients_wait)
{
    burst(true);
}

TEST(a_newcomer_passes_a_herd_with_the_same_command)
{
    start(costly());
    for (unsigned i = 0; i < 500; i++)
        look(leader, i);
    trial_run(&t, 50);
    look(leader, BYSTANDER);
    assert_in_range(await(BYSTANDER, STATUS_OK), 0, FAIR_MS);
    await_all();
    stop();
}

/* Breaks if each later pipeline goes first, as the newest connection. */
TEST(one_read_passes_later_pipelines_of_the_same_command)
{
    start(costly());
    for (unsigned i = 0; i < 300; i++) {
        if (i == 150)
            look(leader, BYSTANDER);
        for (unsigned n = 0; n < 16; n++)
            look(leader, i);
    }
    assert_in_range(await(BYSTANDER, STATUS_OK), 0, FAIR_MS);
    await_all();
    stop();
}

/* Both pipelines arrive on one link, and each keeps its order. */
TEST(a_short_pipeline_passes_a_deep_one)
{
    struct sim_node *n;

    start(costly());
    n = trial_other(&t, leader);
    for (unsigned i = 0; i < 1000; i++)
        (i % 3 ? look : get)(n, 0);
    for (unsigned i = 0; i < 5; i++)
        look(n, BYSTANDER);
    assert_in_range(await(BYSTANDER, STATUS_OK), 0, FAIR_MS);
    await_all();
    stop();
}

TEST(the_reads_of_a_closed_connection_are_not_run)
{
    start(costly());
    for (unsigned i = 0; i < 1000; i++)
        look(leader, 0);
    trial_run(&t, 50);
    read_queue_forget(leader->loops[0].shard, conn_of(0), 0);
    assert_in_range(await(0, STATUS_CANCELLED), 0, FAIR_MS);
    stop();
}

/* Broken: the leader ran them, and only their replies were dropped. */
TEST(the_forwarded_reads_of_a_closed_connection_are_not_run)
{
    struct sim_node *n;

    start(costly());
    n = trial_other(&t, leader);
    for (unsigned i = 0; i < 500; i++) {
        look(n, 0);
        look(n, BYSTANDER);
    }
    trial_run(&t, 50);
    read_queue_forget(n->loops[0].shard, conn_of(0), 0);
    assert_in_range(await(0, STATUS_CANCELLED), 0, FAIR_MS);
    await(BYSTANDER, STATUS_OK);
    stop();
}

/* ---- jobs, which the tests finish themselves ---- */

enum { LONG_US = 100000, IMPATIENT = HERD - 1 };

static struct read_job jobs[200];
static unsigned n_jobs, n_started;

static void on_start(struct shard *s UNUSED, struct read_job *j UNUSED)
{
    n_started++;
}

static struct shard *start_jobs(void)
{
    n_jobs = n_started = 0;
    start(trial_three());
    return leader->loops[0].shard;
}

static struct read_job *submit(unsigned caller, const char *command)
{
    const struct slice words[] = {slice_str(command), slice_str("k")};
    struct read_job *j = &jobs[n_jobs++];
    struct read x = {.op = OP_LOOK, .expires = caller == IMPATIENT};
    struct buf value = {0};
    struct operation o;

    call_encode(&(struct call_words){call_kind_named(words[0]), words, 2}, 0,
                &value, &o);
    x.key = x.inlined;
    x.key_size = (uint32_t)operation_bytes(&o);
    operation_write(&o, x.key);
    *j = (struct read_job){.from.conn = conn_of(caller), .start = on_start};
    read_queue_submit(leader->loops[0].shard, j, &x);
    buf_release(&value);
    return j;
}

/* Finishes the first started job. Returns false if there is none. */
static bool finish_one(uint64_t us)
{
    for (struct read_job *j = jobs; j < jobs + n_jobs; j++)
        if (j->state == JOB_STARTED) {
            read_queue_finish(leader->loops[0].shard, j, us);
            return true;
        }
    return false;
}

static void stop_jobs(void)
{
    while (finish_one(LONG_US))
        continue;
    assert_int_equal(n_started, n_jobs);
    assert_int_equal(waits().waiting, 0);
    stop();
}

TEST(a_herd_of_long_reads_leaves_a_worker_to_other_commands)
{
    start_jobs();
    for (unsigned i = 0; i < 100; i++)
        submit(i, "SMEMBERS");
    for (unsigned i = 0; i < 10; i++)
        finish_one(LONG_US);
    assert_int_equal(n_started, 10 + READ_QUEUE_JOBS_MIN);
    assert_int_equal(submit(BYSTANDER, "HGETALL")->state, JOB_STARTED);
    stop_jobs();
}

TEST(a_job_is_cancelled_if_its_client_has_given_up)
{
    struct read_job *late, *patient;

    start_jobs();
    for (unsigned i = 0; i < READ_QUEUE_JOBS_MIN; i++)
        submit(i, "SMEMBERS");
    late = submit(IMPATIENT, "SMEMBERS");
    patient = submit(BYSTANDER, "SMEMBERS");
    stop_jobs();
    assert_true(late->cancelled);
    assert_false(patient->cancelled);
}

/* Breaks if a long read gets copies, or stale reads stay with a hung disk. */
TEST(a_running_job_is_progress_only_for_the_leader)
{
    struct shard *s = start_jobs();
    struct buf groups = {0};

    submit(0, "SMEMBERS");
    for (unsigned i = 0; i < 4; i++) {
        trial_run(&t, UINT64_C(2) * PROGRESS_EVERY_MS);
        progress_list_groups(s, &groups);
        assert_true(groups.size);
        for (size_t at = 0; at < groups.size; at += sizeof(uint32_t))
            assert_false(get_u32(groups.data + at) & PROGRESS_STALE);
        buf_release(&groups);
    }
    stop_jobs();
}

TEST(a_new_client_passes_waiting_jobs_of_its_kind)
{
    struct read_job *newest;

    start_jobs();
    for (unsigned i = 0; i < 100; i++)
        submit(i / 2, "SMEMBERS");
    trial_run(&t, 50);
    assert_in_range(waits().longest_ms, 1, 50);
    newest = submit(BYSTANDER, "SMEMBERS");
    assert_int_equal(newest->state, JOB_WAITING);
    finish_one(LONG_US);
    finish_one(LONG_US);
    assert_int_equal(newest->state, JOB_STARTED);
    assert_int_equal(jobs[READ_QUEUE_JOBS_MIN].state, JOB_STARTED);
    stop_jobs();
}

TEST(many_jobs_may_wait_for_the_disk_at_once)
{
    start_jobs();
    for (unsigned i = 0; i < 100; i++)
        submit(i, "HGETALL");
    finish_one(50);
    assert_int_equal(n_started, 1 + READ_QUEUE_JOBS_MAX);
    stop_jobs();
}

TEST(waiting_jobs_count_as_progress_until_the_workers_are_stuck)
{
    struct shard *s = start_jobs();

    for (unsigned i = 0; i < 10; i++)
        submit(i, "SMEMBERS");
    trial_run(&t, 6000);
    assert_true(progress_in_group(s, 1));
    trial_run(&t, 8000);
    assert_false(progress_in_group(s, 1));
    stop_jobs();
}

TEST(only_the_jobs_of_a_closed_connection_are_cancelled)
{
    struct shard *s = start_jobs();

    for (unsigned i = 0; i < 40; i++)
        submit(i % 2, i < 20 ? "SMEMBERS" : "HGETALL");
    read_queue_forget(s, conn_of(0), 0);
    for (unsigned i = 0; i < n_jobs; i++) {
        assert_int_equal(jobs[i].cancelled, i % 2 == 0);
        assert_true(i % 2 || jobs[i].state != JOB_WAITING);
    }
    stop_jobs();
}

/* Broken: each chunk of a large transaction, on any keys, sent the waiting GETs
 * back to the end of the queue. */
TEST(a_waiting_get_keeps_its_place_while_chunks_are_applied)
{
    start(costly());
    for (unsigned i = 0; i < 5000; i++)
        get(leader, 0);
    for (unsigned ms = 0; ms < 200; ms++) {
        trial_replica(leader, 1)->machine.locks.partial++;
        trial_run(&t, 1);
    }
    assert_int_equal(callers[0].answered, callers[0].asked);
    await_all();
    stop();
}

/* Broken: it could return a key that an earlier read had seen expire. */
TEST(a_waiting_get_uses_the_clock_of_the_state_that_it_reads)
{
    uint64_t clock;

    start(costly());
    for (unsigned i = 0; i < 500; i++)
        look(leader, 0);
    get(leader, 0);
    trial_run(&t, 100);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    clock = trial_replica(leader, 1)->applied_clock_ms;
    assert_in_range(callers[0].answered, 1, 499);
    await_all();
    assert_true(callers[0].clock >= clock);
    stop();
}

/* Broken: reads that never wait, such as a transaction's, used up each turn. */
TEST(waiting_reads_get_a_part_of_every_turn)
{
    struct sim_loop *l;
    unsigned before;

    start(costly());
    l = &leader->loops[0];
    for (unsigned i = 0; i < 100; i++)
        look(leader, 0);
    trial_run(&t, 20);
    before = waits().waiting;
    read_queue_charge(l->shard, READ_QUEUE_TURN_US);
    assert_true(read_queue_resume(l->shard, &l->fx));
    assert_int_equal(waits().waiting, before - 1);
    loop_step(&t.c, l, &(struct event){.type = EVENT_DISK});
    await_all();
    stop();
}

/* Broken: pages beyond a limit were refused, here or where they were forwarded;
 * or long pages took all the workers. */
TEST(scans_wait_for_workers_and_leave_some_to_short_pages)
{
    struct sim_node *n;

    start(trial_three());
    n = trial_other(&t, leader);
    t.c.store_max = 20;
    for (unsigned i = 0; i < 500; i++)
        scan(n, i, 0);
    trial_run(&t, 30);
    scan(n, BYSTANDER, 10);
    get(n, BYSTANDER);
    assert_in_range(await(BYSTANDER, STATUS_OK), 0, FAIR_MS);
    assert_in_range(waits().waiting, 250, 500);
    await_all();
    stop();
}

/* With GETs of 2 ms, most reads wait, also while their leaders fail. */
TEST(waiting_reads_stay_linearizable)
{
    uint64_t waited = 0;

    for (uint64_t seed = 1; seed <= 3; seed++) {
        struct cluster_options o = costly();
        o.seed = seed;
        o.get_steps = 80000;
        start(o);
        clients_run(&t.clients);
        for (unsigned i = 0; i < 3; i++) {
            leader = trial_elect(&t, 1);
            for (unsigned k = 0; k < 600; k++)
                get(leader, k % 20);
            trial_run(&t, 200);
            trial_isolate(&t, leader, true);
            trial_run(&t, 1500);
            trial_isolate(&t, leader, false);
            waited += waits().requests;
        }
        clients_stop(&t.clients);
        trial_run(&t, 6000);
        stop();
    }
    assert_true(waited > 1000);
}
