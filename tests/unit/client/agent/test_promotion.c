/* test_promotion.c - when a forced promotion starts, waits or is refused. */
#include "client/agent/deposed.h"
#include "client/agent/promotion.h"
#include "proto/backup/restore.h"
#include "tests/unit/proto/standby/statuses.h"

static struct standby_status west;
static struct promotion run;
static struct role_step step;
static uint64_t silent_ms; /* since the agent reported */

static int setup(void **state UNUSED)
{
    west = following_status();
    run = (struct promotion){.name = "west"};
    return 0;
}

static void next(enum role_action action, const char *text)
{
    west.archive.reported_ms = west.archive.now_ms - silent_ms;
    step = promotion_next(&run, &west);
    must_contain(step.text, text);
    assert_int_equal(step.action, action);
}

static void sends(enum standby_kind kind)
{
    next(kind == STANDBY_FORCE_TORN ? ROLE_REPAIR : ROLE_SEND_TO, "promot");
    assert_int_equal(step.request.kind, kind);
    assert_null(standby_refusal(&west, &step.request));
}

static void receive(uint64_t sequence)
{
    west.archive.now_ms += 1000;
    west.state.advanced_ms = west.archive.now_ms;
    west.state.position.cut = cut(sequence);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, NULL)

FIXTURE_TEST(a_backlog_is_not_a_sign_of_life)
{
    receive(50);
    next(ROLE_WAIT, "may still be archiving");
    receive(100);
    next(ROLE_WAIT, "may still be archiving");
    west.archive.now_ms += 4000; /* as between an idle primary's cuts */
    next(ROLE_WAIT, "may still be archiving");
    west.archive.now_ms += 4000;
    sends(STANDBY_PREPARE);
    west.state.draining = true;
    next(ROLE_WAIT, "rest of the archive");
    west.state.draining = false;
    west.role.generation = 1;
    set_role(&west, CLUSTER_PROMOTING);
    next(ROLE_WAIT, "preparing");
    set_role(&west, CLUSTER_PRIMARY);
    next(ROLE_DONE, "promoted");
    run = (struct promotion){.name = "west"};
    next(ROLE_DONE, "already");
}

FIXTURE_TEST(a_live_primary_needs_an_option)
{
    next(ROLE_WAIT, "may still be archiving");
    receive(101);
    next(ROLE_REFUSED, "alive");
    run.without_archive = true;
    next(ROLE_REFUSED, "alive");
    run.even_if_alive = true;
    sends(STANDBY_FORCE_NOW);
}

FIXTURE_TEST(silence_counts_only_while_the_agent_works)
{
    west.archive.now_ms += 60000;
    silent_ms = 1;
    next(ROLE_WAIT, "yet to report");
    silent_ms = 0;
    west.archive.agent = 0;
    next(ROLE_WAIT, "no agent");
    must_contain(step.advice, "--without-archive");
    west.archive.agent = 2;
    next(ROLE_WAIT, "may still be archiving");
}

FIXTURE_TEST(silence_between_rare_cuts_does_not_count)
{
    west.state.interval_ms = 60000;
    west.archive.now_ms += 59000;
    next(ROLE_WAIT, "60 s apart");
    west.state.advanced_ms = west.archive.now_ms; /* it was applied late */
    west.archive.now_ms += 15000;
    sends(STANDBY_PREPARE);
}

FIXTURE_TEST(a_stuck_standby_cannot_judge_the_primary)
{
    west.archive.now_ms += 60000;
    west.state.file.cut = cut(101);
    next(ROLE_WAIT, "cannot tell");
    west.state.file.cut.id = 0;
    west.state.trouble = STANDBY_TROUBLE_REFUSED;
    next(ROLE_WAIT, "cannot tell");
}

FIXTURE_TEST(skipping_the_archive_needs_a_whole_file)
{
    west.state.draining = true;
    west.state.trouble = STANDBY_TROUBLE_DAMAGE;
    next(ROLE_REFUSED, "damaged");
    run.without_archive = true;
    west.state.file.cut = cut(101);
    next(ROLE_WAIT, "half a transaction");
    west.state.file.cut.id = 0;
    sends(STANDBY_FORCE_NOW);
}

/* Two commands would otherwise depose each other's clusters. */
FIXTURE_TEST(a_lost_race_is_not_repeated)
{
    run.even_if_alive = true;
    sends(STANDBY_PREPARE);
    west.state.changed_ms = west.archive.now_ms;
    next(ROLE_REFUSED, "another standby");
}

