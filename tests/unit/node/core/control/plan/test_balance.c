/* test_balance.c - which nodes gain replicas, lose replicas and lead groups. */
#include "node/core/control/plan/balance.h"

#include <string.h>

#include "tests/unit/node/core/core_test.h"
#include "tests/unit/proto/map_sample.h"

#define NOW UINT64_C(50000)

struct context {
    struct cluster_map *map;
    struct node_facts nodes[8];
    struct facts facts;
    struct balance places;
};

static void count(struct context *s)
{
    balance_count(&s->places, s->map, &s->facts, NOW);
}

/* Sets up `nodes` nodes, of which only the first three have replicas. */
static void begin(struct context *s, unsigned nodes, unsigned groups)
{
    *s = (struct context){.map = sample_map(3, groups, 3)};
    map_activate(s->map);
    for (unsigned id = 4; id <= nodes; id++) {
        struct map_change c = {.kind = MAP_NODE_ADD, .row = sample_node(id)};
        assert_int_equal(map_change_apply(s->map, &c, NULL, NULL), STATUS_OK);
    }
    for (unsigned i = 0; i < nodes; i++)
        s->nodes[i] = (struct node_facts){i + 1, NOW, UINT64_MAX};
    s->facts = (struct facts){.nodes = s->nodes, .n_nodes = nodes};
    count(s);
}

TEST(a_replacement_needs_a_healthy_node)
{
    struct context s;
    const struct map_group *g;
    struct group_facts f = {.group = 1, .reported_ms = NOW, .bytes = 1000};

    begin(&s, 7, 4);
    g = map_group_find(s.map, 1);
    s.facts.groups = &f;
    s.facts.n_groups = 1;
    s.nodes[3].heard_ms = NOW - FACTS_OLD_MS - 1;
    s.map->nodes[4].state = NODE_DRAINING;
    s.nodes[5].free_bytes = 1999; /* needs twice the group's size */
    assert_int_equal(balance_replacement(&s.places, g, NULL), 7);
    s.nodes[6].free_bytes = 0;
    assert_int_equal(balance_replacement(&s.places, g, NULL), 0);
    s.facts.n_groups = 0; /* the group's size is unknown */
    assert_int_equal(balance_replacement(&s.places, g, NULL), 6);
    s.nodes[5].hidden = true;
    assert_int_equal(balance_replacement(&s.places, g, NULL), 0);
    s.nodes[5].hidden = false;
    s.nodes[5].free_bytes = 0;
    assert_int_equal(balance_replacement(&s.places, g, NULL), 0);
    map_free(s.map);
}

/* Breaks if a named replacement crowds a zone, or a repair waits for a drained
 * node. */
TEST(a_safer_node_is_preferred)
{
    struct context s;
    const struct map_group *g;
    const struct map_replica *out;

    begin(&s, 5, 1);
    for (unsigned i = 0; i < 5; i++)
        s.map->nodes[i].zone[0] = "abcab"[i];
    count(&s);
    g = map_group_find(s.map, 1);
    out = map_replica_on(g, 1);
    assert_int_equal(balance_safer(&s.places, g, out, 5, false), 4);
    s.map->nodes[3].state = NODE_DRAINING;
    assert_int_equal(balance_safer(&s.places, g, out, 5, false), 5);
    assert_int_equal(balance_safer(&s.places, g, out, 5, true), 4);
    s.map->nodes[3].silent_since = NOW - s.map->replace_after_ms;
    assert_int_equal(balance_safer(&s.places, g, out, 5, true), 5);
    map_free(s.map);
}

TEST(a_heavier_node_gets_more)
{
    struct context s;
    const struct map_replica *r;
    uint32_t heir;

    begin(&s, 5, 4);
    s.map->nodes[4].weight = 200;
    count(&s);
    assert_true(balance_better(&s.places, map_group_find(s.map, 1), &r,
                               &heir) > 0);
    assert_int_equal(heir, 5);
    map_free(s.map);
}

/* Would break: a node that is added to replace a dead one first takes over the
 * replicas of the healthy nodes. */
TEST(a_group_with_an_absent_replica_is_not_rebalanced)
{
    struct context s;
    const struct map_group *g;
    const struct map_replica *r;
    uint32_t heir;

    begin(&s, 4, 4);
    g = map_group_find(s.map, 1);
    assert_true(balance_better(&s.places, g, &r, &heir) > 0);
    s.nodes[1].heard_ms = NOW - FACTS_OLD_MS - 1;
    assert_false(balance_better(&s.places, g, &r, &heir) > 0);
    map_free(s.map);
}

TEST(leaders_move_off_an_overloaded_node)
{
    struct context s;
    struct map_group *g;
    const struct map_replica *r;

    begin(&s, 3, 3);
    for (unsigned i = 1; i <= 3; i++) { /* node 1 leads all groups */
        uint64_t id;
        g = &s.map->groups[i];
        id = map_replica_on(g, 1)->id;
        assert_int_equal(
            map_change_apply(s.map,
                             &(struct map_change){.kind = MAP_REPLICA_FIRST,
                                                  .group = i, .replica = id},
                             NULL, NULL),
            STATUS_OK);
    }
    count(&s);
    r = balance_leader(&s.places, &s.map->groups[1]);
    assert_non_null(r);
    assert_int_not_equal(r->node, 1);
    map_free(s.map);
}

TEST(a_silent_replica_is_dropped_first)
{
    struct context s;

    begin(&s, 3, 3);
    s.map->nodes[1].silent_since = 1;
    count(&s);
    assert_int_equal(balance_spare(&s.places, map_group_find(s.map, 2))->node,
                     2);
    map_free(s.map);
}

static void assert_first_stays(struct context *s)
{
    const struct map_group *g = &s->map->groups[1];
    const struct map_replica *r;
    uint32_t heir;

    assert_true(balance_better(&s->places, g, &r, &heir) > 0);
    assert_ptr_not_equal(r, g->replicas);
    assert_true(balance_better_bytes(&s->places, g, &r, &heir));
    assert_ptr_not_equal(r, g->replicas);
    assert_true(balance_better_zone(&s->places, g, &r, &heir));
    assert_ptr_not_equal(r, g->replicas);
    assert_ptr_not_equal(balance_spare(&s->places, g), g->replicas);
}

/* Would break: a new node gets the one replica that saves forwarding, although
 * any other would do as well. */
TEST(of_equal_replicas_the_one_at_the_clients_stays)
{
    struct group_facts f[2] = {{.group = 1, .bytes = 1u << 30},
                               {.group = 2, .bytes = 1u << 30}};
    struct map_group *g;
    struct context s;

    begin(&s, 4, 2);
    g = &s.map->groups[1];
    s.map->nodes[3].zone[0] = 'b';
    s.facts.groups = f;
    s.facts.n_groups = 2;
    count(&s);
    g->leader_reason = LEADER_FOR_CLIENTS;
    assert_first_stays(&s);
    g->leader_reason = LEADER_ON_REQUEST; /* it has always led there */
    f[0].clients = (struct group_clients){.node = g->replicas[0].node,
                                          .gathered = 0x3ff};
    assert_first_stays(&s);
    map_free(s.map);
}
