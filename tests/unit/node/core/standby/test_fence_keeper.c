/* test_fence_keeper.c - the write fence in a simulated cluster. */
#include "tests/unit/node/core/standby/agent_rig.h"

#include "node/core/shard_state.h"
#include "node/core/standby/fence_keeper.h"

enum { FENCE_MS = 5000 };

static void set_fence(uint64_t ms)
{
    ask((struct archive_request){ARCHIVE_START, .fence_ms = ms});
    trial_run(&t, 1500);
}

static int setup(void **state UNUSED)
{
    struct cluster_options o = trial_three();

    o.groups = 2;
    trial_start(&t, &o);
    asking_begin(&t);
    trial_run(&t, 5000);
    set_fence(FENCE_MS);
    return 0;
}

static int teardown(void **state UNUSED)
{
    ask((struct archive_request){ARCHIVE_STOP});
    trial_run(&t, 10000);
    assert_int_equal(write_to(2), STATUS_OK);
    trial_release(&t);
    asking_end();
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(each_group_needs_its_own_renewals)
{
    assert_int_equal(write_to(2), STATUS_OK);
    set_fence(0); /* keeps it */
    for (int i = 0; i < 3; i++) {
        renew(1, renew(1, 0));
        trial_run(&t, FENCE_MS / 2);
        assert_int_equal(write_to(1), STATUS_OK);
    }
    assert_int_equal(write_to(2), STATUS_READONLY);
    assert_true(fence_keeper_refuses(trial_elect(&t, 2)->loops[0].shard,
                                     trial_replica(trial_elect(&t, 2), 2)));
    renew(2, renew(2, 0));
    assert_int_equal(write_to(2), STATUS_OK);
}

/* Would break: an agent that was paused reopens a replaced primary. */
FIXTURE_TEST(a_late_renewal_extends_nothing)
{
    uint64_t reading = renew(1, 0);

    trial_run(&t, FENCE_MS + 100);
    renew(1, reading);
    assert_int_equal(write_to(1), STATUS_READONLY);
}

FIXTURE_TEST(the_setting_applies_without_an_agent)
{
    trial_run(&t, FENCE_MS);
    set_fence(ARCHIVE_FENCE_OFF);
    renew(1, 1);
    assert_int_equal(write_to(1), STATUS_OK);
    set_fence(ARCHIVE_FENCE_MAX_MS);
    set_fence(FENCE_MS);
    trial_run(&t, FENCE_MS);
    assert_int_equal(write_to(1), STATUS_READONLY);
}

FIXTURE_TEST(a_new_group_waits_for_a_renewal)
{
    assert_false(moves_change(&(struct map_change){.kind = MAP_GROUP_ADD}));
    trial_run(&t, 20000);
    assert_int_equal(map_slots_of(moves_map(), 3), 0);
    renew(3, renew(3, 0));
    trial_run(&t, FENCE_MS / 2);
    assert_true(map_slots_of(moves_map(), 3));
    assert_int_equal(write_to(3), STATUS_OK);
}

/* Would break: closed groups in a primary, with no way out. */
FIXTURE_TEST(a_closed_group_deposes_its_cluster)
{
    set_fence(ARCHIVE_FENCE_OFF);
    ask((struct archive_request){ARCHIVE_RENEW, 1, .to = 1});
    assert_int_equal(write_to(1), STATUS_READONLY);
    trial_run(&t, 2000);
    assert_int_equal(moves_map()->role.kind, CLUSTER_DEPOSED);
    ask_standby((struct standby_request){STANDBY_RETURN});
    ask((struct archive_request){ARCHIVE_RENEW, 1, .to = 1}); /* a late copy */
    assert_int_equal(write_to(1), STATUS_OK);
}
