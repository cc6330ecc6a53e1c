/* test_cut_hold.c - a leader hides what follows a cut until the release. The
 * tests act as the driver. */
#include "node/core/request/read/readpath.h"
#include "node/machine/calls/read_call.h"
#include "tests/unit/node/core/scripting.h"

#include "node/core/jobs/jobs.h"
#include "node/core/shard_state.h"

enum { BOUND_MS = 300, SETTLE_MS = 100 };

static struct replica *replica;
static uint64_t base; /* the group's cut number at the start */

/* Sends a message about the cut `id`, which also orders the cuts. */
static void drive(enum cut_message_type type, uint64_t id)
{
    const struct cut_message m = {.type = type, .group = 1, .id = id,
                                  .number = base + id, .hold_ms = BOUND_MS};
    struct sim_loop *l = loop_of(leader, 1);

    cut_message_send(l->shard, l->shard->o.node, &m);
    loop_arm(&t.c, l);
    trial_run(&t, 5);
}

static bool confirms(uint64_t id)
{
    assert_int_not_equal(replica->jobs->cut.id, 0);
    drive(CUT_RELEASE, id);
    trial_run(&t, SETTLE_MS);
    return !replica->jobs->cut.id;
}

static int setup(void **state)
{
    const struct archive_request start = {
        .kind = ARCHIVE_START, .interval_ms = ARCHIVE_INTERVAL_MAX_MS};
    struct operation o = {.op = OP_ARCHIVE, .key = slice_str("-")};
    struct buf value = {0};

    scripting_start(state);
    archive_request_encode(&start, &value);
    o.value = buf_slice(&value);
    number_of(ask(leader, 0, o, NULL));
    buf_release(&value);
    trial_run(&t, 2000);
    replica = trial_replica(leader, 1);
    base = replica->machine.images.cut;
    assert_int_not_equal(base, 0);
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, scripting_end)

/* Would break: a client sees a write after this group's cut, and then writes
 * before another group's. A restore has the effect without its cause. */
FIXTURE_TEST(nothing_after_the_cut_is_visible)
{
    struct told *before = plain(leader, 0, OP_INCR), *reads[4];
    unsigned answered;

    trial_run(&t, 2);
    drive(CUT_HOLD, 1);
    plain(leader, 1, OP_INCR);
    trial_run(&t, SETTLE_MS);
    assert_true(before->answered);
    assert_true(replica->committed > replica->applied);
    answered = n_told;
    reads[0] = plain(leader, 2, OP_GET);
    reads[1] = plain(follower, 3, OP_GET);
    reads[2] = script(leader, 4, "r");
    reads[3] = script(follower, 5, "r");
    trial_run(&t, SETTLE_MS);
    assert_int_equal(n_told, answered);
    assert_true(confirms(1));
    for (size_t i = 0; i < ARRAY_LEN(reads); i++)
        assert_int_equal(number_of(reads[i]), 2);
}

/* Would break: a script reads the writes of another in its batch, and is
 * answered although those follow the cut. */
FIXTURE_TEST(a_batch_of_scripts_is_held_as_a_whole)
{
    struct told *write, *read;

    drive(CUT_HOLD, 1);
    write = script(leader, 0, "rw");
    read = script(leader, 1, "r");
    trial_run(&t, SETTLE_MS);
    assert_false(write->answered || read->answered);
    assert_true(confirms(1));
    assert_int_equal(number_of(read), 1);
}

/* Returns the token of a read that `follower` confirmed while it still led,
 * and that has not reached the store yet. */
static uint64_t delayed_read(enum op op)
{
    const struct request q = {
        .from = {.conn = UINT64_C(1) << 32 | FIRST_PLACE, .id = n_asked++},
        .operation = {.op = op, .key = slice_str("n")}};
    const struct replica *r = trial_replica(follower, 1);
    struct effects fx = {0};
    struct read *x = readpath_new(loop_of(follower, 1)->shard, r, &q, 0, &fx);

    x->partial = r->machine.locks.partial;
    readpath_ask_store(r, x, &fx);
    effects_release(&fx);
    return (uint64_t)(uintptr_t)x;
}

static enum status finish_read(struct event e)
{
    loop_step(&t.c, loop_of(follower, 1), &e);
    wait_for_all();
    return told[n_asked - 1].status;
}

