/* test_cmd_group.c - the `group` command, run as a separate process. */
#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

/* Breaks if a group created with one replica cannot get more, or a request for
 * more replicas than nodes is silently accepted. */
TEST(a_group_gets_more_replicas_if_there_are_nodes)
{
    struct nodes *t = nodes_prepare(5);
    struct run *r;

    t->f.map->groups[1].wanted = 1;
    fake_thread_start(&t->f);
    e = t->f.endpoints;
    EXPECT(0, "group 1 will have 3 replicas\n", "group", "replicas", "1", "3");
    EXPECT(0, "{\n  \"group\": 1,\n  \"replicas\": 3,\n  \"changed\": false\n"
              "}\n", "-o", "json", "group", "replicas", "1", "3");
    EXPECT(0, "group 1 will have 5 replicas\n", "group", "replicas", "1", "5");
    EXPECT(3, "", "group", "replicas", "1", "5", "--wait=300ms");
    EXPECT(1, "", "group", "replicas", "99", "3");
    r = RUN("-e", e, "group", "replicas", "1", "7");
    assert_int_equal(r->code, 4);
    assert_has(r->err, "only 5 nodes; add a node first");
    assert_one_line(r->err);
    free(r);
    nodes_stop(t);
}

/* Breaks if the command does not report its effects, or adds more groups than
 * requested. */
TEST(groups_are_added_and_go)
{
    struct nodes *t = nodes_prepare(5);
    struct run *r;

    map_activate(t->f.map);
    fake_thread_start(&t->f);
    e = t->f.endpoints;
    r = RUN("-e", e, "group", "add", "2", "--dry-run");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "nothing was changed");
    free(r);
    r = RUN("-e", e, "group", "add", "2");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "is being added; it gets its share of the slots once");
    free(r);
    r = RUN("-e", e, "group", "list");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "born");
    free(r);
    EXPECT(0, "group 1 will be removed after its slots have moved to other "
           "groups\n", "group",
           "remove", "1");
    EXPECT(0, "{\n  \"group\": 1,\n  \"state\": \"leaving\"\n}\n", "-o",
           "json", "group", "remove", "1");
    EXPECT(3, "", "group", "remove", "1", "--wait=300ms");
    EXPECT(0, "group 1 will be kept\n", "group", "keep", "1");
    EXPECT(0, "group 1 will gain or lose slots to match its weight\n",
           "group", "weight", "1", "200");
    EXPECT(1, "", "group", "remove", "99");
    nodes_stop(t);
}

TEST(nonsense_is_a_usage_error)
{
    e = closed_port();
    EXPECT(2, "", "group");
    EXPECT(2, "", "group", "replicas", "1");
    EXPECT(2, "", "group", "replicas", "1", "2");
    EXPECT(2, "", "group", "replicas", "0", "3");
    EXPECT(2, "", "group", "replicas", "1", "3", "3");
    EXPECT(2, "", "group", "members", "1", "3");
    EXPECT(2, "", "group", "remove");
    EXPECT(2, "", "group", "add", "0");
    EXPECT(2, "", "group", "add", "--linger=1s");
    EXPECT(2, "", "group", "remove", "1", "--linger=2d");
    EXPECT(2, "", "group", "weight", "1", "1001");
    EXPECT(2, "", "group", "list", "--wait");
}

/* Runs `group VERB A B --wait` against nodes that keep serving a stale map.
 * That map predates the command and the fifth group, so it shows no pending
 * work. */
static void wait_at_nodes_that_lag(const char *verb, const char *a,
                                   const char *b)
{
    const struct map_change add = {.kind = MAP_GROUP_ADD};
    struct nodes *t = nodes_prepare(3);

    t->f.stale = map_copy(t->f.map);
    assert_int_equal(map_change_apply(t->f.map, &add, NULL, NULL), STATUS_OK);
    t->f.changed = nodes_lag;
    fake_thread_start(&t->f);
    e = t->f.endpoints;
    EXPECT(3, "", "--timeout=30000", "group", "--wait=1ms", verb, a, b);
    nodes_stop(t);
}

/* Breaks if --wait returns before anything has moved, so that a script stops
 * nodes too early. */
TEST(a_map_from_before_the_change_ends_no_waiting)
{
    wait_at_nodes_that_lag("add", "1", NULL);
    wait_at_nodes_that_lag("remove", "1", NULL);
    wait_at_nodes_that_lag("weight", "1", "200");
    wait_at_nodes_that_lag("replicas", "5", "3");
}

