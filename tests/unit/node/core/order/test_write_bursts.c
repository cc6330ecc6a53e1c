/* test_write_bursts.c - bursts of expensive writes through the real Redis
 * frontend, in a simulated cluster where work takes time.
 *
 * The frontend has static state, so the tests share one cluster. The
 * applications fail the trial on any error reply. COAT_SEED=N chooses another
 * seed, and COAT_SEEDS=N runs more random bursts. */
#include "tests/unit/test.h"

#include <stdlib.h>

#include "node/core/order/message_window.h"
#include "node/core/order/wait_slot.h"
#include "node/core/request/script/script_queue.h"
#include "node/core/shard_state.h"
#include "proto/base/log.h"
#include "proto/op/round.h"
#include "proto/slot.h"
#include "tests/sim/redis/app.h"
#include "tests/sim/redis/scenario.h"

enum {
    GROUPS = 3,
    JOBS = 100,
    MEMBERS = 160,
    STEP_NS = 15000,
    PAUSE_STEPS = 400, /* 6 ms */
    WAIT_MS = 2000,    /* a second and one command */
};

static struct trial sim;
static const struct app_workload workload;
static struct app *jobs[JOBS], *bystanders[6];
static unsigned n_made, transfers;
/* Hash tags in the flooded group, the coordinator's group and the third. */
static char busy[2], home[2], quiet[2];
static int64_t number;

static uint32_t group_of(const char *tag)
{
    return sim.c.initial->owner[slot_of(slice_str(tag))];
}

static struct sim_node *leader_of(const char *tag)
{
    return trial_elect(&sim, group_of(tag));
}

static struct queue_waits counts(void)
{
    struct shard_vitals v = {0};

    vitals_add(leader_of(busy)->loops[0].shard, &v);
    return v.waits[WAIT_FOR_LOG];
}

static void count_transfers(enum log_level level UNUSED, const char *line)
{
    transfers += strstr(line, "group_transfer_end") && strstr(line, "ok=1");
}

/* Leaders also move to follow their clients, which is no election. */
static uint64_t elections(void)
{
    uint64_t sum = 0;

    for (uint32_t g = 0; g <= GROUPS; g++)
        sum += trial_replica(trial_elect(&sim, g), g)->term;
    return sum - transfers;
}

static void keep_app(struct app *a)
{
    *(n_made < JOBS ? &jobs[n_made] : &bystanders[n_made - JOBS]) = a;
    n_made++;
    a->workload = &workload;
}

static void connect_to(struct app *a, struct sim_node *n)
{
    while (!app_connect(a, n, PORT_ORDINARY))
        trial_run(&sim, 1);
    a->fragments = false;
}

static void keep_number(struct app *a UNUSED, const struct resp *r,
                        unsigned tag UNUSED)
{
    number = r->number;
}

static unsigned setting(const char *name, unsigned otherwise)
{
    const char *text = getenv(name);

    return text ? (unsigned)strtoul(text, NULL, 10) : otherwise;
}

static int begin(void **state UNUSED)
{
    struct course x = {.o = trial_three()};
    char *const tags[] = {home, busy, quiet};

    log_set(count_transfers, LOG_LEVEL_INFO);
    x.o.seed = setting("COAT_SEED", (unsigned)x.o.seed);
    x.o.front = &nodes_front;
    x.o.level = FEATURE_LEVEL;
    x.o.wall_offset_ms = INT64_C(1800000000000);
    x.o.across = x.o.contiguous = true;
    x.o.nodes = 5;
    x.o.groups = GROUPS;
    x.o.segment_bytes = 512 << 10;
    x.o.flush_bytes = 1 << 18;
    x.o.step_ns = STEP_NS;
    x.o.pause_interval = PAUSE_STEPS;
    apps = (struct apps){.trial = &sim, .nodes = {.on_died = apps_on_died}};
    front_trial_start(&sim, &x);
    for (uint32_t i = 0; i < GROUPS; i++) {
        uint32_t group = 1 + (sim.c.initial->owner[round_slot(0)] + 2 + i) % 3;
        for (tags[i][0] = 'A'; group_of(tags[i]) != group;)
            tags[i][0]++;
    }
    while (n_made < JOBS + ARRAY_LEN(bystanders))
        apps_call(keep_app);
    connect_to(jobs[0], leader_of(busy));
    for (unsigned i = 0; i < MEMBERS; i++)
        app_send(jobs[0], NULL, 0, "ZADD {%s}all %u m%u", busy, i, i);
    app_send(jobs[0], NULL, 0, "ZADD {%s}one 1 m", busy);
    app_wait(jobs[0]);
    return 0;
}

