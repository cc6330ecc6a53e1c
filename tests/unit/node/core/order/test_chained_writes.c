/* test_chained_writes.c - a write runs only after the one that it names. */
#include "tests/unit/node/core/scripting.h"

static struct session chained(uint64_t sequence, uint64_t after)
{
    return (struct session){.client = {7}, .sequence = sequence,
                            .not_after = cluster_wall(&t.c, leader) + 60000,
                            .after = after, .chained = true};
}

static struct told *incr(struct sim_node *n, struct session id)
{
    const struct operation o = {.op = OP_INCR, .key = slice_str("n"),
                                .argument = 1};

    return ask(n, 0, o, &id);
}

static struct told *eval(const char *source, struct session id)
{
    return script_as(follower, 0, source, EVAL_FIRST, &id);
}

static void assert_busy(const struct told *x)
{
    wait_for_all();
    assert_int_equal(x->status, STATUS_BUSY);
}

/* Breaks if a write overtakes one that never reached its group. */
SCRIPTING_TEST(writes_wait_for_a_missing_one)
{
    assert_busy(incr(leader, chained(2, 1)));
    assert_int_equal(number_of(incr(leader, chained(9, 0))), 1);
    assert_busy(incr(follower, chained(2, 1)));
    assert_busy(eval("rw", chained(3, 2)));
    assert_busy(eval("r", chained(4, 3)));
    incr(follower, chained(1, 0));
    incr(follower, chained(2, 1));
    eval("rw", chained(3, 2));
    assert_int_equal(number_of(eval("r", chained(4, 3))), 4);
}

/* Breaks if a write is refused because the reply to the one before it has left
 * the cache. */
SCRIPTING_TEST(an_acknowledged_write_counts_as_executed)
{
    struct session other = chained(3, 0);

    other.acknowledged = 2;
    number_of(incr(leader, chained(1, 0)));
    number_of(incr(leader, other));
    assert_int_equal(number_of(incr(leader, chained(2, 1))), 3);
}

/* Breaks if read-only scripts take a log entry, or stop a pipeline. */
SCRIPTING_TEST(an_unlogged_script_counts_as_executed)
{
    eval("r", chained(1, 0));
    number_of(eval("r", chained(2, 1)));
    eval("r", chained(3, 2));
    assert_int_equal(number_of(incr(follower, chained(4, 3))), 1);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(told[i].clock, 0);
}

/* Breaks if a refusal spreads to all clients of the forwarding node. */
SCRIPTING_TEST(other_forwarded_writes_are_not_refused)
{
    for (uint64_t i = 0; i < 50; i++) {
        incr(follower, chained(100 + i, 1));
        incr(follower, chained(200 + i, 0));
        trial_run(&t, 1);
    }
    for (unsigned i = 0; i < 50; i++)
        assert_int_equal(number_of(&told[2 * i + 1]), i + 1);
}
