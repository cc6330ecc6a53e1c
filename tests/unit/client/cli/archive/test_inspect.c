/* test_inspect.c - `archive list` and `archive verify`. */
#include "client/cli/archive/delete_burst.h"
#include "client/cli/archive/growth.h"
#include "client/cli/archive/inspect.h"
#include "tests/unit/client/cli/archive/sample_archive.h"

#define AT "2023-11-14 22:13:" /* cut N is at second 20 + N */

static char printed[16384];
static struct cli cli;

static struct cli *begin(void)
{
    sample_load();
    memset(printed, 0, sizeof printed);
    cli.out = cli.err = fmemopen(printed, sizeof printed - 1, "w");
    return &cli;
}

static void must_end(int code, int expected, const char *text)
{
    fclose(cli.out);
    must_say(printed, text);
    assert_int_equal(code, expected);
}

static void must_verify(int expected, const char *text)
{
    must_end(inspect_verify(begin(), &sample.index), expected, text);
}

static int two_bases(void **state)
{
    struct buf file = {0};
    int failed = sample_begin(state);

    archive_label_encode(&(struct archive_label){0}, &file);
    sample_put((struct archive_name){ARCHIVE_LABEL_NAME}, &file);
    archive_point_encode(&(struct archive_point){0}, &file);
    sample_put(archive_name_in(sample.timeline.text, "timeline"), &file);
    sample.parts = 2;
    sample_cuts(1, 20);
    sample_base(1);
    sample_base(10);
    sample_head(20);
    return failed;
}

#define FIXTURE_TEST(f) TEST_WITH(f, two_bases, sample_end)

FIXTURE_TEST(a_listing_warns_of_a_gap)
{
    sample.late_ms = 3600000;
    sample_cuts(21, 22);
    must_end(inspect_cuts(begin(), &sample.index, SAMPLE_MS + 60000, 1000), 0,
             "is in a gap");
}

FIXTURE_TEST(verify_names_every_bad_file_once)
{
    must_verify(0, "intact: 2 bases and 20 log files");
    unlink(sample_log_path(6));
    file_put(sample_log_path(7), slice_str("junk"));
    for (unsigned part = 0; part < 2; part++)
        unlink(sample_path(archive_part_name(sample.timeline.text, 17, part)));
    unlink(sample_log_path(20));
    must_verify(EXIT_REFUSED, "found 5 problems");
    must_say(printed, "006 is missing");
    must_say(printed, "007 is damaged");
    must_say(printed, "017.1 is missing");
    must_say(printed, "020 is missing");
    must_say(printed, "from " AT "23.000 UTC to " AT "25.000");
    must_say(printed, "from " AT "32.000 UTC to " AT "36.000");
    must_say(printed, "--at '" AT "36.000 UTC'");
}

FIXTURE_TEST(verify_crosses_switches)
{
    sample_child(2, 20);
    sample_child(3, 20);
    sample_cuts(21, 25);
    must_verify(0, "intact: 2 bases and 25 log files");
    must_say(printed, "000003-00000000: restorable from " AT "40.000 UTC to " AT
                      "45");
    must_end(inspect_salvage(begin(), &sample.index, NULL), EXIT_NOT_FOUND,
             "no changes");
    sample_timeline(1);
    unlink(sample_log_path(20));
    must_verify(EXIT_REFUSED, "found 1 problem;");
    must_say(printed, "--at '" AT "39");
}

FIXTURE_TEST(salvage_lists_lost_keys)
{
    sample_child(2, 17);
    sample_cuts(18, 18);
    must_end(inspect_timelines(begin(), &sample.index), 0, "promotion: 3;");
    must_end(inspect_salvage(begin(), &sample.index, NULL), 0,
             "put\tconflict\tdefault\tcut\n"
             "delete\tconflict\tdefault\tgone\n"
             "put\tconflict\tdefault\tk18\n"
             "put\t-\tdefault\tk19\n"
             "put\t-\tdefault\tk20\ntimeline");
    must_end(inspect_salvage(begin(), &sample.index, "7"), EXIT_REFUSED,
             "no timeline '7'");
    sample_timeline(1);
    unlink(sample_log_path(19));
    must_end(inspect_salvage(begin(), &sample.index, "1"), EXIT_REFUSED,
             "incomplete");
    must_say(printed, "k20");
}