TEST_GROUP(begin, NULL)

/* Lets the leader forget all costs, and connects the bystanders. */
static int rest(void **state UNUSED)
{
    sim.c.o.step_ns = STEP_NS;
    sim.c.o.look_steps = 0;
    trial_run(&sim, 21000);
    for (unsigned i = 0; i < ARRAY_LEN(bystanders); i++)
        connect_to(bystanders[i], &sim.c.nodes[i % 3]);
    app_send(bystanders[0], NULL, 0, "DEL {%s}runs", busy);
    app_wait(bystanders[0]);
    return 0;
}

#define BURST_TEST(f) TEST_WITH(f, rest, NULL)

static void send_report(struct app *a, const char *tag, unsigned unions)
{
    app_send(a, NULL, 0, "MULTI");
    app_send(a, NULL, 0, "INCR {%s}runs", tag);
    while (unions--)
        app_send(a, NULL, 0, "ZUNIONSTORE {%s}top 2 {%s}all {%s}all", tag, tag,
                 tag);
    app_send(a, NULL, 0, "EXEC");
}

/* `n` clients each send a transaction, to `node` or else to all nodes. */
static void burst(unsigned n, unsigned unions, struct sim_node *node)
{
    for (unsigned i = 0; i < n; i++)
        connect_to(jobs[i], node ? node : &sim.c.nodes[i % 3]);
    for (unsigned i = 0; i < n; i++)
        send_report(jobs[i], busy, unions);
}

static bool is_bursting(void)
{
    for (unsigned i = 0; i < JOBS; i++)
        if (jobs[i]->answered < jobs[i]->sent)
            return true;
    return false;
}

static int64_t runs(void)
{
    app_send(bystanders[0], keep_number, 0, "INCRBY {%s}runs 0", busy);
    app_wait(bystanders[0]);
    return number;
}

/* Repeats `send` on each bystander until the burst is over. Returns the longest
 * wait. */
static uint64_t stand_by(void (*send)(struct app *a, unsigned i))
{
    uint64_t sent_at[ARRAY_LEN(bystanders)] = {0}, longest = 0;
    const uint64_t end = sim.c.now + 600000;

    for (bool waits = true; waits; trial_run(&sim, 50)) {
        const bool bursting = is_bursting();
        assert_true(sim.c.now < end);
        waits = bursting;
        for (unsigned i = 0; i < ARRAY_LEN(bystanders); i++) {
            struct app *a = bystanders[i];
            if (a->answered == a->sent && bursting) {
                sent_at[i] = sim.c.now;
                send(a, i);
            }
            if (a->answered == a->sent)
                continue;
            longest = MAX_OF(longest, sim.c.now - sent_at[i]);
            waits = true;
        }
    }
    return longest;
}

static void send_cheap(struct app *a, unsigned i)
{
    if (i < 3)
        app_send(a, NULL, 0, "SET {%s}plain 1", busy);
    else if (i < 5)
        app_send(a, NULL, 0, "LTRIM {%s}list 0 9", busy);
    else
        app_send(a, NULL, 0, "EVAL return(redis.call('INCR',KEYS[1])) 1 {%s}n",
                 busy);
}

/* Breaks if a burst of unknown cost fills the log, or if a write that waits
 * longer than its session fails or runs twice. */
