/* test_fence_keeper.c - the write fence and the startup wait in a simulated
 * cluster. The test plays the agent. */
#include "tests/unit/node/core/slot_moves.h"

#include "node/core/shard_state.h"
#include "node/core/standby/fence_keeper.h"
#include "proto/archive/archive.h"
#include "proto/map/map_group.h"
#include "proto/slot.h"
#include "proto/standby/standby.h"

enum { FENCE_MS = 5000 };

static struct trial t;

static uint64_t ask(struct archive_request a)
{
    struct operation o = {.op = OP_ARCHIVE, .key = slice_str("-")};
    struct buf value = {0};

    archive_request_encode(&a, &value);
    o.value = buf_slice(&value);
    ask_op(trial_other(&t, trial_elect(&t, a.group)), "", o, NULL);
    buf_release(&value);
    assert_int_equal(asking.reply.status, STATUS_OK);
    return asking.reply.argument;
}

static void set_fence(uint64_t ms)
{
    ask((struct archive_request){ARCHIVE_START, .fence_ms = ms});
    trial_run(&t, 1500);
}

/* Returns the group's clock. */
static uint64_t renew(uint32_t group, uint64_t from)
{
    return ask((struct archive_request){ARCHIVE_RENEW, group, .from = from});
}

static enum status write_to(uint32_t group)
{
    uint32_t key = 0;
    const struct operation o = {.op = OP_SET, .key = slice_of(&key, sizeof key),
                                .value = slice_str("v")};

    while (moves_map()->owner[slot_of(o.key)] != group)
        key++;
    return ask_op(trial_elect(&t, group), "", o, NULL)->status;
}

static void each_group_needs_its_own_renewals(void **state UNUSED)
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
static void a_late_renewal_extends_nothing(void **state UNUSED)
{
    uint64_t reading = renew(1, 0);

    trial_run(&t, FENCE_MS + 100);
    renew(1, reading);
    assert_int_equal(write_to(1), STATUS_READONLY);
}

static void the_setting_applies_without_an_agent(void **state UNUSED)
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

static void a_new_group_waits_for_a_renewal(void **state UNUSED)
{
    assert_false(moves_change(&(struct map_change){.kind = MAP_GROUP_ADD}));
    trial_run(&t, 20000);
    assert_int_equal(map_slots_of(moves_map(), 3), 0);
    renew(3, renew(3, 0));
    trial_run(&t, FENCE_MS / 2);
    assert_true(map_slots_of(moves_map(), 3));
    assert_int_equal(write_to(3), STATUS_OK);
}

static void ask_standby(struct standby_request r)
{
    struct archive_request outer;
    struct buf value = {0};

    r.epoch = moves_map()->role.epoch;
    standby_request_encode(&r, &value);
    assert_false(archive_request_decode(buf_slice(&value), &outer));
    ask(outer);
    buf_release(&value);
    trial_run(&t, 1500);
}

/* Would break: closed groups in a primary, with no way out. */
static void a_closed_group_deposes_its_cluster(void **state UNUSED)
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

static void restart(unsigned first, unsigned count)
{
    for (unsigned i = first; i < first + count; i++)
        start_crash(&t.c, &t.c.nodes[i]);
    trial_run(&t, 1000);
    for (unsigned i = first; i < first + count; i++)
        start_node(&t.c, &t.c.nodes[i]);
    trial_run(&t, 3000);
}

static void only_a_full_outage_with_a_standby_waits(void **state UNUSED)
{
    uint64_t reading;

    set_fence(ARCHIVE_FENCE_OFF);
    restart(0, 3);
    assert_int_equal(write_to(1), STATUS_OK);
    trial_run(&t, 5000);
    ask_standby(
        (struct standby_request){STANDBY_SET_PRESENCE, .has_standby = true});
    for (unsigned i = 0; i < 3; i++)
        restart(i, 1);
    assert_int_equal(write_to(1), STATUS_OK);
    reading = renew(1, 0);
    restart(0, 3);
    renew(1, reading); /* that look was before the outage */
    reading = renew(1, reading);
    assert_int_equal(write_to(1), STATUS_UNAVAILABLE);
    renew(1, reading);
    trial_run(&t, 100);
    assert_int_equal(write_to(2), STATUS_OK);
}

static void the_startup_wait_is_bounded(void **state UNUSED)
{
    set_fence(ARCHIVE_FENCE_OFF);
    ask_standby((struct standby_request){STANDBY_SET_WAIT, .timeout_ms = 9500});
    restart(0, 3);
    assert_int_equal(write_to(1), STATUS_UNAVAILABLE);
    trial_run(&t, 6000);
    assert_int_equal(write_to(1), STATUS_OK);
    restart(0, 3);
    ask_standby((struct standby_request){STANDBY_SET_WAIT,
                                         .timeout_ms = STARTUP_WAIT_OFF});
    assert_int_equal(write_to(1), STATUS_OK);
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

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_group_needs_its_own_renewals),
        TEST(a_late_renewal_extends_nothing),
        TEST(the_setting_applies_without_an_agent),
        TEST(a_new_group_waits_for_a_renewal),
        TEST(a_closed_group_deposes_its_cluster),
        TEST(only_a_full_outage_with_a_standby_waits),
        TEST(the_startup_wait_is_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
