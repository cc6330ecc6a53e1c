/* test_map_group.c - adding and removing groups in the cluster map. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "proto/base/rng.h"
#include "proto/map/map_group.h"
#include "proto/map/map_move.h"
#include "tests/unit/proto/map_sample.h"

static const char *why;
static uint64_t id;

/* Asserts that the map is valid and round-trips through the codec. */
static void check(const struct cluster_map *m)
{
    struct buf once = {0}, again = {0};
    struct cluster_map *copy;

    assert_int_equal(map_check(m, NULL), STATUS_OK);
    map_encode(m, &once);
    assert_int_equal(map_decode(buf_slice(&once), &copy), STATUS_OK);
    map_encode(copy, &again);
    assert_true(slice_equal(buf_slice(&once), buf_slice(&again)));
    assert_int_equal(copy->next_group, m->next_group);
    map_free(copy);
    buf_release(&once);
    buf_release(&again);
}

static enum status apply(struct cluster_map *m, enum map_change_kind kind,
                         uint32_t group, uint64_t value)
{
    const struct map_change c = {.kind = kind, .group = group, .value = value};
    enum status st = map_change_apply(m, &c, &id, &why);

    check(m);
    assert_true(st == STATUS_OK || why);
    return st;
}

static struct map_group *group(struct cluster_map *m, uint32_t which)
{
    const struct map_group *g = map_group_find(m, which);

    assert_non_null(g);
    return &m->groups[g - m->groups];
}

static struct cluster_map *begin(unsigned groups)
{
    struct cluster_map *m = sample_map(4, groups, 3);

    map_activate(m);
    return m;
}

/* Moves all slots of `from` to `to` in one move. */
static void give(struct cluster_map *m, uint32_t from, uint32_t to)
{
    struct map_change c = {.kind = MAP_MOVE_BEGIN, .group = from, .to = to};

    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (m->owner[s] == from)
            slot_set_add(&c.slots, s);
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_OK);
    assert_int_equal(apply(m, MAP_MOVE_TAKEN, 0, id), STATUS_OK);
}

/* Breaks if a group gets slots before it tolerates a failure, or is removed
 * while it owns slots. */
TEST(a_group_is_added_and_removed)
{
    struct cluster_map *m = begin(2);
    struct map_change c = {.kind = MAP_REPLICA_LEAVE, .group = 3};

    assert_int_equal(apply(m, MAP_GROUP_ADD, 0, 0), STATUS_OK);
    assert_int_equal(id, 3);
    assert_int_equal(group(m, 3)->state, GROUP_BORN);
    assert_int_equal(group(m, 3)->n_replicas, 1);
    assert_int_equal(group(m, 3)->wanted, 3);
    assert_int_equal(apply(m, MAP_GROUP_SERVES, 3, 0), STATUS_INVALID);
    /* The first replica must start alone, so replica changes are refused. */
    c.replica = group(m, 3)->replicas[0].id;
    c.node = group(m, 3)->replicas[0].node % 4 + 1;
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_INVALID);
    c.kind = MAP_REPLICA_ADD;
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_INVALID);
    assert_int_equal(apply(m, MAP_GROUP_LEAVE, 3, 0), STATUS_OK);
    assert_null(map_group_find(m, 3)); /* an empty group goes immediately */
    assert_int_equal(apply(m, MAP_GROUP_ADD, 0, 200), STATUS_OK);
    assert_int_equal(id, 4);
    group(m, 4)->replicas[0].state = REPLICA_ACTIVE;
    assert_int_equal(apply(m, MAP_GROUP_SERVES, 4, 0), STATUS_OK);
    assert_true(group(m, 4)->placing);
    assert_int_equal(group(m, 4)->weight, 200);
    assert_int_equal(apply(m, MAP_GROUP_PLACED, 4, 5), STATUS_OK);
    assert_int_equal(apply(m, MAP_GROUP_LEAVE, 1, 1000), STATUS_OK);
    assert_int_equal(apply(m, MAP_GROUP_PLACED, 1, 5), STATUS_BUSY);
    assert_int_equal(apply(m, MAP_GROUP_REMOVE, 1, 0), STATUS_BUSY);
    give(m, 1, 4);
    assert_int_equal(apply(m, MAP_GROUP_REMOVE, 1, 0), STATUS_BUSY);
    assert_int_equal(apply(m, MAP_MOVE_END, 0, 1), STATUS_OK);
    assert_int_equal(apply(m, MAP_GROUP_PLACED, 1, 77), STATUS_OK);
    assert_int_equal(group(m, 1)->empty_since, 77);
    assert_int_equal(apply(m, MAP_GROUP_REMOVE, 1, 0), STATUS_OK);
    assert_null(map_group_find(m, 1));
    assert_int_equal(apply(m, MAP_GROUP_REMOVE, 1, 0), STATUS_NOT_FOUND);
    map_free(m);
}