BURST_TEST(cheap_writes_pass_a_minute_of_expensive_ones)
{
    const uint64_t began = sim.c.now, before = elections();

    burst(JOBS, 2, NULL);
    assert_in_range(stand_by(send_cheap), 0, 2 * WAIT_MS);
    assert_true(sim.c.now - began > 45000);
    assert_int_equal(runs(), JOBS);
    assert_int_equal(elections(), before);
    assert_int_equal(counts().waiting, 0);
    assert_true(counts().waited_ms > UINT64_C(10000) * JOBS);
}

static void send_small_union(struct app *a, unsigned i UNUSED)
{
    app_send(a, NULL, 0, "ZUNIONSTORE {%s}few 1 {%s}one", busy, busy);
}

/* Breaks if a connection is charged for others' use of the same command. */
BURST_TEST(a_connection_is_charged_what_its_own_writes_cost)
{
    for (unsigned i = 0; i < ARRAY_LEN(bystanders); i++) {
        send_small_union(bystanders[i], i);
        app_wait(bystanders[i]);
    }
    burst(60, 1, NULL);
    assert_in_range(stand_by(send_small_union), 0, 4 * WAIT_MS);
    assert_int_equal(runs(), 60);
}

static void send_mset(struct app *a, unsigned i)
{
    app_send(a, NULL, 0, "MSET {%s}a 1 {%s}b 1", busy, i % 2 ? home : quiet);
}

BURST_TEST(transactions_across_groups_pass_a_burst)
{
    const uint64_t before = elections();

    burst(40, 2, NULL);
    assert_in_range(stand_by(send_mset), 0, 4 * WAIT_MS);
    assert_int_equal(runs(), 40);
    assert_int_equal(elections(), before);
}

/* Each of these writes takes longer than any timeout of a coordinator. */
BURST_TEST(transactions_across_groups_wait_for_long_writes)
{
    const uint64_t began = sim.c.now;
    uint64_t longest;

    burst(20, 18, NULL);
    longest = stand_by(send_mset);
    assert_in_range(longest, 5000, (sim.c.now - began) / 2);
    assert_int_equal(runs(), 20);
}

static void send_script(struct app *a, unsigned i UNUSED)
{
    app_send(a, NULL, 0,
             "EVAL redis.call('INCR',KEYS[1])redis.call('INCR',KEYS[2])"
             "return(redis.call('INCR',KEYS[2]..'x')) 2 {%s}n {%s}n",
             home, busy);
}

/* Breaks if the wait for a lock counts toward a script's time limit. */
BURST_TEST(scripts_across_groups_wait_for_long_writes)
{
    sim.c.o.step_ns = 4 * STEP_NS;
    burst(4, 24, NULL);
    assert_true(stand_by(send_script) > 20000);
    assert_int_equal(runs(), 4);
}

static void cut_off(struct sim_node *n)
{
    trial_isolate(&sim, n, true);
    trial_run(&sim, 3000);
    trial_isolate(&sim, n, false);
}

static void transfer_from(struct sim_node *n, const char *tag)
{
    struct replica *r = trial_replica(n, group_of(tag));

    assert_int_equal(group_transfer(r->raft, cluster_clock(&sim.c, n), 0,
                                    &n->loops[0].shard->raft_fx),
                     STATUS_OK);
    cluster_carry(&sim.c, n, r);
}

static void send_nothing(struct app *a UNUSED, unsigned i UNUSED)
{
}

/* A retry would find its session ended, and could only report UNKNOWN. So the
 * node that logged a write must report its result, even as a former leader. It
 * leads the coordinator's group, so the same holds for an MSET's decision. */
