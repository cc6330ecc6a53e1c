/* test_writer.c - what is written when: pacing, seals, segments, full disks. */
#include "raft/wal/format.h"
#include "tests/unit/raft/wal/one_log.h"

static uint64_t append(uint32_t size, uint64_t us)
{
    uint8_t *data = xcalloc(1, size);
    struct wal_entry e = {1, 1, slice_of(data, size)};
    uint64_t ticket = wal_append(wal, 1, wal_last(wal, 1) + 1, &e, 1, false,
                                 at_us(us));
    free(data);
    return ticket;
}

/* A group, durable, and the seal behind it. */
static void begin(void)
{
    wal_reset(wal, 1, 0, 0, no_install, at_us(0));
    disk_pump(&disk, wal, &options, at_us(0));
    disk_pump(&disk, wal, &options, at_us(900000));
    assert_int_equal(wal_durable(wal), 1);
    disk.writes = 0;
}

static bool writing(uint64_t us)
{
    disk_pump(&disk, wal, &options, at_us(us));
    return disk.has_flying;
}

/* A lonely write must not wait for company. */
static void idle_log_writes_at_once(void **state)
{
    (void)state;
    begin();
    disk.hold_writes = true;
    append(10, 1000000);
    assert_true(wal_wake_at(wal).us <= 1000000);
    assert_true(writing(1000000));
}

/* Two writes in flight would make a torn batch look like damage. */
static void one_write_is_in_flight(void **state)
{
    struct wal_effect e;
    uint64_t first, second;
    (void)state;

    begin();
    disk.hold_writes = true;
    first = append(10, 1000000);
    assert_true(writing(1000000));
    second = append(40000, 1000000);
    assert_false(wal_next(wal, at_us(99000000), &e));
    assert_true(wal_durable(wal) < first);
    disk_finish(&disk, wal, &options, STATUS_OK, at_us(99000000));
    assert_int_equal(wal_durable(wal), first);
    disk_finish(&disk, wal, &options, STATUS_OK, at_us(99000000));
    assert_int_equal(wal_durable(wal), second);
}

/* Under load a sync must serve many: it waits for the age of the first pending
 * record, also when the write before ended long ago. */
static void loaded_log_waits_a_millisecond(void **state)
{
    (void)state;
    begin();
    disk.hold_writes = true;
    append(10, 999000);
    assert_true(writing(999000));
    append(10, 1000100);
    append(10, 1000200);
    disk_finish(&disk, wal, &options, STATUS_OK, at_us(1000300));
    assert_false(disk.has_flying);
    assert_int_equal(wal_wake_at(wal).us, 1001100);
    assert_false(writing(1001099));
    assert_true(writing(1001100));
    disk_finish(&disk, wal, &options, STATUS_OK, at_us(1002000));
    assert_int_equal(disk.writes, 2);
    /* Idle again: no waiting. */
    append(10, 1002100);
    assert_true(writing(1002100));
}

/* Broken: a record waits for several times as long as a sync takes. */
static void fast_disk_is_not_paced(void **state)
{
    (void)state;
    begin();
    disk.hold_writes = true;
    append(10, 1000000);
    assert_true(writing(1000000));
    append(10, 1000100);
    disk_finish(&disk, wal, &options, STATUS_OK, at_us(1000300));
    assert_true(disk.has_flying);
}

static void loaded_log_does_not_wait_with_enough(void **state)
{
    (void)state;
    options.pace_bytes = 8192;
    wal_free(wal);
    wal = wal_new(&options, NULL);
    begin();
    disk.hold_writes = true;
    append(10, 999000);
    assert_true(writing(999000));
    append(8000, 1000100);
    disk_finish(&disk, wal, &options, STATUS_OK, at_us(1000200));
    assert_false(disk.has_flying);
    append(200, 1000300);
    assert_true(writing(1000300));
}

