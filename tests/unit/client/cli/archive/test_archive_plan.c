/* test_archive_plan.c - choosing and verifying what a restore needs. */
#include <pthread.h>

#include "client/cli/archive/archive_plan.h"
#include "tests/unit/client/cli/archive/sample_archive.h"

static struct archive_plan plan;
static char printed[4096];

/* Returns the chosen cut, or 0 if the restore is refused. */
static uint64_t make_plan(const char *at, const char *timeline, uint64_t ticket)
{
    static struct restore_options options;
    static struct cli cli;
    int code;

    options = (struct restore_options){.at = at, .timeline = timeline};
    memset(printed, 0, sizeof printed);
    cli.err = fmemopen(printed, sizeof printed - 1, "w");
    plan = (struct archive_plan){&cli, &sample.index, &options};
    assert_true(moment_parse(at, sample_load()->newest_ms, &plan.moment));
    code = ticket ? archive_plan_recall(&plan, ticket)
                  : archive_plan_choose(&plan);
    if (!code)
        code = archive_plan_verify(&plan);
    archive_plan_release(&plan);
    fclose(cli.err);
    return code ? 0 : plan.sequence;
}

static void must_refuse(const char *at, uint64_t ticket, const char *why)
{
    assert_int_equal(make_plan(at, NULL, ticket), 0);
    must_say(printed, why);
}

static void two_bases(void)
{
    sample_cuts(1, 20);
    sample_base(1);
    sample_base(10);
    sample_head(20);
}

#define FIXTURE_TEST(f) TEST_WITH(f, sample_begin, sample_end)

FIXTURE_TEST(a_time_must_be_in_one_window)
{
    must_refuse("latest", 0, "no complete base");
    two_bases();
    must_refuse("1700000002", 0, "from 2023-11-14 22:13:23.000 UTC to");
    must_refuse("1700000021", 0, "--at latest");
    must_say(printed, "start or repair its agent");
    sample_timeline(2);
    sample_cuts(15, 19);
    must_refuse("latest", 0, "newer timeline 000002-00000000 has no complete");
    must_say(printed, "--timeline 000001-00000000");
    assert_int_equal(make_plan("latest", "000001-00000000", 0), 20);
    sample_base(15);
    must_refuse("latest", 0, "--timeline");
    assert_int_equal(make_plan("latest", "000001-00000000", 0), 20);
    assert_int_equal(make_plan("1700000016", NULL, 0), 16);
    must_refuse("1700000018", 0, "--timeline");
    assert_int_equal(make_plan("1700000018", "2", 0), 18);
    assert_int_equal(make_plan("1700000018", "1", plan.ticket), 0);
    assert_int_equal(make_plan("latest", "3", 0), 0);
    must_say(printed, "no timeline '3'");
}

/* Breaks if `latest` gives up archived changes without being told to. */
FIXTURE_TEST(latest_does_not_stop_before_a_missing_file)
{
    two_bases();
    sample_cut(21);
    sample_cuts(23, 24);
    must_refuse("latest", 0, "022 is missing or not uploaded yet");
    must_say(printed, "--at '2023-11-14 22:13:41.000 UTC' --timeline 000001-");
    assert_int_equal(make_plan("latest", "1", 0), 0);
    assert_int_equal(make_plan("2023-11-14 22:13:41.000 UTC", "1", 0), 21);
}

static void *upload_late(void *cut)
{
    usleep(50000);
    rename(path_of(sample.path, "late"), cut);
    return NULL;
}

/* Breaks if a running agent's parallel uploads make a restore fail. */
FIXTURE_TEST(latest_waits_for_a_file_that_is_being_uploaded)
{
    const struct restore_options options = {.at = "latest"};
    struct cli cli = {.err = stderr, .timeout = 10000};
    pthread_t agent;
    char *path;

    two_bases();
    sample_cuts(21, 23);
    path = xstrdup(sample_log_path(22));
    assert_int_equal(rename(path, path_of(sample.path, "late")), 0);
    assert_int_equal(sample_load()->last, 21);
    plan = (struct archive_plan){&cli, &sample.index, &options};
    plan.moment.ms = MOMENT_LATEST;
    assert_int_equal(pthread_create(&agent, NULL, upload_late, path), 0);
    assert_int_equal(archive_plan_choose(&plan), 0);
    assert_int_equal(plan.sequence, 23);
    pthread_join(agent, NULL);
    free(path);
}

/* The clock jumps by 100 s after cut 20. */
static void jump(uint64_t interval_ms)
{
    sample.interval_ms = interval_ms;
    two_bases();
    sample.late_ms = 100000;
    sample_cuts(21, 130);
}

static void must_choose_quietly(const char *at, uint64_t cut)
{
    assert_int_equal(make_plan(at, NULL, 0), cut);
    assert_null(strstr(printed, "clock"));
}

