/* test_role_driver.c - a simulated cluster carries out role changes. */
#include "tests/unit/node/core/slot_moves.h"

#include "node/core/jobs/jobs.h"
#include "node/core/shard_state.h"
#include "proto/backup/backup.h"

enum { GROUPS = 4, TIMEOUT_MS = 20000, PROMPT_MS = 100 };

static struct trial t;
static struct buf value;

static const struct reply *send_value(enum op op, uint32_t group)
{
    const struct operation o = {.op = op, .key = slice_str("-"),
                                .value = buf_slice(&value)};

    buf_clear(&value);
    return ask_op(trial_elect(&t, group), "", o, NULL);
}

static struct standby_status status(void)
{
    const struct standby_request r = {.kind = STANDBY_STATUS};
    struct standby_status s;

    standby_request_encode(&r, &value);
    assert_int_equal(
        standby_status_decode(send_value(OP_ARCHIVE, 0)->value, &s), STATUS_OK);
    return s;
}

/* Takes a step of a switch whose successor makes no changes. */
static void step(enum standby_kind kind)
{
    const struct standby_status s = status();
    const struct standby_request r = {
        .kind = kind, .epoch = s.role.epoch, .cluster = {'w'},
        .generation = s.state.known_generation + 1, .timeout_ms = TIMEOUT_MS,
        .position = {.timeline = "000001-00000000", .cut = s.state.final_cut}};

    standby_request_encode(&r, &value);
    assert_int_equal(send_value(OP_ARCHIVE, 0)->status, STATUS_OK);
}

static void set_archiving(enum archive_kind kind)
{
    const struct archive_request r = {.kind = kind,
                                      .interval_ms = ARCHIVE_INTERVAL_MAX_MS};

    archive_request_encode(&r, &value);
    assert_int_equal(send_value(OP_ARCHIVE, 0)->status, STATUS_OK);
}

static void start(void)
{
    struct cluster_options o = trial_three();

    o.groups = GROUPS;
    o.loops = 3;
    trial_start(&t, &o);
    asking_begin(&t);
    set_archiving(ARCHIVE_START);
    trial_run(&t, 5000); /* leadership settles, and idle groups rest */
}

static int teardown(void **state UNUSED)
{
    set_archiving(ARCHIVE_STOP);
    trial_judge(&t);
    trial_release(&t);
    asking_end();
    buf_release(&value);
    return 0;
}

static struct replica *leader_of(uint32_t group)
{
    return trial_replica(trial_elect(&t, group), group);
}

static void expect_after(uint64_t ms, enum gate_mode mode)
{
    trial_run(&t, ms);
    assert_true(status().settled);
    for (uint32_t group = 1; group <= GROUPS; group++)
        assert_int_equal(leader_of(group)->machine.gate.mode, mode);
}

static void restart_leader(uint32_t group, uint64_t after_ms)
{
    struct sim_node *victim = trial_elect(&t, group);

    trial_run(&t, after_ms);
    start_crash(&t.c, victim);
    trial_run(&t, 1500);
    start_node(&t.c, victim);
}

#define FIXTURE_TEST(f) TEST_WITH(f, NULL, teardown)

/* Would break: the write pause includes a cut interval or a polling period. */
FIXTURE_TEST(steps_wait_only_for_workers)
{
    const struct backup_request pin = {.what = BACKUP_PIN, .group = 1};

    start();
    step(STANDBY_DEMOTE);
    trial_run(&t, ROLE_DRAIN_MS - 20);
    assert_int_equal(leader_of(1)->machine.gate.mode, GATE_OPEN);
    expect_after(PROMPT_MS, GATE_CLOSED);
    step(STANDBY_YIELD);
    expect_after(PROMPT_MS, GATE_STANDBY);
    backup_request_encode(&pin, &value);
    assert_int_equal(send_value(OP_BACKUP, 1)->status, STATUS_READONLY);
    step(STANDBY_PROMOTE);
    expect_after(PROMPT_MS, GATE_OPEN);
    assert_true(leader_of(1)->machine.images.on);
}

