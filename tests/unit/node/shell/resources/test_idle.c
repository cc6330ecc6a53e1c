/* test_idle.c - only a quiet store that has shrunk gives back space. */
#include "tests/unit/test.h"

#include "node/shell/resources/idle.h"

#define MIB (UINT64_C(1) << 20)
enum { MINUTE = 60, HOUR = 3600, KEYS = 1000000, TRICKLE = 20000 };

static struct idle d;
static struct store_usage u;
static uint64_t now_ms;
static unsigned done[IDLE_TRIM_HISTORY + 1];
static bool watch_is_behind;

/* Returns the number of compactions so far. */
static unsigned run(unsigned seconds, uint64_t bytes_per_second)
{
    while (seconds--) {
        enum idle_work work;
        u.written_bytes += bytes_per_second;
        work = idle_look(&d, &u, now_ms += 1000);
        done[work]++;
        if (work == IDLE_TRIM_HISTORY && !watch_is_behind)
            idle_history_trimmed(&d);
    }
    return done[IDLE_COMPACT_DELETED] + done[IDLE_COMPACT_ALL];
}

static void open_store(uint64_t keys, uint64_t bytes)
{
    d = (struct idle){0};
    u = (struct store_usage){.keys = keys, .bytes = bytes};
    memset(done, 0, sizeof done);
    watch_is_behind = false;
    run(1, 0);
}

TEST(an_emptied_store_is_compacted_once_despite_a_trickle)
{
    open_store(0, 0);
    u.keys = KEYS;
    u.bytes = 100 * MIB;
    run(10, 10 * MIB);
    u.keys = 0;
    assert_int_equal(run(HOUR, MIB), 0); /* still busy */
    assert_int_equal(run(MINUTE, TRICKLE), 1);
    assert_int_equal(done[IDLE_COMPACT_ALL], 1);
    u.bytes = MIB / 8;
    assert_int_equal(run(HOUR, TRICKLE), 1);
}

TEST(a_store_that_keeps_its_data_is_left_alone)
{
    open_store(KEYS, 100 * MIB);
    for (unsigned i = 0; i < 100; i++) {
        u.keys = i % 2 ? KEYS : KEYS * 3 / 4;
        run(5, 10 * MIB);
        assert_int_equal(run(10 * MINUTE, TRICKLE), 0);
    }
    assert_int_equal(done[IDLE_TRIM_HISTORY], 0);
}

/* Breaks if a lock beside one huge collection has it rewritten each minute. */
TEST(a_key_that_comes_and_goes_is_no_loss)
{
    open_store(1, 500 * MIB);
    for (unsigned i = 0; i < 100; i++) {
        u.keys = 1 + i % 2;
        assert_int_equal(run(2 * MINUTE, 100), 0);
    }
}

TEST(a_range_delete_counts_although_it_writes_nothing)
{
    open_store(KEYS, 100 * MIB);
    run(HOUR, 0);
    u.keys = 10;
    assert_int_equal(run(1, 0), 1);
    assert_int_equal(run(HOUR, 0), 1);
}

TEST(few_deletes_do_not_rewrite_a_large_store)
{
    open_store(100, 100000 * MIB);
    u.keys = 40;
    run(HOUR, 0);
    assert_int_equal(done[IDLE_COMPACT_DELETED], 1);
    assert_int_equal(done[IDLE_COMPACT_ALL], 0);
}

TEST(deleted_pages_count_but_leave_the_history)
{
    open_store(KEYS, 100 * MIB);
    u.deleted_pages = 20000;
    assert_int_equal(run(HOUR, 0), 0);
    u.deleted_pages = 60000;
    assert_int_equal(run(HOUR, 0), 1);
    assert_int_equal(done[IDLE_TRIM_HISTORY], 0);
}

TEST(a_slow_queue_keeps_its_history)
{
    open_store(0, MIB);
    for (unsigned i = 0; i < 100; i++) {
        u.keys = i % 2 ? 50 : 0;
        run(5 * MINUTE, TRICKLE / 4);
    }
    assert_int_equal(done[IDLE_TRIM_HISTORY], 0);
}

TEST(a_restart_does_not_forget_an_emptied_store)
{
    open_store(0, 100 * MIB);
    assert_int_equal(run(HOUR, 0), 1);
    open_store(0, 4096); /* one of a thousand new groups */
    assert_int_equal(run(HOUR, 0), 0);
}

TEST(the_history_goes_after_three_minutes_unless_it_is_needed)
{
    open_store(KEYS, 100 * MIB);
    u.keys = 0;
    run(3 * MINUTE - 1, 0);
    assert_int_equal(done[IDLE_TRIM_HISTORY], 0);
    watch_is_behind = true;
    run(2, 0);
    watch_is_behind = false;
    run(HOUR, 0);
    assert_int_equal(done[IDLE_TRIM_HISTORY], 3);

    open_store(KEYS, 100 * MIB);
    u.keys = 0;
    run(2 * MINUTE, 0);
    u.keys = KEYS; /* it was loaded again */
    run(HOUR, 0);
    assert_int_equal(done[IDLE_TRIM_HISTORY], 0);
}