/* Breaks if a clock jump makes a restore return an old state in silence. */
FIXTURE_TEST(a_time_in_a_gap_is_refused)
{
    jump(1000);
    must_refuse("1700000022", 0, "between '2023-11-14 22:13:40.000 UTC' and "
                                 "'2023-11-14 22:15:21.000 UTC'");
    must_refuse("1700000120999", 0, "clock");
    must_choose_quietly("1700000020900", 20);
    must_choose_quietly("1700000121", 21);
    must_choose_quietly("latest", 130);
}

/* Breaks if the time for which the clock stays ahead is overlooked. */
FIXTURE_TEST(a_time_soon_after_a_gap_gets_a_warning)
{
    char at[24];

    jump(1000);
    for (unsigned cut = 21; cut <= 121; cut += 10) {
        snprintf(at, sizeof at, "1700000%u500", 100 + cut);
        assert_int_equal(make_plan(at, NULL, 0), cut);
        must_say(printed, "soon after a gap");
    }
    must_choose_quietly("1700000222500", 122);
}

static void spaced_cuts(uint64_t first, uint64_t last, uint64_t ms)
{
    for (uint64_t cut = first; cut <= last; cut++) {
        sample.late_ms += ms - 1000;
        sample_cut(cut);
    }
}

/* Breaks if a sole voter's jump is missed, or a backlog is taken for one. */
FIXTURE_TEST(a_clock_at_half_speed_gets_a_warning)
{
    sample.interval_ms = 1000;
    two_bases();
    spaced_cuts(21, 30, 4000);
    spaced_cuts(31, 90, 2000);
    spaced_cuts(91, 92, 500);
    must_choose_quietly("1700000070500", 35);
    spaced_cuts(93, 100, 500);
    assert_int_equal(make_plan("1700000070500", NULL, 0), 35);
    must_say(printed, "probably ahead");
    spaced_cuts(101, 110, 1000);
    assert_int_equal(make_plan("1700000181200", NULL, 0), 92);
    must_say(printed, "probably ahead");
    must_choose_quietly("1700000012500", 12);
    must_choose_quietly("1700000025", 21);
    must_choose_quietly("1700000186500", 101);
}

FIXTURE_TEST(a_long_interval_is_no_gap)
{
    jump(100000);
    must_choose_quietly("1700000120500", 20);
}

/* Breaks if a copy of the cluster becomes `latest`, or if a rollback needs
 * --timeline because it starts at an old cut. */
FIXTURE_TEST(latest_is_not_guessed_if_two_timelines_grew)
{
    sample_start(0);
    two_bases();
    sample_timeline(2);
    sample_start(19);
    sample_cuts(20, 30);
    sample_base(26);
    assert_int_equal(make_plan("latest", NULL, 0), 30);
    sample_timeline(1);
    sample_cuts(21, 24);
    must_refuse("latest", 0, "both grew");
    sample_cuts(25, 40);
    must_refuse("1700000029", 0, "--timeline");
    assert_int_equal(make_plan("1700000035", NULL, 0), 35);
    assert_int_equal(make_plan("latest", "1", 0), 40);
    sample_unreadable(archive_base_record_name(sample.timeline.text, 1, 0));
    sample_unreadable(archive_base_record_name(sample.timeline.text, 10, 0));
    must_refuse("latest", 0, "both grew");
    must_refuse("1700000029", 0, "cannot be read");
    sample_timeline(3);
    sample_start(41);
    sample_cuts(42, 45);
    sample_base(42);
    assert_int_equal(make_plan("latest", NULL, 0), 45);
}

FIXTURE_TEST(only_needed_files_must_be_readable)
{
    two_bases();
    sample_unreadable(archive_name_in(sample.timeline.text, "timeline"));
    sample_unreadable(archive_name_in(sample.timeline.text, "head"));
    sample_unreadable(archive_base_record_name(sample.timeline.text, 1, 0));
    sample_unreadable(archive_log_name(sample.timeline.text, 5));
    assert_int_equal(make_plan("latest", NULL, 0), 20);
    sample_unreadable(archive_log_name(sample.timeline.text, 20));
    must_refuse("latest", 0, "--at '2023-11-14 22:13:39.000 UTC'");
    assert_int_equal(make_plan("1700000015", NULL, 0), 15);
}

/* Breaks if a file that is unreadable for a while yields an older state. */
FIXTURE_TEST(an_unreadable_timeline_is_not_passed_over)
{
    two_bases();
    sample_child(2, 15);
    sample_cuts(16, 25);
    sample_unreadable(archive_name_in(sample.timeline.text, "timeline"));
    must_refuse("latest", 0, "cannot be read");
    must_refuse("1700000018", 0, "cannot be read");
    unlink(sample_path(archive_name_in(sample.timeline.text, "timeline")));
    sample_start(21);
    sample_unreadable(archive_base_record_name(sample.timeline.text, 22, 0));
    must_refuse("latest", 0, "cannot be read");
    assert_int_equal(make_plan("1700000018", NULL, 0), 18);
    assert_int_equal(make_plan("latest", "1", 0), 20);
}

