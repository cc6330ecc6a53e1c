/* test_backup_barrier.c - groups pause writes for a backup, and then resume. */
#include "tests/unit/node/core/asking.h"

#include "node/core/request/read/readpath.h"
#include "node/core/shard_state.h"
#include "proto/backup/backup.h"
#include "proto/backup/copy_item.h"

static struct trial t;

static void start(void)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    asking_begin(&t);
}

static void end(void)
{
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

static struct backup_view view; /* store image that hold() got last */

/* Sends a backup request for view `id` to group 1, without retrying. */
static const struct reply *ask(struct sim_node *n, enum backup_what what,
                               uint64_t id)
{
    const struct backup_request a = {.what = what, .group = 1, .view = id,
                                     .known = view.version};
    struct operation o = {.op = OP_BACKUP, .key = slice_str("-")};
    struct buf value = {0};

    backup_request_encode(&a, &value);
    o.value = buf_slice(&value);
    asking_send(n, "", &o, NULL);
    buf_release(&value);
    return asking_wait();
}

/* Makes the group pause writes and open store view `id` for a backup. Returns
 * the number of data records in the view. */
static unsigned hold(struct sim_node *n, uint64_t id)
{
    const struct reply *r = ask(n, BACKUP_HOLD, id);
    struct reader in = reader_of(r->value);
    struct copy_item i;
    unsigned records = 0;

    assert_int_equal(r->status, STATUS_OK);
    assert_int_equal(
        backup_view_decode(reader_bytes(&in, BACKUP_VIEW_BYTES), &view),
        STATUS_OK);
    while (reader_left(&in)) {
        assert_int_equal(copy_item_read(&in, &i), STATUS_OK);
        records += copy_item_is_data(&i);
    }
    return records;
}

static bool is_pending(size_t number)
{
    return trial_past(&t, number)->state == PAST_PENDING;
}

static bool is_answered(struct trial *x, void *arg)
{
    (void)x;
    return !is_pending(*(size_t *)arg);
}

/* Would break: a group accepts writes while a backup opens its views of the
 * other groups, so the backup has a later write but lacks an earlier one. */
TEST(nothing_is_written_until_the_release)
{
    struct operation get = {.op = OP_GET};
    struct sim_node *leader;
    size_t write;

    start();
    leader = trial_elect(&t, 1);
    get.key = slice_str(t.clients.keys[0]);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    /* This write is in flight, so the backup may or may not include it. */
    trial_ask(&t, leader, OP_SET, 1);
    assert_true(hold(leader, 7) >= 1);
    write = trial_ask(&t, leader, OP_SET, 2);
    trial_run(&t, 200);
    assert_true(is_pending(write));
    /* Connections without a pending write can still read. */
    assert_int_equal(ask_op(leader, "", get, NULL)->status, STATUS_OK);
    assert_int_equal(ask(leader, BACKUP_RELEASE, 7)->status, STATUS_OK);
    trial_wait(&t, 2000, is_answered, &write, "the write");
    assert_int_equal(trial_past(&t, write)->status, STATUS_OK);
    end();
}

/* Would break: a crashed backup pauses writes forever; or a backup passes as
 * consistent although its pause timed out. */
TEST(a_hold_ends_by_itself_and_says_so)
{
    struct sim_node *leader;
    size_t write;

    start();
    leader = trial_elect(&t, 1);
    hold(leader, 7);
    write = trial_ask(&t, leader, OP_SET, 2);
    trial_wait(&t, UINT64_C(2) * BACKUP_HOLD_MS, is_answered, &write,
               "the write");
    assert_int_equal(trial_past(&t, write)->status, STATUS_OK);
    assert_int_equal(ask(leader, BACKUP_RELEASE, 7)->status, STATUS_NOT_MET);
    /* A late duplicate request does not make the expired pause valid again. */
    ask(leader, BACKUP_HOLD, 7);
    assert_int_equal(ask(leader, BACKUP_RELEASE, 7)->status, STATUS_NOT_MET);
    /* Releasing backup view 7 does not end the write pause of view 8. */
    hold(leader, 8);
    write = trial_ask(&t, leader, OP_SET, 2);
    ask(leader, BACKUP_RELEASE, 7);
    trial_run(&t, 200);
    assert_true(is_pending(write));
    assert_int_equal(ask(leader, BACKUP_RELEASE, 8)->status, STATUS_OK);
    trial_wait(&t, 2000, is_answered, &write, "the write");
    end();
}

static void is_written_soon(struct sim_node *leader)
{
    size_t write = trial_ask(&t, leader, OP_SET, 2);

    trial_run(&t, 200);
    assert_false(is_pending(write));
    assert_int_equal(trial_past(&t, write)->status, STATUS_OK);
}

/* Would break: a backup's request to pause writes is refused but pauses them
 * anyway, and no release follows. */
TEST(a_hold_that_is_refused_holds_nothing)
{
    struct sim_node *leader;
    size_t write;
    struct read *scans[SCANS_MAX];
    struct shard *s;

    start();
    leader = trial_elect(&t, 1);
    t.c.views_busy = true;
    assert_int_equal(ask(leader, BACKUP_HOLD, 7)->status, STATUS_BUSY);
    is_written_soon(leader);
    t.c.views_busy = false;
    s = leader->loops[0].shard;
    for (unsigned i = 0; i < SCANS_MAX; i++, s->scans++) {
        scans[i] = read_new(&s->read_pool, 0);
        scans[i]->op = OP_SCAN;
        scans[i]->backup = true;
    }
    assert_int_equal(ask(leader, BACKUP_HOLD, 7)->status, STATUS_BUSY);
    for (unsigned i = 0; i < SCANS_MAX; i++, s->scans--)
        read_free(&s->read_pool, scans[i]);
    is_written_soon(leader);
    /* Refusing another request of the backup does not end its write pause. */
    hold(leader, 8);
    write = trial_ask(&t, leader, OP_SET, 2);
    t.c.views_busy = true;
    assert_int_equal(ask(leader, BACKUP_PIN, 8)->status, STATUS_BUSY);
    trial_run(&t, 200);
    assert_true(is_pending(write));
    trial_wait(&t, 2000, is_answered, &write, "the write");
    end();
}

/* Would break: an isolated leader assures a backup that writes stayed paused,
 * although the group may have a new leader. */
TEST(an_isolated_leader_confirms_no_hold)
{
    struct sim_node *leader;

    start();
    leader = trial_elect(&t, 1);
    hold(leader, 7);
    trial_isolate(&t, leader, true);
    assert_int_not_equal(ask(leader, BACKUP_RELEASE, 7)->status, STATUS_OK);
    trial_isolate(&t, leader, false);
    end();
}