/* Without the seal, damage to the last batch could not be told from a torn
 * tail, and would be cut. An idle log writes it once, not for ever. */
static void idle_log_is_sealed_once(void **state)
{
    struct wal_header h;
    (void)state;

    begin();
    append(10, 1000000);
    disk_pump(&disk, wal, &options, at_us(1000000));
    assert_int_equal(disk.writes, 1);
    assert_int_equal(wal_wake_at(wal).us, 1000000 + options.seal_after_us);
    disk_pump(&disk, wal, &options, at_us(1049999));
    assert_int_equal(disk.writes, 1);
    disk_pump(&disk, wal, &options, at_us(1050000));
    assert_int_equal(disk.writes, 2);
    assert_int_equal(
        wal_header_decode(slice_of(disk_bytes(&disk, disk.last_write.segment) +
                                   disk.last_write.offset, WAL_BLOCK), &h),
        WAL_HEADER_OURS);
    assert_int_equal(h.records, 0);
    assert_true(wal_wake_at(wal).us == UINT64_MAX);
    disk_pump(&disk, wal, &options, at_us(90000000));
    assert_int_equal(disk.writes, 2);
}

/* A log that was not sealed when its process died is sealed by the next. */
static void recovered_log_is_sealed(void **state)
{
    (void)state;
    begin();
    append(10, 1000000);
    disk_pump(&disk, wal, &options, at_us(1000000));
    wal_free(wal);
    wal = disk_reopen(&disk, &options);
    disk.writes = 0;
    disk_pump(&disk, wal, &options, at_us(50000));
    assert_int_equal(disk.writes, 2); /* an opening and its seal */
    wal_free(wal);
    wal = disk_reopen(&disk, &options);
    disk_pump(&disk, wal, &options, at_us(50000));
    assert_int_equal(disk.writes, 2); /* sealed: nothing to do */
}

/* After a failed sync the kernel may have thrown the data away: going on
 * would acknowledge what is not there. */
static void failed_write_is_the_end(void **state)
{
    uint64_t ticket;
    (void)state;

    begin();
    disk.hold_writes = true;
    ticket = append(10, 1000000);
    assert_true(writing(1000000));
    disk_finish(&disk, wal, &options, STATUS_IO_ERROR, at_us(1000100));
    assert_true(wal_dead(wal));
    assert_true(wal_durable(wal) < ticket);
    append(10, 1000200);
    assert_false(writing(9000000));
    assert_true(wal_wake_at(wal).us == UINT64_MAX);
}

/* The age of the oldest unwritten record is how a dying disk is noticed. */
static void age_is_of_the_oldest_pending_record(void **state)
{
    (void)state;
    begin();
    disk.hold_writes = true;
    assert_int_equal(wal_oldest_age(wal, at_us(1000000)), 0);
    append(100, 1000000);
    assert_int_equal(wal_pending_bytes(wal), wal_record_size(100));
    assert_true(writing(1000000));
    append(100, 1400000);
    assert_int_equal(wal_oldest_age(wal, at_us(1500000)), 500000);
    disk_finish(&disk, wal, &options, STATUS_OK, at_us(1500000));
    disk_finish(&disk, wal, &options, STATUS_OK, at_us(1500000));
    assert_int_equal(wal_oldest_age(wal, at_us(1500000)), 0);
    assert_int_equal(wal_pending_bytes(wal), 0);
}

/* Would break: a saturated disk that completes each write counts as hung. */
static void a_backlog_that_advances_does_not_age(void **state)
{
    (void)state;
    begin();
    disk.hold_writes = true;
    append(100, 1000000);
    assert_true(writing(1000000));
    append(100, 1000000);
    disk_finish(&disk, wal, &options, STATUS_OK, at_us(1400000));
    assert_int_equal(wal_oldest_age(wal, at_us(1700000)), 300000);
    append(100, 8000000); /* new records do not hide that it hangs now */
    assert_int_equal(wal_oldest_age(wal, at_us(9400000)), 8000000);
}

