/* test_dial_queue.c - admission order and the limit on concurrent dials. */
#include "tests/unit/test.h"

#include "rpc/dial_queue.h"

enum { MANY = 5 * DIAL_PLACES_MAX, LIMIT_MS = 2000 };

static struct dial_queue line;
static struct dial_ticket tickets[MANY];

/* Enqueues all tickets; the first DIAL_PLACES_MIN are admitted. */
static int setup(void **state)
{
    (void)state;
    dial_queue_init(&line);
    for (unsigned i = 0; i < MANY; i++) {
        tickets[i] = (struct dial_ticket){0};
        if (dial_queue_enter(&line, &tickets[i]) != (i < DIAL_PLACES_MIN))
            return 1;
    }
    return 0;
}

/* Completes `n` dials from index `*at` on, each taking `ms`. */
static void succeed(unsigned *at, unsigned n, uint64_t ms)
{
    for (; n > 0; n--, ++*at) {
        assert_int_equal(tickets[*at].stage, DIAL_PLACED);
        dial_queue_succeeded(&line, MS(ms), MS(LIMIT_MS));
        dial_queue_leave(&line, &tickets[*at]);
        while (dial_queue_next(&line))
            ;
    }
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, NULL)

/* Breaks if a dialer that enters twice loses its position or is admitted
 * twice. */
FIXTURE_TEST(dialers_are_admitted_in_order)
{
    struct dial_ticket *first = &tickets[DIAL_PLACES_MIN], late = {0};

    assert_null(dial_queue_next(&line));
    assert_true(dial_queue_enter(&line, &tickets[0]));
    assert_false(dial_queue_enter(&line, first + 1));
    /* A ticket that leaves while still waiting makes no room for another. */
    dial_queue_leave(&line, first);
    assert_null(dial_queue_next(&line));
    dial_queue_leave(&line, &tickets[0]);
    dial_queue_leave(&line, &tickets[0]);
    assert_false(dial_queue_enter(&line, &late));
    assert_ptr_equal(dial_queue_next(&line), first + 1);
    assert_null(dial_queue_next(&line));
    assert_true(dial_queue_enter(&line, first + 1));
}

/* Breaks if a distant pool takes minutes to connect, or a nearby pool floods
 * its node. */
FIXTURE_TEST(the_limit_adapts_to_latency)
{
    unsigned at = 0;

    succeed(&at, DIAL_PLACES_MIN, LIMIT_MS / 4);
    assert_int_equal(line.placed, 2 * DIAL_PLACES_MIN);
    succeed(&at, 20, LIMIT_MS / 2);
    assert_int_equal(line.placed, 2 * DIAL_PLACES_MIN);
    succeed(&at, 2 * DIAL_PLACES_MAX, 1);
    assert_int_equal(line.placed, DIAL_PLACES_MAX);
    dial_queue_failed(&line);
    assert_int_equal(line.places, DIAL_PLACES_MAX - 1);
    succeed(&at, DIAL_PLACES_MAX, LIMIT_MS / 2 + 1);
    assert_int_equal(line.placed, DIAL_PLACES_MIN);
    dial_queue_failed(&line);
    assert_int_equal(line.places, DIAL_PLACES_MIN);
}

/* Breaks if the connections of a slowly grown pool all redial concurrently. */
FIXTURE_TEST(the_limit_grows_only_on_demand)
{
    struct dial_ticket alone = {0};

    dial_queue_init(&line);
    for (unsigned i = 0; i < MANY; i++) {
        assert_true(dial_queue_enter(&line, &alone));
        dial_queue_succeeded(&line, MS(1), MS(LIMIT_MS));
        dial_queue_leave(&line, &alone);
    }
    assert_int_equal(line.places, DIAL_PLACES_MIN);
}
