/* test_stalls.c - a step is stalled if it stands still, not if it is slow. */
#include "node/core/control/stalls.h"

#include "tests/unit/node/core/control/planner_rig.h"

/* Returns true if the alarm is on after two minutes, in which `*progress` (may
 * be NULL) rises. */
static bool stalls(struct context *s, uint32_t *progress)
{
    struct stalls x = {0};
    char text[96] = "";

    for (instant now = {NOW}; now.ms < NOW + 120000; now.ms += 30000) {
        if (progress)
            ++*progress;
        stalls_observe(&x, s->map, &s->facts, PLAN_NO_REASON, now);
        stalls_describe(&x, now, text, sizeof text);
    }
    stalls_release(&x);
    return text[0];
}

TEST(a_move_advances_in_either_group)
{
    struct context *s = context(3, 2);
    struct map_change c = {MAP_MOVE_BEGIN, .group = 1, .to = 2};

    all_told(s);
    assert_false(stalls(s, NULL));
    for (uint8_t bit = 1; bit <= 2; bit++) { /* the second move is queued */
        c.slots.bits[0] = bit;
        assert_int_equal(map_change_apply(s->map, &c, NULL, NULL), STATUS_OK);
    }
    assert_true(stalls(s, &s->groups[2].copy_progress));
    assert_false(stalls(s, &s->groups[1].move_progress));
    assert_false(stalls(s, &s->groups[2].move_progress));
    release(s);
}

TEST(a_removal_advances_with_its_copies)
{
    struct context *s = context(4, 2);

    all_told(s);
    node(s, 1)->state = NODE_LEAVING;
    assert_true(stalls(s, NULL));
    s->map->groups[1].replicas[1].state = REPLICA_CREATING;
    assert_true(stalls(s, NULL));
    assert_false(stalls(s, &s->groups[1].copy_progress));
    release(s);
}

TEST(an_intended_wait_is_no_stall)
{
    struct context *s = context(3, 2);

    s->map->groups[1].placing = true;
    assert_true(stalls(s, NULL));
    s->map->paused = true;
    assert_false(stalls(s, NULL));
    s->map->paused = false;
    s->map->role.kind = CLUSTER_STANDBY;
    assert_false(stalls(s, NULL));
    release(s);
}
