/* test_cmd_replica.c - `replica move` and `leader transfer`, run as separate
 * processes. */
#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

/* Breaks if an operator cannot choose where a replica moves, or cannot repeat
 * the command after a lost reply. */
TEST(a_replica_and_a_leader_move)
{
    struct nodes *t = nodes_prepare(4);
    struct map_group *g = &t->f.map->groups[1];
    uint32_t from, to = 0;

    assert_int_equal(g->n_replicas, 3);
    from = g->replicas[1].node;
    for (uint32_t n = 1; n <= 4; n++)
        if (!map_replica_on(g, n))
            to = n;
    fake_thread_start(&t->f);
    e = t->f.endpoints;
    char f[8], h[8], said[64];
    snprintf(f, sizeof f, "%u", from);
    snprintf(h, sizeof h, "%u", to);
    snprintf(said, sizeof said, "group 1 will be led by node %u\n", from);
    EXPECT(0, said, "leader", "transfer", "1", f);
    snprintf(said, sizeof said, "group 1 is moving a replica to node %u\n", to);
    EXPECT(0, said, "replica", "move", "1", f, h);
    EXPECT(0, said, "replica", "move", "1", f, h);
    EXPECT(1, "", "replica", "move", "99", f, h);
    EXPECT(1, "", "leader", "transfer", "1", "77");
    EXPECT(3, "", "replica", "move", "1", f, h, "--wait=300ms");
    EXPECT(1, "", "replica", "move", "1", "77", f); /* node 77 never existed */
    nodes_stop(t);
}

TEST(nonsense_is_a_usage_error)
{
    e = closed_port();
    EXPECT(2, "", "replica");
    EXPECT(2, "", "replica", "move", "1", "2");
    EXPECT(2, "", "replica", "move", "1", "2", "2");
    EXPECT(2, "", "replica", "remove", "1", "2", "3");
    EXPECT(2, "", "leader", "transfer", "x", "1");
    EXPECT(2, "", "leader", "transfer", "1", "x:7410");
    EXPECT(2, "", "leader", "transfer", "1", "2", "3");
}

/* Breaks if the command trusts a partitioned node's stale map about a replica's
 * location. */
TEST(an_old_map_does_not_say_that_it_has_moved)
{
    struct nodes *t = nodes_prepare(4);
    struct cluster_map *old = map_copy(t->f.map);
    struct map_group *g = &t->f.map->groups[1];
    uint32_t was = g->replicas[2].node, is = 1;
    char from[16], to[16];

    while (map_replica_on(g, is))
        is++;
    g->replicas[2].node = is;
    t->f.map->epoch++;
    t->f.nodes[3].map = old;
    snprintf(from, sizeof from, "%u", is);
    snprintf(to, sizeof to, "%u", was);
    fake_thread_start(&t->f);
    RUN_CODE(0, "-e", old->nodes[3].client_address, "replica", "move", "1",
             from, to);
    fake_thread_pause(&t->f);
    assert_non_null(map_replica_on(&t->f.map->groups[1], was));
    nodes_stop(t);
    map_free(old);
}
