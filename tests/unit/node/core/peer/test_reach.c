/* test_reach.c - when a node counts a group as lost. */
#include "tests/unit/test.h"

#include "node/core/peer/reach.h"
#include "node/core/vitals.h"

/* This is node 1 of five. Group 1 is on nodes 1 to 3, and group 2 on 3 to 5. */
static struct map_group groups[3];
static struct cluster_map map = {.groups = groups, .n_groups = 3};
static struct reach reach;

static int begin(void **state UNUSED)
{
    for (uint32_t g = 1; g <= 2; g++) {
        groups[g] = (struct map_group){.id = g, .n_replicas = 3};
        for (uint32_t i = 0; i < 3; i++)
            groups[g].replicas[i] = (struct map_replica){
                .node = 2 * g - 1 + i, .state = REPLICA_ACTIVE};
    }
    reach = (struct reach){0};
    return 0;
}

/* `up` has the digits of the nodes that are reached. */
static void pass(unsigned seconds, const char *up)
{
    struct peer_vitals peers[4];

    for (uint32_t i = 0; i < ARRAY_LEN(peers); i++)
        peers[i] = (struct peer_vitals){i + 2, strchr(up, (int)('2' + i))};
    while (seconds--)
        reach_step(&reach, &map, 1, peers, ARRAY_LEN(peers));
}

/* Breaks if the loss of a leader, or a short outage, disconnects clients. */
TEST_WITH(a_minority_or_a_short_outage_loses_nothing, begin, NULL)
{
    pass(100, "245");
    for (unsigned i = 0; i < 3; i++) {
        pass(REACH_LOST_S - 1, "");
        assert_false(reach.lost_any || reach_has_lost(&reach, 1));
        pass(1, "2345");
    }
}

TEST_WITH(each_group_is_lost_and_found_by_itself, begin, NULL)
{
    pass(REACH_LOST_S, "2");
    assert_true(reach.lost_any && reach_has_lost(&reach, 2));
    pass(REACH_LOST_S - 1, "");
    assert_false(reach.lost_all || reach_has_lost(&reach, 1));
    pass(1, "");
    assert_true(reach.lost_all && reach_has_lost(&reach, 1));
    pass(1, "45");
    assert_true(reach.lost_any && reach_has_lost(&reach, 1));
    assert_false(reach.lost_all || reach_has_lost(&reach, 2));
}

/* Breaks if a group that has no keys yet, or no longer exists, is missed. */
TEST_WITH(only_groups_that_serve_count, begin, NULL)
{
    pass(REACH_LOST_S, "2");
    groups[2].state = GROUP_BORN;
    pass(1, "2");
    assert_false(reach.lost_any);
}
