/* test_hand.c - the hand makes progress, whatever clients read. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/jobs/eviction/hand.h"

/* Returns the victims among `rows` keys, which were all just read if `busy`. */
static unsigned victims(struct hand h, uint32_t rows, bool busy)
{
    unsigned n = 0;

    recent_uses_fit(&h.uses, 0);
    hand_wrap(&h);
    for (uint32_t i = 0; i < rows; i++) {
        const struct operation o = {.op = OP_GET, .key = slice_of(&i, 4)};
        if (busy)
            hand_note(&h, &o);
        if (!hand_pass(&h, o.key)) {
            hand_evict(&h);
            n++;
        }
    }
    recent_uses_release(&h.uses);
    return n;
}

/* Would break: a cache of busy keys stalls its writers. */
TEST(one_row_in_eight_goes_after_a_barren_lap)
{
    assert_int_equal(victims((struct hand){.keys = 100}, 100, true), 0);
    assert_int_equal(victims((struct hand){.keys = 100}, 180, true), 10);
}

TEST(an_urgent_hand_does_not_wait_for_a_long_lap)
{
    struct hand h = {.keys = 1000000};

    assert_int_equal(victims(h, HAND_DEBT_MAX + 80, true), 0);
    h.urgent = true;
    assert_int_equal(victims(h, HAND_DEBT_MAX, true), 0);
    assert_int_equal(victims(h, HAND_DEBT_MAX + 80, true), 10);
}

TEST(a_cold_hand_passes_the_older_half)
{
    struct hand h = {.keys = 100};

    assert_int_equal(victims(h, 60, false), 60);
    h.cold = 1;
    assert_int_equal(victims(h, 60, false), 10);
    h.urgent = true;
    h.keys = 4ul * HAND_DEBT_MAX;
    assert_int_equal(victims(h, 2 * HAND_DEBT_MAX, false), 0);
}
