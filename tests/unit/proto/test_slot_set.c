/* test_slot_set.c - sets of slots and their bytes. */
#include "tests/unit/test.h"

#include "proto/base/rng.h"
#include "proto/slot_set.h"

static void assert_round_trip(const struct slot_set *s, size_t bytes_max)
{
    struct slot_set got;
    struct buf b = {0};

    slot_set_encode(s, &b);
    assert_in_range(b.size, 0, bytes_max);
    assert_int_equal(slot_set_decode(buf_slice(&b), &got), STATUS_OK);
    assert_memory_equal(&got, s, sizeof got);
    buf_release(&b);
}

/* Breaks if nodes disagree about the slots of a move. */
TEST(sets_round_trip)
{
    static const unsigned one_in[] = {1, 2, 10, 1000, SLOT_COUNT};
    struct slot_set s = {0};
    struct rng rng;

    assert_round_trip(&s, 0);
    slot_set_add(&s, 0);
    slot_set_add(&s, SLOT_COUNT - 1);
    assert_int_equal(slot_set_count(&s), 2);
    assert_round_trip(&s, 8);
    rng_init(&rng, 7);
    for (unsigned k = 0; k < ARRAY_LEN(one_in); k++) {
        s = (struct slot_set){0};
        for (unsigned i = 0; i < SLOT_COUNT; i++)
            if (!rng_below(&rng, one_in[k]))
                slot_set_add(&s, i);
        assert_round_trip(&s, k ? SLOT_SET_BYTES : 4);
    }
}

static void assert_refused(const uint16_t *runs, size_t bytes)
{
    struct slot_set s;

    assert_int_equal(slot_set_decode(slice_of(runs, bytes), &s),
                     STATUS_BAD_MESSAGE);
}

/* Breaks if a peer's input can write past the end of the set. */
TEST(malformed_runs_are_refused)
{
    static const uint8_t large[SLOT_SET_BYTES + 4];
    struct slot_set s;

    assert_refused((const uint16_t[]){5, 4}, 4);
    assert_refused((const uint16_t[]){5, SLOT_COUNT}, 4);
    assert_refused((const uint16_t[]){5, 6, 6, 7}, 8);
    assert_refused((const uint16_t[]){5, 6}, 3);
    assert_int_equal(slot_set_decode(slice_of(large, sizeof large), &s),
                     STATUS_BAD_MESSAGE);
}

TEST(overlap_is_detected)
{
    struct slot_set a = {0}, b = {0};

    slot_set_add(&a, 77);
    slot_set_add(&b, 78);
    assert_false(slot_set_overlaps(&a, &b));
    slot_set_add(&b, 77);
    assert_true(slot_set_overlaps(&a, &b));
}

/* Breaks if the encoding in the log differs from that of earlier releases. */
TEST(runs_are_used_only_if_they_are_shorter)
{
    struct slot_set s = {0};
    struct buf b = {0};

    for (unsigned runs = 1; runs <= SLOT_SET_BYTES / 4 + 1; runs++) {
        slot_set_add(&s, 3 * runs);
        buf_clear(&b);
        buf_u8(&b, 0);
        slot_set_encode(&s, &b);
        assert_int_equal(b.size - 1, MIN_OF(4 * runs, SLOT_SET_BYTES));
        assert_int_equal(!memcmp(b.data + 1, s.bits, b.size - 1),
                         4 * runs >= SLOT_SET_BYTES);
    }
    buf_release(&b);
}

TEST(sets_are_combined)
{
    struct slot_set a = {0}, b = {0}, both, either;

    slot_set_add(&a, 0);
    slot_set_add(&a, SLOT_COUNT - 1);
    slot_set_add(&b, SLOT_COUNT - 1);
    slot_set_add(&b, SLOT_COUNT - 2);
    both = either = a;
    slot_set_unite(&either, b.bits);
    assert_int_equal(slot_set_count(&either), 3);
    slot_set_intersect(&both, b.bits);
    assert_int_equal(slot_set_count(&both), 1);
    assert_true(slot_set_has(&both, SLOT_COUNT - 1));
    slot_set_subtract(&a, b.bits);
    assert_int_equal(slot_set_count(&a), 1);
    assert_true(slot_set_has(&a, 0));
}
