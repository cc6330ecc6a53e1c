/* test_retention.c - a shorter retention takes a day. */
#include "tests/unit/test.h"

#include "client/agent/retention.h"

enum { DAY = RETENTION_DELAY_MS };

static const struct archive_label settled = {.keep_ms = 90};
static const struct archive_label pending = {{0}, 90, 3, DAY};

static void must_be(struct archive_label l, uint64_t keep_ms,
                    uint64_t pending_ms, uint64_t due_ms)
{
    assert_int_equal(l.keep_ms, keep_ms);
    assert_int_equal(l.pending_ms, pending_ms);
    assert_int_equal(l.due_ms, due_ms);
}

#define NEXT(label, ...)                                                       \
    retention_next(label, &(struct retention_request){__VA_ARGS__})

TEST(the_day_passes_on_both_clocks)
{
    must_be(NEXT(settled, 3, false, 5, 7), 90, 3, DAY + 7);
    must_be(NEXT(pending, 3, false, DAY, DAY - 1), 90, 3, DAY);
    must_be(NEXT(pending, 0, false, DAY - 1, DAY), 90, 3, DAY);
    must_be(NEXT(pending, 3, false, DAY, DAY), 3, 0, 0);
    must_be(NEXT(pending, 0, false, DAY, DAY), 3, 0, 0);
    must_be(NEXT(settled, 3, true), 3, 0, 0);
}

TEST(another_value_cancels_the_pending_one)
{
    must_be(NEXT(pending, 90, false, DAY, DAY), 90, 0, 0);
    must_be(NEXT(pending, 91), 91, 0, 0);
    must_be(NEXT(pending, 2, false, DAY, DAY), 90, 2, DAY + DAY);
}

TEST(an_unknown_retention_is_endless)
{
    const struct archive_label lost = {0};

    must_be(NEXT(lost, 0), 0, 0, 0);
    must_be(NEXT(lost, 90), 0, 90, DAY);
    assert_int_equal(retention_cutoff(0, 100), 0);
    assert_int_equal(retention_cutoff(101, 100), 0);
    assert_int_equal(retention_cutoff(90, 100), 10);
}

TEST(nothing_is_shortened_beside_a_rival)
{
    must_be(NEXT(pending, 3, true, DAY, DAY, RIVALRY_POSSIBLE), 90, 3, DAY);
    must_be(NEXT(pending, 3, true, DAY, DAY, RIVALRY_CERTAIN), 90, 0, 0);
    must_be(NEXT(pending, .rivalry = RIVALRY_CERTAIN), 90, 0, 0);
    must_be(NEXT(pending, 91, .rivalry = RIVALRY_CERTAIN), 91, 0, 0);
}
