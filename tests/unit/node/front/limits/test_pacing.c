/* test_pacing.c - when a limited user's requests start or are refused. */
#include "tests/unit/test.h"

#include "node/front/limits/pacing.h"

enum { SIZE = 100 };

static struct allowance user;
static struct pacing conn;
static uint64_t now, timeout;

static void begin(uint64_t requests, uint64_t bytes, uint64_t connections)
{
    user = (struct allowance){.limits = {requests, bytes, connections}};
    conn = (struct pacing){0};
    now = PACING_SECOND;
    timeout = 0;
}

static uint64_t elapsed_ms(void)
{
    return (now - PACING_SECOND) / PACING_MS;
}

/* Waits for the verdict on a request with `after` bytes of input after it. */
static enum pacing_verdict submit(enum pacing_kind kind, uint64_t bytes,
                                  uint64_t after)
{
    const struct pacing_request r = {
        .kind = kind, .bytes = bytes, .timeout = timeout};
    enum pacing_verdict verdict;

    while (!(verdict = pacing_decide(&conn, &user, &r, now))) {
        assert_true(conn.until > now);
        now = conn.until;
        pacing_resume(&conn, bytes + after, now);
    }
    /* A stalled command asks again, and must not be charged twice. */
    assert_int_equal(pacing_decide(&conn, &user, &r, now), verdict);
    pacing_next(&conn);
    return verdict;
}

/* Would break: a client with a short pipeline gets errors, or a wrong rate. */
TEST(a_steady_excess_is_only_delayed)
{
    begin(100, 0, 0);
    for (unsigned i = 0; i <= 1010; i++)
        assert_int_equal(submit(PACING_REFUSABLE, SIZE, 1500), PACING_START);
    assert_int_equal(elapsed_ms(), 10000);
}

/* Would break: one connection starves another, or each has its own rate. */
TEST(connections_take_turns)
{
    const struct pacing_request r = {.kind = PACING_INDEPENDENT, .bytes = SIZE};
    struct pacing all[20] = {0};

    begin(10, 0, 0);
    for (unsigned i = 0; i < 20; i++) {
        assert_int_equal(pacing_decide(&all[i], &user, &r, now),
                         i < 2 ? PACING_START : PACING_WAIT);
        assert_int_equal(all[i].verdict, i < 12 ? PACING_START : PACING_WAIT);
        if (i && i < 12)
            assert_int_equal(all[i].until, now + PACING_MS * 100 * (i - 1));
    }
}

/* Would break: a large value never passes, or is not paid for. */
TEST(a_large_request_starts_and_leaves_a_debt)
{
    begin(0, 1000, 0);
    assert_int_equal(submit(PACING_REFUSABLE, 10100, 0), PACING_START);
    assert_int_equal(elapsed_ms(), 0);
    assert_int_equal(submit(PACING_CONTROL, SIZE, 0), PACING_START);
    assert_int_equal(submit(PACING_REFUSABLE, SIZE, 0), PACING_OVER_RATE);
    assert_int_equal(elapsed_ms(), 1000);
    assert_int_equal(allowance_wait(&user, now), 9 * PACING_SECOND);
    assert_int_equal(allowance_spare(&user, now).bytes, 0);
    allowance_set(&user, (struct access_limits){.bytes = 2000});
    assert_int_equal(allowance_spare(&user, now).bytes, 200);
}

/* Would break: a subscriber's messages lock its user out for days. */
TEST(the_debt_for_output_is_bounded)
{
    begin(0, 1, 0);
    for (unsigned i = 0; i < 3; i++)
        allowance_charge(&user, UINT64_MAX, now);
    assert_int_equal(allowance_wait(&user, now),
                     PACING_DEBT_MAX - PACING_BURST);
}

/* Would break: a Redis pipeline runs with a command missing in the middle. */
TEST(only_the_last_command_is_refused)
{
    begin(0, 1000, 0);
    allowance_charge(&user, 5100, now);
    assert_int_equal(submit(PACING_REFUSABLE_IF_LAST, SIZE, 0),
                     PACING_OVER_RATE);
    assert_int_equal(submit(PACING_REFUSABLE_IF_LAST, SIZE, 1), PACING_START);
    assert_int_equal(elapsed_ms(), 5000);
}

/* Would break: requests time out unread, overtake a refused one, or are
 * refused as fast as they arrive. */
TEST(a_long_backlog_is_refused_slowly)
{
    uint64_t left = 20000;

    begin(100, 0, 0);
    while (submit(PACING_REFUSABLE, SIZE, --left * SIZE) == PACING_START)
        assert_true(left > 19880);
    assert_in_range(elapsed_ms(), 1000, 1020);
    while (left)
        assert_int_equal(submit(PACING_REFUSABLE, SIZE, --left * SIZE),
                         PACING_OVER_RATE);
    assert_in_range(elapsed_ms(), 3000, 3200);
    assert_int_equal(submit(PACING_REFUSABLE, SIZE, 0), PACING_START);
}

/* Would break: the library resends a delayed write, which then ends UNKNOWN. */
TEST(native_refusals_precede_resends)
{
    uint64_t left = 2000;

    begin(300, 0, 0);
    timeout = 5 * PACING_SECOND;
    while (left--) /* the receive buffer holds 500 requests */
        (void)submit(PACING_REFUSABLE, SIZE, (left < 500 ? left : 500) * SIZE);
    assert_in_range(elapsed_ms(), 300, 550);

    begin(0, 1000, 0);
    allowance_charge(&user, 5000, now);
    timeout = 5 * PACING_SECOND;
    assert_int_equal(submit(PACING_REFUSABLE, SIZE, 0), PACING_OVER_RATE);
    assert_int_equal(elapsed_ms(), 100);
    timeout = 40 * PACING_MS;
    assert_int_equal(submit(PACING_REFUSABLE, SIZE, 0), PACING_OVER_RATE);
    assert_int_equal(elapsed_ms(), 110);
}

/* Would break: thousands of large reads start before one reply is charged. */
TEST(reads_wait_for_large_replies)
{
    struct pacing_request r = {.bytes = 1, .in_flight = 1};

    begin(0, 1000, 0);
    conn.started = 1;
    assert_int_equal(pacing_decide(&conn, &user, &r, now), PACING_WAIT);
    conn.started = 100;
    r.reply_bytes = 200;
    assert_int_equal(pacing_decide(&conn, &user, &r, conn.until), PACING_WAIT);
    r.reply_bytes = 50;
    assert_int_equal(pacing_decide(&conn, &user, &r, conn.until), PACING_START);
}

/* Would break: a lower limit evicts all connections, or none. */
TEST(only_surplus_connections_are_refused)
{
    struct pacing other = {0};

    begin(0, 0, 2);
    assert_true(pacing_join(&conn, &user));
    assert_true(pacing_join(&other, &user));
    allowance_set(&user, (struct access_limits){.connections = 1});
    assert_int_equal(submit(PACING_PATIENT, SIZE, 0), PACING_OVER_CONNECTIONS);
    assert_true(pacing_join(&other, &user));
    pacing_leave(&other, &user);
    assert_int_equal(submit(PACING_PATIENT, SIZE, 0), PACING_START);
}