/* Breaks if the last serving group or the meta group can be removed. */
TEST(required_groups_cannot_leave)
{
    struct cluster_map *m = begin(2);

    assert_int_equal(apply(m, MAP_GROUP_LEAVE, 0, 0), STATUS_INVALID);
    assert_int_equal(apply(m, MAP_GROUP_WEIGHT, 0, 7), STATUS_INVALID);
    assert_int_equal(apply(m, MAP_GROUP_LEAVE, 9, 0), STATUS_NOT_FOUND);
    assert_int_equal(apply(m, MAP_GROUP_WEIGHT, 1, 1001), STATUS_INVALID);
    assert_int_equal(apply(m, MAP_GROUP_LEAVE, 1, 0), STATUS_OK);
    assert_int_equal(apply(m, MAP_GROUP_LEAVE, 2, 0), STATUS_INVALID);
    assert_int_equal(apply(m, MAP_GROUP_ADD, 0, 0), STATUS_OK);
    assert_int_equal(apply(m, MAP_GROUP_LEAVE, 2, 0), STATUS_INVALID);
    map_free(m);
}

/* Breaks if a group's removal cannot be cancelled, or its slots keep
 * leaving. */
TEST(keeping_a_group_cancels_its_moves)
{
    struct cluster_map *m = begin(3);
    struct map_change c = {.kind = MAP_MOVE_BEGIN, .group = 1, .to = 2};
    unsigned s = 0;

    while (m->owner[s] != 1)
        s++;
    slot_set_add(&c.slots, s);
    assert_int_equal(apply(m, MAP_GROUP_LEAVE, 1, 0), STATUS_OK);
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_OK);
    assert_int_equal(apply(m, MAP_GROUP_KEEP, 1, 0), STATUS_OK);
    assert_int_equal(group(m, 1)->state, GROUP_SERVING);
    assert_true(group(m, 1)->placing);
    assert_true(m->moves[0].cancelled);
    /* No slots may move to a leaving group. */
    c.group = 2;
    c.to = 1;
    c.slots = (struct slot_set){0};
    while (m->owner[s] != 2)
        s++;
    slot_set_add(&c.slots, s);
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_OK);
    assert_int_equal(apply(m, MAP_GROUP_LEAVE, 1, 0), STATUS_OK);
    assert_int_equal(m->n_moves, 1); /* the queued move was dropped */
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_INVALID);
    map_free(m);
}

/* Breaks if a group whose removal is cancelled counts as not yet serving. A
 * move that was cancelled too late would give it slots, which makes the map
 * invalid. */
