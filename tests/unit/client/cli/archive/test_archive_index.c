/* test_archive_index.c - an archive's window, and the cut for a time. */
#include "tests/unit/client/cli/archive/sample_archive.h"

static uint64_t find(uint64_t ms)
{
    uint64_t cut;

    assert_true(
        archive_index_find(&sample.index, sample.index.timelines, ms, &cut));
    return cut;
}

#define FIXTURE_TEST(f) TEST_WITH(f, sample_begin, sample_end)

FIXTURE_TEST(a_time_selects_the_last_cut_up_to_it)
{
    sample_cuts(990, 1020);
    assert_int_equal(sample_load()->newest_ms, 0);
    sample_base(990);
    sample_base(1005);
    assert_int_equal(sample_load()->oldest_ms, SAMPLE_TIME(992));
    assert_int_equal(sample_load()->newest_ms, SAMPLE_TIME(1020));
    for (unsigned cut = 992; cut <= 1020; cut++) {
        assert_int_equal(find(SAMPLE_TIME(cut)), cut);
        assert_int_equal(find(SAMPLE_TIME(cut) + 999), cut);
    }
}

/* Breaks if a lost file hides earlier cuts, or is passed over in silence. */
FIXTURE_TEST(a_missing_file_matters_only_if_needed)
{
    sample_cuts(1, 20);
    sample_base(1);
    sample_head(20);
    sample_load();
    for (unsigned lost = 4; lost <= 20; lost++) {
        unlink(sample_log_path(lost));
        for (unsigned cut = 3; cut < lost; cut++)
            assert_int_equal(find(SAMPLE_TIME(cut)), cut);
        assert_int_equal(find(SAMPLE_TIME(lost - 1) + 1), lost);
        assert_true(find(SAMPLE_TIME(20)) >= lost);
        sample_cut(lost);
    }
}

FIXTURE_TEST(a_pending_upload_differs_from_a_loss)
{
    sample_base(1);
    sample_cuts(1, 9);
    sample_cuts(11, 9 + ARCHIVE_UPLOADS_MAX);
    assert_int_equal(sample_load()->last, 9);
    assert_int_equal(sample.index.n_damage, 0);
    sample_cut(10 + ARCHIVE_UPLOADS_MAX);
    assert_int_equal(sample_load()->last, 10 + ARCHIVE_UPLOADS_MAX);
    sample_head(99);
    assert_int_equal(sample_load()->last, 99);
    must_say(sample.index.damage[0].text, "099 is missing");
}

/* Breaks if a restore would take an older timeline for the latest. */
FIXTURE_TEST(a_base_of_a_newer_release_makes_its_timeline_unreadable)
{
    const struct archive_base base = {1, .exact = 3,
                                      .level = FEATURE_LEVEL + 1};
    struct buf file = {0};

    archive_base_encode(&base, slice_str(""), &file);
    sample_put(archive_base_record_name(sample.timeline.text, 1, 0), &file);
    assert_true(sample_load()->unreadable);
    must_say(sample.index.damage[0].text, "written by a newer release");
}
