/* test_location.c - how the agent finds its place in an archive. */
#include "tests/unit/client/cli/archive/agent/sample.h"

static const uint8_t ours[ID_BYTES] = {1}, theirs[ID_BYTES] = {2};
static const struct archive_timeline founder = {.primary.cluster = {1}};

static void put_timeline(const char *timeline, uint64_t start)
{
    struct buf file = {0};

    archive_point_encode(&(struct archive_point){start, 100 * start, start},
                         &file);
    put(archive_name_in(timeline, "timeline"), file);
}

static void must_end(uint64_t complete, uint64_t last)
{
    struct location_tail tail;

    assert_false(location_find_tail(&location, &founder, &tail));
    assert_string_equal(tail.timeline.text, NEW);
    assert_int_equal(tail.complete, complete);
    assert_int_equal(tail.last.id, 100 * last);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(a_survey_notices_growth)
{
    struct rivals r = {0};

    put_timeline(OLD, 1);
    put_child(3);
    assert_false(location_survey(&location, &founder, &r));
    put_log(OLD, 2, 4);
    assert_false(location_survey(&location, &founder, &r));
    assert_false(location_survey(&location, &founder, &r));
    assert_int_equal(r.count, 2);
    assert_true(r.ends[0].own && !r.ends[1].own);
    assert_int_equal(r.ends[0].last.id, 400);
    assert_int_equal(r.ends[0].changes, 1);
    assert_int_equal(r.ends[1].changes, 0);
    rivals_release(&r);
}

FIXTURE_TEST(an_archive_belongs_to_one_cluster)
{
    put(archive_name_in("lost+found", "x"), (struct buf){0});
    assert_int_equal(location_claim(&location, ours), LOCATION_OURS);
    file_put(path_of(root, "README"), slice_str("a note"));
    assert_int_equal(location_claim(&location, theirs), LOCATION_FOREIGN);
    assert_int_equal(location_claim(&location, ours), LOCATION_OURS);
}

FIXTURE_TEST(each_primary_continues_its_own_timeline)
{
    struct archive_timeline west = {.start = {7, 0xbb}, .primary = {1, {2}},
                                    .parent = OLD, .lineage = {1}};
    const struct archive_timeline back = {.primary = {2, {1}}, .parent = NEW};
    struct location_tail tail;

    put_timeline(OLD, 1);
    assert_int_equal(location_find_tail(&location, &west, &tail),
                     STORAGE_MISSING);
    assert_false(location_put_child(&location, &west, 0));
    assert_false(location_find_tail(&location, &founder, &tail));
    assert_string_equal(tail.timeline.text, OLD);
    put_timeline("000002-000000ff", 9); /* the founder had a gap meanwhile */
    assert_false(location_find_tail(&location, &west, &tail));
    assert_string_equal(tail.timeline.text, NEW);
    assert_int_equal(location_find_tail(&location, &back, &tail),
                     STORAGE_MISSING);
    assert_int_equal(tail.generation, 2);

    /* The child knows what the lost label said. */
    assert_false(location_has_label(&location, ours));
    assert_int_equal(location_claim(&location, theirs), LOCATION_FOREIGN);
    assert_int_equal(location_claim(&location, ours), LOCATION_OURS);
    assert_true(location_has_label(&location, ours));
    assert_false(location_has_label(&location, theirs));
}

FIXTURE_TEST(a_foreign_file_is_not_replaced_by_a_label)
{
    file_put(path_of(root, "archive"), slice_str("mail"));
    assert_int_equal(location_claim(&location, ours), LOCATION_FOREIGN);
    must_say(location.error.text, "contains 'archive'");
    assert_int_equal(file_size(path_of(root, "archive")), 4);
}

/* A kill leaves holes among concurrent uploads, also across folders. */
FIXTURE_TEST(the_log_ends_at_an_interrupted_upload)
{
    put_timeline(OLD, 5000);
    put_timeline(NEW, 996);
    must_end(996, 996);
    put_log(NEW, 997, 998);
    put(archive_part_name(NEW, 1000, 0), (struct buf){0});
    must_end(998, 998);
    put_log(NEW, 1001, 1002);
    must_end(998, 1002);
    put_log(NEW, 999, 999);
    must_end(999, 1002);
    put_log(NEW, 1000, 1000);
    must_end(1002, 1002);
}

FIXTURE_TEST(a_pruned_folder_is_not_a_hole)
{
    struct log_size size = {0};
    struct buf changes = {0};

    put_timeline(NEW, 1);
    put_base(NEW, 1001);
    put_log(NEW, 1000, 1003);
    must_end(1003, 1003);
    /* Only changes count, or an idle cluster would take a base every hour. */
    memset(buf_grow(&changes, 500), 0, 500);
    put(archive_log_name(NEW, 1002), changes);
    assert_false(location_measure_log(&location, NEW, 1001, 1003, &size));
    assert_int_equal(size.files, 1);
    assert_int_equal(size.bytes, 500);
    assert_int_equal(location_measure_log(&location, NEW, 1001, 1004, &size),
                     STORAGE_MISSING);
    must_say(location.error.text, "000000001004 is missing");
}

static uint64_t keep_after_restart(void)
{
    location.label.keep_ms = 0;
    assert_int_equal(location_claim(&location, ours), LOCATION_OURS);
    return location.label.keep_ms;
}

FIXTURE_TEST(only_a_new_archive_gets_the_default_retention)
{
    assert_int_equal(keep_after_restart(), LOCATION_KEEP_DEFAULT_MS);
    location.label.keep_ms = 90;
    assert_false(location_put_label(&location, &location.label));
    assert_int_equal(keep_after_restart(), 90);
    put_timeline(NEW, 1);
    file_flip(path_of(root, "archive"), 40);
    assert_int_equal(keep_after_restart(), 0);
}
