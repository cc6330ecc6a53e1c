/* test_turns.c - turns come behind the poll, whatever fired before it. */
#include <string.h>
#include <unistd.h>

#include "tests/unit/test.h"

#include "node/shell/turns.h"

static struct {
    uv_loop_t uv;
    struct turns turns;
    uv_poll_t socket;
    int ends[2];   /* a pipe: what is written to the second can be read */
    char seen[32]; /* 'r': the socket was read, 't': there was a turn */
} x;

static void saw(char what)
{
    size_t n = strlen(x.seen);

    assert_true(n + 1 < sizeof x.seen);
    x.seen[n] = what;
    x.seen[n + 1] = 0;
}

static void on_readable(uv_poll_t *p, int status, int events)
{
    char byte;

    (void)p;
    assert_int_equal(status, 0);
    assert_int_equal(events, UV_READABLE);
    assert_int_equal(read(x.ends[0], &byte, 1), 1);
    saw('r');
}

static void on_turn(void *arg)
{
    assert_ptr_equal(arg, &x);
    saw('t');
    uv_stop(&x.uv);
}

static int setup(void **state)
{
    (void)state;
    memset(&x, 0, sizeof x);
    assert_int_equal(uv_loop_init(&x.uv), 0);
    assert_int_equal(pipe(x.ends), 0);
    assert_int_equal(uv_poll_init(&x.uv, &x.socket, x.ends[0]), 0);
    assert_int_equal(uv_poll_start(&x.socket, UV_READABLE, on_readable), 0);
    turns_init(&x.turns, &x.uv, on_turn, &x);
    return 0;
}

static void close_it(uv_handle_t *h, void *arg)
{
    (void)arg;
    uv_close(h, NULL);
}

static int teardown(void **state)
{
    (void)state;
    uv_walk(&x.uv, close_it, NULL);
    uv_run(&x.uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&x.uv), 0);
    close(x.ends[0]);
    close(x.ends[1]);
    return 0;
}

static void run_until_a_turn(void)
{
    uv_run(&x.uv, UV_RUN_DEFAULT);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Broken: a leader that was held up for longer than its election timeout steps
 * down with its followers' answers unread (L22). */
FIXTURE_TEST(what_lies_in_the_sockets_is_read_before_a_turn_that_is_late)
{
    uint64_t begin;

    turns_within(&x.turns, 1);
    assert_int_equal(write(x.ends[1], "a", 1), 1);
    begin = uv_hrtime();
    while (uv_hrtime() - begin < 3000000) /* held up */
        ;
    run_until_a_turn();
    assert_string_equal(x.seen, "rt");
}

/* Breaks if the metric counts the wait for events, or misses work. */
FIXTURE_TEST(the_longest_iteration_excludes_waiting)
{
    uint64_t begin, before;

    turns_within(&x.turns, 0);
    run_until_a_turn();
    begin = uv_hrtime();
    while (uv_hrtime() - begin < 3000000)
        ;
    before = uv_metrics_idle_time(&x.uv);
    turns_within(&x.turns, 20);
    while (uv_is_active((uv_handle_t *)&x.turns.timer))
        run_until_a_turn();
    assert_true(turns_longest_us(&x.turns) >= 3000);
    assert_true(turns_longest_us(&x.turns) <
                (uv_hrtime() - begin - uv_metrics_idle_time(&x.uv) + before) /
                        1000 + 10000);
}

FIXTURE_TEST(a_turn_that_was_set_comes_without_traffic)
{
    turns_within(&x.turns, 1);
    run_until_a_turn();
    assert_string_equal(x.seen, "t");
}

FIXTURE_TEST(what_was_read_has_its_turn_at_once)
{
    turns_within(&x.turns, 3600000);
    assert_int_equal(write(x.ends[1], "a", 1), 1);
    run_until_a_turn();
    assert_string_equal(x.seen, "rt");
}

/* Broken: an idle daemon would spin, or wake for nothing. */
FIXTURE_TEST(without_traffic_and_a_time_the_loop_sleeps)
{
    turns_within(&x.turns, 0);
    run_until_a_turn(); /* which sets the next one */
    turns_within(&x.turns, 3600000);
    assert_true(uv_backend_timeout(&x.uv) > 3000000);
    turns_within(&x.turns, 0);
    assert_int_equal(uv_backend_timeout(&x.uv), 0);
    turns_unset(&x.turns);
    assert_int_equal(uv_backend_timeout(&x.uv), -1);
}
