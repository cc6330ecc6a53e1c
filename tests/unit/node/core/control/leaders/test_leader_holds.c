/* test_leader_holds.c - which changes of a leader start a hold. */
#include "node/core/control/leaders/leader_holds.h"

#include "proto/map/map_change.h"
#include "tests/unit/node/core/core_test.h"
#include "tests/unit/proto/map_sample.h"

static struct cluster_map *map;
static struct leader_holds holds;
static uint64_t now_ms;

static int setup(void **state UNUSED)
{
    map = sample_map(3, 2, 3);
    map_activate(map);
    leader_holds_observe(&holds, map, now_ms);
    return 0;
}

static int teardown(void **state UNUSED)
{
    leader_holds_release(&holds);
    map_free(map);
    return 0;
}

/* Changes a replica of group 1, waits out the hold and returns its minutes. */
static unsigned hold_after(enum map_change_kind kind, unsigned row)
{
    struct map_change c = {.kind = kind, .group = 1,
                           .replica = map->groups[1].replicas[row].id};
    unsigned minutes = 0;

    assert_int_equal(map_change_apply(map, &c, NULL, NULL), STATUS_OK);
    leader_holds_observe(&holds, map, now_ms);
    assert_false(leader_holds_has(&holds, 2, now_ms));
    for (; leader_holds_has(&holds, 1, now_ms); now_ms += 60000)
        minutes++;
    return minutes;
}

TEST_WITH(repeated_transfers_double_the_hold, setup, teardown)
{
    for (unsigned i = 0; i < 10; i++)
        assert_int_equal(hold_after(MAP_REPLICA_FIRST, 1), 10 << MIN_OF(i, 7u));
    now_ms += UINT64_C(3) * LEADER_HOLD_MS_MAX;
    assert_int_equal(hold_after(MAP_REPLICA_FIRST, 1), 10);
}

/* Would break: after a resize, no leader follows load for ten minutes. */
TEST_WITH(balancing_by_counts_starts_no_hold, setup, teardown)
{
    leader_holds_exempt(&holds, 1, map->groups[1].replicas[1].id);
    assert_int_equal(hold_after(MAP_REPLICA_FIRST, 1), 0);
    assert_int_equal(hold_after(MAP_REPLICA_LEAVE, 0), 0);
}
