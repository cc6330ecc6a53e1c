/* test_map_recover.c - map changes after the loss of a majority. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "proto/map/map_recover.h"
#include "tests/unit/proto/map_sample.h"

static const char *why;
static uint64_t id;

static enum status apply(struct cluster_map *m, int kind, uint32_t node,
                         uint32_t group, uint64_t replica)
{
    struct map_change c = {.kind = (enum map_change_kind)kind, .node = node,
                           .group = group, .replica = replica}, back;
    struct buf b = {0};
    enum status st;

    map_change_encode(&c, &b);
    assert_int_equal(map_change_decode(buf_slice(&b), &back), STATUS_OK);
    buf_release(&b);
    st = map_change_apply(m, &back, &id, &why);
    assert_int_equal(map_check(m, NULL), STATUS_OK);
    return st;
}

static void assert_reads_back(const struct cluster_map *m)
{
    struct cluster_map *again;
    struct buf a = {0}, b = {0};

    map_encode(m, &a);
    assert_int_equal(map_decode(buf_slice(&a), &again), STATUS_OK);
    assert_int_equal(again->groups[1].sealed, m->groups[1].sealed);
    assert_int_equal(again->groups[1].settle, m->groups[1].settle);
    assert_int_equal(again->groups[1].replicas[0].was,
                     m->groups[1].replicas[0].was);
    assert_int_equal(again->nodes[1].lost, m->nodes[1].lost);
    map_encode(again, &b);
    assert_true(slice_equal(buf_slice(&a), buf_slice(&b)));
    map_free(again);
    buf_release(&a);
    buf_release(&b);
}

/* Breaks if a group that has lost a recovery's entry repeats its versions. */
TEST(a_recovery_starts_above_the_previous_one)
{
    struct cluster_map *map = sample_map(3, 2, 3);
    const struct map_change c = {.kind = (int)MAP_GROUP_SETTLE, .group = 2,
                                 .value = 5000};

    assert_int_equal(map_recover_floor(map), 0);
    assert_int_equal(map_change_apply(map, &c, NULL, NULL), STATUS_OK);
    assert_int_equal(map_recover_floor(map), 5000 + VERSION_LEAP);
    map_free(map);
}

/* Breaks if a retried step creates a second replica, or the recovered replica
 * keeps its old id. */
TEST(each_step_may_be_repeated)
{
    struct cluster_map *m = sample_map(3, 2, 3);
    uint64_t old = m->groups[1].replicas[1].id, next = m->next_replica;
    uint64_t epoch;

    assert_int_equal(apply(m, MAP_GROUP_ALONE, 0, 1, old), STATUS_INVALID);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(apply(m, MAP_NODE_LOST, 2, 0, 0), STATUS_OK);
        assert_int_equal(apply(m, MAP_GROUP_SEAL, 0, 1, 0), STATUS_OK);
        assert_true(m->groups[1].sealed && m->nodes[1].lost);
        assert_reads_back(m);
    }
    epoch = m->epoch;
    assert_int_equal(apply(m, MAP_GROUP_ALONE, 0, 1, 999), STATUS_NOT_FOUND);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(apply(m, MAP_GROUP_ALONE, 0, 1, old), STATUS_OK);
        assert_int_equal(id, next);
        assert_int_equal(m->epoch, epoch + 1);
        assert_int_equal(m->groups[1].n_replicas, 1);
        assert_int_equal(m->groups[1].replicas[0].id, next);
        assert_int_equal(m->groups[1].replicas[0].was, old);
        assert_int_equal(m->groups[1].replicas[0].state, REPLICA_ACTIVE);
        assert_true(m->groups[1].settle == UINT64_MAX);
        assert_false(m->groups[1].sealed);
        assert_reads_back(m);
    }
    assert_int_equal(apply(m, MAP_GROUP_SEAL, 0, 77, 0), STATUS_NOT_FOUND);
    assert_int_equal(apply(m, MAP_NODE_LOST, 77, 0, 0), STATUS_NOT_FOUND);
    map_free(m);
}

/* Breaks if a group serves before slot ownership is resolved, or continues a
 * move whose outcome is unknown. */
