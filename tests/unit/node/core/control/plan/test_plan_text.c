/* test_plan_text.c - the controller's plan as text that an operator can act
 * on. */
#include "tests/unit/node/core/core_test.h"

#include <stdio.h>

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
        nodes[i] = (struct node_facts){i + 1, NOW, UINT64_MAX};
    for (unsigned i = 0; i <= n_groups; i++) {
        groups[i] = (struct group_facts){.group = i, .reported_ms = NOW,
                                         .epoch = NOW};
        for (unsigned k = 0; k < map->groups[i].n_replicas; k++)
            groups[i].replicas[groups[i].n++] = (struct replica_facts){
                map->groups[i].replicas[k].id, true, true, true, false};
    }
    facts = (struct facts){.nodes = nodes, .groups = groups,
                           .n_nodes = n_nodes, .n_groups = n_groups + 1,
                           .since_ms = NOW - 3600000};
}

static void look(const struct map_change *change)
{
    plan_reply_release(&got);
    plan_text(map, &facts, NOW, change, &got);
}

static void end(void)
{
    plan_reply_release(&got);
    map_free(map);
}

static void assert_line(unsigned i, enum plan_line_kind kind, const char *text)
{
    assert_true(i < got.n);
    assert_int_equal(got.lines[i].kind, kind);
    assert_string_equal(got.lines[i].text, text);
}

TEST(a_cluster_that_is_well_has_nothing_to_say)
{
    start(3, 3);
    look(NULL);
    assert_int_equal(got.n, 0);
    assert_int_equal(got.epoch, map->epoch);
    end();
}

/* Would break: an operator cannot see whether and when a silent node will be
 * replaced. */
TEST(a_silent_node_is_counted_down)
{
    start(4, 3);
    nodes[1].heard_ms = map->nodes[1].silent_since = NOW - 40000;
    look(NULL);
    assert_line(0, PLAN_LINE_WAITING,
                "node 2 has been silent for 40 s: its 3 replicas are due to be "
                "replaced in 9 min 20 s");
    assert_int_equal(got.lines[0].in_ms, 560000);
    map->nodes[2].silent_since = NOW - 50000;
    look(NULL);
    assert_non_null(strstr(got.lines[1].text, "a network fault"));
    end();
    start(3, 2);
    nodes[1].heard_ms = map->nodes[1].silent_since = NOW - 40000;
    look(NULL);
    assert_line(0, PLAN_LINE_WAITING,
                "node 2 has been silent for 40 s; no other node can take over "
                "3 of its 3 replicas: start it, or add a node");
    end();
}

/* Would break: the plan reports another node's silence but omits what blocks
 * the removal. */
TEST(a_silent_node_does_not_hide_that_there_is_no_room)
{
    start(3, 2);
    map->nodes[1].state = NODE_LEAVING;
    nodes[2].heard_ms = map->nodes[2].silent_since = NOW - 40000;
    look(NULL);
    assert_non_null(strstr(got.lines[0].text, "node 3 has been silent"));
    assert_line(1, PLAN_LINE_WAITING,
                "the meta group: no node can take over its replica on node 2: "
                "add a node or disk space");
    end();
}

/* Would break: a long replica copy looks like a stalled cluster. */
TEST(replica_changes_report_progress)
{
    struct map_replica *r;

    start(4, 3);
    r = &map->groups[1].replicas[1];
    r->state = REPLICA_CREATING;
    groups[1].replicas[1].listed = groups[1].replicas[1].voter = false;
    groups[1].replicas[1].in_step = false;
    look(NULL);
    assert_non_null(strstr(got.lines[0].text, "group 1: the new replica on "));
    assert_non_null(strstr(got.lines[0].text, " is starting"));
    groups[1].replicas[1].listed = true;
    look(NULL);
    assert_non_null(strstr(got.lines[0].text, " is receiving data"));
    assert_int_equal(got.lines[0].replica, r->id);
    r->state = REPLICA_LEAVING;
    look(NULL);
    assert_non_null(strstr(got.lines[0].text, "removing the replica"));
    end();
}

