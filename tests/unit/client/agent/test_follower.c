/* test_follower.c - a follower's cost, failures and promotions. */
#include "tests/unit/client/agent/follower_rig.h"

/* ---- speed and cost ---- */

static void a_cut_costs_one_listing_and_a_few_reads(void **unused UNUSED)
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

static void a_silent_archive_is_polled_less(void **unused UNUSED)
{
    run(60000);
    memset(w.transfers, 0, sizeof w.transfers);
    run(60000);
    assert_in_range(w.transfers[FOLLOWER_LIST], 2, 10);
    assert_in_range(w.transfers[FOLLOWER_GET], 30, 70);
}

static void a_backlog_is_fetched_ahead_and_merged(void **unused UNUSED)
{
    ship(300);
    must_catch_up(6000);
    assert_int_equal(w.runs, 2);
    assert_in_range(w.transfers[FOLLOWER_GET], 300, 360);
}

/* ---- failures ---- */

static void lost_messages_and_restarts_change_nothing(void **unused UNUSED)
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

static void a_begun_file_is_finished_without_the_archive(void **unused UNUSED)
{
    begin_large_file();
    w.unreachable = true;
    restart_agent(0);
    must_catch_up(1000);
    must_stop(w.last, STANDBY_TROUBLE_UNREACHABLE, "");
}

static void an_outdated_map_is_not_used(void **unused UNUSED)
{
    w.status.role.epoch++;
    restart_agent(0);
    run(100);
    assert_true(follower_is_over(w.agents[0].follower));
}

static void a_damaged_copy_is_fetched_again(void **unused UNUSED)
{
    begin_large_file();
    w.agents[0].spool.files[4].size--;
    restart_agent(0);
    must_recover();
}

static void a_spare_finishes_the_file_of_a_paused_agent(void **unused UNUSED)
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

static void a_group_that_refuses_pages_is_named(void **unused UNUSED)
{
    begin_large_file();
    run(4000);
    assert_int_equal(state->trouble, STANDBY_TROUBLE_REFUSED);
    assert_non_null(strstr(state->text, "group "));
    must_recover();
}

static void no_file_begins_without_a_local_copy(void **unused UNUSED)
{
    ship(1);
    w.spool_full = true;
    must_stop(BASE, STANDBY_TROUBLE_UNREACHABLE, "no space");
    w.spool_full = false;
    must_recover();
}

static void a_run_begins_after_one_sync(void **unused UNUSED)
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

static void storage_that_hangs_is_reported(void **unused UNUSED)
{
    w.silent = true;
    must_stop(BASE, STANDBY_TROUBLE_UNREACHABLE, "does not answer");
    restart_agent(0);
    run(1000);
    assert_int_equal(state->trouble, STANDBY_TROUBLE_UNREACHABLE);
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

static void a_bad_file_stops_it_until_repaired(void **unused UNUSED)
{
    ship(6);
    check_bad_file(log_file(BASE + 4), "0014 ");
}

static void a_file_with_a_bad_part_is_not_begun(void **unused UNUSED)
{
    ship(3);
    ship_file(8);
    check_bad_file(
        find(&w.archive, archive_part_name(TIMELINE(1), w.last, 7).text),
        "0014.7 ");
}

static void a_file_of_another_history_stops_it(void **unused UNUSED)
{
    state->position.cut.id--;
    ship(1);
    must_stop(BASE, STANDBY_TROUBLE_DAMAGE, "does not continue");
}

static void a_file_of_a_newer_release_stops_it(void **unused UNUSED)
{
    uint8_t *header;

    ship(2);
    header = log_file(w.last)->data;
    put_u32(header + 12, FEATURE_LEVEL + 1);
    put_u32(header + 8, crc32c(0, header + 12, ARCHIVE_HEADER_BYTES - 12));
    must_stop(BASE + 1, STANDBY_TROUBLE_LEVEL, "upgrade");
}

static void a_fork_stops_it_at_the_end_of_its_log(void **unused UNUSED)
{
    ship(4);
    start_timeline(0);
    ship(2);
    restart_agent(0);
    must_stop(BASE + 4, STANDBY_TROUBLE_FORK, TIMELINE(2));
    state->draining = true;
    run(15000);
    assert_int_equal(w.transfers[FOLLOWER_CREATE], 0); /* it would depose */
}

static void a_foreign_archive_gets_no_marker(void **unused UNUSED)
{
    label(RIVAL);
    mark(9, RIVAL);
    state->draining = true;
    must_stop(BASE, STANDBY_TROUBLE_FOREIGN, "another cluster");
    clear(&w.archive);
    must_stop(BASE, STANDBY_TROUBLE_FOREIGN, "no archive");
    assert_int_equal(w.transfers[FOLLOWER_CREATE], 0);
    assert_int_equal(state->known_generation, 0);
}

/* ---- promotions ---- */

static void it_follows_through_many_switches(void **unused UNUSED)
{
    for (unsigned generation = 1; generation <= 20; generation++) {
        ship(generation % 3);
        mark(generation, RIVAL);
        start_timeline(generation);
    }
    ship(1);
    must_recover();
    assert_int_equal(state->known_generation, 20);
}

static void it_skips_what_a_promotion_abandons(void **unused UNUSED)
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
    state->draining = true;
    for (unsigned i = 0; i < 100 && !w.transfers[FOLLOWER_CREATE]; i++)
        run(TICK_MS);
    run(DISTANCE_MS);
}

