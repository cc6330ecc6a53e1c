/* test_due_filter.c - the filter errs only toward reading. */
#include "tests/unit/node/core/core_test.h"

#include "node/machine/state/due_filter.h"

static struct due_filter f;

static void add(const char *key, uint8_t kind, uint64_t deadline)
{
    due_filter_add(
        &f, &(struct layout_deadline){deadline, kind, 0, slice_str(key)});
}

static bool matches(const char *key, uint64_t next_due, uint64_t clock_ms)
{
    return due_filter_matches(&f, slice_str(key), next_due, clock_ms);
}

static void scan(uint64_t from, uint64_t horizon, uint64_t reached)
{
    due_filter_begin_scan(&f, from, horizon, 1);
    due_filter_end_scan(&f, reached);
}

/* Would break: a SET loses an expiry event, or the filter fills up for good. */
TEST(a_key_matches_until_its_line_is_swept)
{
    scan(100, 200, UINT64_MAX);
    add("k", LAYOUT_DATA, 100);
    add("h", LAYOUT_FIELDS, 150);
    add("later", LAYOUT_DATA, 200);
    assert_true(matches("k", 100, 100));
    assert_false(matches("k", 101, 199));
    assert_false(matches("later", 100, 199));
    assert_true(matches("h", 150, 150));
    assert_true(due_filter_has_fields(&f, 150, 199));
    assert_false(due_filter_has_fields(&f, 151, 199));
    due_filter_release(&f);
}

/* Would break: a SET trusts the filter for deadlines that no scan has seen. */
TEST(all_keys_match_outside_the_scanned_time)
{
    const uint64_t far = UINT64_C(1) << 33;

    assert_true(matches("k", 100, 100));
    scan(100, 200, 150); /* too many lines */
    assert_false(matches("k", 100, 149));
    assert_true(matches("k", 100, 150));
    assert_true(matches("k", 99, 149));
    scan(300, 400, 500); /* the clock has jumped */
    assert_false(matches("k", 300, 399));
    assert_true(matches("k", 299, 399));
    assert_true(matches("k", 300, 400));
    scan(far, far + 100, UINT64_MAX);
    add("k", LAYOUT_DATA, far); /* beyond the table's 32 bits */
    assert_true(matches("k", far, far));
    scan(far + 100, far + 200, UINT64_MAX);
    assert_true(matches("k", far, far + 100));
    assert_false(matches("k", far + 100, far + 100));
    due_filter_begin_scan(&f, far + 200, far + 300, 1);
    due_filter_release(&f); /* a snapshot arrives */
    due_filter_end_scan(&f, UINT64_MAX);
    assert_true(matches("k", far + 200, far + 200));
}
