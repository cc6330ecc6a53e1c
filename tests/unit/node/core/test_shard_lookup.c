/* test_shard_lookup.c - replica and leader lookups in a standalone shard. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/shard_state.h"

enum { GROUPS = 9 };

/* Returns a single-node shard. Its replicas are marked broken, since these
 * tests do not need them to run. */
static struct shard *shard_of(const uint32_t *groups, unsigned n,
                              struct effects *fx)
{
    const struct map_node node = {.id = 1, .directory = {1},
                                  .client_address = "a:1",
                                  .peer_address = "a:2", .weight = 1};
    const struct map_plan plan = {.cluster = {1}, .nodes = &node,
                                  .n_nodes = 1, .data_groups = GROUPS};
    const struct shard_options o = {.node = 1, .seed = 1};
    struct cluster_map *map;
    struct shard *s;

    assert_int_equal(map_initial(&plan, &map, NULL), STATUS_OK);
    s = shard_new(&o, map);
    for (unsigned i = 0; i < n; i++) {
        const struct replica_restore r = {
            .group = groups[i],
            .replica = map_group_find(map, groups[i])->replicas[0].id,
            .broken = "for a test"};
        shard_replica_add(s, (instant){1}, &r, fx);
    }
    map_free(map);
    return s;
}

/* Would break: a replica that is added later, for a group with a lower number,
 * would hide others. */
TEST(replicas_are_found_in_whatever_order_they_came)
{
    static const uint32_t groups[] = {4, 9, 0, 7, 2};
    struct effects fx = {0};
    struct shard *s = shard_of(groups, ARRAY_LEN(groups), &fx);

    for (unsigned i = 0; i < ARRAY_LEN(groups); i++) {
        const struct replica *r = shard_find(s, groups[i]);
        assert_non_null(r);
        assert_int_equal(r->group, groups[i]);
        assert_int_equal(r->number, i);
        assert_int_equal(shard_node_of(s, r->group, r->id), 1);
    }
    assert_null(shard_find(s, 1));
    assert_null(shard_find(s, 10));
    assert_int_equal(shard_node_of(s, 4, UINT64_MAX), 0);
    assert_int_equal(shard_node_of(s, UINT32_MAX, 1), 0);
    shard_free(s);
    effects_release(&fx);
}

/* A shard falls back on the leader that peers reported (`hints`) if it has no
 * replica of the group, or if its replica knows no leader. */
TEST(leaders_are_known_from_hints)
{
    static const uint32_t groups[] = {1};
    struct effects fx = {0};
    struct shard *s = shard_of(groups, 1, &fx);

    assert_int_equal(shard_leader_node(s, 1), 0);
    s->hints[1] = s->hints[2] = (struct leader_hint){.node = 3, .term = 5};
    assert_int_equal(shard_leader_node(s, 1), 3);
    assert_int_equal(shard_leader_node(s, 2), 3);
    shard_find(s, 1)->leader = shard_find(s, 1)->id;
    assert_int_equal(shard_leader_node(s, 1), 1);
    assert_int_equal(shard_leader_node(s, UINT32_MAX), 0);
    shard_free(s);
    effects_release(&fx);
}

/* Would break: after many groups were added and removed, group IDs exceed the
 * array sizes and leader lookups fail. */
TEST(leaders_are_known_whatever_their_groups_ids)
{
    const struct map_node node = {.id = 1, .directory = {1},
                                  .client_address = "a:1",
                                  .peer_address = "a:2", .weight = 1};
    const struct map_plan plan = {.cluster = {1}, .nodes = &node,
                                  .n_nodes = 1, .data_groups = 4};
    const struct shard_options o = {.node = 1, .seed = 1};
    struct event e = {.type = EVENT_MAP};
    struct effects fx = {0};
    struct cluster_map *map;
    struct shard *s;

    assert_int_equal(map_initial(&plan, &map, NULL), STATUS_OK);
    map->groups[4].id = 5000;
    for (unsigned i = 0; i < SLOT_COUNT; i++)
        map->owner[i] = map->owner[i] == 4 ? 5000 : map->owner[i];
    s = shard_new(&o, map);
    shard_hint(s, 2, 20, 1);
    shard_hint(s, 5000, 50, 7);
    shard_hint(s, 5000, 51, 6); /* an older term */
    shard_hint(s, 4, 40, 1);    /* no such group */
    assert_int_equal(shard_leader_node(s, 5000), 50);
    assert_int_equal(shard_leader_node(s, 4), 0);
    /* Removing group 1 shifts the other groups' indexes. */
    for (unsigned i = 0; i < SLOT_COUNT; i++)
        map->owner[i] = map->owner[i] == 1 ? 2 : map->owner[i];
    memmove(&map->groups[1], &map->groups[2], 3 * sizeof *map->groups);
    map->n_groups--;
    map->epoch++;
    e.map.map = map;
    shard_step(s, &e, &fx);
    assert_int_equal(shard_leader_node(s, 1), 0);
    assert_int_equal(shard_leader_node(s, 2), 20);
    assert_int_equal(shard_leader_node(s, 3), 0);
    assert_int_equal(shard_leader_node(s, 5000), 50);
    map_free(map);
    shard_free(s);
    effects_release(&fx);
}

/* Would break: marking a replica dirty twice corrupts the shard's dirty
 * list. */
TEST(a_replica_is_marked_once)
{
    static const uint32_t groups[] = {1, 2};
    struct effects fx = {0};
    struct shard *s = shard_of(groups, 2, &fx);
    struct replica *first = shard_find(s, 1), *second = shard_find(s, 2);

    shard_mark(s, first);
    shard_mark(s, second);
    shard_mark(s, first);
    assert_ptr_equal(s->dirty, second);
    assert_ptr_equal(second->dirty_next, first);
    assert_null(first->dirty_next);
    shard_free(s);
    effects_release(&fx);
}
