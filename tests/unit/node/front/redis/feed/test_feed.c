/* test_feed.c - when the change feed requires clients to flush their caches. */
#include "node/front/redis/feed/feed.h"

#include "tests/unit/node/core/core_test.h"

static struct map_group groups[] = {{.id = 0}, {.id = 1}, {.id = 2}};
static struct cluster_map map;
static struct feed feed;
static instant now;

static void probe(uint32_t group, uint64_t version)
{
    struct feed_group *g = feed_group_find(&feed, group);

    assert_true(feed_ask(&feed, g, FEED_PROBE, now));
    feed_probed(&feed, g, version);
}

static bool flushes_after(uint64_t ms)
{
    now.ms += ms;
    return feed_must_flush(&feed, now);
}

/* Starts a change feed that follows one data group, from version 10. */
static int begin(void **state UNUSED)
{
    map = (struct cluster_map){.n_groups = 2, .groups = groups};
    feed_follow(&feed, &map, now);
    assert_false(feed_ask(&feed, &feed.groups[0], FEED_CHANGES, now));
    assert_false(flushes_after(1) || feed.ready);
    probe(1, 10);
    assert_true(flushes_after(1) && feed.ready);
    return 0;
}

static int end(void **state UNUSED)
{
    feed_stop(&feed);
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, begin, end)

FIXTURE_TEST(an_idle_group_that_answers_flushes_nothing)
{
    for (unsigned i = 0; i < 20; i++) {
        assert_false(feed_ask(&feed, &feed.groups[0], FEED_PROBE, now));
        assert_false(flushes_after(FEED_PROBE_MS));
        probe(1, 10);
    }
}

/* Breaks if values read during an outage, even just before its end, stay
 * cached. */
FIXTURE_TEST(an_outage_flushes_repeatedly_and_at_its_end)
{
    assert_false(flushes_after(FEED_STALE_MS - 2));
    assert_true(flushes_after(1));
    assert_false(flushes_after(FEED_FLUSH_MS - 1));
    assert_true(flushes_after(1));
    probe(1, 10);
    assert_true(flushes_after(1));
    assert_false(flushes_after(FEED_FLUSH_MS));
}

/* A probe asks a group for its latest version. The feed is up to date only once
 * it has processed the changes up to that version. Breaks if a probe alone
 * suffices, while the feed waits on a deposed leader. */
FIXTURE_TEST(a_probe_counts_when_its_changes_are_taken)
{
    struct feed_group *g = &feed.groups[0];
    struct key_event_row row = {.key = slice_str("k"), .version = 12};
    struct buf rows = {0};

    assert_true(feed_ask(&feed, g, FEED_CHANGES, now));
    now.ms += FEED_STALE_MS;
    probe(1, 12);
    key_events_append(&rows, &row);
    feed_changed(&feed, g, 12,
                 &(struct key_events){.rows = reader_of(buf_slice(&rows))});
    buf_release(&rows);
    assert_true(flushes_after(0) && feed.stale);
    assert_false(feed_ask(&feed, g, FEED_CHANGES, now));
    feed_resume(g);
    assert_true(flushes_after(0) && !feed.stale);
    assert_true(g->position == 12 && feed_ask(&feed, g, FEED_CHANGES, now));
}

/* Breaks if a leader change causes a flush or loses the feed's position. */
FIXTURE_TEST(only_missing_changes_are_a_gap)
{
    struct feed_group *g = &feed.groups[0];

    assert_true(feed_ask(&feed, g, FEED_CHANGES, now));
    feed_failed(g, FEED_CHANGES, now);
    assert_false(feed_ask(&feed, g, FEED_CHANGES, now));
    assert_false(flushes_after(FEED_RETRY_MS));
    assert_true(feed_ask(&feed, g, FEED_CHANGES, now) && g->position == 10);
    feed_changed(&feed, g, 99, &(struct key_events){.missing = true});
    assert_true(flushes_after(0) && g->position == 99);
}

FIXTURE_TEST(new_removed_and_recovered_groups_flush)
{
    uint32_t run = feed.run;

    map.n_groups = 3;
    feed_follow(&feed, &map, now);
    assert_false(flushes_after(1));
    probe(2, 5);
    assert_true(flushes_after(1));
    map.n_groups = 2;
    feed_follow(&feed, &map, now);
    assert_true(flushes_after(1) && feed.groups[0].position == 10);
    map.recovered = 7;
    feed_follow(&feed, &map, now);
    assert_true(flushes_after(1) && feed.run != run);
    probe(1, 3);
    assert_true(flushes_after(1) && feed.groups[0].position == 3);
}

/* Breaks if keys that changed in a short-lived group stay cached forever. */
FIXTURE_TEST(slots_from_an_unknown_group_flush)
{
    map.n_groups = 3;
    feed_follow(&feed, &map, now);
    feed_changed(&feed, &feed.groups[0], 11, &(struct key_events){.former = 2});
    assert_false(flushes_after(1));
    feed_changed(&feed, &feed.groups[0], 12, &(struct key_events){.former = 3});
    assert_true(flushes_after(1));
}

FIXTURE_TEST(a_retry_ends_the_pause)
{
    struct feed_group *g = &feed.groups[0];

    feed_failed(g, FEED_CHANGES, now);
    assert_false(feed_ask(&feed, g, FEED_CHANGES, now));
    feed_retry(&feed);
    assert_true(feed_ask(&feed, g, FEED_CHANGES, now));
    assert_false(feed_ask(&feed, g, FEED_PROBE, now));
}
