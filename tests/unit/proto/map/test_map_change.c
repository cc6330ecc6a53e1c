/* test_map_change.c - adding and removing nodes and replicas in the map. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "proto/base/rng.h"
#include "proto/levels.h"
#include "proto/map/map_change.h"
#include "proto/old_levels.h"
#include "proto/slot.h"
#include "tests/unit/proto/map_sample.h"

static enum status apply(struct cluster_map *m, struct map_change c)
{
    uint64_t id;

    return map_change_apply(m, &c, &id, NULL);
}

static struct map_change about(enum map_change_kind kind, uint32_t node,
                               uint32_t group, uint64_t replica,
                               uint64_t value)
{
    return (struct map_change){.kind = kind, .node = node, .group = group,
                               .replica = replica, .value = value};
}

TEST(a_node_joins_once_and_gets_its_id_again)
{
    struct cluster_map *m = sample_map(3, 4, 3);
    struct map_change c = {.kind = MAP_NODE_ADD, .row = sample_node(9)};
    uint64_t id, epoch = m->epoch;
    const char *why;

    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_OK);
    assert_int_equal(id, 4);
    assert_int_equal(m->epoch, epoch + 1);
    assert_int_equal(map_node_find(m, 4)->weight, MAP_WEIGHT_USUAL);
    assert_int_equal(map_check(m, NULL), STATUS_OK);
    /* Repeating the change returns the same id and changes nothing. */
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_OK);
    assert_int_equal(id, 4);
    assert_int_equal(m->epoch, epoch + 1);
    /* A node with another directory cannot use the same address. */
    c.row.directory[7]++;
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_EXISTS);
    assert_non_null(why);
    /* A removed node's id is not reused. */
    assert_int_equal(apply(m, about(MAP_NODE_REMOVE, 4, 0, 0, 0)), STATUS_OK);
    assert_int_equal(map_change_apply(m, &c, &id, &why), STATUS_OK);
    assert_int_equal(id, 5);
    map_free(m);
}

/* Would break: replicas of an earlier release drop names, and would have
 * another map than the others. */
TEST(names_wait_for_their_level_and_then_stay)
{
    struct cluster_map *m = sample_map(3, 4, 3), *back;
    struct map_change c = {.kind = MAP_NODE_ADD, .row = sample_node(9)};
    struct map_node second = *map_node_find(m, 2);
    struct buf bytes = {0};
    uint64_t epoch;

    m->level = LEVEL_OF_NAMES - 1;
    memcpy(c.row.name, "n4", 3);
    memcpy(second.name, "n2", 3);
    assert_int_equal(apply(m, c), STATUS_OK);
    epoch = m->epoch;
    assert_int_equal(map_node_update(m, &second), STATUS_OK);
    assert_int_equal(m->epoch, epoch);
    assert_string_equal(map_node_find(m, 2)->name, "");
    assert_string_equal(map_node_find(m, 4)->name, "");
    m->level = LEVEL_OF_NAMES;
    assert_int_equal(map_node_update(m, &second), STATUS_OK);
    assert_int_equal(m->epoch, epoch + 1);
    second.name[0] = 0; /* restarted at a new address, without TLS */
    memcpy(second.peer_address, "new:1", 6);
    assert_int_equal(map_node_update(m, &second), STATUS_OK);
    map_encode(m, &bytes);
    assert_int_equal(map_decode(buf_slice(&bytes), &back), STATUS_OK);
    assert_string_equal(map_node_find(back, 2)->name, "n2");
    buf_release(&bytes);
    map_free(back);
    map_free(m);
}

