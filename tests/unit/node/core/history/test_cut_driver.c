/* test_cut_driver.c - a simulated cluster takes cuts, or says why it cannot. */
#include "tests/unit/node/core/slot_moves.h"

#include "node/core/jobs/jobs.h"
#include "node/core/shard_state.h"

enum { GROUPS = 4, AGENT = 9 };

static struct trial t;

/* Sends `a` through a node that has to forward it, if there is one. */
static const struct reply *ask(struct archive_request a)
{
    struct sim_node *n = trial_elect(&t, 0);
    struct operation o = {.op = OP_ARCHIVE, .key = slice_str("-")};
    struct buf value = {0};

    archive_request_encode(&a, &value);
    o.value = buf_slice(&value);
    ask_op(t.c.o.nodes > 1 ? trial_other(&t, n) : n, "", o, NULL);
    buf_release(&value);
    return &asking.reply;
}

static struct archive_status status(void)
{
    const struct archive_request a = {.kind = ARCHIVE_STATUS};
    struct archive_status s;

    assert_int_equal(archive_status_decode(ask(a)->value, &s), STATUS_OK);
    return s;
}

static enum status set_interval(uint64_t ms)
{
    const struct archive_request a = {
        .kind = ms ? ARCHIVE_START : ARCHIVE_STOP, .interval_ms = ms};

    return ask(a)->status;
}

static void start_cluster(unsigned nodes, unsigned replicas)
{
    struct cluster_options o = trial_three();

    o.nodes = nodes;
    o.replicas = replicas;
    o.groups = GROUPS;
    o.loops = 3;
    trial_start(&t, &o);
    asking_begin(&t);
    trial_run(&t, 5000); /* leadership settles, and idle groups rest */
}

static void start(unsigned nodes, unsigned replicas)
{
    start_cluster(nodes, replicas);
    assert_int_equal(set_interval(1000), STATUS_OK);
    trial_run(&t, 1000);
}

static int teardown(void **state UNUSED)
{
    (void)set_interval(0);
    trial_judge(&t);
    trial_release(&t);
    asking_end();
    return 0;
}

/* Returns the latest cut, valid until the next request. */
static struct archive_cut last_cut(void)
{
    const struct archive_request a = {.kind = ARCHIVE_CUTS,
                                      .sequence = status().last - 1};
    struct reader in = reader_of(ask(a)->value);
    struct archive_cut cut;

    assert_int_equal(archive_cut_decode(&in, &cut), STATUS_OK);
    return cut;
}

static struct archive_cut archive_all(void)
{
    struct archive_cut cut = last_cut();
    const struct archive_request a = {.kind = ARCHIVE_REPORT, .agent = AGENT,
                                      .sequence = cut.sequence, .id = cut.id};

    assert_int_equal(ask(a)->status, STATUS_OK);
    return cut;
}

static uint64_t cuts_within(uint64_t ms)
{
    uint64_t before = status().last;

    trial_run(&t, ms);
    return status().last - before;
}

static struct images *images_of(uint32_t group)
{
    return &trial_replica(trial_elect(&t, group), group)->machine.images;
}

/* Returns the first data group that the meta leader's node does not lead. */
static uint32_t remote_group(void)
{
    return trial_elect(&t, 1) == trial_elect(&t, 0) ? 2 : 1;
}

#define FIXTURE_TEST(f) TEST_WITH(f, NULL, teardown)

/* Would break: a resting group, or one on another event loop, misses cuts or
 * never learns what it may trim. */
FIXTURE_TEST(all_groups_take_a_cut_per_interval)
{
    struct archive_cut cut;

    start(3, 3);
    assert_true(trial_elect(&t, 0)->n_loops > 1);
    cut = archive_all();
    assert_int_equal(archive_cut_group_count(&cut), GROUPS);
    assert_in_range(cuts_within(5000), 5, 6);
    for (uint32_t group = 1; group <= GROUPS; group++) {
        assert_true(images_of(group)->sealed > cut.number);
        assert_int_equal(images_of(group)->archived, cut.number);
    }
    assert_int_equal(status().agent, AGENT);
    assert_int_equal(set_interval(0), STATUS_OK);
    assert_int_equal(cuts_within(3000), 0);
}

static void write_key(void)
{
    const struct operation set = {.op = OP_SET, .key = slice_str("k")};

    assert_int_equal(ask_op(t.c.nodes, "", set, NULL)->status, STATUS_OK);
}

FIXTURE_TEST(an_idle_cluster_lists_every_fourth_cut)
{
    uint64_t last;

    start(3, 3);
    trial_run(&t, 15000);
    last = status().last;
    trial_run(&t, 20000);
    assert_in_range(status().last - last, 5, 6);
    write_key();
    last = status().last;
    trial_run(&t, 3100);
    assert_in_range(status().last - last, 3, 4);
}

