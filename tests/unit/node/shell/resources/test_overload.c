/* test_overload.c - when a loop is overloaded, and who is named for it. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/shell/resources/overload.h"

static struct overload_meter m;
static instant now;

static void start(void)
{
    now = (instant){5000000};
    m = (struct overload_meter){.sampled = now};
}

static struct overload report(void)
{
    struct overload o = {0};

    overload_add(&m, &o);
    return o;
}

/* Lets time pass while the oldest of many reads is `longest_ms` old. Returns
 * true if the loop is then overloaded. */
static bool pass(unsigned seconds, uint64_t longest_ms)
{
    const struct queue_waits waits[WAIT_CAUSES] = {
        [WAIT_FOR_TURN] = {.waiting = 5000, .longest_ms = longest_ms},
        [WAIT_FOR_LOG] = {.waiting = 1, .longest_ms = 10}};

    for (unsigned i = 0; i < seconds * 10; i++) {
        now.ms += 100;
        if (overload_is_due(&m, now))
            overload_sample(&m, waits, now);
    }
    assert_int_equal(report().waits[WAIT_FOR_LOG].longest_ms, 0);
    return report().waits[WAIT_FOR_TURN].longest_ms;
}

static void assert_client(struct busy_client c, const char *name, bool is_user)
{
    assert_true(c.us);
    assert_true(slice_equal(slice_of(c.name, c.size), slice_str(name)));
    assert_int_equal(c.is_user, is_user);
}

TEST(short_waits_and_bursts_are_no_overload)
{
    start();
    assert_false(pass(3600, OVERLOAD_WAIT_MS - 1));
    for (unsigned i = 0; i < 100; i++) {
        assert_false(pass(19, 10000));
        assert_false(pass(10, 0));
    }
    now.ms += 3600000; /* the process was suspended */
    assert_false(pass(2, 3600000));
}

TEST(a_short_break_neither_prevents_nor_ends_overload)
{
    start();
    assert_false(pass(15, 500));
    assert_false(pass(1, 0));
    assert_false(pass(6, 500));
    assert_true(pass(1, 500));
    assert_true(pass(9, 0));
    assert_true(pass(3600, 700));
    assert_true(pass(9, 0));
    assert_int_equal(report().waits[WAIT_FOR_TURN].longest_ms, 700);
    assert_false(pass(1, 0));
    assert_false(pass(19, 500));
}

TEST(a_busy_client_is_found_among_many_and_none_is_made_up)
{
    struct overload o;

    start();
    for (unsigned i = 0; i < 10000; i++) {
        char address[32];
        snprintf(address, sizeof address, "10.0.%u.%u:1", i / 256, i % 256);
        overload_count(&m, slice_str(""), address, 300000);
        if (i > 5000)
            overload_count(&m, slice_str("app"), address, 600000);
    }
    o = report();
    assert_client(o.clients[0], "app", true);
    assert_in_range(o.clients[0].us * 100 / o.total_us, 44, 50);
    assert_in_range(o.clients[1].us, 0, 300000);
    pass(120, 0);
    assert_int_equal(report().clients[0].us + report().total_us, 0);
}

TEST(clients_are_added_up_over_connections_and_loops)
{
    struct overload o;

    start();
    overload_count(&m, slice_str("app"), "[::1]:1", 900000);
    overload_count(&m, slice_str(""), "[::1]:2", 300000);
    overload_count(&m, slice_str(""), "[::1]:3", 300000);
    o = report();
    start();
    overload_count(&m, slice_str(""), "[::1]:4", 400000);
    overload_count(&m, slice_str(""), "-", 300000);
    overload_add(&m, &o);
    assert_client(o.clients[0], "[::1]", false);
    assert_int_equal(o.clients[0].us, 1000000);
    assert_client(o.clients[1], "app", true);
    assert_client(o.clients[2], "-", false);
}