/* A file is used only once it is there and synced. */
static void writes_wait_for_their_segment(void **state)
{
    (void)state;
    disk.hold_creates = disk.hold_writes = true;
    wal_reset(wal, 1, 0, 0, no_install, at_us(5));
    assert_false(writing(5));
    assert_int_equal(disk.making.segment, 1);
    assert_int_equal(disk.making.recycle_from, 0);
    disk_finish_create(&disk, wal, &options, STATUS_OK, at_us(5));
    assert_true(disk.has_flying);
    assert_int_equal(disk.flying.segment, 1);
    assert_int_equal(disk.making.segment, 2);
}

/* The reserve and one more are kept ready, in the order of their ids. */
static void reserve_is_made_in_advance(void **state)
{
    (void)state;
    begin();
    assert_int_equal(disk.creates, 1 + options.reserve + 1);
    assert_non_null(disk_find(&disk, 4));
    assert_int_equal(wal_bytes(wal), 4u * options.segment_bytes);
    assert_true(wal_accepts_entries(wal));
}

static void fill_segments(unsigned n, uint64_t us)
{
    for (unsigned i = 0; i < n * 6; i++) {
        append(10000, us);
        disk_pump(&disk, wal, &options, at_us(us));
    }
}

/* Released segments are used again: the log does not grow, and blocks that
 * were written before are cheaper to write. */
static void released_segments_are_recycled(void **state)
{
    (void)state;
    begin();
    for (unsigned i = 0; i < 40; i++) {
        fill_segments(1, 1000000 + i);
        wal_release(wal, 1, wal_last(wal, 1));
        disk_pump(&disk, wal, &options, at_us(1000000 + i));
    }
    assert_true(disk.recycles > 30);
    assert_true(disk.creates <= 7);
    assert_int_equal(disk.removes, 0);
    assert_int_equal(wal_bytes(wal),
                     (uint64_t)disk.files * options.segment_bytes);
}

/* After a burst that pinned many segments the surplus is given back. */
static void surplus_segments_are_removed(void **state)
{
    (void)state;
    begin();
    fill_segments(20, 1000000);
    assert_true(disk.files > 20);
    assert_int_equal(wal_bytes(wal),
                     (uint64_t)disk.files * options.segment_bytes);
    wal_release(wal, 1, wal_last(wal, 1));
    disk_pump(&disk, wal, &options, at_us(2000000));
    assert_true(disk.removes > 10);
    /* In use, ready, and one that the next switch recycles. */
    assert_int_equal(disk.files, 1 + options.reserve + 1 + 1);
}

/* Fill `n` segments, then free all of them at once. */
static void burst(unsigned n, uint64_t us)
{
    fill_segments(n, us);
    wal_keep_free(wal, true, at_us(us));
    wal_release(wal, 1, wal_last(wal, 1));
    disk_pump(&disk, wal, &options, at_us(us));
}

/* Would break: each burst removes files, and the next one creates them anew. */
static void a_busy_log_reuses_its_free_segments(void **state)
{
    uint64_t index, released;
    uint32_t group;
    (void)state;

    begin();
    for (unsigned i = 0; i < 10; i++)
        burst(4, 1000000);
    assert_int_equal(disk.removes, 0);
    assert_true(disk.creates <= 4 + WAL_FREE_MAX);
    /* They do not count as log, nor hide who holds the oldest entries. */
    assert_int_equal(wal_used_bytes(wal), 4u * options.segment_bytes);
    released = wal_last(wal, 1);
    fill_segments(2, 1000000);
    assert_true(wal_used_bytes(wal) < wal_bytes(wal));
    assert_true(wal_pinning(wal, &group, &index));
    assert_int_equal(index, released + 1);
}