/* Would break: both clusters take writes despite --fence. */
FIXTURE_TEST(only_a_forced_promotion_waits_for_the_fence)
{
    const uint64_t fence_ms = ARCHIVE_FENCE_MIN_MS;

    start();
    archive_request_encode(
        &(struct archive_request){ARCHIVE_START, .fence_ms = fence_ms}, &value);
    assert_int_equal(send_value(OP_ARCHIVE, 0)->status, STATUS_OK);
    for (int forced = 0; forced < 2; forced++) {
        step(STANDBY_DEMOTE);
        expect_after(ROLE_DRAIN_MS + PROMPT_MS, GATE_CLOSED);
        step(STANDBY_YIELD);
        expect_after(PROMPT_MS, GATE_STANDBY);
        step(forced ? STANDBY_FORCE_NOW : STANDBY_PROMOTE);
        if (forced)
            expect_after(2 * fence_ms - 200, GATE_CLOSED);
        expect_after(2000, GATE_OPEN);
        assert_int_equal(leader_of(1)->machine.gate.writable_until_ms,
                         status().role.clock_ms + fence_ms);
    }
}

/* Would break: a failover leaves the cluster between two roles. */
FIXTURE_TEST(steps_survive_the_loss_of_any_leader)
{
    start();
    for (uint32_t i = 0; i < 6; i++) {
        step(STANDBY_DEMOTE);
        restart_leader(i % 2, i);
        expect_after(3000, GATE_CLOSED);
        step(STANDBY_YIELD);
        restart_leader(i % 2, i);
        expect_after(3000, GATE_STANDBY);
        step(STANDBY_PROMOTE);
        restart_leader(i % 2, i);
        expect_after(3000, GATE_OPEN);
    }
}

static void stall_meta_followers(const struct sim_node *leader, bool stall)
{
    for (unsigned i = 0; i < 3; i++)
        if (&t.c.nodes[i] != leader)
            cluster_replica(&t.c.nodes[i], 0)->store_hangs = stall;
}

/* Would break: a new meta leader that had yet to apply the latest map makes no
 * cuts, so archiving stops and a promotion never ends. */
FIXTURE_TEST(a_leader_that_applies_late_still_makes_cuts)
{
    struct sim_node *leader;
    uint64_t cuts;

    start();
    leader = trial_elect(&t, 0);
    stall_meta_followers(leader, true);
    set_archiving(ARCHIVE_STOP); /* they get no further than this */
    set_archiving(ARCHIVE_START);
    trial_run(&t, 100);
    start_crash(&t.c, leader);
    trial_run(&t, 300);
    stall_meta_followers(leader, false);
    trial_run(&t, 1000);
    cuts = status().archive.valid_cuts;
    start_node(&t.c, leader);
    assert_int_not_equal(cuts, 0);
}

/* Would break: a group acknowledges writes after the final cut. */
FIXTURE_TEST(the_final_cut_waits_for_every_group)
{
    struct group_role_job *job;

    start();
    job = &leader_of(2)->jobs->role; /* as if its proposal were lost */
    *job = (struct group_role_job){moves_map()->epoch + 1, INSTANT_NEVER};
    step(STANDBY_DEMOTE);
    trial_run(&t, 1000);
    assert_int_equal(status().state.final_cut.id, 0);
    assert_int_equal(status().archive.blocker, BLOCKER_ROLE);
    assert_int_equal(status().archive.blocker_group, 2);
    job->again = (instant){0};
    expect_after(1000, GATE_CLOSED);
    assert_int_not_equal(status().state.final_cut.id, 0);
    step(STANDBY_RESUME);
}

/* Would break: a killed command leaves the service without writes. */
FIXTURE_TEST(the_deadline_cancels_a_switch)
{
    start();
    step(STANDBY_DEMOTE);
    for (unsigned i = 0; i < 3; i++)
        start_crash(&t.c, &t.c.nodes[i]);
    for (unsigned i = 0; i < 3; i++)
        start_node(&t.c, &t.c.nodes[i]);
    expect_after(TIMEOUT_MS - 1000, GATE_CLOSED);
    expect_after(2000, GATE_OPEN);
}
