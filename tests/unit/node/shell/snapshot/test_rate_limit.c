/* test_rate_limit.c - the byte rate holds for any piece size and for late
 * callers. */
#include "tests/unit/test.h"

#include "node/shell/snapshot/rate_limit.h"
#include "proto/base/macros.h"

enum { PIECE = 256 * 1024, RATE = 100 << 20 };

/* Breaks if a snapshot saturates disk and network, or stays far below its rate.
 * The caller wakes up to a millisecond late. */
TEST(pieces_go_at_the_rate)
{
    struct rate_limit p = {.rate = RATE};
    uint64_t now = 5000000, end = now + 2000000, bytes = 0;

    for (unsigned i = 0; now < end; i++) {
        uint64_t wait = rate_limit_take(&p, now, PIECE);
        if (wait)
            now += wait + i % 1000;
        else
            bytes += PIECE;
    }
    assert_in_range(bytes, 2 * (uint64_t)RATE * 98 / 100,
                    2 * (uint64_t)RATE * 102 / 100);
}

/* Breaks if an idle hour allows a large burst. */
TEST(a_pause_is_not_saved_up)
{
    struct rate_limit p = {.rate = RATE};
    unsigned at_once = 0;

    assert_int_equal(rate_limit_take(&p, 1, PIECE), 0);
    while (!rate_limit_take(&p, 3600000000u, PIECE))
        at_once++;
    assert_in_range(at_once, 1, 4);
}

/* Breaks if a piece larger than one second's allowance waits forever. */
TEST(without_a_limit_or_beyond_it_all_gets_through)
{
    struct rate_limit slow = {.rate = 1000}, none = {0};

    assert_int_equal(rate_limit_take(&slow, 1, PIECE), 0);
    assert_int_equal(rate_limit_take(&slow, 1 + 300000000, PIECE), 0);
    for (unsigned i = 0; i < 1000; i++)
        assert_int_equal(rate_limit_take(&none, 1, PIECE), 0);
}

/* Breaks if a recent transfer is not reported as active, so that slow writes
 * cannot be attributed to it. */
TEST(it_moves_for_half_a_second)
{
    struct rate_limit p = {.rate = RATE};

    assert_false(rate_limit_is_active(&p, 10000000));
    assert_int_equal(rate_limit_take(&p, 10000000, PIECE), 0);
    assert_true(rate_limit_is_active(&p, 10400000));
    assert_false(rate_limit_is_active(&p, 10600000));
}

/* Breaks if writes wait for a disk that a snapshot keeps busy, or a snapshot
 * never finishes on a disk that is always slow. */
TEST(slow_syncs_make_it_slower)
{
    assert_int_equal(rate_limit_for_syncs(RATE, 500, 500), RATE);
    assert_int_equal(rate_limit_for_syncs(RATE, 500, 2000), RATE);
    assert_int_equal(rate_limit_for_syncs(RATE, 500, 4000), RATE / 2);
    assert_int_equal(rate_limit_for_syncs(RATE, 500, 1000000), RATE / 8);
    assert_int_equal(rate_limit_for_syncs(RATE, 10000, 19000), RATE);
    assert_int_equal(rate_limit_for_syncs(0, 500, 1000000), 0);
}