#define COMES(id)                                                              \
    "group " #id " is being added; it gets its share of the slots once its "   \
    "replicas are ready\n"

static void add_group(struct cluster_map *map)
{
    const struct map_change add = {.kind = MAP_GROUP_ADD};

    assert_int_equal(map_change_apply(map, &add, NULL, NULL), STATUS_OK);
}

/* Prepares one fake node with groups 1 to 4, without starting it. It calls
 * `changed` on each map change. */
static struct nodes *adding(void (*changed)(struct fake_node *,
                                            const struct map_change *))
{
    struct nodes *t = nodes_prepare(1);

    t->f.nodes[0].mode = FAKE_FORWARD;
    t->f.changed = changed;
    e = t->f.endpoints;
    return t;
}

static void end_with(struct nodes *t, unsigned groups)
{
    fake_thread_pause(&t->f);
    assert_int_equal(t->f.map->n_groups - 1, groups);
    nodes_stop(t);
}

static void refuse_the_third(struct fake_node *n,
                             const struct map_change *c UNUSED)
{
    n->mode = FAKE_REFUSE;
    n->refusal = STATUS_DENIED;
    n->refusals = n->cluster->map->next_group == 7;
}

/* Breaks if a partial failure prints only the error, so that a retry adds five
 * groups in total instead of three. */
TEST(an_add_that_fails_names_those_that_come)
{
    struct nodes *t = adding(refuse_the_third);

    fake_thread_start(&t->f);
    EXPECT(4, COMES(5) COMES(6), "group", "add", "3", "--wait");
    end_with(t, 6);
}

static void lose_the_answer(struct fake_node *n,
                            const struct map_change *c UNUSED)
{
    n->forgets = n->cluster->map->next_group != 7;
}

/* Breaks if an added group is not reported, or one group too many is added. */
TEST(a_group_whose_answer_is_lost_is_named)
{
    struct nodes *t = adding(lose_the_answer);

    fake_thread_start(&t->f);
    EXPECT(0, COMES(5) COMES(6) COMES(7), "group", "add", "3");
    end_with(t, 7);
}

static void another_adds_too(struct fake_node *n,
                             const struct map_change *c UNUSED)
{
    add_group(n->cluster->map);
}

/* Breaks if the command succeeds with fewer groups than requested. */
TEST(groups_that_others_add_do_not_count)
{
    struct nodes *t = adding(NULL);

    t->f.stale = map_copy(t->f.map);
    t->f.stale_answers = 1;
    add_group(t->f.map);
    fake_thread_start(&t->f);
    EXPECT(0, COMES(6), "group", "add");
    end_with(t, 6);
    t = adding(another_adds_too);
    fake_thread_start(&t->f);
    EXPECT(0, COMES(5) COMES(7), "group", "add", "2");
    end_with(t, 8);
}

#define HAS(id) "group " #id " has its share of the slots\n"

/* Simulates another client adding a group, then gives all their shares. */
static void all_are_placed(struct fake_node *n,
                           const struct map_change *c UNUSED)
{
    struct cluster_map *map = n->cluster->map;

    add_group(map);
    for (unsigned i = 1; i < map->n_groups; i++)
        map->groups[i].state = GROUP_SERVING;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        map->owner[s] =
            map->groups[1 + s * (map->n_groups - 1) / SLOT_COUNT].id;
}

/* Like all_are_placed(), but recreates group 5 as group 8 once group 7 has been
 * added. */
static void recreate_first_group(struct fake_node *n,
                                 const struct map_change *c)
{
    const struct map_change anew = {.kind = MAP_GROUP_ADD, .group = 5};
    struct cluster_map *map = n->cluster->map;

    if (map->next_group == 6) {
        add_group(map);
        return;
    }
    assert_int_equal(map_change_apply(map, &anew, NULL, NULL), STATUS_OK);
    all_are_placed(n, c);
}

/* Breaks if the output names groups that another client added, which a script
 * might then reweight or remove. */
TEST(wait_reports_only_its_own_groups)
{
    struct nodes *t = adding(all_are_placed);

    fake_thread_start(&t->f);
    EXPECT(0, HAS(5) HAS(7), "group", "add", "2", "--wait");
    end_with(t, 8);
    t = adding(recreate_first_group);
    fake_thread_start(&t->f);
    EXPECT(0, HAS(8) HAS(7), "group", "add", "2", "--wait");
    end_with(t, 8);
}
