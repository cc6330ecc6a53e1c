/* test_notify_positions.c - which removals of groups lose notifications. */
#include "node/front/redis/pubsub/notify_positions.h"

#include "tests/unit/node/core/core_test.h"

enum { WAITS = -1, PASSES = 0 };

static struct notify_positions positions;

/* A map with the groups up to `last`. */
static void follow(uint32_t last, uint32_t next_group)
{
    static struct map_group groups[] = {{.id = 0}, {.id = 1}, {.id = 2},
                                        {.id = 3}};
    static struct cluster_map map = {.groups = groups};
    struct rng rng;

    rng_init(&rng, 1);
    map.n_groups = last + 1;
    map.next_group = next_group;
    notify_positions_follow(&positions, &map, &rng);
}

/* Group 1 has taken slots. Gives WAITS, PASSES or the group that is lost. */
static int at_mark(uint32_t former, uint64_t until)
{
    struct notify_position *p = notify_positions_find(&positions, 1);
    uint32_t lost;

    p->former = former;
    p->until = until;
    return notify_positions_pass(&positions, p, &lost) ? (int)lost : WAITS;
}

/* Two groups; the second has been read up to version 10. */
static int begin(void **state UNUSED)
{
    follow(2, 3);
    assert_true(positions.n == 2 && positions.all[1].after == AWAIT_FROM_NOW);
    positions.all[1].after = 10;
    return 0;
}

static int end(void **state UNUSED)
{
    notify_positions_release(&positions);
    return 0;
}

/* Broken: every removal raises a false alarm. */
static void a_group_that_was_read_to_its_end_is_no_gap(void **state UNUSED)
{
    assert_int_equal(at_mark(2, 10), PASSES);
    follow(1, 3);
    assert_int_equal(at_mark(2, 10), PASSES);
}

/* Broken: a node that was paused loses events silently, or waits for ever. */
static void unread_events_of_a_removed_group_are_one_gap(void **state UNUSED)
{
    assert_int_equal(at_mark(2, 11), WAITS);
    follow(1, 3);
    assert_int_equal(at_mark(2, 11), 2);
    assert_int_equal(at_mark(2, 12), PASSES);
}

static void a_group_that_no_map_showed_is_a_gap(void **state UNUSED)
{
    follow(2, 4);
    assert_int_equal(at_mark(3, 5), 3);
}

/* Broken: it is taken for a removed group, and its events come too late. */
static void a_group_of_a_later_map_is_waited_for(void **state UNUSED)
{
    assert_int_equal(at_mark(3, 5), WAITS);
    follow(3, 4);
    assert_int_equal(at_mark(3, 5), WAITS);
    notify_positions_find(&positions, 3)->after = 5;
    assert_int_equal(at_mark(3, 5), PASSES);
}

#define POSITIONS(test) cmocka_unit_test_setup_teardown(test, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        POSITIONS(a_group_that_was_read_to_its_end_is_no_gap),
        POSITIONS(unread_events_of_a_removed_group_are_one_gap),
        POSITIONS(a_group_that_no_map_showed_is_a_gap),
        POSITIONS(a_group_of_a_later_map_is_waited_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
