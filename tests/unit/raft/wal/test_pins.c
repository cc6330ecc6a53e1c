/* test_pins.c - who keeps the oldest segment, and how it is let go. */
#include "raft/wal/format.h"
#include "tests/unit/raft/wal/one_log.h"
#include "tests/unit/test.h"

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* What pins the oldest segment is named, so that its owner can flush; after a
 * copy forward nothing pins it. */
FIXTURE_TEST(pinning_group_is_named_and_can_be_moved)
{
    uint8_t data[9000] = {0};
    struct wal_entry big = {1, 1, slice_of(data, sizeof data)};
    struct wal_entry e[2] = {entry(1, "idle"), entry(1, "too")};
    struct wal_recovered *found;
    uint32_t group;
    uint64_t index;

    wal_reset(wal, 8, 0, 0, no_install, at_us(0));
    wal_reset(wal, 9, 0, 0, no_install, at_us(0));
    wal_append(wal, 9, 1, e, 2, false, at_us(0));
    pump();
    assert_false(wal_pinning(wal, &group, &index)); /* being written */
    for (unsigned i = 1; i <= 12; i++) {
        wal_append(wal, 8, i, &big, 1, false, at_us(0));
        pump();
    }
    wal_release(wal, 8, 12);
    assert_true(wal_pinning(wal, &group, &index));
    assert_int_equal(group, 9);
    wal_append(wal, 9, 1, e, 1, true, at_us(0));
    group = 0;
    assert_true(wal_pinning(wal, &group, &index)); /* entry 2 still does */
    assert_int_equal(group, 9);
    wal_append(wal, 9, 2, e + 1, 1, true, at_us(0));
    pump();
    assert_false(wal_pinning(wal, &group, &index));
    assert_null(disk_find(&disk, 1));
    wal_free(wal);
    wal = NULL;
    /* The copies are all that is left of them. */
    found = disk_recover(&disk, &options);
    assert_int_equal(found->n_damage, 0);
    assert_int_equal(recovered_group(found, 9)->first, 1);
    assert_int_equal(recovered_group(found, 9)->last, 2);
    assert_true(slice_equal(wal_recovered_entry(found, 9, 1).data,
                            slice_str("idle")));
    assert_true(slice_equal(wal_recovered_entry(found, 9, 2).data,
                            slice_str("too")));
    wal_recovered_free(found);
}

/* Would break: a legal load that leaves very many entries behind one that pins
 * the oldest segment would end the node when that is to be copied. */
FIXTURE_TEST(what_lies_too_far_behind_is_not_copied)
{
    struct wal_entry e = entry(1, "x");

    wal_free(wal);
    options.rewrite_max = 4;
    wal = wal_new(&options, NULL);
    assert_false(wal_may_rewrite(wal, 8, 1));
    wal_reset(wal, 8, 0, 0, no_install, at_us(0));
    for (unsigned i = 1; i <= 5; i++)
        wal_append(wal, 8, i, &e, 1, false, at_us(0));
    assert_false(wal_may_rewrite(wal, 8, 1));
    assert_true(wal_may_rewrite(wal, 8, 2));
    assert_true(wal_may_rewrite(wal, 8, 5));
    assert_false(wal_may_rewrite(wal, 8, 6));
    wal_append(wal, 8, 2, &e, 1, true, at_us(0));
    wal_release(wal, 8, 2);
    assert_false(wal_may_rewrite(wal, 8, 2));
}

/* Would break: where many groups keep a full disk's log, each would be found
 * only when the one before it has let go. */
FIXTURE_TEST(all_who_pin_are_named)
{
    static uint8_t data[9000];
    struct wal_entry big = {1, 1, slice_of(data, sizeof data)};
    struct wal_entry e = entry(1, "idle");
    uint32_t at = 0, group, sum = 0;
    uint64_t index;

    for (uint32_t g = 1; g <= 9; g++) {
        wal_reset(wal, g, 0, 0, no_install, at_us(0));
        if (g != 4)
            wal_append(wal, g, 1, &e, 1, false, at_us(0));
    }
    for (unsigned i = 2; i <= 12; i++)
        wal_append(wal, 9, i, &big, 1, false, at_us(0));
    pump();
    while (wal_pinning_next(wal, &at, &group, &index)) {
        assert_int_equal(index, 1);
        wal_release(wal, group, 1);
        sum += group;
    }
    assert_int_equal(sum, 45 - 4);
    at = 0;
    assert_true(wal_pinning_next(wal, &at, &group, &index));
    assert_int_equal(group, 9);
    assert_int_equal(index, 2);
}
