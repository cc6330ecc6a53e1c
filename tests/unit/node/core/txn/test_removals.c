/* test_removals.c - WATCH on an absent key that may be created and deleted
 * again. */
#include "tests/unit/node/core/txn/crossing.h"

#include "proto/op/absence.h"

static struct operation_reply look(void)
{
    struct operation o = on_key(OP_GET, Y);

    o.flags = OPERATION_ABSENCE;
    return done(Y, o)->r;
}

/* Sends a MULTI that watches Y in the state `watched`. */
static struct told *exec(const struct operation_reply *watched, uint32_t flags)
{
    struct buf check = {0};
    struct operation o;
    char line[16];

    exec_check_encode(&(struct exec_check){slice_str(Y), 0, watched->argument},
                      &check);
    snprintf(line, sizeof line, "set {%s}out 1", Y);
    o = typed_exec((struct exec){.n_checks = 1, .checks = buf_slice(&check)},
                   line, &room);
    o.key = slice_str(Y);
    o.flags = flags;
    buf_release(&check);
    return ask(leader_of(Y), 1, o, 0);
}

/* Asserts whether Y counts as unchanged since `watched`, in three ways: by a
 * read, by an EXEC in Y's group, and by a cross-group EXEC. */
static void assert_holds(const struct operation_reply *watched, bool holds)
{
    const char *expected = holds ? "[+OK]" : "!NOT_MET";
    const struct operation_reply now = look();

    assert_int_equal(now.status, STATUS_NOT_FOUND);
    assert_int_equal(key_state_holds(key_state_of(watched), &now), holds);
    assert_string_equal(text_of(exec(watched, 0)), expected);
    assert_string_equal(text_of(exec(watched, OPERATION_ANY_GROUP)), expected);
}

CROSSING_TEST(only_its_own_removal_counts)
{
    struct operation_reply watched = look();

    done(Y, multi("set {%s}other 1; del {%s}other %s", Y, Y, Y));
    assert_holds(&watched, true);
    done(Y, on_key(OP_INCR, Y));
    done(Y, on_key(OP_DELETE, Y));
    assert_holds(&watched, false);
    watched = look();
    assert_holds(&watched, true);
    done(Y, multi("set %s 1 px 5", Y));
    trial_run(&sim, 2000);
    assert_holds(&watched, false);
}

CROSSING_TEST(a_removal_that_is_not_applied_yet_counts)
{
    for (unsigned ms = 0; ms < 4; ms++) {
        const struct operation_reply watched = look();
        ask(leader_of(Y), 2, on_key(OP_INCR, Y), 0);
        ask(leader_of(Y), 2, on_key(OP_DELETE, Y), 0);
        if (ms)
            trial_run(&sim, ms);
        assert_string_equal(text_of(exec(&watched, 0)), "!NOT_MET");
    }
}

CROSSING_TEST(a_removal_by_a_commit_counts)
{
    static const uint8_t bytes[8000];
    const char key[] = {'{', Y[0], '}', 0};
    struct operation filler = on_key(OP_SET, key);

    filler.value = slice_of(bytes, sizeof bytes);
    for (unsigned round = 1, caught = 0; caught < 2; round++) {
        const struct operation_reply watched = look();
        struct told *x;
        lock(round, Y);
        commit(round, Y, 0, 1, multi("set %s 1; del %s", Y, Y));
        caught += catches_release(Y);
        x = exec(&watched, 0);
        /* Fill the batch, so that the leader proposes it immediately. */
        for (unsigned i = 0; i < 5; i++)
            ask(leader_of(Y), 2, filler, 0);
        assert_string_equal(text_of(x), "!NOT_MET");
        text_of(&told[n_asked - 1]);
    }
}

/* Would break: WATCH of an expired key aborts EXEC until the next sweep. */
CROSSING_TEST(an_expiry_before_the_watch_does_not_count)
{
    for (unsigned ms = 110; ms < 900; ms += 150) {
        struct operation_reply watched;
        done(Y, multi("set {%s}first 1 px 5", Y)); /* only later sweeps wait */
        trial_run(&sim, 200);
        done(Y, multi("set %s 1 px 5", Y));
        trial_run(&sim, ms);
        watched = look();
        assert_holds(&watched, true);
        trial_run(&sim, 11000);
        assert_holds(&watched, true);
    }
}

/* Would break: an EXEC that watches an absent key commits under a new leader,
 * which cannot know whether the key was created and deleted meanwhile. */
CROSSING_TEST(a_token_ends_with_its_leader)
{
    const struct operation_reply watched = look();
    struct sim_node *leader = leader_of(Y);

    start_crash(&sim.c, leader);
    trial_run(&sim, 2000);
    assert_holds(&watched, false);
    start_node(&sim.c, leader);
}