/* Would break: a slow client's read runs on a former leader, and sees writes
 * that the new leader holds back. */
FIXTURE_TEST(a_former_leader_finishes_no_read)
{
    struct event read = {.type = EVENT_READ};
    struct event scan = {.type = EVENT_SCANNED};
    struct read_call call;

    read.read.token = delayed_read(OP_GET);
    read.read.status = shard_get(loop_of(follower, 1)->shard, read.read.token);
    assert_int_equal(finish_read(read), STATUS_NOT_LEADER);
    scan.scanned.token = delayed_read(OP_SCAN);
    assert_int_equal(finish_read(scan), STATUS_UNAVAILABLE);
    read.read.token = delayed_read(OP_LOOK);
    read.read.status =
        shard_look(loop_of(follower, 1)->shard, read.read.token, &call);
    assert_int_equal(finish_read(read), STATUS_UNAVAILABLE);
}

/* Would break: a dead driver stops the group, or a late one gets its cut. */
FIXTURE_TEST(an_expired_hold_confirms_nothing)
{
    struct told *write;

    drive(CUT_HOLD, 1);
    write = plain(leader, 0, OP_INCR);
    trial_run(&t, BOUND_MS + SETTLE_MS);
    assert_true(write->answered);
    assert_false(confirms(1));
}

/* Would break: one slow leader voids cuts although no client is waiting. */
FIXTURE_TEST(a_hold_that_delays_nothing_does_not_expire)
{
    drive(CUT_HOLD, 1);
    trial_run(&t, 5000);
    assert_true(confirms(1));
}

/* Would break: a cut counts although a new leader served writes after it. */
FIXTURE_TEST(an_isolated_leader_confirms_nothing)
{
    bool confirmed;

    drive(CUT_HOLD, 1);
    trial_run(&t, SETTLE_MS);
    trial_isolate(&t, leader, true);
    confirmed = confirms(1);
    trial_isolate(&t, leader, false);
    assert_false(confirmed);
}

/* Would break: a deposed driver ends or uses the hold of its successor. */
FIXTURE_TEST(the_higher_cut_of_two_drivers_wins)
{
    struct told *write;

    drive(CUT_HOLD, 1);
    drive(CUT_HOLD, 3);
    write = plain(leader, 0, OP_INCR);
    drive(CUT_HOLD, 2);
    drive(CUT_CANCEL, 2);
    assert_false(confirms(1));
    assert_false(write->answered);
    assert_true(confirms(3));
    assert_true(write->answered);
}

/* Would break: a cut counts under a number that an earlier leader has used. */
FIXTURE_TEST(a_cut_must_raise_the_number)
{
    replica->jobs->cut.number = 0;
    base--;
    drive(CUT_HOLD, 1);
    assert_false(confirms(1));
}

/* Would break: clients wait for the whole bound after a cut has failed. */
FIXTURE_TEST(a_cancelled_hold_ends_at_once)
{
    struct told *write;

    drive(CUT_HOLD, 1);
    write = plain(leader, 0, OP_INCR);
    drive(CUT_CANCEL, 1);
    trial_run(&t, SETTLE_MS);
    assert_true(write->answered);
}

/* Would break: every run of a slow script that lists keys meets a cut. */
FIXTURE_TEST(cuts_do_not_starve_a_listing_script)
{
    struct told *slow = script(leader, 0, "kssssssa"); /* outlasts any hold */

    for (uint64_t id = 1; !slow->answered; id++) {
        drive(CUT_HOLD, id);
        drive(CUT_RELEASE, id);
        trial_run(&t, ARCHIVE_INTERVAL_MIN_MS);
    }
    assert_int_equal(slow->status, STATUS_OK);
}

/* Would break: a cut hides an earlier write from a script that lists keys. */
FIXTURE_TEST(a_write_between_cuts_still_counts)
{
    struct told *slow = script(leader, 0, "kssssssa");

    for (uint64_t id = 1; !slow->answered; id++) {
        if (id == 8)
            number_of(plain(leader, 1, OP_INCR));
        drive(CUT_HOLD, id);
        drive(CUT_RELEASE, id);
        trial_run(&t, ARCHIVE_INTERVAL_MIN_MS);
    }
    assert_int_equal(slow->status, STATUS_BUSY);
}
