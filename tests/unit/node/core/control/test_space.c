/* test_space.c - a change that moves slots needs disk space at the target. */
#include "node/core/control/space.h"

#include "node/core/control/plan/plan_text.h"
#include "proto/slot.h"
#include "tests/unit/node/core/control/planner_rig.h"
#include "tests/unit/proto/map_scatter.h"

enum { MIB = 1 << 20 };

/* Sets up three nodes that each hold two groups of 600 MiB. Node 2 has
 * `free_mib` free. */
static struct context *begin(uint64_t free_mib)
{
    struct context *s = context(3, 2);

    all_told(s);
    s->groups[1].bytes = s->groups[2].bytes = UINT64_C(600) * MIB;
    s->nodes[1].free_bytes = free_mib * MIB;
    return s;
}

static void needs(struct map_change c, uint64_t mib)
{
    struct context *s = begin(1);
    struct space_shortage lack = space_for(&c, s->map, &s->facts);

    assert_int_equal(lack.node, 2);
    assert_in_range(lack.bytes / MIB, mib * 8 / 10, mib * 12 / 10);
    s->nodes[1].free_bytes = 2 * lack.bytes;
    assert_int_equal(space_for(&c, s->map, &s->facts).node, 0);
    release(s);
}

/* Returns the first step toward a larger share for group 2. */
static struct plan next_step(struct context *s)
{
    s->map->groups[2].weight = 3 * MAP_WEIGHT_USUAL;
    s->map->groups[2].placing = true;
    return planner_next(s->map, &s->facts, NOW);
}

static bool moves(struct context *s, unsigned slot)
{
    const struct plan p = next_step(s);

    assert_int_equal(p.change.kind, MAP_MOVE_BEGIN);
    assert_int_equal(slot_set_count(&p.change.slots), SLOT_COUNT / 4);
    return slot_set_has(&p.change.slots, slot);
}

TEST(a_large_slot_moves_if_it_helps_and_fits)
{
    struct map_change c = {.kind = MAP_MOVE_BEGIN, .group = 1, .to = 2};
    struct context *s = begin(5000);
    struct plan_reply text = {0};

    assert_true(moves(s, 8000));
    s->groups[1].large = (struct large_slots){1, {{8000, 250}, {5, 300}}};
    assert_false(moves(s, 8000));
    s->groups[1].large.n = 2;
    assert_true(moves(s, 8000));
    s->nodes[1].free_bytes = UINT64_C(400) * MIB;
    assert_false(moves(s, 8000));
    slot_set_add(&c.slots, 5);
    assert_int_equal(space_for(&c, s->map, &s->facts).node, 2);
    s->nodes[1].free_bytes = UINT64_C(40) * MIB;
    assert_int_equal(next_step(s).why, PLAN_NO_SPACE);
    plan_text(s->map, &s->facts, NOW, NULL, &text);
    assert_non_null(strstr(text.lines[0].text, "51 MiB free on node 2"));
    plan_reply_release(&text);
    release(s);
}

TEST(a_database_of_unknown_size_stays)
{
    struct context *s = begin(5000);
    uint32_t id = KEYSPACE_TOGETHER;

    while (!moves(s, slot_in(id, slice_str(""))))
        id++;
    s->map->keyspaces[0].id = id;
    assert_false(moves(s, slot_in(id, slice_str(""))));
    release(s);
}

TEST(every_change_that_moves_slots_needs_room)
{
    struct map_change move = {.kind = MAP_MOVE_BEGIN, .group = 1, .to = 2};
    struct context *s = begin(0);

    for (unsigned slot = 0; slot < SLOT_COUNT; slot += 2)
        if (s->map->owner[slot] == 1)
            slot_set_add(&move.slots, slot);
    release(s);
    needs(move, 300);
    needs((struct map_change){.kind = MAP_GROUP_ADD}, 400);
    needs((struct map_change){.kind = MAP_GROUP_LEAVE, .group = 1}, 600);
    needs((struct map_change){.kind = MAP_GROUP_WEIGHT, .group = 1,
                              .value = UINT64_C(3) * MAP_WEIGHT_USUAL}, 300);
}

TEST(new_groups_count_together)
{
    const struct map_change add = {.kind = MAP_GROUP_ADD};
    struct context *s = begin(1000);

    assert_int_equal(space_for(&add, s->map, &s->facts).node, 0);
    assert_int_equal(map_change_apply(s->map, &add, NULL, NULL), STATUS_OK);
    assert_int_equal(space_for(&add, s->map, &s->facts).node, 2);
    release(s);
}

TEST(a_new_group_can_be_removed_on_a_full_disk)
{
    const struct map_change add = {.kind = MAP_GROUP_ADD};
    const struct map_change leave = {.kind = MAP_GROUP_LEAVE, .group = 3};
    struct context *s = begin(0);

    assert_int_equal(map_change_apply(s->map, &add, NULL, NULL), STATUS_OK);
    assert_int_equal(space_for(&leave, s->map, &s->facts).node, 0);
    release(s);
}

/* Breaks if a compaction starts on a full disk, or cannot be stopped there. */
TEST(compaction_needs_room_for_a_quarter_more)
{
    struct map_change c = {.kind = MAP_COMPACT, .value = 1};
    struct context *s = begin(500);

    assert_int_equal(space_for(&c, s->map, &s->facts).node, 0);
    map_scatter(s->map);
    assert_in_range(space_for(&c, s->map, &s->facts).bytes / MIB, 295, 305);
    s->map->compacting = true;
    c.value = 0;
    assert_int_equal(space_for(&c, s->map, &s->facts).node, 0);
    release(s);
}