/* Writes a child's first log file, which has a catalog. */
static void put_catalog(uint64_t cut, uint64_t forced)
{
    const struct archive_log log = {
        .sequence = cut, .number = cut, .id = sample.ids + cut,
        .previous_id = sample.ids + cut - 1, .time_ms = SAMPLE_TIME(cut),
        .catalog_sequence = cut};
    struct buf catalog = {0}, file = {0};
    struct backup_manifest m;
    struct archive_base base;

    assert_int_equal(archive_index_base(&sample.index,
                                        sample_load()->bases->record_name.text,
                                        &base, &catalog), ARCHIVE_READ_OK);
    assert_int_equal(archive_catalog_decode(buf_slice(&catalog), &m), 0);
    m.n_groups = 1;
    m.groups->version = forced;
    buf_clear(&catalog);
    backup_manifest_encode(&m, &catalog);
    archive_log_encode(&log, buf_slice(&catalog), slice_str(""), &file);
    mkdir(sample_path(archive_folder_name(sample.timeline.text, cut)), 0700);
    sample_put(archive_log_name(sample.timeline.text, cut), &file);
    backup_manifest_release(&m);
    buf_release(&catalog);
}

static void must_salvage(int expected, const char *text)
{
    must_end(inspect_salvage(begin(), &sample.index, NULL), expected, text);
}

/* Breaks if a heartbeat from after a switch's final cut counts as lost writes,
 * or if one is ignored without proof of a switch. */
FIXTURE_TEST(only_a_switch_voids_a_late_heartbeat)
{
    struct buf file = {0};

    archive_point_encode(&(struct archive_point){1, 1, SAMPLE_TIME(30)}, &file);
    sample_put(archive_heartbeat_name(0), &file);
    sample_child(2, 20);
    must_salvage(EXIT_REFUSED, "could take writes");
    put_catalog(21, 2);
    must_salvage(EXIT_REFUSED, "could take writes");
    put_catalog(21, 1); /* without the archive, and before its claim */
    must_salvage(EXIT_REFUSED, "could take writes");
    put_catalog(21, 0);
    must_salvage(EXIT_NOT_FOUND, "no changes");
    sample_child(3, 21);
    put_catalog(22, 3); /* a later forced promotion */
    must_salvage(EXIT_NOT_FOUND, "no changes");
    sample_timeline(1);
    sample_cut(21); /* a copy of the old primary went on */
    must_salvage(EXIT_REFUSED, "could take writes");
}

/* Replaces a log file of the current timeline by one with only a flush. */
static void put_flush(uint64_t cut)
{
    static const uint8_t key[COPY_FLUSH_KEY_BYTES] = {'u'};
    const struct archive_log log = {
        .sequence = cut, .number = cut, .id = sample.ids + cut,
        .previous_id = sample.ids + cut - 1, .time_ms = SAMPLE_TIME(cut),
        .flushes = 1};
    struct buf items = {0}, file = {0};

    copy_item_append(&(struct copy_item){COPY_FLUSH, SLOT_COUNT,
                                         slice_of(key, sizeof key),
                                         slice_str("")}, &items);
    archive_log_encode(&log, slice_str(""), buf_slice(&items), &file);
    sample_put(archive_log_name(sample.timeline.text, cut), &file);
    buf_release(&items);
}

FIXTURE_TEST(salvage_follows_flushes_on_both_sides)
{
    put_flush(19);
    sample_child(2, 17);
    sample_cuts(18, 18);
    must_end(inspect_salvage(begin(), &sample.index, NULL), 0,
             "delete\tconflict\tdefault\tk18\n"
             "put\t-\tdefault\tk20\n"
             "flush\tconflict\tdefault\t\n");
    put_flush(19);
    must_end(inspect_salvage(begin(), &sample.index, NULL), 0,
             "put\tconflict\tdefault\tk20\n");
}

FIXTURE_TEST(a_base_needs_its_files_and_its_log)
{
    unlink(sample_log_path(11));
    must_verify(EXIT_REFUSED, "--at '" AT "30.000 UTC'");
    unlink(path_of(sample_base_path(1), "group-1"));
    must_verify(EXIT_REFUSED, "no moment can be restored");
    must_say(printed, "group-1");
    sample_cut(11);
    must_verify(EXIT_REFUSED, "from " AT "32.000 UTC to " AT "40.000");
}