static void free_segments_go_when_idle_or_short_of_space(void **state)
{
    (void)state;
    begin();
    for (unsigned idle = 0; idle < 2; idle++) {
        wal_instant then = at_us(1000000 + idle * WAL_BUSY_US);

        burst(20, 1000000);
        assert_int_equal(disk.files, 4 + WAL_FREE_MAX);
        wal_keep_free(wal, idle, then);
        disk_pump(&disk, wal, &options, then);
        assert_int_equal(disk.files, 4 + 1);
    }
}

/* An old segment holds the only durable votes until a younger opening restates
 * them: a crash while that is being written must find the old one. */
static void old_segment_stays_until_an_opening_is_durable(void **state)
{
    (void)state;
    begin();
    for (unsigned i = 0; i < 4; i++) {
        append(10000, 1000000);
        disk_pump(&disk, wal, &options, at_us(1000000));
    }
    wal_release(wal, 1, wal_last(wal, 1));
    disk.hold_writes = true;
    while (!disk.has_flying || disk.flying.segment == 1) {
        if (disk.has_flying) /* the footer of segment 1 */
            disk_finish(&disk, wal, &options, STATUS_OK, at_us(1000000));
        append(10000, 1000000);
        wal_release(wal, 1, wal_last(wal, 1));
        disk_pump(&disk, wal, &options, at_us(1000000));
    }
    assert_int_equal(disk.flying.segment, 2);
    assert_int_equal(disk.flying.offset, 0);
    assert_non_null(disk_find(&disk, 1));
    assert_int_equal(disk.recycles, 0);
    disk.hold_writes = false;
    disk_finish(&disk, wal, &options, STATUS_OK, at_us(1000000));
    fill_segments(2, 1000000);
    assert_null(disk_find(&disk, 1));
}

/* A truncation frees the old entries' segment only once it is durable: else a
 * crash would leave neither. */
static void obsolete_segment_stays_until_that_is_durable(void **state)
{
    (void)state;
    begin();
    append(100, 1000000);
    disk_pump(&disk, wal, &options, at_us(1000000));
    /* Fill segment 1 with another group, so that a younger one opens. */
    wal_reset(wal, 2, 0, 0, no_install, at_us(1000000));
    for (unsigned i = 0; i < 8; i++) {
        uint8_t data[10000] = {0};
        struct wal_entry e = {1, 1, slice_of(data, sizeof data)};
        wal_append(wal, 2, i + 1, &e, 1, false, at_us(1000000));
    }
    disk_pump(&disk, wal, &options, at_us(1100000));
    wal_release(wal, 2, 8);
    disk_pump(&disk, wal, &options, at_us(1100000));
    assert_non_null(disk_find(&disk, 1)); /* entry 1 of group 1 */
    disk.hold_writes = true;
    wal_truncate(wal, 1, 1, at_us(1100000));
    disk_pump(&disk, wal, &options, at_us(1100000));
    assert_true(disk.has_flying);
    assert_non_null(disk_find(&disk, 1));
    disk_finish(&disk, wal, &options, STATUS_OK, at_us(1100000));
    assert_null(disk_find(&disk, 1));
}

/* A full disk: the reserve keeps the log going for deletes and votes, the
 * owner is told to take no new data, and it heals when space returns. */
static void full_disk_is_survived_on_the_reserve(void **state)
{
    unsigned tries;
    (void)state;

    begin();
    disk.full = true;
    fill_segments(1, 1000000); /* takes a file: the next cannot be made */
    assert_false(wal_accepts_entries(wal));
    fill_segments(1, 1000000);
    assert_int_equal(wal_pending_bytes(wal), 0); /* still durable */
    tries = disk.failed_creates;
    assert_int_equal(wal_wake_at(wal).us, 1000000 + options.seal_after_us);
    disk_pump(&disk, wal, &options, at_us(1900000));
    assert_int_equal(disk.failed_creates, tries);
    assert_int_equal(wal_wake_at(wal).us, 1000000 + options.retry_us);
    disk_pump(&disk, wal, &options, at_us(2000000));
    assert_int_equal(disk.failed_creates, tries + 1);
    assert_false(wal_accepts_entries(wal));
    disk.full = false;
    disk_pump(&disk, wal, &options, at_us(3000000));
    assert_true(wal_accepts_entries(wal));
}

