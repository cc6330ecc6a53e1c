/* test_slow_log.c - the slow log's bounds, order and log syncs. */
#include "tests/unit/test.h"

#include "node/shell/resources/slow_log.h"

static uint64_t add(struct slow_log *s, uint64_t now_ms, uint64_t took_ms)
{
    struct slow_request r = {.duration_us = took_ms * 1000};

    slow_log_add(s, &r, (instant){now_ms});
    return r.sync_us;
}

static void must_hold(struct slow_log *s, uint64_t newest, unsigned n)
{
    struct buf all = {0};
    struct slow_request e;
    struct reader r;

    assert_int_equal(slow_log_length(s), n);
    assert_int_equal(slow_log_read(s, UINT64_MAX, &all), n);
    r = reader_of(buf_slice(&all));
    for (unsigned i = 0; i < n; i++) {
        assert_int_equal(
            slow_request_decode(reader_bytes(&r, reader_u32(&r)), &e), 0);
        assert_int_equal(e.id, newest - i);
    }
    buf_release(&all);
}

/* Breaks if the log grows without bound, or loses its order when the ring
 * wraps. */
TEST(only_the_newest_are_kept)
{
    struct slow_log s;

    slow_log_init(&s, 1000);
    assert_false(slow_log_is_slow(&s, 999));
    assert_true(slow_log_is_slow(&s, 1000));
    s.threshold_us = -1;
    assert_false(slow_log_is_slow(&s, UINT32_MAX));
    for (unsigned i = 0; i < 300; i++)
        add(&s, 1, 1);
    must_hold(&s, 299, SLOW_LOG_LENGTH_DEFAULT);
    slow_log_set_length_max(&s, SLOW_LOG_LENGTH_MAX);
    for (unsigned i = 0; i < SLOW_LOG_LENGTH_MAX; i++)
        add(&s, 1, 1);
    must_hold(&s, SLOW_LOG_LENGTH_MAX + 299, SLOW_LOG_LENGTH_MAX);
    slow_log_reset(&s);
    add(&s, 1, 1);
    must_hold(&s, SLOW_LOG_LENGTH_MAX + 300, 1);
    slow_log_set_length_max(&s, 0);
    add(&s, 1, 1);
    must_hold(&s, 0, 0);
    slow_log_release(&s);
}

/* Breaks if a slow request is blamed on a sync that ended long before it. */
TEST(the_longest_sync_meanwhile_is_noted)
{
    struct slow_log s;

    slow_log_init(&s, 0);
    slow_log_synced(&s, (instant){10000}, 900000);
    slow_log_synced(&s, (instant){10001}, 50);
    slow_log_synced(&s, (instant){10500}, 700);
    assert_int_equal(add(&s, 10600, 1000), 900000);
    assert_int_equal(add(&s, 10600, 200), 700);
    assert_int_equal(add(&s, 10000 + 64 * SLOW_LOG_SYNC_SPANS, 100), 0);
    slow_log_release(&s);
}