BURST_TEST(a_logged_write_outlasts_its_session)
{
    struct sim_node *leader = leader_of(home);

    connect_to(jobs[0], trial_other(&sim, leader));
    app_send(jobs[0], NULL, 0, "ZUNIONSTORE {%s}all 1 {%s}all", home, busy);
    app_wait(jobs[0]);
    sim.c.o.step_ns = UINT64_C(8) * STEP_NS;
    send_report(jobs[0], home, 130);
    trial_run(&sim, 1000);
    for (unsigned i = 0; i < 3; i++) {
        app_send(bystanders[i], NULL, 0, "SET {%s}plain 1", home);
        send_mset(bystanders[3 + i], 0);
    }
    trial_run(&sim, 170000);
    assert_true(is_bursting());
    transfer_from(leader_of(home), home);
    stand_by(send_nothing);
    app_send(jobs[0], keep_number, 0, "INCRBY {%s}runs 0", home);
    app_wait(jobs[0]);
    assert_int_equal(number, 1);
}

/* The former leader's reply is lost, and the new one can log no retry before it
 * has applied the write. */
BURST_TEST(a_long_write_outlasts_its_leader)
{
    struct sim_node *leader = leader_of(busy);

    burst(1, 260, trial_other(&sim, leader));
    trial_run(&sim, 2000);
    cut_off(leader);
    stand_by(send_cheap);
    assert_int_equal(runs(), 1);
}

/* The frontends cannot tell which of the forwarded writes were executed. */
BURST_TEST(a_burst_outlasts_its_leader)
{
    struct sim_node *leader = leader_of(busy);

    burst(JOBS, 2, trial_other(&sim, leader));
    trial_run(&sim, 2000);
    cut_off(leader);
    stand_by(send_cheap);
    assert_int_equal(runs(), JOBS);
}

/* Each client sends an expensive write, and then increments a key of `tag`. */
static void burst_of_pipelines(struct sim_node *node, const char *tag,
                               unsigned increments)
{
    for (unsigned i = 0; i < JOBS; i++)
        connect_to(jobs[i], node);
    for (unsigned i = 0; i < JOBS; i++) {
        app_send(jobs[i], NULL, 0,
                 "ZUNIONSTORE {%s}top 8 {%s}all {%s}all {%s}all {%s}all "
                 "{%s}all {%s}all {%s}all {%s}all",
                 busy, busy, busy, busy, busy, busy, busy, busy, busy);
        for (unsigned k = 0; k < increments; k++)
            app_send(jobs[i], NULL, 0, "INCR {%s}runs", tag);
    }
}

/* Breaks if it times out there because its own group reports no progress. */
BURST_TEST(a_write_to_an_idle_group_waits_behind_its_connection)
{
    struct sim_node *leader = leader_of(busy);

    burst_of_pipelines(leader, leader_of(quiet) != leader ? quiet : home, 1);
    stand_by(send_cheap);
}

/* Breaks if the no-op of a lost write waits behind its connection's first. */
BURST_TEST(lost_writes_are_resolved_before_their_connection_waits_again)
{
    struct sim_node *leader = leader_of(busy);
    const uint64_t began = sim.c.now;

    sim.c.o.step_ns = 3 * STEP_NS;
    burst_of_pipelines(trial_other(&sim, leader), busy, 8);
    trial_run(&sim, 2000);
    cut_off(leader);
    stand_by(send_cheap);
    assert_true(sim.c.now - began > 160000);
    assert_int_equal(runs(), 8 * JOBS);
}

/* ---- random bursts ---- */

enum kind { READS, WRITES, MULTIS, SCRIPTS, CROSSINGS, KINDS };

static unsigned counters[JOBS];

/* Each job has its own counter, which shows order and duplicates. */
static void expect_count(struct app *a UNUSED, const struct resp *r,
                         unsigned count)
{
    assert_non_null(r);
    assert_int_equal((r->type == '*' ? reply_item(r, 0) : r)->number, count);
}