/* Breaks if the map of a node of 0.5.0 differs from the others. */
TEST(the_replica_port_waits_for_its_level)
{
    struct cluster_map *m = sample_map(3, 4, 3), *back;
    struct map_change c = {.kind = MAP_NODE_ADD, .row = sample_node(9)};
    struct map_node second = *map_node_find(m, 2);
    struct buf bytes = {0};

    m->level = LEVEL_OF_REPLICA_PORTS - 1;
    c.row.redis_replica_port = second.redis_replica_port = 6;
    assert_int_equal(apply(m, c), STATUS_OK);
    assert_false(map_node_is_outdated(m, map_node_find(m, 2), &second));
    memcpy(second.peer_address, "new:1", 6);
    assert_int_equal(map_node_update(m, &second), STATUS_OK);
    assert_int_equal(map_node_find(m, 2)->redis_replica_port, 0);
    assert_int_equal(map_node_find(m, 4)->redis_replica_port, 0);
    m->level = LEVEL_OF_REPLICA_PORTS;
    assert_int_equal(map_node_update(m, &second), STATUS_OK);
    map_encode(m, &bytes);
    assert_int_equal(map_decode(buf_slice(&bytes), &back), STATUS_OK);
    assert_int_equal(map_node_find(back, 2)->redis_replica_port, 6);
    buf_release(&bytes);
    map_free(back);
    map_free(m);
}

/* Breaks if replicas of two releases have different maps, or a node requests an
 * update forever, or fails to request it after the upgrade. */
TEST(the_cluster_port_waits_for_its_level)
{
    struct cluster_map *m = sample_map(3, 4, 3), *back;
    struct map_change c = {.kind = MAP_NODE_ADD, .row = sample_node(9)};
    struct map_node second = *map_node_find(m, 2);
    struct buf bytes = {0};

    m->level = LEVEL_OF_CLUSTER_PORT - 1;
    memcpy(c.row.redis_cluster_address, "n4:4", 5);
    memcpy(second.redis_cluster_address, "n2:4", 5);
    assert_int_equal(apply(m, c), STATUS_OK);
    assert_false(map_node_is_outdated(m, map_node_find(m, 2), &second));
    memcpy(second.peer_address, "new:1", 6);
    assert_int_equal(map_node_update(m, &second), STATUS_OK);
    assert_string_equal(map_node_find(m, 2)->redis_cluster_address, "");
    assert_string_equal(map_node_find(m, 4)->redis_cluster_address, "");
    m->level = LEVEL_OF_CLUSTER_PORT;
    assert_int_equal(map_node_update(m, &second), STATUS_OK);
    map_encode(m, &bytes);
    assert_int_equal(map_decode(buf_slice(&bytes), &back), STATUS_OK);
    assert_string_equal(map_node_find(back, 2)->redis_cluster_address, "n2:4");
    second.redis_cluster_address[0] = 0; /* restarted without the port */
    assert_int_equal(map_node_update(m, &second), STATUS_OK);
    assert_string_equal(map_node_find(m, 2)->redis_cluster_address, "");
    buf_release(&bytes);
    map_free(back);
    map_free(m);
}

/* Breaks if a machine with a new disk cannot rejoin at its address until its
 * old replicas have moved, for which a three-node cluster has no room. */
TEST(a_replacement_takes_over_the_address)
{
    struct cluster_map *m = sample_map(3, 4, 3);
    struct map_change c = {.kind = MAP_NODE_ADD, .row = sample_node(2)};
    uint64_t id;

    c.row.directory[7]++;
    assert_int_equal(apply(m, c), STATUS_EXISTS);
    c.node = 3; /* the address belongs to node 2 */
    assert_int_equal(apply(m, c), STATUS_EXISTS);
    c.node = 9;
    assert_int_equal(apply(m, c), STATUS_NOT_FOUND);
    c.node = 2;
    assert_int_equal(map_change_apply(m, &c, &id, NULL), STATUS_OK);
    assert_int_equal(id, 4);
    assert_int_equal(map_check(m, NULL), STATUS_OK);
    assert_int_equal(map_node_find(m, 2)->state, NODE_LEAVING);
    assert_int_equal(map_node_find(m, 2)->heir, 4);
    assert_string_equal(map_node_find(m, 2)->peer_address, "gone/2");
    assert_string_equal(map_node_find(m, 4)->peer_address,
                        c.row.peer_address);
    assert_int_equal(map_change_apply(m, &c, &id, NULL), STATUS_OK);
    assert_int_equal(id, 4); /* a retry gets the same id */
    map_free(m);
}