TEST(slots_are_assigned_before_serving)
{
    struct cluster_map *m = sample_map(3, 3, 3);
    struct map_change c = {.kind = MAP_MOVE_BEGIN, .group = 1, .to = 2};
    uint64_t old = m->groups[1].replicas[0].id;
    unsigned slot = 0;

    while (m->owner[slot] != 1)
        slot++;
    slot_set_add(&c.slots, slot);
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_OK);
    assert_int_equal(apply(m, MAP_GROUP_SEAL, 0, 0, 0), STATUS_OK);
    assert_int_equal(m->n_moves, 1);
    assert_int_equal(apply(m, MAP_GROUP_SEAL, 0, 3, 0), STATUS_OK);
    /* Recovering group 3 drops even the moves between other groups, because
     * those groups may inherit its slots. */
    assert_int_equal(m->n_moves, 0);
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_INVALID);
    assert_int_equal(apply(m, MAP_GROUP_SEAL, 0, 1, 0), STATUS_OK);
    assert_int_equal(apply(m, MAP_GROUP_ALONE, 0, 1, old), STATUS_OK);
    c.kind = (enum map_change_kind)MAP_GROUP_SLOTS;
    c.group = 2;
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_OK);
    assert_int_equal(m->owner[slot], 2);
    c = (struct map_change){.kind = (enum map_change_kind)MAP_GROUP_SETTLE,
                            .group = 1, .value = 77};
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_OK);
    assert_int_equal(m->groups[1].settle, m->next_move - 1);
    assert_int_equal(m->groups[1].floor, 77);
    assert_reads_back(m);
    c.group = 0;
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_INVALID);
    /* A lost group can be dropped only once it owns no slots. */
    assert_int_equal(apply(m, MAP_GROUP_DROP, 0, 3, 0), STATUS_INVALID);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        m->owner[s] = 1;
    assert_int_equal(apply(m, MAP_GROUP_DROP, 0, 2, 0), STATUS_INVALID);
    assert_true(map_is_recovering(m));
    assert_int_equal(apply(m, MAP_GROUP_DROP, 0, 3, 0), STATUS_OK);
    assert_null(map_group_find(m, 3));
    assert_false(map_is_recovering(m));
    map_free(m);
}

/* Breaks if the map becomes invalid when a recovery assigns slots to a group
 * that the outdated map still lists as being created. */
TEST(a_new_group_may_have_slots)
{
    struct cluster_map *m = sample_map(3, 2, 3);
    struct map_change c = {.kind = MAP_GROUP_ADD};
    const struct map_group *g;

    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_OK);
    c.kind = (enum map_change_kind)MAP_GROUP_SLOTS;
    c.group = (uint32_t)id;
    slot_set_add(&c.slots, 7);
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_OK);
    assert_int_equal(map_check(m, NULL), STATUS_OK);
    g = map_group_find(m, c.group);
    assert_int_equal(m->owner[7], c.group);
    assert_true(g->state == GROUP_SERVING && g->placing);
    map_free(m);
}

/* Breaks if an id that the lost majority assigned is reused. */
TEST(numbers_leap_beyond_what_was_lost)
{
    struct cluster_map *m = sample_map(3, 2, 3), *before = map_copy(m);

    m->level = 1;
    map_recover_leap(m);
    assert_true(m->epoch >= before->epoch + MAP_LEAP);
    assert_true(m->next_replica > before->next_replica + 1000);
    assert_true(m->next_move > before->next_move + 1000);
    assert_true(m->next_node > before->next_node);
    assert_true(m->next_group > before->next_group);
    assert_true(m->next_keyspace > before->next_keyspace);
    assert_int_equal(m->level, 3);
    assert_reads_back(m);
    map_free(m);
    map_free(before);
}

/* Breaks if a disputed slot can move before its owner is decided. */
TEST(no_slot_moves_during_recovery)
{
    struct cluster_map *m = sample_map(3, 2, 3);
    struct map_change c = {.kind = MAP_MOVE_BEGIN, .group = 1, .to = 2};
    uint64_t old = m->groups[1].replicas[0].id;
    unsigned slot = 0;

    while (m->owner[slot] != 1)
        slot++;
    slot_set_add(&c.slots, slot);
    assert_int_equal(apply(m, MAP_GROUP_SEAL, 0, 1, 0), STATUS_OK);
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_INVALID);
    assert_int_equal(apply(m, MAP_GROUP_ALONE, 0, 1, old), STATUS_OK);
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_INVALID);
    assert_int_equal(apply(m, MAP_GROUP_SETTLE, 0, 1, 0), STATUS_OK);
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_OK);
    map_free(m);
}
