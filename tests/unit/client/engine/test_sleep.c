/* test_sleep.c - an idle client sleeps, and misses no deadline. */
#include "client/stream/watch.h"
#include "tests/unit/client/driven.h"

static struct coat_watch *watch;
static struct fake_node *leader;
static unsigned changes, progress_events;

static void on_event(const struct coat_event *e, void *user UNUSED)
{
    changes += e->kind == COAT_EVENT_PUT;
    progress_events += e->kind == COAT_EVENT_PROGRESS;
}

static void watch_key(unsigned progress)
{
    struct coat_watch_options o = {
        .size = sizeof o, .key = COAT_STR("k"), .progress = progress};

    changes = 0;
    leader = fake_leader(&t->f, "k");
    assert_false(coat_watch_start(t->c, &o, on_event, NULL, NULL, &watch));
    UNTIL(watch->told_ready);
    pass(100);
}

DRIVEN_TEST(an_idle_watch_wakes_only_to_probe)
{
    watch_key(0);
    leader->probes = 0;
    assert_in_range(wakeups_in(3000), 7, 16);
    assert_in_range(leader->probes, 7, 8);
    coat_watch_stop(watch);
    pass(20);
    assert_int_equal(coat_loop_timeout(loop), -1);
}

static void stop_leader(void)
{
    leader->stopped = leader->frozen = true;
    fake_lead(&t->f, "k", fake_other(&t->f, "k")->id);
    fake_change(&t->f, "k", "1");
}

static uint64_t failover_ms(bool sleeps, unsigned phase)
{
    uint64_t began, took;

    driven_start(NULL);
    watch_key(0);
    if (!sleeps) {
        watch->flow.next_tick = NULL;
        engine_wake(t->c);
    }
    pass(phase);
    began = clock_ms;
    stop_leader();
    UNTIL(changes);
    took = clock_ms - began;
    driven_stop(NULL);
    return took;
}

TEST(sleeping_does_not_delay_a_failover)
{
    for (unsigned phase = 0; phase < 500; phase += 73)
        assert_in_range(failover_ms(true, phase), 1, failover_ms(false, phase));
}

TEST(a_silent_leader_is_left_in_half_a_second)
{
    for (unsigned phase = 0; phase < 400; phase += 20)
        assert_in_range(failover_ms(true, phase), 1, 500);
}

DRIVEN_TEST(progress_marks_replace_probes)
{
    watch_key(0);
    t->f.marks = true;
    leader->probes = wakeups = progress_events = 0;
    for (unsigned i = 0; i < 30; i++) {
        fake_change(&t->f, "other", "1");
        pass(t->f.watches[0].progress_ms);
    }
    assert_int_equal(leader->probes, 0);
    assert_in_range(wakeups, 30, 33);
    assert_int_equal(progress_events, 10);
}

DRIVEN_TEST(only_one_watch_asks_for_extra_marks)
{
    watch_key(0);
    watch_key(0);
    assert_int_equal(t->f.watches[0].progress_ms, 330);
    assert_int_equal(t->f.watches[1].progress_ms, 1000);
}

DRIVEN_TEST(it_sleeps_again_while_a_node_stays_silent)
{
    watch_key(0);
    stop_leader();
    UNTIL(changes);
    pass(1500);
    assert_in_range(wakeups_in(2000), 4, 12);
}

/* Checks that a watch is renewed about 4 s after its last progress message.
 * Fake nodes answer probes, but send no such messages. */
DRIVEN_TEST(missing_progress_is_noticed_on_time)
{
    watch_key(0);
    pass(3850);
    assert_int_equal(leader->cancels, 0);
    pass(70);
    assert_int_equal(leader->cancels, 1);
}

DRIVEN_TEST(a_stalled_program_blames_no_node)
{
    watch_key(0);
    clock_ms += 60000;
    pass(500);
    assert_int_equal(leader->cancels, 0);
}

DRIVEN_TEST(an_ended_request_is_repeated_promptly)
{
    watch_key(60000);
    fake_end_watches(&t->f, fake_group(&t->f, "k"), STATUS_CANCELLED);
    pass(100);
    assert_int_equal(leader->watches, 2);
    fake_break(leader);
    fake_change(&t->f, "k", "1");
    UNTIL(changes);
}

DRIVEN_TEST(a_new_request_expires_on_time)
{
    const struct coat_call how = {.timeout = 50};
    struct answer a = {0};

    watch_key(60000);
    leader->mode = FAKE_SILENT;
    assert_false(coat_get(t->c, COAT_STR("k"), &how, answer_take, &a));
    pass(61);
    assert_int_equal(a.status, COAT_TIMEOUT);
}

DRIVEN_TEST(a_paused_watch_sleeps_until_resumed)
{
    watch_key(60000);
    coat_watch_pause(watch);
    fake_change(&t->f, "k", "1");
    pass(100);
    assert_int_equal(wakeups_in(1000), 0);
    coat_watch_resume(watch);
    pass(1);
    assert_int_equal(changes, 1);
}

static void on_entry(const struct coat_entry *entry UNUSED, void *seen)
{
    mark(seen);
}

DRIVEN_TEST(a_paused_scan_sleeps_until_resumed)
{
    struct coat_scan *scan;
    bool seen = false;

    fake_put(&t->f, "k", "v");
    assert_false(coat_scan_start(t->c, NULL, on_entry, NULL, &seen, &scan));
    coat_scan_pause(scan);
    pass(500);
    assert_int_equal(wakeups_in(1000), 0);
    coat_scan_resume(scan);
    pass(1);
    assert_true(seen);
}
