/* test_backup_barrier.c - groups hold still for a backup, and go on. */
#include "tests/unit/node/core/asking.h"

#include "node/core/request/readpath.h"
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

static struct backup_view view; /* of the last HOLD */

/* Of group 1, by this number; once. */
static const struct reply *ask(struct sim_node *n, enum backup_what what,
                               uint64_t id)
{
    const struct backup_ask a = {.what = what, .group = 1, .view = id,
                                 .known = view.version};
    struct operation o = {.op = OP_BACKUP, .key = slice_str("-")};
    struct buf value = {0};

    backup_ask_encode(&a, &value);
    o.value = buf_slice(&value);
    asking_send(n, "", &o, NULL);
    buf_release(&value);
    return asking_wait();
}

/* Gives how many users' records the view has. */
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

/* Broken: a backup of several groups would show an effect without its cause. */
static void nothing_is_written_until_the_release(void **state)
{
    struct operation get = {.op = OP_GET};
    struct sim_node *leader;
    size_t write;

    (void)state;
    start();
    leader = trial_elect(&t, 1);
    get.key = slice_str(t.clients.keys[0]);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    trial_ask(&t, leader, OP_SET, 1); /* on its way: in the view, or later */
    assert_true(hold(leader, 7) >= 1);
    write = trial_ask(&t, leader, OP_SET, 2);
    trial_run(&t, 200);
    assert_true(is_pending(write));
    /* Reads go on, of who does not wait for a write. */
    assert_int_equal(ask_op(leader, "", get, NULL)->status, STATUS_OK);
    assert_int_equal(ask(leader, BACKUP_RELEASE, 7)->status, STATUS_OK);
    trial_wait(&t, 2000, is_answered, &write, "the write");
    assert_int_equal(trial_past(&t, write)->status, STATUS_OK);
    end();
}

/* Broken: a backup that has died would stop all writes; or one that was too
 * slow would pass for one of a moment. */
static void a_hold_ends_by_itself_and_says_so(void **state)
{
    struct sim_node *leader;
    size_t write;

    (void)state;
    start();
    leader = trial_elect(&t, 1);
    hold(leader, 7);
    write = trial_ask(&t, leader, OP_SET, 2);
    trial_wait(&t, UINT64_C(2) * BACKUP_HOLD_MS, is_answered, &write,
               "the write");
    assert_int_equal(trial_past(&t, write)->status, STATUS_OK);
    assert_int_equal(ask(leader, BACKUP_RELEASE, 7)->status, STATUS_NOT_MET);
    /* A copy of the HOLD that comes late does not make up for that. */
    ask(leader, BACKUP_HOLD, 7);
    assert_int_equal(ask(leader, BACKUP_RELEASE, 7)->status, STATUS_NOT_MET);
    /* Another one's release is not ours. */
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

/* Broken: writes would wait for a backup that has nothing to release, and anew
 * whenever it asks again. */
static void a_hold_that_is_refused_holds_nothing(void **state)
{
    struct sim_node *leader;
    size_t write;

    (void)state;
    start();
    leader = trial_elect(&t, 1);
    t.c.views_busy = true;
    assert_int_equal(ask(leader, BACKUP_HOLD, 7)->status, STATUS_BUSY);
    is_written_soon(leader);
    t.c.views_busy = false;
    leader->loops[0].shard->scans += SCANS_MAX;
    assert_int_equal(ask(leader, BACKUP_HOLD, 7)->status, STATUS_BUSY);
    leader->loops[0].shard->scans -= SCANS_MAX;
    is_written_soon(leader);
    /* What else is refused does not end a hold. */
    hold(leader, 8);
    write = trial_ask(&t, leader, OP_SET, 2);
    t.c.views_busy = true;
    assert_int_equal(ask(leader, BACKUP_PIN, 8)->status, STATUS_BUSY);
    trial_run(&t, 200);
    assert_true(is_pending(write));
    trial_wait(&t, 2000, is_answered, &write, "the write");
    end();
}

/* Broken: a leader that is cut off vouches for a group that has another one. */
static void who_is_not_heard_vouches_for_nothing(void **state)
{
    struct sim_node *leader;

    (void)state;
    start();
    leader = trial_elect(&t, 1);
    hold(leader, 7);
    trial_isolate(&t, leader, true);
    assert_int_not_equal(ask(leader, BACKUP_RELEASE, 7)->status, STATUS_OK);
    trial_isolate(&t, leader, false);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_is_written_until_the_release),
        cmocka_unit_test(a_hold_ends_by_itself_and_says_so),
        cmocka_unit_test(a_hold_that_is_refused_holds_nothing),
        cmocka_unit_test(who_is_not_heard_vouches_for_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
