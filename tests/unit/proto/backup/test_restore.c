/* test_restore.c - the encoding of restore requests and replies. */
#include "tests/unit/test.h"

#include "proto/backup/restore.h"

/* Breaks if records are restored at the wrong position or with lower
 * versions. */
TEST(steps_round_trip)
{
    const struct restore_request in = {.what = RESTORE_PAGE, .group = 3,
                                       .version = 1ull << 50, .clock = 4,
                                       .flags = RESTORE_LAST,
                                       .at = slice_str("here"),
                                       .items = slice_str("many items")};
    struct restore_request out;
    struct buf b = {0};

    restore_request_encode(&in, &b);
    assert_int_equal(restore_request_decode(buf_slice(&b), &out), STATUS_OK);
    assert_int_equal(out.what, in.what);
    assert_int_equal(out.group, in.group);
    assert_int_equal(out.version, in.version);
    assert_int_equal(out.clock, in.clock);
    assert_int_equal(out.flags, in.flags);
    assert_true(slice_equal(out.at, in.at));
    assert_true(slice_equal(out.items, in.items));
    for (size_t n = 0; n < 36; n++)
        assert_int_equal(restore_request_decode(slice_of(b.data, n), &out),
                         STATUS_BAD_MESSAGE);
    put_u32(b.data + 24, RESTORE_REPLAY << 1);
    assert_int_equal(restore_request_decode(buf_slice(&b), &out),
                     STATUS_INVALID);
    put_u32(b.data + 24, 0);
    put_u32(b.data, RESTORE_WHAT_LAST + 1);
    assert_int_equal(restore_request_decode(buf_slice(&b), &out),
                     STATUS_INVALID);
    buf_release(&b);
}

/* Breaks if a resumed restore skips records. */
TEST(states_round_trip)
{
    const struct restore_state in = {RESTORE_COPYING, slice_str("place")};
    struct restore_state out;
    struct buf b = {0};

    restore_state_encode(&in, &b);
    assert_int_equal(restore_state_decode(buf_slice(&b), &out), STATUS_OK);
    assert_int_equal(out.phase, RESTORE_COPYING);
    assert_true(slice_equal(out.at, in.at));
    assert_int_equal(restore_state_decode(slice_of(b.data, 7), &out),
                     STATUS_BAD_MESSAGE);
    put_u32(b.data, RESTORE_DONE + 1);
    assert_int_equal(restore_state_decode(buf_slice(&b), &out),
                     STATUS_BAD_MESSAGE);
    buf_release(&b);
}

/* Breaks if a restored cluster reissues the fencing tokens of an earlier
 * restore. */
TEST(each_restore_begins_above_the_earlier_ones)
{
    const uint64_t taken = UINT64_C(1800000000000), hour = 3600000;
    const uint64_t in_an_hour = UINT64_C(1) << 40;
    uint64_t first = restore_version(5000, taken, taken + hour);

    assert_true(first > 5000 + in_an_hour);
    assert_true(restore_version(5000, taken, taken + 2 * hour) >
                first + in_an_hour);
    assert_true(restore_version(7, taken - hour, taken + 2 * hour) >
                first + in_an_hour); /* from an older backup */
    /* Versions must still grow if the current time reads as 0. */
    assert_true(restore_version(first, taken + hour, 0) > first);
}

/* Would break: one group's wrong clock expires the keys of all others. */
TEST(a_clock_far_ahead_is_not_restored)
{
    const uint64_t now = UINT64_C(1800000000000), hour = 3600000;

    assert_int_equal(restore_clock(now - hour, now), now - hour);
    assert_int_equal(restore_clock(now + 1000, now), now + 1000);
    assert_int_equal(restore_clock(now + hour, now), now);
    assert_int_equal(restore_clock(now + hour, 0), now + hour);
}