FIXTURE_TEST(a_child_is_restored_without_a_base)
{
    two_bases();
    sample_child(2, 20);
    sample_child(3, 20);
    sample_cuts(21, 22);
    sample_child(4, 22);
    assert_int_equal(make_plan("latest", "4", 0), 22);
    assert_int_equal(make_plan("latest", "4", plan.ticket), 22);
    sample.parts = 1;
    sample_cuts(23, 24);
    assert_int_equal(make_plan("1700000020", NULL, 0), 20);
    assert_int_equal(make_plan("1700000020200", NULL, 0), 20);
    assert_int_equal(make_plan("1700000020200", NULL, plan.ticket), 20);
    assert_int_equal(make_plan("1700000022", NULL, 0), 22);
    assert_int_equal(make_plan("latest", NULL, 0), 24);
    assert_int_equal(plan.base->record.first, 10);
    assert_null(strstr(printed, "warning"));
}

FIXTURE_TEST(the_new_primary_has_precedence)
{
    two_bases();
    sample_child(2, 11);
    sample_cuts(12, 15);
    assert_int_equal(make_plan("latest", NULL, 0), 15);
    assert_int_equal(plan.base->record.first, 1);
    assert_int_equal(make_plan("1700000013", NULL, 0), 13);
    assert_int_equal(plan.cut.id, sample.ids + 13);
    assert_int_equal(make_plan("latest", "1", 0), 20);
    assert_int_equal(make_plan("1700000018", NULL, 0), 18);
    must_say(printed, "left behind");
}

FIXTURE_TEST(a_child_of_another_cut_is_refused)
{
    two_bases();
    sample.ids++;
    sample_child(2, 20);
    sample_cuts(21, 22);
    must_refuse("latest", 0, "021 does not belong");
}

/* Breaks if a base is used for a cut that precedes some of its records. */
FIXTURE_TEST(a_base_counts_from_its_exact_cut)
{
    two_bases();
    assert_int_equal(make_plan("1700000011", NULL, 0), 11);
    assert_int_equal(plan.base->record.first, 1);
    assert_int_equal(make_plan("1700000012", NULL, 0), 12);
    assert_int_equal(plan.base->record.first, 10);
    assert_int_equal(plan.changes, 9);
}

FIXTURE_TEST(an_older_base_replaces_a_damaged_one)
{
    two_bases();
    file_flip(path_of(sample_base_path(10), "group-1"), 60);
    assert_int_equal(make_plan("latest", NULL, 0), 20);
    assert_int_equal(plan.base->record.first, 1);
    must_say(printed, "group-1");
    unlink(sample_log_path(6));
    must_refuse("latest", 0, "--at '2023-11-14 22:13:25.000 UTC'");
    unlink(path_of(sample_base_path(1), "manifest"));
    must_refuse("latest", 0, "no earlier moment");
}

FIXTURE_TEST(damage_names_the_latest_reachable_time)
{
    two_bases();
    unlink(sample_log_path(5));
    assert_int_equal(make_plan("latest", NULL, 0), 20);
    must_refuse("1700000008", 0, "005 is missing");
    must_say(printed, "from 2023-11-14 22:13:32.000 UTC on");
    sample_cut(5);
    unlink(sample_log_path(20));
    must_refuse("latest", 0, "--at '2023-11-14 22:13:39.000 UTC'");
    unlink(sample_log_path(11)); /* the newer base never becomes exact */
    must_refuse("latest", 0, "--at '2023-11-14 22:13:30.000 UTC'");
    assert_int_equal(make_plan("2023-11-14 22:13:30.000 UTC", NULL, 0), 10);
}

FIXTURE_TEST(a_ticket_keeps_the_cut_and_the_base)
{
    uint64_t ticket;

    two_bases();
    assert_int_equal(make_plan("2s ago", NULL, 0), 18);
    ticket = plan.ticket;
    sample_cuts(21, 30);
    sample_base(15);
    assert_int_equal(make_plan("2s ago", NULL, ticket), 18);
    assert_int_equal(plan.base->record.first, 10);
    assert_int_equal(make_plan("1700000018.5", NULL, ticket), 18);
    assert_int_equal(plan.ticket, ticket);
    must_refuse("3s ago", ticket, "--at '2023-11-14 22:13:38.000 UTC'");
    must_refuse("latest", ticket, "another moment");
    must_refuse("1700000019", ticket, "another moment");
    must_refuse("2s ago", ticket | 1, "another backup");
    unlink(path_of(sample_base_path(10), "group-1"));
    must_refuse("2s ago", ticket, "cannot resume");
}