TEST(a_kept_group_may_receive_slots)
{
    struct cluster_map *m = begin(2);
    struct map_change c = {.kind = MAP_MOVE_BEGIN, .group = 1, .to = 3};
    unsigned s = 0;

    assert_int_equal(apply(m, MAP_GROUP_ADD, 0, 0), STATUS_OK);
    group(m, 3)->replicas[0].state = REPLICA_ACTIVE;
    assert_int_equal(apply(m, MAP_GROUP_SERVES, 3, 0), STATUS_OK);
    while (m->owner[s] != 1)
        s++;
    slot_set_add(&c.slots, s);
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_OK);
    assert_int_equal(apply(m, MAP_GROUP_LEAVE, 3, 0), STATUS_OK);
    assert_true(m->moves[0].cancelled);
    assert_int_equal(apply(m, MAP_GROUP_KEEP, 3, 0), STATUS_OK);
    assert_int_equal(apply(m, MAP_MOVE_TAKEN, 0, m->moves[0].id), STATUS_OK);
    assert_int_equal(m->owner[s], 3);
    assert_int_equal(group(m, 3)->state, GROUP_SERVING);
    map_free(m);
}

/* Breaks if group ids run out, or two are equal modulo GROUP_COUNT_MAX, so that
 * SCAN cursors cannot tell their groups apart. */
TEST(ids_grow_for_ever)
{
    struct cluster_map *m = begin(3);
    uint64_t last = 3;

    for (unsigned i = 0; i < 1500; i++) {
        const struct map_change add = {.kind = MAP_GROUP_ADD};
        struct map_change leave = {.kind = MAP_GROUP_LEAVE};
        assert_int_equal(map_change_apply(m, &add, &id, &why), STATUS_OK);
        assert_true(id > last);
        for (unsigned k = 1; k < m->n_groups - 1; k++)
            assert_true(m->groups[k].id % GROUP_COUNT_MAX !=
                        id % GROUP_COUNT_MAX);
        last = id;
        leave.group = (uint32_t)id;
        assert_int_equal(map_change_apply(m, &leave, &id, &why), STATUS_OK);
    }
    check(m);
    assert_int_equal(m->n_groups, 4);
    assert_true(last > 1500);
    map_free(m);
}

/* Breaks if some order of commands leaves a map that nodes refuse. */
TEST(random_group_changes_keep_the_map_valid)
{
    struct rng rng = {7};
    struct cluster_map *m = begin(3);

    for (unsigned i = 0; i < 300; i++) {
        uint32_t one = m->groups[rng_below(&rng, m->n_groups)].id;
        enum map_change_kind kind =
            MAP_GROUP_ADD + (enum map_change_kind)rng_below(
                                &rng, MAP_GROUP_REMOVE - MAP_GROUP_ADD + 1);
        struct map_group *g = group(m, one);
        if (m->n_groups > 12 && kind == MAP_GROUP_ADD)
            kind = MAP_GROUP_LEAVE;
        if (rng_below(&rng, 2))
            g->replicas[0].state = REPLICA_ACTIVE;
        (void)apply(m, kind, kind == MAP_GROUP_ADD && i % 2 ? 0 : one,
                    rng_below(&rng, 1100));
    }
    map_free(m);
}

/* Breaks if a merge keeps a group without slots, or is not safe to repeat. */
TEST(a_merge_keeps_the_oldest_serving_groups)
{
    struct cluster_map *m = sample_map(3, 4, 0);
    uint64_t epoch;

    map_activate(m);
    assert_int_equal(apply(m, MAP_GROUP_LEAVE, 1, 0), STATUS_OK);
    assert_int_equal(apply(m, MAP_GROUP_ADD, 0, 0), STATUS_OK);
    assert_int_equal(apply(m, MAP_GROUP_MERGE, 0, 0), STATUS_INVALID);
    assert_int_equal(apply(m, MAP_GROUP_MERGE, 0, 5), STATUS_INVALID);
    assert_false(m->on_demand);
    epoch = m->epoch;
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(apply(m, MAP_GROUP_MERGE, 0, 1), STATUS_OK);
    assert_int_equal(m->epoch, epoch + 1);
    assert_int_equal(map_groups_staying(m), 1);
    assert_int_equal(m->groups[2].state, GROUP_SERVING);
    assert_true(m->on_demand);
    map_free(m);
}
