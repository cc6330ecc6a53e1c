/* test_participant.c - slot locks and their effect on a group's other
 * clients. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/txn/participant.h"
#include "node/machine/calls/read_call.h"
#include "proto/backup/backup.h"
#include "proto/call/eval.h"
#include "proto/call/pieces.h"

CROSSING_TEST(others_wait_for_the_commit_only_at_its_slots)
{
    struct operation stale = on_key(OP_GET, Y);
    struct told *read, *write, *behind;
    char other[] = "a";

    while (group_of(other) != group_of(Y) || other[0] == Y[0])
        other[0]++;
    stale.flags = OPERATION_STALE;
    done(Y, on_key(OP_INCR, Y));
    assert_int_equal(lock(5, Y)[0], LOCK_PRESENT);
    read = ask(leader_of(Y), 1, on_key(OP_GET, Y), 0);
    write = ask(leader_of(Y), 2, on_key(OP_INCR, Y), 0);
    behind = ask(leader_of(Y), 2, on_key(OP_INCR, other), 0);
    assert_string_equal(done(Y, on_key(OP_INCR, other))->text, "1");
    assert_string_equal(done(Y, stale)->text, "1");
    assert_string_equal(text_of(commit(5, Y, 0, 2, multi("set %s 10", Y))), "");
    assert_false(read->answered || write->answered || behind->answered);
    commit(5, Y, 1, 2, multi("incrby %s 10", Y));
    assert_string_equal(text_of(read), "20");
    assert_string_equal(text_of(write), "21");
    assert_string_equal(text_of(behind), "2");
}

CROSSING_TEST(a_read_waits_until_the_commit_is_stored)
{
    unsigned round = 0;

    do {
        lock(++round, Y);
        commit(round, Y, 0, 1, multi("incr %s", Y));
    } while (!catches_release(Y));
    assert_int_equal(strtol(done(Y, on_key(OP_GET, Y))->text, NULL, 10), round);
}

CROSSING_TEST(locks_outlast_a_restart_until_they_are_resolved)
{
    assert_int_equal(lock(5, Y)[0], LOCK_ABSENT);
    assert_string_equal(lock(6, Y), "!NOT_MET");
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        start_crash(&sim.c, &sim.c.nodes[i]);
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        start_node(&sim.c, &sim.c.nodes[i]);
    assert_true(participant_is_locked(replica_of(Y)));
    assert_string_equal(done(Y, on_key(OP_GET, Y))->text, "!NOT_FOUND");
    assert_string_equal(lock(5, Y), "!STALE_REQUEST");
    text_of(commit(5, Y, 0, 1, multi("set %s late", Y)));
    assert_string_equal(done(Y, on_key(OP_GET, Y))->text, "!NOT_FOUND");
}

CROSSING_TEST(a_backup_cannot_hold_a_group_with_locks)
{
    const struct backup_request hold = {
        .what = BACKUP_HOLD, .group = group_of(Y), .view = 1};
    struct operation o = on_key(OP_BACKUP, "-");
    struct buf value = {0};

    backup_request_encode(&hold, &value);
    o.value = buf_slice(&value);
    assert_int_equal(lock(5, Y)[0], LOCK_ABSENT);
    assert_int_equal(done(Y, o)->r.status, STATUS_NOT_MET);
    text_of(commit(5, Y, 0, 1, multi("incr %s", Y)));
    assert_int_equal(done(Y, o)->r.status, STATUS_OK);
    buf_release(&value);
}

/* A read must not see a half-committed transaction, even if it runs long after
 * its admission because its client is slow. */
CROSSING_TEST(a_late_read_sees_no_partial_commit)
{
    struct replica *r = replica_of(Y);
    struct read x = {.op = OP_LOOK, .partial = r->machine.locks.partial};
    struct read_call whole = {0}, piece = {0};
    unsigned round = 0;

    pieces_set_cursor(&piece.operation, 7);
    do {
        lock(++round, Y);
        text_of(commit(round, Y, 0, 2, multi("incr %s", Y)));
        assert_int_equal(participant_check_read(r, &x, &whole), STATUS_OK);
        assert_int_equal(participant_check_read(r, &x, &piece), STATUS_OK);
        assert_non_null(whole.locked);
        /* `piece` ignores the locks, because it continues a long reply from an
         * earlier store view. */
        assert_null(piece.locked);
        commit(round, Y, 1, 2, multi("incr %s", Y));
    } while (!catches_release(Y));
    assert_int_equal(participant_check_read(r, &x, &whole), STATUS_BUSY);
    assert_int_equal(participant_check_read(r, &x, &piece), STATUS_OK);
}

