/* test_cmd_recover.c - the `recover` command, run as a separate process. */
#include "proto/map/map_recover.h"
#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

/* Three nodes, of which the last `dead` do not answer. */
static struct nodes *begin(unsigned dead)
{
    struct nodes *t = nodes_prepare(3);

    for (unsigned i = 0; i < dead; i++)
        fake_stop(&t->f.nodes[2 - i]);
    fake_thread_start(&t->f);
    e = t->f.endpoints;
    return t;
}

/* Breaks if the report omits which writes may be lost, or the command changes
 * anything without --force. */
TEST(it_says_what_is_left)
{
    struct nodes *t = begin(2);
    struct run *r;

    r = RUN("-e", e, "recover", "--lost", "2,3");
    assert_int_equal(r->code, 0);
    assert_has(r->out,
               "group 1 has lost its majority: 1 of 3 voters is left\n"
               "  node 1 has the latest data, up to entry 12 of term 3\n"
               "  writes acknowledged after 1970-01-01 00:16:40.000 UTC may be "
               "missing\n"
               "  its last 2 entries may or may not have been acknowledged\n");
    assert_has(r->out, "0 of 5 groups have their majority, 5 have lost it, 0 "
                       "are gone; nothing was changed\n");
    free(r);
    r = RUN("-e", e, "-o", "json", "recover", "--lost", "3", "--lost=2");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "\"missing_after_ms\": \"1000000\"");
    assert_has(r->out, "\"certain_index\": \"10\"");
    assert_has(r->out, "\"changed\": false");
    free(r);
    r = RUN("-e", e, "recover", "--lost", "3");
    assert_int_equal(r->code, 4);
    assert_has(r->err, "recover: refused: node 2 (");
    assert_has(r->err, ") does not answer: start it, or list it as lost too\n");
    assert_one_line(r->err);
    free(r);
    nodes_stop(t);
}

/* Breaks if a cluster that would heal by itself is recovered and loses
 * writes. */
TEST(a_cluster_that_can_go_on_is_left_alone)
{
    struct nodes *t = begin(1);
    struct run *r;

    r = RUN("-e", e, "recover", "--lost", "3");
    assert_int_equal(r->code, 4);
    assert_has(r->err, "there is nothing to do: every group has its majority");
    free(r);
    r = RUN("-e", e, "recover", "--lost", "1,3");
    assert_int_equal(r->code, 4);
    assert_has(r->err, "is not lost: it answers");
    free(r);
    nodes_stop(t);
}

/* Breaks if groups start serving their slots with only part of the backup's
 * keys. */
TEST(a_cluster_that_is_being_restored_is_refused)
{
    struct nodes *t = begin(2);

    fake_thread_pause(&t->f);
    t->f.map->restoring = true;
    fake_thread_start(&t->f);
    for (unsigned forced = 0; forced < 2; forced++) {
        struct run *r =
            RUN("-e", e, "recover", "--lost=2,3", forced ? "--force" : NULL);
        assert_int_equal(r->code, 4);
        assert_has(r->err, "create a new cluster");
        free(r);
    }
    nodes_stop(t);
}

/* Breaks if a map change between the command's requests causes a refusal, or
 * if the command proceeds although it never gets the newest map. */
TEST(a_changing_map_is_read_again)
{
    struct nodes *t = begin(2);
    struct run *r;

    fake_thread_pause(&t->f);
    t->f.nodes[0].map_changes = 3;
    fake_thread_start(&t->f);
    RUN_CODE(0, "-e", e, "recover", "--lost=2,3");
    fake_thread_pause(&t->f);
    t->f.nodes[0].map_changes = 1000;
    fake_thread_start(&t->f);
    r = RUN("-e", e, "recover", "--lost=2,3");
    assert_int_equal(r->code, 4);
    assert_has(r->err, "has a newer cluster map");
    free(r);
    nodes_stop(t);
}

TEST(nonsense_is_a_usage_error)
{
    e = closed_port();
    EXPECT(2, "", "recover", "2");
    EXPECT(2, "", "recover", "--lost", "");
    EXPECT(2, "", "recover", "--lost", "2,");
    EXPECT(2, "", "recover", "--lost", "0");
    EXPECT(2, "", "recover", "--lost", "-1");
    EXPECT(2, "", "recover", "--lost", "2;3");
    EXPECT(2, "", "recover", "--lost", "99999999999999999999");
    EXPECT(3, "", "--timeout", "300", "recover", "--lost", "2");
}

/* The kind of map change whose reply is lost, and how often that change was
 * applied to group 1. */
static unsigned lost_kind, times;

static void lose_once(struct fake_node *n, const struct map_change *c)
{
    if (c->kind == lost_kind && c->group == 1)
        n->forgets = !times++;
}

/* Node 3 is lost. Group 1 has a single replica, on `node`: it survives on node
 * 1 and is lost on node 3. The nodes are left paused. */
static struct nodes *begin_with_one_replica(uint32_t node)
{
    struct nodes *t = begin(1);
    struct map_group *g = &t->f.map->groups[1];

    fake_thread_pause(&t->f);
    g->replicas[0] = *map_replica_on(g, node);
    g->n_replicas = 1;
    if (node == 1) {
        g->replicas[0].was = g->replicas[0].id;
        g->replicas[0].id = t->f.map->next_replica++;
        g->settle = UINT64_MAX;
    }
    for (unsigned i = 0; i < t->f.map->n_groups; i++)
        t->f.leaders[i] = 1;
    t->f.nodes[0].mode = t->f.nodes[1].mode = FAKE_FORWARD;
    t->f.claims = true;
    return t;
}

/* Forces a recovery, and drops the first reply to a map change of `kind`. */
static void force_losing(unsigned kind, uint32_t node)
{
    struct nodes *t = begin_with_one_replica(node);

    t->f.changed = lose_once;
    lost_kind = kind;
    times = 0;
    fake_thread_start(&t->f);
    RUN_CODE(0, "-e", e, "--timeout=30000", "recover", "--lost=3", "--force");
    nodes_stop(t);
    assert_int_equal(times, 1);
}

/* Breaks if the map change that ends a group's recovery is applied twice, so
 * that the group forgets its side of a slot move that began in between. */
TEST(a_group_settles_once_though_the_answer_is_lost)
{
    force_losing(MAP_GROUP_SETTLE, 1);
}

/* Breaks if a completed recovery fails with "there is no such group". */
TEST(a_group_is_dropped_though_the_answer_is_lost)
{
    force_losing(MAP_GROUP_DROP, 3);
}

static void refuse_the_drop(struct fake_node *n, const struct map_change *c)
{
    if (c->kind == (int)MAP_GROUP_SLOTS)
        n->cluster->map->groups[1].sealed = false;
}

/* Breaks if an error in a late step hides which slots have lost their keys. */
TEST(the_outcome_is_reported_despite_an_error)
{
    for (unsigned json = 0; json < 2; json++) {
        struct nodes *t = begin_with_one_replica(3);
        struct run *r;
        t->f.changed = refuse_the_drop;
        fake_thread_start(&t->f);
        r = RUN("-e", e, "--timeout=30000", "-o", json ? "json" : "table",
                "recover", "--lost=3", "--force");
        assert_int_equal(r->code, 4);
        assert_has(r->out, json ? "\"slots_empty\": 4096"
                                : "Outcome for the affected slots:\n");
        free(r);
        nodes_stop(t);
    }
}
