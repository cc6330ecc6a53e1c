/* test_outages.c - writes that take something, and watches, in long outages. */
#include "client/stream/watch.h"
#include "proto/call/takes.h"
#include "tests/unit/client/driven.h"

static struct answer taken;

/* Passes time in whole ticks, which is faster. */
static void outlast(unsigned ms)
{
    for (; ms; ms -= CLIENT_TICK_MS, clock_ms += CLIENT_TICK_MS - 1)
        pass(1);
}

static void set_all(enum fake_mode mode, bool mute)
{
    for (struct fake_node *n = t->f.nodes; n < t->f.nodes + 3; n++) {
        n->mode = mode;
        n->mute = mute;
        n->refusal = STATUS_UNAVAILABLE;
        n->refusals = UINT32_MAX;
    }
}

static void take(unsigned timeout)
{
    const struct coat_write with = {.flags = COAT_PREVIOUS};
    const struct coat_call how = {.timeout = timeout};

    fake_put(&t->f, "job", "7");
    taken = (struct answer){0};
    assert_false(coat_delete_with(t->c, COAT_STR("job"), &with, &how,
                                  answer_take, &taken));
}

/* Breaks if the timeout or attempts_max loses what was taken, or if the group
 * is not asked to keep the reply for that long. */
DRIVEN_TEST(what_was_taken_is_delivered_after_a_stall_and_a_failover)
{
    t->c->settings.attempts_max = 4;
    set_all(FAKE_SERVE, true);
    take(0);
    outlast(8000);
    assert_null(fake_value(&t->f, "job"));
    set_all(FAKE_REFUSE, false);
    outlast(8000);
    assert_false(taken.done);
    set_all(FAKE_SERVE, false);
    fake_lead(&t->f, "job", fake_other(&t->f, "job")->id);
    UNTIL(taken.done);
    assert_int_equal(taken.status, COAT_OK);
    assert_string_equal(taken.value, "7");
    assert_true(t->f.not_after >= FAKE_CLOCK + TAKE_WAIT_MS);
}

DRIVEN_TEST(without_an_id_its_only_attempt_is_awaited)
{
    struct fake_node *leader = fake_leader(&t->f, "job");

    t->c->settings.at_most_once = true;
    leader->mode = FAKE_HOLD;
    take(0);
    outlast(8000);
    assert_int_equal(leader->n_held, 1);
    assert_true(leader->held[0].header.remaining.ms > 8000);
    fake_release(leader, false);
    UNTIL(taken.done);
    assert_string_equal(taken.value, "7");
}

DRIVEN_TEST(it_is_awaited_only_while_its_reply_is_kept)
{
    set_all(FAKE_SILENT, false);
    take(0);
    outlast(1000);
    clock_ms += TAKE_WAIT_MS - 2000;
    outlast(500);
    assert_false(taken.done);
    outlast(600);
    assert_int_equal(taken.status, COAT_UNKNOWN);
}

DRIVEN_TEST(a_refused_one_times_out)
{
    set_all(FAKE_REFUSE, false);
    take(0);
    outlast(5100);
    assert_int_equal(taken.status, COAT_UNAVAILABLE);
}

DRIVEN_TEST(one_that_was_never_sent_times_out)
{
    for (unsigned i = 0; i < 3; i++)
        fake_stop(&t->f.nodes[i]);
    take(0);
    outlast(5100);
    assert_int_equal(taken.status, COAT_TIMEOUT);
}

DRIVEN_TEST(a_timeout_of_the_call_ends_it)
{
    set_all(FAKE_SILENT, false);
    take(300);
    outlast(400);
    assert_int_equal(taken.status, COAT_UNKNOWN);
}

DRIVEN_TEST(closed_ports_do_not_end_it_but_closing_the_client_does)
{
    bool closed = false;

    t->c->settings.fail_fast = true;
    set_all(FAKE_SILENT, false);
    take(0);
    outlast(500);
    for (unsigned i = 0; i < 3; i++)
        fake_stop(&t->f.nodes[i]);
    outlast(6000);
    assert_false(taken.done);
    coat_client_close(t->c, mark, &closed);
    t->c = NULL;
    UNTIL(closed);
    assert_int_equal(taken.status, COAT_UNKNOWN);
}

/* ---- watches ---- */

static struct coat_watch *watch;
static enum coat_status ended;

static void on_end(enum coat_status status, const char *detail UNUSED,
                   void *user UNUSED)
{
    ended = status;
}

static void watch_all(void)
{
    const struct coat_watch_options o = COAT_WATCH_OPTIONS;

    ended = COAT_OK;
    assert_false(coat_watch_start(t->c, &o, NULL, on_end, NULL, &watch));
    assert_true(watch_is_in_doubt(watch));
    UNTIL(watch->told_ready);
    assert_false(watch_is_in_doubt(watch));
}

static void depose(void)
{
    fake_lead(&t->f, "k", 0);
    fake_end_watches(&t->f, fake_group(&t->f, "k"), STATUS_NOT_LEADER);
}

static void watch_for(unsigned seconds)
{
    for (; seconds && !ended; seconds--)
        outlast(1000);
}

/* Breaks if a watch looks alive without one of its groups, or if short outages
 * add up. */
DRIVEN_TEST(a_watch_ends_if_one_group_stays_out_of_reach)
{
    watch_all();
    depose();
    watch_for(20);
    assert_true(!ended && watch_is_in_doubt(watch));
    fake_lead(&t->f, "k", 1);
    watch_for(2);
    depose();
    watch_for(29);
    assert_int_equal(ended, COAT_OK);
    watch_for(2);
    assert_int_equal(ended, COAT_UNAVAILABLE);
}

DRIVEN_TEST(a_watch_outlasts_a_cluster_that_is_down)
{
    watch_all();
    for (unsigned i = 0; i < 3; i++)
        fake_stop(&t->f.nodes[i]);
    watch_for(35);
    assert_int_equal(ended, COAT_OK);
}
