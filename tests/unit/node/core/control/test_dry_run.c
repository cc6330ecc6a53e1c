/* test_dry_run.c - previewing the effects of an operator's map change. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/control/dry_run.h"
#include "node/core/control/plan/plan_text.h"
#include "tests/unit/proto/map_sample.h"

#define NOW UINT64_C(1000000000)

static struct cluster_map *map;
static struct node_facts nodes[9];
static struct group_facts groups[9];
static struct facts facts;
static struct plan_reply got;

static void start(unsigned n_nodes, unsigned n_groups)
{
    map = sample_map(n_nodes, n_groups, 3);
    map_activate(map);
    for (unsigned i = 0; i < n_nodes; i++)
        nodes[i] = (struct node_facts){.node = i + 1, .heard_ms = NOW,
                                       .free_bytes = UINT64_MAX};
    for (unsigned i = 0; i <= n_groups; i++)
        groups[i] = (struct group_facts){
            .group = i, .reported_ms = NOW, .epoch = NOW,
            .bytes = UINT64_C(1000) * i,
            .leader = map->groups[i].replicas[0].node};
    facts = (struct facts){.nodes = nodes, .groups = groups,
                           .n_nodes = n_nodes, .n_groups = n_groups + 1,
                           .since_ms = NOW - 3600000};
}

static void ask(const struct map_change *c)
{
    plan_reply_release(&got);
    dry_run_steps(map, &facts, c, &got);
}

static void end(void)
{
    plan_reply_release(&got);
    map_free(map);
}

TEST(a_move_says_who_goes_and_how_much_is_copied)
{
    struct map_change c = {.kind = MAP_REPLICA_LEAVE, .group = 2};
    const struct map_replica *r;
    char text[PLAN_TEXT_MAX];

    start(4, 3);
    r = &map->groups[2].replicas[1];
    c.replica = r->id;
    for (uint32_t n = 1; n <= 4; n++)
        if (!map_replica_on(&map->groups[2], n))
            c.node = n;
    ask(&c);
    assert_int_equal(got.n, 1);
    snprintf(text, sizeof text,
             "group 2: add a replica on node %u, then remove the one on node "
             "%u", c.node, r->node);
    assert_string_equal(got.lines[0].text, text);
    assert_int_equal(got.lines[0].bytes, 2000);
    c.kind = MAP_REPLICA_FIRST;
    c.node = 0;
    ask(&c);
    snprintf(text, sizeof text, "group 2: node %u becomes leader", r->node);
    assert_string_equal(got.lines[0].text, text);
    assert_int_equal(got.lines[0].bytes, 0);
    end();
}

/* Would break: the dry run of a drain omits groups that the node leads. */
TEST(a_drain_names_every_group_that_is_handed_over)
{
    const struct map_change c = {.kind = MAP_NODE_STATE, .node = 2,
                                 .value = NODE_DRAINING};
    unsigned led = 0;

    start(3, 6);
    for (unsigned i = 0; i < facts.n_groups; i++)
        led += groups[i].leader == 2;
    ask(&c);
    assert_true(led > 0);
    assert_int_equal(got.n, led);
    for (unsigned i = 0; i < got.n; i++) {
        assert_non_null(strstr(got.lines[i].text, " instead of node 2"));
        assert_true(got.lines[i].node != 2);
    }
    end();
}

/* Would break: a dry run assigns no replicas to a new node because the node has
 * not reported yet. */
TEST(a_new_node_is_taken_for_one_that_answers)
{
    struct map_change c = {
        .kind = MAP_NODE_ADD,
        .row = {.client_address = "db9:1", .peer_address = "db9:2"}};

    start(3, 4);
    for (unsigned i = 0; i < facts.n_groups; i++)
        for (unsigned k = 0; k < map->groups[i].n_replicas; k++)
            groups[i].replicas[groups[i].n++] = (struct replica_facts){
                map->groups[i].replicas[k].id, true, true, true, false};
    memset(c.row.directory, 9, ID_BYTES);
    plan_reply_release(&got);
    plan_text(map, &facts, NOW, &c, &got);
    assert_true(got.n > 0);
    assert_int_equal(got.lines[0].node, 4);
    assert_int_equal(map->n_nodes, 3);
    end();
}