static bool is_held(struct trial *trial, void *replica)
{
    return !is_released(trial, replica);
}

static bool leads_nothing(struct trial *trial, void *node)
{
    for (uint32_t group = 1; group <= 3; group++)
        if (!trial_leader(trial, group) || trial_leader(trial, group) == node)
            return false;
    return true;
}

/* Starts a transaction on X and Y, pauses the leader of `key` once Y is locked,
 * and waits for a new leader. Returns the pending request. */
static struct told *fail_in_round(const char *key)
{
    struct sim_node *old = leader_of(key);
    struct replica *r = replica_of(Y);
    struct told *x = ask(leader_of(Z), 1, multi("incr %s;incr %s", X, Y), 1);

    trial_wait(&sim, 400, is_held, r, "a lock");
    old->paused_until = sim.c.now + 3000;
    trial_wait(&sim, 2000, leads_nothing, old, "an election");
    return x;
}

/* Would break: a failed coordinator's slot locks block clients until the locked
 * group next polls for the transaction's outcome. */
CROSSING_TEST(a_new_coordinator_frees_old_locks_at_once)
{
    struct told *x = fail_in_round(X);

    trial_wait(&sim, 60, is_released, replica_of(Y), "a release");
    assert_string_equal(x->text, "!UNKNOWN");
    trial_run(&sim, 3000);
}

/* Would break: when a locked group elects a new leader, the coordinator resends
 * its commit only after a poll interval and a retry delay. */
CROSSING_TEST(a_new_participant_gets_its_commit_at_once)
{
    fail_in_round(Y);
    trial_run(&sim, 40);
    assert_true(is_released(&sim, replica_of(Y)));
    trial_run(&sim, 3000);
    assert_string_equal(done(Y, on_key(OP_GET, Y))->text, "1");
}

static bool has_caught_up(struct trial *trial UNUSED, void *replica)
{
    struct replica *r = replica;

    if (r->apply.state == APPLY_WRITING)
        assert_true(applying_step(&r->apply)->needs_index <= r->apply.last);
    return r->applied == r->committed;
}

/* Would break: the work of a follower grows with the square of its backlog. */
CROSSING_TEST(a_step_prepares_no_entry_behind_its_commit)
{
    struct replica *r =
        trial_replica(trial_other(&sim, leader_of(Y)), group_of(Y));

    r->apply.state = APPLY_FETCHING; /* lets entries pile up */
    for (unsigned round = 1; round <= 4; round++) {
        lock(round, Y);
        text_of(commit(round, Y, 0, 1, multi("incr %s", Y)));
    }
    assert_true(r->committed > r->applied + 4);
    r->apply.state = APPLY_IDLE;
    sim.c.store_max = 20;
    done(Y, on_key(OP_INCR, Y));
    trial_wait(&sim, 2000, has_caught_up, r, "the follower");
}

/* Runs a script that lists keys for 200 ms in the coordinator's group, while
 * that group logs decisions for the other two. It is sent as a retry. */
static const struct told *list_beside_decisions(void)
{
    char name[8];
    const struct slice words[] = {slice_str("ksa"), slice_str("1"),
                                  slice_of(name, 3)};
    struct operation o;
    struct told *x;

    snprintf(name, sizeof name, "{%s}", X);
    buf_clear(&room);
    assert_null(eval_encode(words, ARRAY_LEN(words), false, &room, &o));
    o.argument |= EVAL_MAY_CROSS;
    x = ask(leader_of(X), 1, o, 1);
    while (!x->answered)
        done(X, multi("incr %s; incr %s", Y, Z));
    return x;
}

/* Would break: it ends with TRYAGAIN, because no hold stops a decision. The
 * refusal must be logged, or an earlier copy of the script could still run. */
CROSSING_TEST(a_listing_script_that_decisions_overtake_is_sent_on)
{
    const struct told *x = list_beside_decisions();

    assert_string_equal(x->text, "!CROSS_GROUP");
    assert_true(x->r.clock);
}