static void a_drain_takes_all_files_before_its_marker(void **unused UNUSED)
{
    state->known_generation = 4;
    force();
    ship(40);
    restart_agent(0);
    must_catch_up(3000);
    assert_int_equal(w.status.role.generation, 5);
    assert_true(follower_is_over(w.agents[0].follower));
}

static void a_drain_does_not_end_at_a_gap(void **unused UNUSED)
{
    ship(3);
    log_file(BASE + 2)->size = 0;
    force();
    must_stop(BASE + 1, STANDBY_TROUBLE_GAP, "0012 ");
    assert_int_equal(w.status.role.kind, CLUSTER_STANDBY);
}

static void the_loser_of_two_promotions_stays_a_standby(void **unused UNUSED)
{
    force();
    mark(1, RIVAL);
    start_timeline(1);
    ship(2);
    must_recover();
    assert_int_equal(w.status.role.kind, CLUSTER_STANDBY);
    assert_false(state->draining);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void a_deposed_rival_does_not_stop_a_drain(void **unused UNUSED)
{
    state->known_generation = 1;
    force();
    w.last--;
    start_timeline(1);
    run(3000);
    assert_int_equal(w.status.role.generation, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_cut_costs_one_listing_and_a_few_reads),
        TEST(a_silent_archive_is_polled_less),
        TEST(a_backlog_is_fetched_ahead_and_merged),
        TEST(lost_messages_and_restarts_change_nothing),
        TEST(a_begun_file_is_finished_without_the_archive),
        TEST(an_outdated_map_is_not_used),
        TEST(a_damaged_copy_is_fetched_again),
        TEST(a_spare_finishes_the_file_of_a_paused_agent),
        TEST(a_group_that_refuses_pages_is_named),
        TEST(no_file_begins_without_a_local_copy),
        TEST(a_run_begins_after_one_sync),
        TEST(storage_that_hangs_is_reported),
        TEST(a_bad_file_stops_it_until_repaired),
        TEST(a_file_with_a_bad_part_is_not_begun),
        TEST(a_file_of_another_history_stops_it),
        TEST(a_file_of_a_newer_release_stops_it),
        TEST(a_fork_stops_it_at_the_end_of_its_log),
        TEST(a_foreign_archive_gets_no_marker),
        TEST(it_follows_through_many_switches),
        TEST(it_skips_what_a_promotion_abandons),
        TEST(a_drain_takes_all_files_before_its_marker),
        TEST(a_drain_does_not_end_at_a_gap),
        TEST(the_loser_of_two_promotions_stays_a_standby),
        TEST(a_deposed_rival_does_not_stop_a_drain),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