/* Even with the reserve used up and writes waiting for a file, flushing the
 * stores frees one: no disk is full for ever. */
static void full_disk_heals_by_releasing(void **state)
{
    uint64_t ticket = 0;
    (void)state;

    begin();
    disk.full = true;
    fill_segments(6, 1000000);
    ticket = append(10000, 1000000);
    disk_pump(&disk, wal, &options, at_us(1000000));
    assert_true(wal_pending_bytes(wal) > 0); /* no file left */
    assert_false(disk.has_flying);
    wal_release(wal, 1, 10);
    disk_pump(&disk, wal, &options, at_us(1000001));
    assert_true(disk.recycles > 0);
    wal_release(wal, 1, wal_last(wal, 1) - 10);
    disk_pump(&disk, wal, &options, at_us(1000002));
    assert_true(wal_durable(wal) >= ticket);
    assert_int_equal(wal_pending_bytes(wal), 0);
    assert_false(wal_accepts_entries(wal)); /* the reserve is not whole */
    wal_release(wal, 1, wal_last(wal, 1));
    disk_pump(&disk, wal, &options, at_us(1000003));
    assert_true(wal_accepts_entries(wal));
    assert_true(disk.failed_creates > 0);
}

/* Recycling that fails is not tried in a loop. */
static void failed_recycling_waits(void **state)
{
    struct wal_effect e;
    (void)state;

    begin();
    disk.hold_creates = true;
    fill_segments(2, 1000000);
    wal_release(wal, 1, wal_last(wal, 1));
    disk_finish_create(&disk, wal, &options, STATUS_OK, at_us(1000000));
    assert_true(disk.has_making);
    assert_true(disk.making.recycle_from > 0);
    disk_finish_create(&disk, wal, &options, STATUS_IO_ERROR, at_us(1000000));
    assert_false(disk.has_making);
    assert_non_null(disk_find(&disk, 1));
    assert_false(wal_next(wal, at_us(1000001), &e));
    disk_pump(&disk, wal, &options, at_us(2000000));
    assert_true(disk.has_making);
    assert_int_equal(disk.making.recycle_from, 1);
}

/* Would break: each start of a node on a full disk takes a segment of the
 * reserve; after the fourth it could not even vote. */
static void starts_on_a_full_disk_need_no_more_segments(void **state)
{
    (void)state;
    begin();
    append(100, 1000000);
    disk_pump(&disk, wal, &options, at_us(1000000));
    disk.full = true;
    for (unsigned i = 1; i < 9; i++) {
        uint64_t ticket, now = 2000000 * i;

        wal_free(wal);
        wal = disk_reopen(&disk, &options);
        ticket = wal_vote(wal, 1, i, 7, at_us(now));
        disk_pump(&disk, wal, &options, at_us(now));
        assert_true(wal_durable(wal) >= ticket);
        assert_int_equal(wal_stuck(wal), STATUS_OK);
        disk_pump(&disk, wal, &options, at_us(now + 900000)); /* the seal */
    }
    assert_int_equal(wal_last(wal, 1), 1);
    /* What was written on ends like any other segment when there is space. */
    disk.full = false;
    disk_pump(&disk, wal, &options, at_us(30000000));
    fill_segments(2, 30000000);
    wal_free(wal);
    wal = disk_reopen(&disk, &options);
    assert_int_equal(wal_last(wal, 1), 13);
}

/* Would break: deletes, which free space only later, would use up what votes
 * need; or they would be refused while there is room for them. */
