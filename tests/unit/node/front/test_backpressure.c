/* test_backpressure.c - memory for what clients do not take. */
#include "tests/unit/test.h"

#include "node/front/backpressure.h"

TEST(values_are_dropped_only_under_a_memory_limit)
{
    assert_false(room_is_exhausted(ROOM_ALL_MAX + 1, 1 << 20));
    budgets_fit(0, 1);
    assert_true(room_is_exhausted(ROOM_ALL_MAX + 1, 1 << 20));
    assert_false(room_is_exhausted(ROOM_ALL_MAX + 1, 100));
    assert_false(room_is_exhausted(ROOM_ALL_MAX, 16 << 20));
    budgets_fit(UINT64_MAX, 1);
}

/* Broken: clients that take what they are sent would wait for those that do
 * not; or all of them together would fill the memory. */
TEST(while_memory_is_short_who_takes_everything_gets_more)
{
    assert_false(room_is_short(ROOM_MANY, 1000));
    assert_true(room_is_short(ROOM_MANY + 1, 1000));
    assert_false(room_is_short(ROOM_ALL_MAX, 0));
    assert_true(room_is_short(ROOM_ALL_MAX + 1, 0));
}

/* Broken: a slow client would be cut off, or one that sleeps hold memory that
 * others need for ever. */
TEST(who_takes_nothing_is_stuck_once_memory_is_short)
{
    struct room_taking t = {.moved = 50};

    assert_false(room_is_stuck(&t, 60, 100, 5, ROOM_ALL_MAX)); /* took some */
    assert_false(room_is_stuck(&t, 360, 100, 5, ROOM_ALL_MAX));
    assert_false(room_is_stuck(&t, 361, 100, 5, ROOM_MANY));
    assert_true(room_is_stuck(&t, 361, 100, 5, ROOM_MANY + 1));
    assert_false(room_is_stuck(&t, 362, 101, 5, ROOM_ALL_MAX));
    assert_false(room_is_stuck(&t, 663, 101, 0, ROOM_ALL_MAX)); /* all */
    assert_false(room_is_stuck(&t, 963, 101, 5, ROOM_ALL_MAX));
    assert_true(room_is_stuck(&t, 964, 101, 5, ROOM_ALL_MAX));
}

/* Broken: the reads of a herd that was killed all run, or a few clients that
 * only closed their sending side get no reply. */
TEST(only_a_crowd_of_silent_half_closed_clients_is_abandoned)
{
    struct room_ending all[ROOM_ENDING_KEPT + 2] = {0};

    for (unsigned look = 0; look <= ROOM_ENDING_LOOKS; look++) {
        unsigned silent = 0;
        for (unsigned i = 0; i < ROOM_ENDING_KEPT; i++)
            assert_false(room_is_abandoned(&all[i], 7, &silent));
        assert_false(room_is_abandoned(&all[ROOM_ENDING_KEPT], look, &silent));
        assert_int_equal(
            room_is_abandoned(&all[ROOM_ENDING_KEPT + 1], 7, &silent),
            look == ROOM_ENDING_LOOKS);
    }
}