static void send_job(unsigned i, enum kind kind)
{
    struct app *a = jobs[i];

    if (kind == READS) {
        for (unsigned k = 0; k < 20; k++)
            app_send(a, NULL, 0, "ZRANGE {%s}all 0 9", busy);
    } else if (kind == SCRIPTS) {
        app_send(a, expect_count, ++counters[i],
                 "EVAL redis.call('ZUNIONSTORE',KEYS[2],2,KEYS[3],KEYS[3])"
                 "return(redis.call('INCR',KEYS[1])) 3 {%s}c%u {%s}top {%s}all",
                 busy, i, busy, busy);
    } else {
        if (kind != WRITES)
            app_send(a, NULL, 0, "MULTI");
        app_send(a, kind == WRITES ? expect_count : NULL, ++counters[i],
                 "INCR {%s}c%u", busy, i);
        app_send(a, NULL, 0, "ZUNIONSTORE {%s}top 2 {%s}all {%s}all", busy,
                 busy, busy);
        if (kind == CROSSINGS)
            app_send(a, NULL, 0, "INCR {%s}c%u", i % 2 ? home : quiet, i);
        if (kind != WRITES)
            app_send(a, expect_count, counters[i], "EXEC");
    }
}

static void connect_except(struct app *a, const struct sim_node *except)
{
    struct sim_node *n;

    do
        n = &sim.c.nodes[app_draw(sim.c.o.nodes)];
    while (n == except);
    connect_to(a, n);
    app_wait(a);
}

/* Offers over ten seconds of work at once. With KINDS, the kinds are mixed. */
static void random_burst(enum kind kind, const struct sim_node *except)
{
    const unsigned depth = 1 + app_draw(4), n = JOBS / depth;

    rest(NULL);
    sim.c.o.look_steps = PAUSE_STEPS;
    for (unsigned i = 0; i < ARRAY_LEN(bystanders); i++)
        connect_except(bystanders[i], except);
    for (unsigned i = 0; i < n; i++)
        connect_except(jobs[i], except);
    for (unsigned i = 0; i < n * depth; i++)
        send_job(i % n, kind == KINDS ? (enum kind)app_draw(KINDS) : kind);
}

static void send_plain(struct app *a, unsigned i)
{
    app_send(a, NULL, 0, i % 2 ? "SET {%s}plain 1" : "GET {%s}plain",
             i < 4 ? busy : quiet);
}

BURST_TEST(bursts_of_every_kind_only_make_clients_wait)
{
    for (unsigned i = 0; i < setting("COAT_SEEDS", 1) * (KINDS + 1); i++) {
        uint64_t before, began;

        random_burst((enum kind)(i % (KINDS + 1)), NULL);
        before = elections();
        began = sim.c.now;
        assert_in_range(stand_by(send_plain), 0, 2 * WAIT_MS);
        assert_true(sim.c.now - began > 10000);
        assert_int_equal(elections(), before);
    }
}

/* Breaks if two missing leaders count as one outage, despite work between. */
BURST_TEST(a_burst_of_reads_outlasts_two_leaders)
{
    struct sim_node *first = leader_of(busy), *outsider = sim.c.nodes;

    while (trial_replica(outsider, group_of(busy)))
        outsider++;
    sim.c.o.look_steps = 2 * PAUSE_STEPS;
    for (unsigned i = 0; i < JOBS; i++)
        connect_to(jobs[i], outsider);
    for (unsigned i = 0; i < JOBS; i++)
        send_job(i, READS);
    trial_run(&sim, 1000);
    cut_off(first);
    trial_run(&sim, 8000);
    assert_true(is_bursting());
    cut_off(leader_of(busy));
    stand_by(send_plain);
}

static void restart(struct sim_node *n)
{
    for (unsigned i = 0; i < JOBS; i++)
        if (jobs[i]->node == n)
            app_close(jobs[i]);
    start_crash(&sim.c, n);
    trial_run(&sim, 3000);
    start_node(&sim.c, n);
}

BURST_TEST(bursts_of_every_kind_outlast_a_change_of_leader)
{
    for (unsigned i = 0; i < setting("COAT_SEEDS", 1) * (KINDS + 1); i++) {
        const char *tag = app_draw(3) ? busy : home;
        struct sim_node *leader;

        trial_run(&sim, 21000);
        leader = leader_of(tag);
        random_burst((enum kind)(i % (KINDS + 1)), leader);
        sim.c.o.step_ns *= 1 + app_draw(4);
        trial_run(&sim, app_draw(10000));
        if (app_draw(3) || leader != leader_of(tag))
            (app_draw(2) ? cut_off : restart)(leader);
        else
            transfer_from(leader, tag);
        stand_by(app_draw(2) ? send_cheap : send_mset);
    }
}