TEST(a_change_planned_for_another_map_is_refused)
{
    struct cluster_map *m = sample_map(3, 4, 3);
    struct map_change c = about(MAP_PAUSE, 0, 0, 0, 1);

    c.epoch = m->epoch;
    assert_int_equal(apply(m, c), STATUS_OK);
    assert_true(m->paused);
    c.value = 0;
    assert_int_equal(apply(m, c), STATUS_BUSY);
    assert_true(m->paused);
    map_free(m);
}

TEST(a_replica_leaves_before_its_row_goes)
{
    struct cluster_map *m = sample_map(4, 4, 3);
    const struct map_group *g = map_group_find(m, 2);
    struct map_replica old = g->replicas[0];
    uint32_t heir = 1;

    while (map_replica_on(g, heir))
        heir++;
    assert_int_equal(
        apply(m, about(MAP_REPLICA_REMOVE, 0, 2, old.id, 0)), STATUS_INVALID);
    assert_int_equal(apply(m, about(MAP_REPLICA_LEAVE, old.node, 2, old.id, 0)),
                     STATUS_EXISTS);
    assert_int_equal(apply(m, about(MAP_REPLICA_LEAVE, heir, 2, old.id, 0)),
                     STATUS_OK);
    assert_int_equal(g->n_replicas, 4);
    assert_int_equal(g->changed, m->epoch);
    assert_int_equal(map_replica_on(g, heir)->state, REPLICA_CREATING);
    assert_int_equal(map_replica_find(g, old.id)->state, REPLICA_LEAVING);
    assert_int_equal(apply(m, about(MAP_REPLICA_FIRST, 0, 2, old.id, 0)),
                     STATUS_INVALID);
    assert_int_equal(
        apply(m, about(MAP_REPLICA_REMOVE, 0, 2, old.id, 0)), STATUS_OK);
    assert_null(map_replica_find(g, old.id));
    assert_int_equal(apply(m, about(MAP_NODE_REMOVE, heir, 0, 0, 0)),
                     STATUS_BUSY);
    assert_int_equal(map_check(m, NULL), STATUS_OK);
    map_free(m);
}

TEST(the_last_replica_needs_a_replacement)
{
    struct cluster_map *m = sample_map(2, 1, 1);
    struct map_replica r = map_group_find(m, 1)->replicas[0];

    assert_int_equal(apply(m, about(MAP_REPLICA_LEAVE, 0, 1, r.id, 0)),
                     STATUS_INVALID);
    assert_int_equal(
        apply(m, about(MAP_REPLICA_LEAVE, 3 - r.node, 1, r.id, 0)), STATUS_OK);
    map_free(m);
}

/* Breaks if a cluster of one node that was upgraded never has more than one
 * copy of its data, however many nodes join. */
TEST(groups_of_level_1_want_three)
{
    struct cluster_map *m = sample_map(1, 1, 1);

    m->level = 1;
    assert_int_equal(apply(m, about(MAP_LEVEL, 0, 0, 0, 2)), STATUS_OK);
    assert_int_equal(m->groups[1].wanted, 3);
    map_free(m);
    /* With three nodes, a single replica was a choice, and must stay. */
    m = sample_map(3, 1, 1);
    m->level = 1;
    assert_int_equal(apply(m, about(MAP_LEVEL, 0, 0, 0, 2)), STATUS_OK);
    assert_int_equal(m->groups[1].wanted, 1);
    map_free(m);
}