/* Would break: restore points stop without an explanation, or healthy groups
 * keep holding for a dead one. */
FIXTURE_TEST(the_status_names_the_blocking_group)
{
    struct archive_status before, after;
    struct sim_node *victim;
    uint32_t group;

    start(3, 1);
    group = remote_group();
    victim = trial_elect(&t, group);
    start_crash(&t.c, victim);
    trial_run(&t, 3000);
    before = status();
    assert_int_equal(cuts_within(5000), 0);
    after = status();
    assert_int_not_equal(after.blocker, BLOCKER_NONE);
    assert_int_equal(after.blocker_group, group);
    assert_int_equal(after.void_cuts, before.void_cuts);
    start_node(&t.c, victim);
    assert_true(cuts_within(5000) > 0);
    assert_int_equal(status().blocker, BLOCKER_NONE);
}

/* Would break: one distant leader makes all cuts of a busy cluster void. */
FIXTURE_TEST(the_bound_follows_the_round_trip)
{
    struct archive_status before, after;
    struct sim_node *meta, *far;

    start(3, 1);
    meta = trial_elect(&t, 0);
    far = trial_elect(&t, remote_group());
    before = status();
    network_lag(&t.c, far->place, meta->place, 80);
    for (unsigned i = 0; i < 1000; i++) {
        const struct operation o = {.op = OP_SET,
                                    .key = slice_of(&i, sizeof i)};
        asking_send(meta, "", &o, NULL);
        trial_run(&t, 5);
    }
    network_lag(&t.c, far->place, meta->place, 0);
    after = status();
    assert_int_equal(after.void_cuts - before.void_cuts, 1);
    assert_true(after.last - before.last >= 4);
    trial_run(&t, 60000);
    assert_true(status().hold_ms < after.hold_ms / 4);
}

/* Would break: a failover or a restart forgets cuts, or breaks their chain. */
FIXTURE_TEST(cuts_continue_after_crashes)
{
    struct archive_cut previous = {0}, cut;
    struct reader in;

    start(3, 3);
    assert_int_equal(set_interval(ARCHIVE_INTERVAL_MIN_MS), STATUS_OK);
    for (uint32_t i = 0; i < 10; i++) {
        struct sim_node *victim = trial_elect(&t, i % 2);
        trial_run(&t, (uint64_t)i * 7);
        start_crash(&t.c, victim);
        trial_run(&t, 2000);
        start_node(&t.c, victim);
        assert_true(cuts_within(1000) > 0);
    }
    in = reader_of(ask((struct archive_request){.kind = ARCHIVE_CUTS})->value);
    do {
        assert_int_equal(archive_cut_decode(&in, &cut), STATUS_OK);
        assert_int_equal(cut.previous_id, previous.id);
        assert_true(cut.number > previous.number);
        previous = cut;
    } while (reader_left(&in));
}

/* Would break: after a driver whose clock was an hour ahead, there are no
 * restore points for an hour. */
FIXTURE_TEST(the_driver_overtakes_higher_numbers)
{
    start(3, 3);
    trial_replica(trial_elect(&t, 2), 2)->jobs->cut.number += 3600000;
    assert_true(cuts_within(3000) >= 2);
}

static void archive_until_groups(unsigned count)
{
    for (unsigned seconds = 0;; seconds++) {
        struct archive_cut cut = archive_all();
        if (archive_cut_group_count(&cut) == count)
            return;
        assert_true(seconds < 600);
        trial_run(&t, 1000);
    }
}

/* Would break: cuts omit a new group, or wait forever for a removed one. */
FIXTURE_TEST(cuts_follow_added_and_removed_groups)
{
    const struct map_change add = {.kind = MAP_GROUP_ADD};
    const struct map_change leave = {.kind = MAP_GROUP_LEAVE, .group = 1,
                                     .value = 2000};

    start(3, 3);
    assert_int_equal(moves_change(&add), STATUS_OK);
    archive_until_groups(GROUPS + 1);
    assert_int_equal(moves_change(&leave), STATUS_OK);
    archive_until_groups(GROUPS);
}

/* Would break: without an agent, the log of cuts is full within hours. */
FIXTURE_TEST(cuts_thin_out_without_an_agent)
{
    start(1, 1);
    assert_int_equal(set_interval(100), STATUS_OK);
    for (unsigned i = 0; i < 110; i++) { /* it must not be idle */
        write_key();
        trial_run(&t, CUT_LOG_COUNT_MAX / CUT_LOG_FULL);
    }
    assert_in_range(cuts_within(2000), 9, 11);
    archive_all();
    assert_in_range(cuts_within(2000), 18, 21);
}