static void the_last_segment_is_not_for_deletes(void **state)
{
    (void)state;
    begin();
    assert_true(wal_accepts_deletes(wal));
    disk.full = true;
    fill_segments(1, 1000000);
    assert_false(wal_accepts_entries(wal));
    assert_true(wal_accepts_deletes(wal));
    fill_segments(1, 1000000);
    assert_false(wal_accepts_deletes(wal));
    assert_int_equal(wal_pending_bytes(wal), 0);
    wal_release(wal, 1, wal_last(wal, 1));
    disk_pump(&disk, wal, &options, at_us(1000001));
    assert_true(wal_accepts_deletes(wal));
}

/* Would break: who waits for the log to be written (cluster init, a stop)
 * would wait for ever, where the answer is known. */
static void a_log_without_any_file_says_why(void **state)
{
    (void)state;
    disk.full = true;
    wal_reset(wal, 1, 0, 0, no_install, at_us(5));
    assert_int_equal(wal_stuck(wal), STATUS_OK); /* not tried yet */
    disk_pump(&disk, wal, &options, at_us(5));
    assert_int_equal(wal_stuck(wal), STATUS_DISK_FULL);
    disk.full = false;
    disk_pump(&disk, wal, &options, at_us(5 + options.retry_us));
    assert_int_equal(wal_stuck(wal), STATUS_OK);
    assert_int_equal(wal_pending_bytes(wal), 0);
}

/* Would break: a file that could not be removed would be forgotten, with the
 * space that it takes, and come back at the next start as a part of the log. It
 * is tried again, but more and more seldom. */
static void a_failed_removal_is_tried_again(void **state)
{
    uint64_t bytes, now = 2000000;
    (void)state;

    begin();
    fill_segments(20, 1000000);
    bytes = wal_bytes(wal);
    disk.no_unlink = true;
    wal_release(wal, 1, wal_last(wal, 1));
    disk_pump(&disk, wal, &options, at_us(now));
    assert_int_equal(disk.failed_removes, 1);
    assert_int_equal(wal_bytes(wal), bytes);
    for (unsigned i = 1; i < 10; i++) {
        assert_true(wal_wake_at(wal).us > now);
        now = wal_wake_at(wal).us;
        disk_pump(&disk, wal, &options, at_us(now));
    }
    assert_true(disk.failed_removes > 5);
    assert_true(now > 100000000);
    disk.no_unlink = false;
    disk_pump(&disk, wal, &options, wal_wake_at(wal));
    assert_true(disk.removes > 10);
    assert_int_equal(wal_bytes(wal),
                     (uint64_t)disk.files * options.segment_bytes);
    assert_true(wal_wake_at(wal).us == UINT64_MAX);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(idle_log_writes_at_once),
        TEST(one_write_is_in_flight),
        TEST(loaded_log_waits_a_millisecond),
        TEST(fast_disk_is_not_paced),
        TEST(loaded_log_does_not_wait_with_enough),
        TEST(idle_log_is_sealed_once),
        TEST(recovered_log_is_sealed),
        TEST(failed_write_is_the_end),
        TEST(age_is_of_the_oldest_pending_record),
        TEST(a_backlog_that_advances_does_not_age),
        TEST(writes_wait_for_their_segment),
        TEST(reserve_is_made_in_advance),
        TEST(released_segments_are_recycled),
        TEST(surplus_segments_are_removed),
        TEST(a_busy_log_reuses_its_free_segments),
        TEST(free_segments_go_when_idle_or_short_of_space),
        TEST(old_segment_stays_until_an_opening_is_durable),
        TEST(obsolete_segment_stays_until_that_is_durable),
        TEST(full_disk_is_survived_on_the_reserve),
        TEST(full_disk_heals_by_releasing),
        TEST(failed_recycling_waits),
        TEST(starts_on_a_full_disk_need_no_more_segments),
        TEST(the_last_segment_is_not_for_deletes),
        TEST(a_log_without_any_file_says_why),
        TEST(a_failed_removal_is_tried_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