FIXTURE_TEST(other_roles_are_refused)
{
    assert_int_equal(promotion_next(&run, NULL).action, ROLE_UNREACHABLE);
    west.loading = true;
    next(ROLE_REFUSED, "loading");
    west = primary_status();
    next(ROLE_REFUSED, "never been a standby");
    set_role(&west, CLUSTER_DEMOTING);
    next(ROLE_REFUSED, "switch");
    set_role(&west, CLUSTER_DEPOSED);
    next(ROLE_REFUSED, "another cluster");
}

static void observe(void)
{
    west.state.observer = west.archive.agent;
    west.archive.now_ms += 60000;
    west.state.observed_ms = west.archive.now_ms;
}

static void hear(void)
{
    west.archive.now_ms += 1000;
    west.state.alive_ms = west.state.heard_ms = west.archive.now_ms;
    west.state.observed_ms = west.archive.now_ms;
}

FIXTURE_TEST(a_heartbeat_is_a_sign_of_life)
{
    observe();
    hear();
    next(ROLE_WAIT, "may still be archiving");
    hear();
    next(ROLE_REFUSED, "cannot archive");
}

FIXTURE_TEST(write_access_is_checked_first)
{
    observe();
    west.state.can_write = false;
    next(ROLE_WAIT, "cannot write");
    assert_int_equal(step.phase, ROLE_CHECKING);
    west.state.can_write = true; /* the primary may have been silenced too */
    next(ROLE_WAIT, "may still be archiving");
    west.state.can_write = false;
    run = (struct promotion){.name = "west", .without_archive = true};
    sends(STANDBY_FORCE_NOW);
}

FIXTURE_TEST(cancelling_ends_when_a_marker_can_arrive)
{
    observe();
    sends(STANDBY_PREPARE);
    run.cancel = true;
    sends(STANDBY_CANCEL);
    west.state.cancels++;
    next(ROLE_CANCELLED, "is cancelled");
    west.state.draining = true;
    next(ROLE_REFUSED, "can still arrive");
}

FIXTURE_TEST(a_file_is_abandoned_only_as_a_last_resort)
{
    observe();
    run.without_archive = true;
    west.state.file.cut = cut(101);
    next(ROLE_WAIT, "half a transaction");
    must_contain(step.advice, "--accept-torn");
    run.accept_torn = true;
    next(ROLE_WAIT, "may still finish");
    west.state.trouble = STANDBY_TROUBLE_GAP;
    sends(STANDBY_ABANDON);
    west.state.abandoned = true;
    sends(STANDBY_FORCE_TORN);
}

FIXTURE_TEST(a_deposed_cluster_checks_for_its_rival)
{
    set_role(&west, CLUSTER_DEPOSED);
    next(ROLE_WAIT, "yet to read");
    observe();
    sends(STANDBY_PREPARE);
    hear();
    next(ROLE_REFUSED, "alive");
    run = (struct promotion){.name = "west", .without_archive = true};
    next(ROLE_WAIT, "may still be archiving");
    west.archive.now_ms += 60000; /* the agent has not looked since */
    next(ROLE_WAIT, "may still be archiving");
    run.even_if_alive = true;
    sends(STANDBY_RETURN);
}

FIXTURE_TEST(a_returning_cluster_yields_to_a_later_marker)
{
    struct archive_lineage l = {.last = {2, {EAST}}};

    observe();
    west.state.known_generation = 2;
    west.state.draining = true;
    l.last = deposed_next(&west, &l, false).marker;
    assert_int_equal(deposed_next(&west, &l, false).request.generation, 4);
    l.last.cluster[0] = NORTH;
    assert_int_equal(deposed_next(&west, &l, false).request.kind,
                     STANDBY_RESUME);
}

/* Breaks if a cluster whose clock is behind returns with lower versions. */
TEST(a_rival_without_a_log_file_has_the_versions_of_its_clock)
{
    const uint64_t promoted_ms = UINT64_C(1800000000000);

    assert_true(deposed_rival_version(0, promoted_ms + 1) >
                restore_version(7, promoted_ms, promoted_ms));
    assert_int_equal(deposed_rival_version(7, promoted_ms), 7);
    assert_int_equal(deposed_rival_version(0, 0), 0);
}