/* Would break: a blocked group looks merely slow. */
TEST(a_group_says_for_whom_it_waits)
{
    const struct map_replica *r;
    char text[PLAN_TEXT_MAX];

    start(4, 3);
    r = &map->groups[3].replicas[1];
    groups[3].awaited = r->id;
    groups[3].why = MEMBERS_NEXT_SILENT;
    look(NULL);
    snprintf(text, sizeof text, "group 3: waits for node %u, because "
             "continuing without it would reduce fault tolerance", r->node);
    assert_line(0, PLAN_LINE_WAITING, text);
    assert_int_equal(got.lines[0].group, 3);
    assert_int_equal(got.lines[0].node, r->node);
    assert_int_equal(got.lines[0].replica, r->id);
    for (groups[3].why = MEMBERS_NEXT_NO_REASON;
         groups[3].why <= MEMBERS_NEXT_REASON_LAST; groups[3].why++) {
        look(NULL);
        assert_int_equal(got.n, groups[3].why > MEMBERS_NEXT_CATCHING_UP);
    }
    groups[3].why = MEMBERS_NEXT_SILENT;
    groups[3].reported_ms = NOW - FACTS_OLD_MS - 1;
    look(NULL);
    assert_line(0, PLAN_LINE_WAITING,
                "group 3 has no leader: see `coatcheck status`; if most of its "
                "replicas are permanently lost, see `coatcheck recover`");
    end();
}

/* Would break: --dry-run predicts the wrong steps, or changes the map. */
TEST(a_change_is_followed_to_its_end)
{
    const struct map_change c = {.kind = MAP_NODE_STATE, .node = 2,
                                 .value = NODE_LEAVING};
    uint64_t epoch;

    start(4, 3);
    epoch = map->epoch;
    look(&c);
    assert_non_null(strstr(got.lines[0].text, "add a replica on node "));
    assert_non_null(strstr(got.lines[0].text,
                           "then remove the one on node 2 (the node is being "
                           "removed)"));
    assert_line(got.n - 2, PLAN_LINE_NEXT, "node 2 leaves the cluster");
    assert_non_null(strstr(got.lines[got.n - 1].text, "becomes leader"));
    assert_int_equal(map->epoch, epoch);
    assert_int_equal(map->nodes[1].state, NODE_SERVING);
    end();
}

TEST(a_pause_is_reported)
{
    start(3, 3);
    map->paused = true;
    look(NULL);
    assert_true(got.paused);
    assert_line(0, PLAN_LINE_WAITING,
                "paused: nothing is moved or replaced until you run `coatcheck "
                "resume`");
    end();
}

TEST(slot_moves_are_reported)
{
    struct map_change c = {.kind = MAP_MOVE_BEGIN, .group = 1, .to = 2};

    start(3, 3);
    for (unsigned i = 0; i < 2; i++) {
        unsigned s = 0;
        while (map->owner[s] != 1 ||
               (i && slot_set_has(&map->moves[0].slots, s)))
            s++;
        c.slots = (struct slot_set){0};
        slot_set_add(&c.slots, s);
        assert_int_equal(map_change_apply(map, &c, NULL, NULL), STATUS_OK);
    }
    look(NULL);
    assert_line(0, PLAN_LINE_NOW, "move 1: 1 slot from group 1 to group 2");
    assert_line(1, PLAN_LINE_WAITING, "move 2: 1 slot from group 1 to group 2 "
                                      "after another move has finished");
    groups[2].leader = 3;
    groups[2].move = (struct move_facts){1, 2, 5000, MOVE_FULL};
    look(NULL);
    assert_true(got.lines[0].move == 1 && got.lines[0].pass == 2 &&
                got.lines[0].copied == 5000);
    assert_line(1, PLAN_LINE_WAITING,
                "move 1 waits: the disk of node 3, which holds group 2, is "
                "nearly full: free some space, or run `coatcheck move cancel "
                "1`");
    groups[1].reported_ms -= FACTS_OLD_MS + 1;
    look(NULL);
    assert_line(1, PLAN_LINE_WAITING,
                "move 1 waits: group 1 has no known leader");
    end();
}
