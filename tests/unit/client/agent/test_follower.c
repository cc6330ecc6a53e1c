/* test_follower.c - a follower's cost, failures and promotions. */
#include "tests/unit/client/agent/follower_rig.h"

/* ---- speed and cost ---- */

#define FIXTURE_TEST(f) TEST_WITH(f, set_up, tear_down)

FIXTURE_TEST(a_cut_costs_one_listing_and_a_few_reads)
{
    memset(w.transfers, 0, sizeof w.transfers);
    for (unsigned i = 0; i < 50; i++) {
        ship(1);
        must_catch_up(700);
        run(300);
    }
    assert_in_range(w.transfers[FOLLOWER_LIST], 50, 52);
    assert_in_range(w.transfers[FOLLOWER_GET], 50, 4 * 50);
    assert_int_equal(w.agents[0].spool.count, 0);
}

FIXTURE_TEST(a_silent_archive_is_polled_less)
{
    run(60000);
    memset(w.transfers, 0, sizeof w.transfers);
    run(60000);
    assert_in_range(w.transfers[FOLLOWER_LIST], 2, 10);
    assert_in_range(w.transfers[FOLLOWER_GET], 30, 70);
}

FIXTURE_TEST(a_backlog_is_fetched_ahead_and_merged)
{
    ship(300);
    must_catch_up(6000);
    assert_int_equal(w.runs, 2);
    assert_in_range(w.transfers[FOLLOWER_GET], 300, 360);
}

/* Would break: reads of several steps starve behind a backlog. */
FIXTURE_TEST(readers_get_time_between_runs)
{
    w.least_pause_ms = UINT64_MAX;
    w.near = true;
    for (unsigned i = 0; i < 5; i++)
        ship_file(1); /* a run each */
    for (unsigned ms = 0; ms < 1500; ms++, w.now.ms++)
        turn(&w.agents[0]);
    must_catch_up(0);
    assert_in_range(w.least_pause_ms, 100, 110);
}

FIXTURE_TEST(no_run_holds_reads_below_its_level)
{
    w.status.level = LEVEL_OF_STANDBY_CUTS - 1;
    run(500);
    ship(3);
    must_catch_up(1000);
    assert_false(w.shown.ms);
}

/* ---- failures ---- */

/* Would break: one failed group stops the reads of all others. */
FIXTURE_TEST(a_run_starts_only_when_all_groups_answer)
{
    ship(1);
    must_catch_up(1000);
    w.mute[1] = true;
    ship(1);
    run(5000);
    assert_false(w.held[0]);
    assert_int_equal(role->trouble, STANDBY_TROUBLE_REFUSED);
    w.mute[1] = false;
    must_recover();
}

FIXTURE_TEST(lost_messages_and_restarts_change_nothing)
{
    w.lossy = true;
    for (unsigned i = 0; i < 60; i++) {
        ship_file(i % 5 ? 0 : 5);
        run(i * 140 % 1500);
        if (i % 3 == 0)
            clear(&w.agents[0].spool);
        if (i % 2)
            restart_agent(0);
    }
    must_recover();
}

FIXTURE_TEST(a_begun_file_is_finished_without_the_archive)
{
    begin_large_file();
    w.unreachable = true;
    restart_agent(0);
    must_catch_up(1000);
    must_stop(w.last, STANDBY_TROUBLE_UNREACHABLE, "");
}

FIXTURE_TEST(an_outdated_map_is_not_used)
{
    w.status.role.epoch++;
    restart_agent(0);
    run(100);
    assert_true(follower_is_over(w.agents[0].follower));
}

FIXTURE_TEST(a_damaged_copy_is_fetched_again)
{
    begin_large_file();
    w.agents[0].spool.files[4].size--;
    restart_agent(0);
    must_recover();
}

FIXTURE_TEST(a_spare_finishes_the_file_of_a_paused_agent)
{
    begin_large_file();
    restart_agent(1);
    run(100);
    assert_true(follower_is_over(w.agents[1].follower));
    w.agents[0].paused = true;
    run(ARCHIVE_LEASE_MS + 100);
    restart_agent(1);
    run(1000);
    w.agents[0].paused = false;
    ship(3);
    must_recover();
    assert_true(follower_is_over(w.agents[0].follower));
}

FIXTURE_TEST(a_group_that_refuses_pages_is_named)
{
    begin_large_file();
    run(4000);
    assert_int_equal(role->trouble, STANDBY_TROUBLE_REFUSED);
    assert_non_null(strstr(role->text, "group "));
    must_recover();
}

FIXTURE_TEST(no_file_begins_without_a_local_copy)
{
    ship(1);
    w.spool_full = true;
    must_stop(BASE, STANDBY_TROUBLE_UNREACHABLE, "no space");
    w.spool_full = false;
    must_recover();
}

FIXTURE_TEST(a_run_begins_after_one_sync)
{
    w.syncs = w.runs = 0;
    ship(100);
    w.sync_fails = true;
    must_stop(BASE, STANDBY_TROUBLE_UNREACHABLE, "cannot sync");
    assert_int_equal(w.runs, 0);
    w.sync_fails = false;
    w.syncs = 0;
    must_recover();
    assert_int_equal(w.syncs, w.runs);
    assert_in_range(w.syncs, 1, 5);
}