TEST(levels_only_grow_up_to_what_is_known)
{
    struct cluster_map *m = sample_map(3, 1, 3);

    m->level = 1;
    assert_int_equal(apply(m, about(MAP_LEVEL, 0, 0, 0, FEATURE_LEVEL + 1)),
                     STATUS_INVALID);
    assert_int_equal(apply(m, about(MAP_LEVEL, 0, 0, 0, FEATURE_LEVEL)),
                     STATUS_OK);
    assert_int_equal(apply(m, about(MAP_LEVEL, 0, 0, 0, 1)), STATUS_INVALID);
    map_free(m);
}

/* Breaks if an entry that 0.4 has logged replays differently. */
TEST(only_a_step_over_level_9_turns_following_off)
{
    struct cluster_map *m = sample_map(3, 1, 3);

    m->level = 8;
    assert_int_equal(apply(m, about(MAP_LEVEL, 0, 0, 0, 9)), STATUS_OK);
    assert_int_equal(apply(m, about(MAP_LEVEL, 0, 0, 0, 10)), STATUS_OK);
    assert_false(m->ignores_clients);
    m->level = 8;
    assert_int_equal(apply(m, about(MAP_LEVEL, 0, 0, 0, 10)), STATUS_OK);
    assert_true(m->ignores_clients);
    map_free(m);
}

TEST(copies_have_a_bound_and_read_back)
{
    struct cluster_map *m = sample_map(3, 1, 3), *back;
    struct buf bytes = {0};

    assert_int_equal(m->copies, COPIES_USUAL);
    /* The setting needs feature level 3: nodes of level 2 do not know it. */
    assert_int_equal(apply(m, about(MAP_COPIES, 0, 0, 0, COPIES_MAX + 1)),
                     STATUS_INVALID);
    assert_int_equal(apply(m, about(MAP_COPIES, 0, 0, 0, 9)), STATUS_OK);
    map_encode(m, &bytes);
    assert_int_equal(map_decode(buf_slice(&bytes), &back), STATUS_OK);
    assert_int_equal(back->copies, 9);
    buf_release(&bytes);
    map_free(back);
    map_free(m);
}

/* Breaks if a restored keyspace gets another id than its keys have, its id is
 * reused, or a live cluster accepts the change. */
TEST(keyspaces_of_a_backup_keep_their_ids)
{
    struct cluster_map *m = sample_map(3, 1, 3), *back;
    struct map_change c = {.kind = MAP_RESTORE_KEYSPACE,
                           .keyspace = {.id = 7, .name = "carts",
                                        .counted = true, .keys_max = 5}};
    struct map_change read;
    struct buf bytes = {0};

    map_change_encode(&c, &bytes);
    assert_int_equal(map_change_decode(buf_slice(&bytes), &read), STATUS_OK);
    assert_int_equal(read.keyspace.id, 7);
    assert_int_equal(apply(m, read), STATUS_INVALID);
    m->restoring = true;
    assert_int_equal(apply(m, read), STATUS_OK);
    assert_int_equal(apply(m, read), STATUS_OK);
    assert_int_equal(map_keyspace_named(m, slice_str("carts"))->keys_max, 5);
    read.keyspace.id = 8;
    assert_int_equal(apply(m, read), STATUS_EXISTS);
    read.keyspace = (struct map_keyspace){
        .id = KEYSPACE_TOGETHER | 3 * KEYSPACE_CHOICES, .name = "one"};
    assert_int_equal(apply(m, read), STATUS_OK);
    buf_clear(&bytes);
    map_encode(m, &bytes);
    assert_int_equal(map_decode(buf_slice(&bytes), &back), STATUS_OK);
    assert_true(back->restoring);
    assert_int_equal(back->next_keyspace, 8);
    assert_int_equal(back->next_together, 4);
    assert_int_equal(apply(back, (struct map_change){.kind = MAP_RESTORED,
                                                     .value = 20,
                                                     .replica = 9}),
                     STATUS_OK);
    assert_false(back->restoring);
    assert_int_equal(back->next_keyspace, 20);
    assert_int_equal(back->next_together, 9);
    buf_release(&bytes);
    map_free(back);
    map_free(m);
}