FIXTURE_TEST(concurrent_pruning_is_not_damage)
{
    begin();
    unlink(sample_path(archive_base_record_name(sample.timeline.text, 1, 0)));
    unlink(path_of(sample_base_path(1), "group-1"));
    unlink(sample_log_path(5));
    must_end(inspect_verify(&cli, &sample.index), 0, "from " AT "32.000");
}

FIXTURE_TEST(verify_continues_after_unreadable_files)
{
    sample_cuts(21, 35);
    sample_base(30);
    for (unsigned cut = 5; cut < 25; cut++)
        sample_unreadable(archive_log_name(sample.timeline.text, cut));
    must_verify(EXIT_REFUSED, "log files 15 to 29 were not checked");
    must_say(printed, "from " AT "52.000 UTC to " AT "55.000");
}

FIXTURE_TEST(list_helps_to_choose_a_timeline)
{
    sample_timeline(2);
    sample_start(10);
    sample_cuts(11, 14);
    sample_base(11);
    must_end(inspect_timelines(begin(), &sample.index), 0,
             "8 s after that; to choose this one: --timeline 000001-");
    must_say(printed, "2 s after that; to choose this one: --timeline 000002-");
    must_verify(0, "both grew");
}

/* A cut has 3 files, and takes a second. The bases are 9 seconds apart. */
FIXTURE_TEST(list_estimates_the_growth)
{
    static const char zeros[1000];
    struct archive_index *x = &sample.index;
    const char *timeline = sample.timeline.text;
    struct archive_growth g;
    struct buf file = {0};

    must_end(inspect_timelines(begin(), x), 0, "retention: unknown");
    archive_label_encode(&(struct archive_label){.keep_ms = 81000}, &file);
    sample_put((struct archive_name){ARCHIVE_LABEL_NAME}, &file);
    must_end(inspect_timelines(begin(), x), 0, "in 259200 log files");
    cli.output = OUTPUT_JSON;
    must_end(inspect_timelines(begin(), x), 0, "full_retention_bytes");
    cli = (struct cli){0};
    for (unsigned cut = 1; cut <= 20; cut++) {
        file_put(sample_log_path(cut), slice_of(zeros, 800));
        for (unsigned part = 0; part < 2; part++)
            file_put(sample_path(archive_part_name(timeline, cut, part)),
                     slice_of(zeros, 100));
    }
    x->timelines->bases[1].record.bytes = 5000;
    assert_true(archive_growth_estimate(x, x->timelines, &g));
    assert_int_equal(g.log_bytes, 86400 * 1000);
    assert_int_equal(g.base_bytes, 9600 * 5000);
    assert_int_equal(g.full_bytes, 11 * 5000 + 90 * 1000);
}

FIXTURE_TEST(list_shows_the_cuts_near_a_time)
{
    struct archive_index *x = &sample.index;

    must_end(inspect_timelines(begin(), x), 0, AT "32.000 UTC  2 keys");
    unlink(sample_log_path(8));
    must_end(inspect_cuts(begin(), x, SAMPLE_TIME(8), 2000), 0, "8 is missing");
    must_say(printed, AT "26");
    must_say(printed, AT "30");
    assert_null(strstr(printed, AT "25"));
    assert_null(strstr(printed, AT "31"));
    must_end(inspect_cuts(begin(), x, SAMPLE_TIME(30), 2000), EXIT_NOT_FOUND,
             "no restore point near");
}

/* Each digit is the square root of the deletes in one second. */
static void must_find(const char *digits, size_t first, size_t end)
{
    struct archive_log cuts[16] = {0};
    struct delete_burst burst;

    for (size_t i = 0; digits[i]; i++) {
        uint64_t root = (uint64_t)digits[i] - '0';
        cuts[i].time_ms = i * 1000;
        cuts[i].deletes = root * root;
    }
    burst = delete_burst_find(cuts, strlen(digits));
    assert_int_equal(burst.first, first);
    assert_int_equal(burst.end, end);
}

TEST(a_burst_includes_its_first_deletes)
{
    must_find("", 0, 0);
    must_find("0000", 0, 0);
    must_find("33435333", 0, 0);
    must_find("0200109300020", 4, 8);
    must_find("08800000900", 1, 9);
    must_find("22229922", 3, 6);
    must_find("99000", 0, 2);
}