FIXTURE_TEST(storage_that_hangs_is_reported)
{
    w.silent = true;
    must_stop(BASE, STANDBY_TROUBLE_UNREACHABLE, "does not answer");
    restart_agent(0);
    run(1000);
    assert_int_equal(role->trouble, STANDBY_TROUBLE_UNREACHABLE);
    w.silent = false;
    must_recover();
}

/* ---- broken archives ---- */

static void check_bad_file(struct buf *file, const char *name)
{
    size_t size = file->size;

    file->size = 0;
    must_stop(BASE + 3, STANDBY_TROUBLE_GAP, name);
    file->size = size - 1;
    must_stop(BASE + 3, STANDBY_TROUBLE_DAMAGE, name);
    file->size = size;
    must_recover();
}

FIXTURE_TEST(a_bad_file_stops_it_until_repaired)
{
    ship(6);
    check_bad_file(log_file(BASE + 4), "0014 ");
}

FIXTURE_TEST(a_file_with_a_bad_part_is_not_begun)
{
    ship(3);
    ship_file(8);
    check_bad_file(
        find(&w.archive, archive_part_name(TIMELINE(1), w.last, 7).text),
        "0014.7 ");
}

FIXTURE_TEST(a_file_of_another_history_stops_it)
{
    role->position.cut.id--;
    ship(1);
    must_stop(BASE, STANDBY_TROUBLE_DAMAGE, "does not continue");
}

FIXTURE_TEST(a_file_of_a_newer_release_stops_it)
{
    uint8_t *header;

    ship(2);
    header = log_file(w.last)->data;
    put_u32(header + 12, FEATURE_LEVEL + 1);
    put_u32(header + 8, crc32c(0, header + 12, ARCHIVE_HEADER_BYTES - 12));
    must_stop(BASE + 1, STANDBY_TROUBLE_LEVEL, "upgrade");
}

FIXTURE_TEST(a_fork_stops_it_at_the_end_of_its_log)
{
    ship(4);
    start_timeline(0);
    ship(2);
    restart_agent(0);
    must_stop(BASE + 4, STANDBY_TROUBLE_FORK, TIMELINE(2));
    role->draining = true;
    run(15000);
    assert_int_equal(w.transfers[FOLLOWER_CREATE], 0); /* it would depose */
}

FIXTURE_TEST(a_foreign_archive_gets_no_marker)
{
    label(RIVAL);
    mark(9, RIVAL);
    role->draining = true;
    must_stop(BASE, STANDBY_TROUBLE_FOREIGN, "another cluster");
    clear(&w.archive);
    must_stop(BASE, STANDBY_TROUBLE_FOREIGN, "no archive");
    assert_int_equal(w.transfers[FOLLOWER_CREATE], 0);
    assert_int_equal(role->known_generation, 0);
}

/* ---- promotions ---- */

FIXTURE_TEST(it_follows_through_many_switches)
{
    for (unsigned generation = 1; generation <= 20; generation++) {
        ship(generation % 3);
        mark(generation, RIVAL);
        start_timeline(generation);
    }
    ship(1);
    must_recover();
    assert_int_equal(role->known_generation, 20);
}

FIXTURE_TEST(it_skips_what_a_promotion_abandons)
{
    ship(1);
    must_catch_up(1000);
    mark(1, RIVAL);
    ship(3);
    must_stop(BASE + 1, STANDBY_TROUBLE_WAITING, "promoted");
    w.last -= 3;
    w.written -= 3 * ITEMS;
    start_timeline(1);
    ship(2);
    must_recover();
}

/* Returns just after the marker is stored. */
static void force(void)
{
    role->draining = true;
    for (unsigned i = 0; i < 100 && !w.transfers[FOLLOWER_CREATE]; i++)
        run(TICK_MS);
    run(DISTANCE_MS);
}

FIXTURE_TEST(a_drain_takes_all_files_before_its_marker)
{
    role->known_generation = 4;
    force();
    ship(40);
    restart_agent(0);
    must_catch_up(3000);
    assert_int_equal(w.status.role.generation, 6);
    assert_true(follower_is_over(w.agents[0].follower));
}

FIXTURE_TEST(a_drain_does_not_end_at_a_gap)
{
    ship(3);
    log_file(BASE + 2)->size = 0;
    force();
    must_stop(BASE + 1, STANDBY_TROUBLE_GAP, "0012 ");
    assert_int_equal(w.status.role.kind, CLUSTER_STANDBY);
}

FIXTURE_TEST(the_loser_of_two_promotions_stays_a_standby)
{
    force();
    mark(2, RIVAL);
    start_timeline(2);
    ship(2);
    must_recover();
    assert_int_equal(w.status.role.kind, CLUSTER_STANDBY);
    assert_false(role->draining);
}

FIXTURE_TEST(a_deposed_rival_does_not_stop_a_drain)
{
    role->known_generation = 1;
    force();
    w.last--;
    start_timeline(1);
    run(3000);
    assert_int_equal(w.status.role.generation, 3);
}
