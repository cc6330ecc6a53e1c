/* test_flushall.c - rounds that wait for the sender of a FLUSHALL. */
#include "tests/unit/node/core/txn/crossing.h"

#include "proto/call/eval.h"
#include "proto/op/flushdb.h"

enum { SENDER = 2, STRANGER = 3, READER = 4, SOON_MS = 200 };

/* Sends a MULTI of one step through a node that is not the coordinator. */
static struct told *send_step(unsigned conn, enum flushdb_kind kind)
{
    struct operation o = flushdb_operation(kind);
    struct buf steps = {0};

    operation_encode(&o, &steps);
    buf_clear(&room);
    eval_encode_multi(&(struct exec){.n_calls = 1, .calls = buf_slice(&steps)},
                      &room);
    buf_release(&steps);
    o = eval_of_multi(slice_str(""), buf_slice(&room));
    o.flags = OPERATION_ANY_GROUP;
    o.argument |= EVAL_MAY_FLUSH_ALL;
    return ask(trial_other(&sim, leader_of(X)), conn, o, 0);
}

/* Sets Y to 1 and runs `kind`. Returns a read of Y, which is waiting. */
static struct told *read_behind(enum flushdb_kind kind)
{
    struct told *read;

    assert_string_equal(done(Y, on_key(OP_INCR, Y))->text, "1");
    text_of(send_step(SENDER, kind));
    read = ask(leader_of(Y), READER, on_key(OP_GET, Y), 0);
    text_of(send_step(STRANGER, FLUSHDB_RELEASE));
    trial_run(&sim, SOON_MS);
    assert_false(read->answered);
    return read;
}

static void expect_within(struct told *read, unsigned ms, bool flushed)
{
    trial_run(&sim, ms);
    assert_true(read->answered);
    assert_int_equal(strcmp(read->text, "1") != 0, flushed);
    assert_int_equal(asking_rows(leader_of(Y), group_of(Y), LAYOUT_DATA),
                     !flushed);
}

CROSSING_TEST(a_part_flushes_under_the_locks_of_its_hold)
{
    struct told *read = read_behind(FLUSHDB_HOLD);

    send_step(SENDER, FLUSHDB_PART);
    expect_within(read, SOON_MS, true);
}

CROSSING_TEST(a_released_hold_deletes_nothing)
{
    struct told *read = read_behind(FLUSHDB_HOLD);

    send_step(SENDER, FLUSHDB_RELEASE);
    expect_within(read, SOON_MS, false);
}

CROSSING_TEST(an_abandoned_hold_ends_and_deletes_nothing)
{
    expect_within(read_behind(FLUSHDB_HOLD), FLUSHDB_HOLD_MS, false);
}

CROSSING_TEST(a_transaction_stays_locked_until_its_release)
{
    struct told *read = read_behind(FLUSHDB_ALL);

    send_step(SENDER, FLUSHDB_RELEASE);
    expect_within(read, SOON_MS, true);
}

CROSSING_TEST(an_abandoned_transaction_commits)
{
    expect_within(read_behind(FLUSHDB_ALL), 2 * FLUSHDB_HOLD_MS, true);
}
