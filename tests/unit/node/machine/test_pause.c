/* test_pause.c - suspending, resuming and cancelling a function. */
#include "tests/unit/test.h"

#include "node/machine/pause.h"

struct job {
    struct pause pause;
    unsigned wanted, done;
    bool cancelled;
};

/* Counts in a local, which has to survive the pauses. */
static void count(void *arg)
{
    struct job *j = arg;

    for (unsigned i = 1; i <= j->wanted && !pause_is_cancelled(); i++) {
        j->done = i;
        pause_point(10);
    }
    j->cancelled = pause_is_cancelled();
}

static bool run(struct job *j)
{
    return pause_run(&j->pause, count, j);
}

TEST(two_functions_take_turns)
{
    struct job a = {{.interval = 100}, 25}, b = {{.interval = 50}, 7};

    assert_false(run(&a));
    assert_false(run(&b));
    assert_int_equal(a.done, 10);
    assert_int_equal(b.done, 5);
    pause_point(1000); /* the caller itself never pauses */
    assert_false(run(&a));
    assert_true(run(&b));
    assert_true(run(&a));
    assert_int_equal(a.done, 25);
    assert_int_equal(b.done, 7);
}

/* Breaks if many short entries in a row never pause. */
TEST(short_runs_add_up)
{
    struct job j = {{.interval = 100}, 4};

    assert_true(run(&j));
    assert_true(run(&j));
    assert_false(run(&j));
    assert_int_equal(j.done, 2);
    assert_true(run(&j));
}

TEST(a_cancelled_function_runs_to_its_end)
{
    struct job j = {{.interval = 100}, 1000};

    assert_false(run(&j));
    pause_cancel(&j.pause);
    assert_true(j.cancelled);
    assert_int_equal(j.done, 10);
    j.wanted = 3;
    assert_true(run(&j));
    assert_false(j.cancelled);
}

TEST(without_an_interval_nothing_pauses)
{
    struct job j = {.wanted = 100000};

    assert_true(run(&j));
    assert_int_equal(j.done, j.wanted);
}
