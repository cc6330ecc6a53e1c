/* test_feed_order.c - an ordered feed across slot moves and group removals. */
#include "node/front/redis/feed/feed.h"

#include "tests/unit/node/core/core_test.h"

enum { WAITS = -1, PASSES = 0 };

static struct feed feed = {.ordered = true};
static instant now;

/* Gives the feed a map with the groups 0 to `last`. */
static void follow(uint32_t last, uint32_t next_group)
{
    static struct map_group groups[] = {{.id = 0}, {.id = 1}, {.id = 2},
                                        {.id = 3}};
    static struct cluster_map map = {.groups = groups};

    map.n_groups = last + 1;
    map.next_group = next_group;
    feed_follow(&feed, &map, now);
}

/* Tells the feed that group 1 received slots from group `former`, whose events
 * up to version `until` must come first. Returns WAITS if group 1 is held back,
 * PASSES if not, or the ID of the group whose events were lost. */
static int at_mark(uint32_t former, uint64_t until)
{
    struct feed_group *g = feed_group_find(&feed, 1);

    feed.lost = 0;
    feed_changed(&feed, g, 1,
                 &(struct key_events){.former = former, .until = until});
    return feed_ask(&feed, g, FEED_CHANGES, now) ? (int)feed.lost : WAITS;
}

/* Starts a feed of two groups, and sets its position in the second to version
 * 10. */
static int begin(void **state UNUSED)
{
    follow(2, 3);
    assert_true(feed.n == 2 && feed.groups[1].position == AWAIT_FROM_NOW);
    feed_probed(&feed, &feed.groups[1], 10);
    return 0;
}

static int end(void **state UNUSED)
{
    feed_stop(&feed);
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, begin, end)

/* Breaks if every group removal is reported as lost events. */
FIXTURE_TEST(a_group_that_was_read_to_its_end_is_no_gap)
{
    assert_int_equal(at_mark(2, 10), PASSES);
    follow(1, 3);
    assert_int_equal(at_mark(2, 10), PASSES);
}

/* Breaks if a paused node silently loses events, or waits forever. */
FIXTURE_TEST(unread_events_of_a_removed_group_are_one_gap)
{
    assert_int_equal(at_mark(2, 11), WAITS);
    follow(1, 3);
    assert_int_equal(at_mark(2, 11), 2);
    assert_int_equal(at_mark(2, 12), PASSES);
}

FIXTURE_TEST(a_group_that_no_map_showed_is_a_gap)
{
    follow(2, 4);
    assert_int_equal(at_mark(3, 5), 3);
}

/* Breaks if a new group is mistaken for a removed one, so that its events
 * arrive out of order. */
FIXTURE_TEST(a_group_of_a_later_map_is_waited_for)
{
    assert_int_equal(at_mark(3, 5), WAITS);
    follow(3, 4);
    assert_int_equal(at_mark(3, 5), WAITS);
    feed_group_find(&feed, 3)->position = 5;
    assert_int_equal(at_mark(3, 5), PASSES);
}

/* Breaks if notifications cause periodic traffic to idle groups. */
FIXTURE_TEST(only_an_unknown_position_is_probed)
{
    follow(3, 4);
    now.ms += FEED_STALE_MS;
    assert_true(feed_ask(&feed, &feed.groups[0], FEED_PROBE, now));
    assert_false(feed_ask(&feed, &feed.groups[1], FEED_PROBE, now));
    assert_false(feed_ask(&feed, &feed.groups[2], FEED_PROBE, now));
    assert_false(feed_retry(&feed));
    feed_failed(&feed.groups[0], FEED_PROBE, now);
    assert_true(feed_retry(&feed));
    assert_true(feed_ask(&feed, &feed.groups[0], FEED_PROBE, now));
}

/* Breaks if replies pile up during a slow delivery, or if events that are
 * queued for delivery count as lost when their group is removed. */
FIXTURE_TEST(taken_rows_count_as_read_but_pause_the_group)
{
    struct feed_group *g = &feed.groups[1];
    struct buf sent = {0}, rows;

    key_events_append(&sent, &(struct key_event_row){.key = slice_str("k")});
    assert_true(feed_ask(&feed, g, FEED_CHANGES, now));
    feed_changed(&feed, g, 11,
                 &(struct key_events){.rows = reader_of(buf_slice(&sent))});
    assert_int_equal(at_mark(2, 11), WAITS);
    rows = feed_take(&feed, g);
    assert_int_equal(at_mark(2, 11), PASSES);
    assert_false(feed_ask(&feed, g, FEED_CHANGES, now));
    feed_resume(g);
    assert_true(feed_ask(&feed, g, FEED_CHANGES, now) && g->position == 11);
    assert_true(slice_equal(buf_slice(&rows), buf_slice(&sent)));
    buf_release(&sent);
    buf_release(&rows);
}

/* Breaks if a group without a leader blocks SUBSCRIBE forever. */
FIXTURE_TEST(the_wait_for_positions_is_limited)
{
    assert_false(feed_has_started(&feed, now));
    assert_true(feed_has_started(&feed, instant_add(now, MS(FEED_STALE_MS))));
    feed_probed(&feed, &feed.groups[0], 1);
    assert_true(feed_has_started(&feed, now));
    feed_stop(&feed);
    assert_false(feed_has_started(&feed, now));
}
