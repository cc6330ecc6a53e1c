/* test_inline_reads.c - when an event loop reads files itself, and when it uses
 * workers. */
#include "tests/unit/node/shell/cold.h"

#include "node/shell/store/read/inline_reads.h"

static enum status get(struct cold *c, struct inline_reads *n, unsigned i)
{
    struct store_value v;
    struct buf key = {0};
    enum status st =
        inline_reads_get(n, c->store, cold_key(&key, i), SIZE_MAX, &v);

    assert_int_equal(v.bytes.size, st == STATUS_OK ? COLD_VALUE_BYTES : 0);
    store_value_release(&v);
    buf_release(&key);
    return st;
}

/* Would break: heartbeats wait behind thousands of reads. */
TEST(a_turn_spends_only_so_much)
{
    struct inline_reads n = {0};

    inline_reads_record(&n, 0, INLINE_READS_TURN_US - 1, false);
    assert_true(inline_reads_allowed(&n, INLINE_READS_TURN_US));
    inline_reads_record(&n, INLINE_READS_TURN_US, INLINE_READS_TURN_US + 1,
                        false);
    assert_false(inline_reads_allowed(&n, INLINE_READS_TURN_US + 1));
    assert_false(inline_reads_is_cold(&n, INLINE_READS_TURN_US + 1));
    inline_reads_turn(&n);
    assert_true(inline_reads_allowed(&n, INLINE_READS_TURN_US + 1));
}

/* Breaks if an event loop blocks on the disk in every iteration, or never tries
 * inline reads again. */
TEST(after_a_sleep_workers_read_for_a_while)
{
    const uint64_t end = 300 + INLINE_READS_AFTER_MS * UINT64_C(1000);
    struct inline_reads n = {0};

    inline_reads_record(&n, 100, 300, true);
    inline_reads_turn(&n);
    assert_true(inline_reads_is_cold(&n, end - 1));
    assert_false(inline_reads_allowed(&n, end - 1));
    assert_true(inline_reads_allowed(&n, end));
}

/* Would break: under a cold load, a loop waits for the disk every second. */
TEST(a_loop_does_not_try_while_workers_wait)
{
    const uint64_t after = INLINE_READS_AFTER_MS * UINT64_C(1000);
    struct inline_reads n = {0};

    inline_reads_follow(&n, 1, 0); /* the reads of another loop */
    assert_true(inline_reads_allowed(&n, 0));
    inline_reads_record(&n, 0, 0, true);
    inline_reads_follow(&n, 2, 100);
    inline_reads_follow(&n, 2, 200);
    assert_false(inline_reads_allowed(&n, after + 99));
    assert_true(inline_reads_allowed(&n, after + 100));
}

/* Would break: one cold read in a thousand sends all others to workers; or a
 * long warm period lets the loop block for just as long. */
TEST(rare_short_sleeps_are_tolerated)
{
    struct inline_reads n = {0};

    for (unsigned i = 1; i < 100000; i++)
        inline_reads_record(&n, 0, 200, i % 1000 == 0);
    inline_reads_record(&n, 0, INLINE_READS_CREDIT_MAX_US - 1, true);
    assert_false(inline_reads_is_cold(&n, 0));
    inline_reads_record(&n, 0, 200, true);
    assert_true(inline_reads_is_cold(&n, 200));
}

TEST_WITH(a_loop_reads_a_file_only_while_it_may, cold_setup, cold_teardown)
{
    struct cold *c = *state;
    struct inline_reads far = {.cold_until_us = UINT64_MAX};
    struct inline_reads spent = {.spent_us = INLINE_READS_TURN_US};

    assert_int_equal(get(c, &far, 500), STATUS_INCOMPLETE);
    assert_int_equal(get(c, &spent, 500), STATUS_INCOMPLETE);
    assert_int_equal(get(c, &(struct inline_reads){0}, 500), STATUS_OK);
    assert_int_equal(get(c, &(struct inline_reads){0}, COLD_KEYS),
                     STATUS_NOT_FOUND);
}

/* Breaks if reading prefetched data still needs a worker. */
TEST_WITH(what_is_in_memory_is_read_at_any_time, cold_setup, cold_teardown)
{
    struct cold *c = *state;
    struct inline_reads far = {.cold_until_us = UINT64_MAX};
    struct buf key = {0};

    store_warm(c->store, cold_key(&key, 500), 0, 0);
    assert_int_equal(get(c, &far, 500), STATUS_OK);
    assert_int_equal(get(c, &far, 500), STATUS_OK);
    assert_int_equal(far.spent_us, 0);
    buf_release(&key);
}