/* Breaks if two backups can be mixed, or slots can move during a restore and
 * end up without their keys. */
TEST(a_restore_excludes_other_backups_and_moves)
{
    struct cluster_map *m = sample_map(3, 2, 3), *back;
    struct map_change begin = {.kind = MAP_RESTORE_BEGIN, .value = 77};
    struct map_change moves[] = {
        {.kind = MAP_GROUP_MERGE, .value = 1},
        {.kind = MAP_GROUP_WEIGHT, .group = 1, .value = 50},
        {.kind = MAP_GROUP_LEAVE, .group = 2},
        {.kind = MAP_MOVE_BEGIN, .group = m->owner[0], .to = 3 - m->owner[0]},
    };
    struct buf bytes = {0};

    slot_set_add(&moves[3].slots, 0);
    m->restoring = true;
    assert_int_equal(apply(m, begin), STATUS_OK);
    for (unsigned i = 0; i < ARRAY_LEN(moves); i++)
        assert_int_equal(apply(m, moves[i]), STATUS_INVALID);
    map_encode(m, &bytes);
    assert_int_equal(map_decode(buf_slice(&bytes), &back), STATUS_OK);
    assert_int_equal(apply(back, begin), STATUS_OK);
    begin.value++;
    assert_int_equal(apply(back, begin), STATUS_EXISTS);
    assert_int_equal(apply(back, (struct map_change){.kind = MAP_RESTORED}),
                     STATUS_OK);
    assert_int_equal(apply(back, moves[3]), STATUS_OK);
    buf_release(&bytes);
    map_free(back);
    map_free(m);
}

static void add_serving_group(struct cluster_map *m)
{
    const struct map_change serves = {.kind = MAP_GROUP_SERVES,
                                      .group = m->next_group};

    assert_int_equal(apply(m, (struct map_change){.kind = MAP_GROUP_ADD}),
                     STATUS_OK);
    m->groups[m->n_groups - 1].replicas[0].state = REPLICA_ACTIVE;
    assert_int_equal(apply(m, serves), STATUS_OK);
}

/* Breaks if slots change their owners once a group may have taken them. */
TEST(new_groups_get_slots_only_as_a_restore_begins)
{
    struct cluster_map *m = sample_map(3, 1, 3);
    const struct map_change begin = {.kind = MAP_RESTORE_BEGIN, .value = 77};

    m->restoring = true;
    m->level = 9;
    assert_int_equal(apply(m, (struct map_change){.kind = MAP_GROUP_ADD}),
                     STATUS_INVALID);
    m->level = FEATURE_LEVEL;
    add_serving_group(m);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(apply(m, begin), STATUS_OK);
        assert_int_equal(map_check(m, NULL), STATUS_OK);
        assert_int_equal(map_slots_of(m, 2), SLOT_COUNT / 2);
        assert_int_equal(map_slots_of(m, 3), 0);
        assert_false(m->groups[2].placing);
        add_serving_group(m);
    }
    map_free(m);
}

static struct map_change any(struct rng *g, const struct cluster_map *m)
{
    struct map_change c = {
        .kind = (enum map_change_kind)(1 + rng_below(g, MAP_CHANGE_LAST)),
        .epoch = rng_below(g, 4) ? m->epoch : m->epoch - 1,
        .node = (uint32_t)rng_below(g, m->next_node + 1),
        .group = (uint32_t)rng_below(g, m->n_groups + 1),
        .replica = rng_below(g, m->next_replica + 1),
        .value = rng_below(g, 9),
        .row = sample_node((uint32_t)(1 + rng_below(g, 20))),
        .keyspace = {.id = (uint32_t)rng_below(g, 9), .name = "carts"},
    };

