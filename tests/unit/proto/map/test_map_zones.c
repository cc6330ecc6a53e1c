/* test_map_zones.c - zones and weights in the first map, and the zones that a
 * group depends on. */
#include "tests/unit/test.h"

#include "proto/map/map_change.h"
#include "proto/map/map_zones.h"
#include "tests/unit/proto/map_sample.h"

/* Returns a new cluster's map with one node per letter of `zones`. The letter
 * is the node's zone; '-' means none. */
static struct cluster_map *founded(const char *zones, unsigned groups,
                                   uint32_t first_weight)
{
    struct map_node nodes[16];
    struct map_plan plan = {.cluster = {1}, .nodes = nodes,
                            .n_nodes = (unsigned)strlen(zones),
                            .data_groups = groups};
    struct cluster_map *map;

    for (unsigned i = 0; i < plan.n_nodes; i++) {
        nodes[i] = sample_node(i + 1);
        if (zones[i] != '-')
            nodes[i].zone[0] = zones[i];
    }
    nodes[0].weight = first_weight;
    assert_int_equal(map_initial(&plan, &map, NULL), STATUS_OK);
    map_activate(map);
    return map;
}

/* Would break: a new cluster in three zones would depend on one of them. */
TEST(the_first_map_survives_any_zone)
{
    static const struct {
        const char *zones;
        unsigned meta;
    } cases[] = {{"abc", 3},   {"aabc", 3},  {"aaabc", 3},    {"bcaaaaaa", 3},
                 {"aabbc", 5}, {"aaabcd", 5}, {"aaabbbccc", 5}, {"abcde", 5}};

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        struct cluster_map *m = founded(cases[i].zones, 13, 1000);
        assert_int_equal(m->groups[0].n_replicas, cases[i].meta);
        for (unsigned g = 0; g < m->n_groups; g++)
            assert_null(map_critical_zone(m, &m->groups[g]));
        map_free(m);
    }
}

/* Would break: a new cluster would begin by moving many replicas. */
TEST(the_first_map_follows_weights)
{
    struct cluster_map *m = founded("-------", 79, 200);

    for (uint32_t node = 1; node <= 7; node++) {
        unsigned has = 0, leads = 0, shares = node == 1 ? 2 : 1;
        for (unsigned g = 0; g < m->n_groups; g++) {
            has += map_replica_on(&m->groups[g], node) != NULL;
            leads += m->groups[g].replicas[0].node == node;
        }
        assert_in_range(has, 30 * shares - 1, 30 * shares + 1);
        assert_in_range(leads, 10 * shares - 1, 10 * shares + 1);
    }
    map_free(m);
}

/* Would break: the meta group shrinks from five voters to three without gaining
 * zone tolerance; or it shrinks at feature level 5, where an older release
 * would grow it again. */
TEST(the_meta_group_shrinks_only_if_it_helps)
{
    struct cluster_map *two = founded("aaaab", 1, 0);
    struct cluster_map *three = founded("aaabbc", 1, 0);

    assert_int_equal(map_meta_voters(two), 5);
    assert_int_equal(map_meta_voters(three), 5);
    three->nodes[3].state = NODE_LEAVING;
    assert_int_equal(map_meta_voters(three), 3);
    map_free(two);
    map_free(three);
}

/* Breaks if two zones count as safe, or a cluster without zones as unsafe. */
TEST(the_critical_zone_is_named)
{
    static const char *const cases[][2] = {
        {"---", NULL}, {"aaa", NULL}, {"abb", "b"}, {"a--", ""}, {"ab", "a"}};

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        struct cluster_map *m = founded(cases[i][0], 1, 0);
        const char *zone = map_critical_zone(m, &m->groups[1]);
        if (cases[i][1])
            assert_string_equal(zone, cases[i][1]);
        else
            assert_null(zone);
        map_free(m);
    }
}

/* Breaks if moving a replica within a zone raises the alarm that the group
 * depends on that zone. */
TEST(a_moving_replica_counts_once)
{
    struct cluster_map *m = founded("aabc", 1, 0);
    const struct map_group *g = &m->groups[1];
    uint32_t from = map_replica_on(g, 1) ? 1 : 2;
    struct map_change c = {.kind = MAP_REPLICA_LEAVE, .group = 1,
                           .replica = map_replica_on(g, from)->id,
                           .node = 3 - from};

    assert_int_equal(map_change_apply(m, &c, &c.replica, NULL), STATUS_OK);
    assert_null(map_critical_zone(m, g));
    c.kind = MAP_REPLICA_ACTIVE;
    assert_int_equal(map_change_apply(m, &c, NULL, NULL), STATUS_OK);
    assert_null(map_critical_zone(m, g));
    map_free(m);
}
