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

/* Returns the laps over 20 rows until the first victim. */
static unsigned laps(struct hand h, bool busy)
{
    recent_uses_fit(&h.uses, 0);
    for (unsigned lap = 1; lap < 100; lap++) {
        hand_wrap(&h);
        for (uint32_t i = 0; i < 20; i++) {
            const struct operation o = {.op = OP_GET, .key = slice_of(&i, 4)};
            if (busy)
                hand_note(&h, &o);
            if (!hand_pass(&h, o.key)) {
                recent_uses_release(&h.uses);
                return lap;
            }
        }
    }
    recent_uses_release(&h.uses);
    return 0;
}

/* Would break: eviction stalls if few of a group's keys have a deadline. */
TEST(a_sparse_hand_goes_by_its_rows)
{
    struct hand h = {.keys = 1000000, .sparse = true};

    assert_int_equal(laps(h, true), 3);
    h.cold = h.keys;
    h.passed = 20;
    assert_int_equal(laps(h, false), 1);
}

/* Would break: in a large table, idle keys look as recent as busy ones. */
TEST(a_sparse_hand_spares_an_idle_key_only_once)
{
    const struct operation idle = {.op = OP_SET, .key = slice_str("idle")};
    const struct operation busy = {.op = OP_GET, .key = slice_str("busy")};
    struct hand h = {.keys = 100000, .sparse = true};

    recent_uses_fit(&h.uses, h.keys);
    hand_note(&h, &idle);
    for (unsigned lap = 0; lap < 2; lap++) {
        hand_note(&h, &busy);
        assert_true(hand_pass(&h, busy.key));
        assert_int_equal(hand_pass(&h, idle.key), lap == 0);
        hand_wrap(&h);
    }
    recent_uses_release(&h.uses);
}