static void expect_outage(struct app *a UNUSED, const struct resp *r,
                          unsigned tag UNUSED)
{
    assert_true(reply_is_outage(r));
}

static bool hosts(struct sim_node *n, const char *tag)
{
    return trial_replica(n, group_of(tag));
}

/* Cuts off two nodes that are a majority only of the quiet group. */
static void take_down_quiet_group(void)
{
    struct sim_node *const end = sim.c.nodes + sim.c.o.nodes;

    for (struct sim_node *a = sim.c.nodes; a < end; a++)
        for (struct sim_node *b = a + 1; b < end; b++) {
            if (!hosts(a, quiet) || !hosts(b, quiet) ||
                (hosts(a, busy) && hosts(b, busy)) ||
                (hosts(a, home) && hosts(b, home)))
                continue;
            trial_isolate(&sim, a, true);
            trial_isolate(&sim, b, true);
            return;
        }
    fail();
}

/* Has 20 clients run a script that publishes 600 KiB, beside one that publishes
 * to another channel. Returns how many had committed when that one ended. */
static int64_t publish_burst(const char *other_tag)
{
    static const char script[] =
        "redis.call('incr',KEYS[1])redis.call('incr',KEYS[2])"
        "redis.call('publish',ARGV[1],string.rep('x',ARGV[2]))";
    int64_t early;

    for (unsigned i = 0; i < 20; i++) {
        connect_to(jobs[i], leader_of(busy));
        app_send(jobs[i], NULL, 0, "EVAL %s 2 {%s}runs {%s}n news 614400",
                 script, busy, other_tag);
    }
    trial_run(&sim, 50);
    app_send(bystanders[1], NULL, 0, "EVAL %s 2 {%s}m {%s}n other 9", script,
             busy, other_tag);
    app_wait(bystanders[1]);
    early = runs();
    (void)stand_by(send_cheap);
    return early;
}

/* Breaks if scripts commit faster than their messages are delivered, if one
 * that has waited runs twice or never, or if another channel waits for them. */
BURST_TEST(scripts_wait_for_room_for_their_messages)
{
    const struct message_claim backlog = message_claim_of(slice_str("news"),
                                                          2 << 20);
    const char *const tags[] = {busy, home};

    for (unsigned i = 0; i < 2; i++) {
        struct message_window *w;
        app_send(bystanders[0], NULL, 0,
                 "EVAL redis.call('del',KEYS[1],KEYS[2])redis.call('publish',"
                 "'c','x') 2 {%s}runs {%s}n", busy, tags[i]);
        app_wait(bystanders[0]);
        w = script_queue_window(leader_of(tags[i])->loops[0].shard);
        assert_non_null(w);
        message_window_send(w, backlog);
        assert_in_range(publish_burst(tags[i]), 0, 3);
        assert_int_equal(runs(), 20);
        message_window_delivered(w, backlog);
        assert_int_equal(w->sent.total, 0);
    }
}

/* The last test, as it leaves two nodes cut off. */
BURST_TEST(a_group_that_is_down_fails_beside_a_busy_one)
{
    uint64_t began;

    take_down_quiet_group();
    trial_run(&sim, 3000);
    for (unsigned i = 0; i < 2; i++)
        connect_to(bystanders[i], leader_of(home));
    burst(JOBS / 2, 2, leader_of(busy));
    trial_run(&sim, 1000);
    apps.faults = true;
    began = sim.c.now;
    app_send(bystanders[0], expect_outage, 0, "SET {%s}c 1", quiet);
    app_send(bystanders[1], expect_outage, 0, "MSET {%s}a 1 {%s}b 1", home,
             quiet);
    for (unsigned i = 0; i < 2; i++)
        app_wait(bystanders[i]);
    assert_in_range(sim.c.now - began, 0, 13000);
    assert_true(is_bursting());
}
