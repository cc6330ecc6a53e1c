/* test_switchover.c - the steps of a switch, and an operator's mistakes. */
#include "client/agent/switchover.h"
#include "tests/unit/proto/standby/statuses.h"

static struct standby_status east, west, *from, *to;
static struct switchover run;
static struct role_step step;

static void restart(struct standby_status *old, struct standby_status *next)
{
    run = (struct switchover){"FROM", "TO", .pause_ms = 30000};
    from = old;
    to = next;
}

static int setup(void **state UNUSED)
{
    east = primary_status();
    west = following_status();
    restart(&east, &west);
    return 0;
}

static void next(enum role_action action, const char *text)
{
    step = switchover_next(&run, from, to);
    must_contain(step.text, text);
    assert_int_equal(step.action, action);
}

static void sends(enum standby_kind kind)
{
    const bool promotes = kind == STANDBY_PROMOTE;

    next(promotes ? ROLE_SEND_TO : ROLE_SEND_FROM, "");
    assert_int_equal(step.request.kind, kind);
    assert_null(standby_refusal(promotes ? to : from, &step.request));
}

static void writer_is(const char *expected)
{
    char text[200];

    switchover_describe_writer(&run, from, to, text, sizeof text);
    must_contain(text, expected);
}

static void demote_east(void)
{
    set_role(&east, CLUSTER_DEMOTING);
    east.state.successor.cluster[0] = WEST;
    east.state.final_cut = cut(102);
    east.state.deadline_ms = 129500;
}

static void yield_east(void)
{
    demote_east();
    set_role(&east, CLUSTER_STANDBY);
    east.state.successor.generation = east.state.known_generation = 1;
    east.state.position.cut = west.state.position.cut = cut(102);
}

static void promote_west(void)
{
    set_role(&west, CLUSTER_PRIMARY);
    west.role.generation = west.state.known_generation = 1;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, NULL)

FIXTURE_TEST(each_step_waits_for_the_previous_one)
{
    next(ROLE_WAIT, "catch up");
    writer_is("FROM takes writes");
    west.state.position.cut = cut(101);
    sends(STANDBY_DEMOTE);
    sends(STANDBY_DEMOTE); /* the first was lost */
    demote_east();
    writer_is("resume in FROM within 30 s");
    west.state.file.cut = cut(102);
    next(ROLE_WAIT, "last writes");
    west.state.position.cut = cut(102);
    west.state.file.cut.id = 0;
    sends(STANDBY_YIELD);
    sends(STANDBY_YIELD);
    yield_east();
    writer_is("neither");
    sends(STANDBY_PROMOTE);
    promote_west();
    west.settled = false;
    next(ROLE_WAIT, "not all groups");
    west.settled = true;
    from = NULL;
    next(ROLE_DONE, "switched");
    writer_is("TO takes writes");
}

FIXTURE_TEST(a_new_run_continues_at_any_step)
{
    demote_east();
    west.state.position.cut = cut(102);
    sends(STANDBY_DEMOTE); /* renews the deadline */
    sends(STANDBY_YIELD);
    yield_east();
    restart(&east, &west);
    sends(STANDBY_PROMOTE);
    promote_west();
    restart(&east, &west);
    next(ROLE_DONE, "already");
}

FIXTURE_TEST(writes_go_on_unless_the_standby_is_ready)
{
    west.state.position.cut = cut(101);
    east.archive.last_ms = 110000;
    next(ROLE_WAIT, "catch up");
    east.archive.last_ms = 101000;
    west.state.can_write = false;
    next(ROLE_WAIT, "cannot write");
    west.state.trouble = STANDBY_TROUBLE_UNREACHABLE;
    next(ROLE_WAIT, "unreachable");
    east.archive.agent = 0;
    next(ROLE_WAIT, "FROM has no active agent");
    east.archive.fence_ms = 5000;
    writer_is("FROM takes writes, unless");
    west.archive.agent = 0;
    next(ROLE_WAIT, "TO has no active agent");
    east.moving = true;
    next(ROLE_WAIT, "moving");
    west.state.trouble = STANDBY_TROUBLE_GAP;
    next(ROLE_REFUSED, "gap");
    east.level++;
    next(ROLE_REFUSED, "feature level");
    east.archive.interval_ms = 0;
    next(ROLE_REFUSED, "archiving is off");
}

FIXTURE_TEST(a_long_interval_is_not_waited_for)
{
    east.archive.interval_ms = 3600000;
    sends(STANDBY_DEMOTE);
}

FIXTURE_TEST(a_clock_that_is_ahead_needs_an_option)
{
    west.state.position.cut = cut(101);
    west.archive.now_ms += 7200000;
    next(ROLE_REFUSED, "7200 s ahead");
    run.ignore_clocks = true;
    sends(STANDBY_DEMOTE);
}

FIXTURE_TEST(wrong_addresses_are_refused)
{
    restart(&west, &east);
    next(ROLE_REFUSED, "names a standby");
    must_contain(step.advice, "swap");
    restart(&east, &east);
    next(ROLE_REFUSED, "same cluster");
    writer_is("TO takes writes");
    restart(NULL, &west);
    next(ROLE_UNREACHABLE, "FROM");
    yield_east();
    restart(&west, &east);
    next(ROLE_REFUSED, "other direction");
    west.role.lineage[0] = NORTH;
    next(ROLE_REFUSED, "unrelated");
}

FIXTURE_TEST(a_rival_switch_is_left_alone)
{
    demote_east();
    east.state.successor.cluster[0] = NORTH;
    next(ROLE_REFUSED, "another standby");
    run.cancel = true;
    next(ROLE_REFUSED, "another standby");
}

/* West took over from east, and has since yielded to north. */
FIXTURE_TEST(an_old_yield_promotes_nothing)
{
    yield_east();
    west.role.generation = 1;
    next(ROLE_REFUSED, "both clusters are standbys");
}

FIXTURE_TEST(a_forced_promotion_ends_a_switch)
{
    yield_east();
    east.state.draining = true;
    next(ROLE_REFUSED, "by force");
    setup(NULL);
    promote_west();
    west.state.parent.cut = cut(90);
    sends(STANDBY_DEPOSE);
    assert_int_equal(step.request.position.cut.sequence, 90);
    run.dry_run = true;
    next(ROLE_REFUSED, "replaced FROM");
    run.dry_run = false;
    writer_is("both");
    demote_east();
    run.cancel = true;
    next(ROLE_REFUSED, "replaced FROM");
    restart(&west, &east);
    next(ROLE_SEND_TO, "deposing TO");
    set_role(&east, CLUSTER_DEPOSED);
    next(ROLE_REFUSED, "TO was deposed");
}

FIXTURE_TEST(cancelling_needs_only_the_old_primary)
{
    demote_east();
    to = NULL;
    run.cancel = true;
    sends(STANDBY_RESUME);
    set_role(&east, CLUSTER_PRIMARY);
    next(ROLE_CANCELLED, "cancelled");
    yield_east();
    next(ROLE_REFUSED, "too late");
}

FIXTURE_TEST(a_run_stops_writes_only_once)
{
    west.state.position.cut = cut(101);
    sends(STANDBY_DEMOTE);
    demote_east();
    set_role(&east, CLUSTER_PRIMARY);
    next(ROLE_CANCELLED, "--max-pause");
}
