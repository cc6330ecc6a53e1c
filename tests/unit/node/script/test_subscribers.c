/* test_subscribers.c - a node's copy of the subscription counts. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/script/subscribers.h"
#include "proto/map/map.h"

static struct subscribers *t;

static int setup(void **state UNUSED)
{
    t = subscribers_new(1 << 20, 1);
    return 0;
}

static int teardown(void **state UNUSED)
{
    subscribers_free(t);
    return 0;
}

/* Applies a report of one row. A name with a star is a pattern. */
static bool report(uint32_t node, enum subscribers_report kind, uint64_t number,
                   const char *name, int32_t change)
{
    struct buf b = {0};
    bool current;

    subscribers_report_begin(&b, 0, kind, number);
    subscribers_report_add(&b, 0, false, strchr(name, '*'), slice_str(name),
                           change);
    current = subscribers_apply(t, node, buf_slice(&b));
    buf_release(&b);
    return current;
}

static uint64_t count(const char *channel)
{
    return subscribers_count(t, 0, false, slice_str(channel));
}

static bool is_routed(const char *channel)
{
    static struct map_node node = {.id = 1};
    static struct cluster_map map = {.nodes = &node, .n_nodes = 1};
    bool gets = false;

    subscribers_route(t, &map, false, slice_str(channel), 4096, &gets);
    return gets;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Breaks if a node or a pattern is left out, or a dead node counts forever. */
FIXTURE_TEST(counts_add_up_over_nodes_and_patterns)
{
    assert_true(report(1, SUBSCRIBERS_SNAPSHOT, 7, "news", 2));
    assert_true(report(2, SUBSCRIBERS_SNAPSHOT, 1, "n*", 3));
    assert_int_equal(count("news"), 5);
    assert_int_equal(count("other"), 0);
    assert_int_equal(subscribers_count(t, 0, true, slice_str("news")), 0);
    assert_int_equal(subscribers_count(t, 20, false, slice_str("news")), 0);
    assert_true(report(1, SUBSCRIBERS_CHANGES, 8, "news", -2));
    assert_int_equal(count("news"), 3);
    for (unsigned i = 0; i < SUBSCRIBERS_SILENT_TICKS; i++) {
        assert_true(report(1, SUBSCRIBERS_CHANGES, 9 + i, "news", !i));
        subscribers_tick(t);
    }
    assert_int_equal(count("news"), 1);
}

/* Breaks if a lost or damaged report leaves wrong counts for good. */
FIXTURE_TEST(a_gap_needs_a_snapshot)
{
    struct buf b = {0};

    assert_true(report(1, SUBSCRIBERS_SNAPSHOT, 1, "a", 1));
    assert_false(report(1, SUBSCRIBERS_CHANGES, 3, "b", 1));
    assert_false(report(1, SUBSCRIBERS_CHANGES, 4, "b", 1));
    assert_int_equal(count("b"), 2);
    assert_true(report(1, SUBSCRIBERS_SNAPSHOT, 4, "b", 2));
    assert_int_equal(count("a"), 0);
    subscribers_report_begin(&b, 0, SUBSCRIBERS_CHANGES, 5);
    subscribers_report_add(&b, 0, false, true, slice_str("a*"), 1);
    while (b.size--)
        assert_false(subscribers_apply(t, 1, buf_slice(&b)));
    assert_int_equal(count("a"), 0);
    buf_release(&b);
}

/* Breaks if memory or matching is unbounded, or a bound hides a listener. */
FIXTURE_TEST(beyond_a_bound_somebody_may_listen)
{
    char name[16];

    for (unsigned patterns = 0; patterns < 2; patterns++) {
        assert_true(report(1, SUBSCRIBERS_SNAPSHOT, UINT64_MAX, "a", 1));
        assert_false(is_routed("other"));
        for (unsigned i = 0; i < (patterns ? 5000 : 50000); i++) {
            snprintf(name, sizeof name, "%u%s", i, patterns ? "*" : "");
            report(1, SUBSCRIBERS_CHANGES, i, name, 1);
        }
        assert_int_equal(count("other"), 1);
        assert_true(is_routed("other"));
        assert_true(report(1, SUBSCRIBERS_SNAPSHOT, 0, "a", 1));
        assert_int_equal(count("other"), 0);
    }
}