    c.row.weight = (uint32_t)rng_below(g, 300);
    if (rng_below(g, 2))
        memcpy(c.row.zone, "east", 5);
    if (c.group < m->n_groups && rng_below(g, 2)) {
        const struct map_group *row = &m->groups[c.group];
        c.replica = row->replicas[rng_below(g, row->n_replicas)].id;
    }
    return c;
}

/* Applies random changes, passing each through the codec as the log does. */
TEST(random_changes_keep_the_map_valid)
{
    struct rng g;
    unsigned taken = 0;

    rng_init(&g, 3);
    for (unsigned run = 0; run < 10; run++) {
        struct cluster_map *m = sample_map(1 + (unsigned)rng_below(&g, 6),
                                           1 + (unsigned)rng_below(&g, 5), 0);
        for (unsigned i = 0; i < 250; i++) {
            struct map_change c = any(&g, m), read;
            struct cluster_map *before = map_copy(m);
            struct buf bytes = {0}, a = {0}, b = {0};
            const char *why = NULL;
            map_change_encode(&c, &bytes);
            assert_int_equal(map_change_decode(buf_slice(&bytes), &read),
                             STATUS_OK);
            if (map_change_apply(m, &read, NULL, &why)) {
                map_encode(before, &a);
                map_encode(m, &b);
                assert_true(slice_equal(buf_slice(&a), buf_slice(&b)));
                assert_non_null(why);
            } else {
                taken += m->epoch != before->epoch;
            }
            assert_int_equal(map_check(m, &why), STATUS_OK);
            buf_release(&bytes);
            buf_release(&a);
            buf_release(&b);
            map_free(before);
        }
        map_free(m);
    }
    assert_true(taken > 200);
}

TEST(a_replica_stays_if_its_replacement_leaves)
{
    struct cluster_map *m = sample_map(4, 4, 3);
    const struct map_group *g = map_group_find(m, 2);
    uint64_t old = g->replicas[0].id, made;
    uint32_t heir = 1;

    while (map_replica_on(g, heir))
        heir++;
    assert_int_equal(apply(m, about(MAP_REPLICA_LEAVE, heir, 2, old, 0)),
                     STATUS_OK);
    made = map_replica_on(g, heir)->id;
    assert_int_equal(apply(m, about(MAP_REPLICA_LEAVE, 0, 2, made, made)),
                     STATUS_INVALID);
    assert_int_equal(apply(m, about(MAP_REPLICA_LEAVE, 0, 2, made, 999)),
                     STATUS_INVALID);
    assert_int_equal(apply(m, about(MAP_REPLICA_LEAVE, 0, 2, made, old)),
                     STATUS_OK);
    assert_int_equal(map_replica_find(g, old)->state, REPLICA_ACTIVE);
    assert_int_equal(map_replica_find(g, made)->state, REPLICA_LEAVING);
    assert_int_equal(map_check(m, NULL), STATUS_OK);
    map_free(m);
}

/* Would break: a node without data would count as a member again. */
TEST(lost_and_replaced_nodes_cannot_be_kept)
{
    struct cluster_map *m = sample_map(4, 1, 3);
    struct map_change add = {.kind = MAP_NODE_ADD, .node = 2,
                             .row = sample_node(2)};

    add.row.directory[7]++;
    m->nodes[0].lost = true;
    m->nodes[0].state = NODE_LEAVING;
    assert_int_equal(apply(m, add), STATUS_OK);
    m->nodes[1].heir = 0; /* its replacement was removed, too */
    add.node = 3;
    add.row = sample_node(9);
    assert_int_equal(apply(m, add), STATUS_OK);
    m->nodes[3].state = NODE_LEAVING;
    for (uint32_t n = 1; n <= 4; n++) {
        assert_int_equal(apply(m, about(MAP_NODE_KEEP, n, 0, 0, 0)),
                         n < 4 ? STATUS_INVALID : STATUS_OK);
        assert_int_equal(m->nodes[n - 1].state,
                         n < 4 ? NODE_LEAVING : NODE_SERVING);
    }
    map_free(m);
}
