/* test_change_map.c - a cluster map change is planned again whenever the map
 * has changed meanwhile. */
#include "tests/unit/client/cli/run_cli.h"

#include "client/cli/admin/change_map.h"
#include "client/cli/admin/survey.h"

static struct nodes *t;
static struct cli cli;
static char *said;
static size_t said_size;

static int setup(void **state)
{
    (void)state;
    t = nodes_start(3);
    cli = (struct cli){.endpoints = t->f.endpoints, .timeout = 3000,
                       .out = stdout,
                       .err = open_memstream(&said, &said_size)};
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fclose(cli.err);
    free(said);
    nodes_stop(t);
    return 0;
}

/* A plan callback that counts its calls. The first call makes a competing map
 * change. */
static int pause_late(const struct cluster_map *map, struct map_change *c,
                      void *user)
{
    unsigned *asked = user;
    struct change_map other = {.what = "resume",
                               .change = {.kind = MAP_REPLACE_AFTER,
                                          .value = 5000}};

    if (!(*asked)++)
        assert_int_equal(change_map(&cli, &other), 0);
    else
        assert_int_equal(map->replace_after_ms, 5000);
    c->value = 1;
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Breaks if a command fails with "busy" because of a concurrent command, or
 * undoes that command's change. */
FIXTURE_TEST(a_conflicting_change_is_planned_again)
{
    unsigned asked = 0;
    struct change_map m = {.what = "pause", .plan = pause_late, .user = &asked,
                           .change = {.kind = MAP_PAUSE}};

    assert_int_equal(change_map(&cli, &m), 0);
    assert_true(asked >= 2);
    assert_false(m.same);
    assert_int_equal(change_map(&cli, &m), 0);
    assert_true(m.same);
}

/* Breaks if a user who replaces a wiped node while another node is down is
 * advised to run `cluster init`. */
FIXTURE_TEST(uninitialized_nodes_cause_no_init_hint)
{
    struct change_map m = {.what = "pause", .change = {.kind = MAP_PAUSE}};

    fake_thread_pause(&t->f);
    for (unsigned i = 0; i < t->f.n_nodes; i++) {
        t->f.nodes[i].mode = FAKE_REFUSE;
        t->f.nodes[i].refusal = STATUS_NOT_INITIALISED;
        t->f.nodes[i].refusals = UINT32_MAX;
    }
    fake_thread_start(&t->f);
    cli.timeout = 1000;
    assert_int_equal(change_map(&cli, &m), EXIT_UNAVAILABLE);
    fflush(cli.err);
    assert_null(strstr(said, "cluster init"));
}

/* Breaks if the reason for a refusal is lost, or the exit code does not
 * distinguish a refusal from a wrong argument. */
FIXTURE_TEST(a_refusal_tells_its_reason_and_has_its_exit_code)
{
    struct change_map m = {.what = "node drain 9",
                           .change = {.kind = MAP_NODE_STATE, .node = 9,
                                      .value = NODE_DRAINING}};

    assert_int_equal(change_map(&cli, &m), EXIT_NOT_FOUND);
    fflush(cli.err);
    assert_string_equal(said, "coatcheck: node drain 9: there is no such "
                              "node\n");
    m.what = "group replicas 1 2";
    m.change = (struct map_change){.kind = MAP_GROUP_WANTED, .group = 1,
                                   .value = 2};
    assert_int_equal(change_map(&cli, &m), EXIT_REFUSED);
    fflush(cli.err);
    assert_non_null(strstr(said, "coatcheck: group replicas 1 2: refused: a "
                                 "group must have 3 to 7 replicas\n"));
}

/* Breaks if an unresponsive endpoint uses up the timeout, and the only
 * remaining attempt conflicts with a newer map. */
FIXTURE_TEST(a_mute_endpoint_leaves_time_to_look_again)
{
    unsigned asked = 0;
    struct change_map m = {.what = "pause", .plan = pause_late, .user = &asked,
                           .change = {.kind = MAP_PAUSE}};
    struct survey s;

    nodes_stop(t);
    t = nodes_prepare(3);
    t->f.nodes[t->f.leaders[0] - 1].map_silent = true;
    fake_thread_start(&t->f);
    cli.endpoints = t->f.endpoints;
    cli.timeout = 8000;
    assert_int_equal(change_map(&cli, &m), 0);
    assert_true(asked >= 2);
    assert_int_equal(survey_map(&cli, &s), 0);
    assert_true(s.nodes[t->f.leaders[0] - 1].mute);
    survey_release(&s);
}

FIXTURE_TEST(without_anybody_it_ends_in_time)
{
    struct change_map m = {.what = "pause", .change = {.kind = MAP_PAUSE}};

    cli.endpoints = closed_port();
    cli.timeout = 300;
    assert_int_equal(change_map(&cli, &m), EXIT_UNAVAILABLE);
    cli.endpoints = t->f.endpoints;
}

static void lose_and_refuse(struct fake_node *n,
                            const struct map_change *c UNUSED)
{
    n->forgets = 1;
    for (unsigned i = 0; i < n->cluster->n_nodes; i++) {
        n->cluster->nodes[i].mode = FAKE_REFUSE;
        n->cluster->nodes[i].refusal = STATUS_NOT_LEADER;
        n->cluster->nodes[i].refusals = UINT32_MAX;
    }
}

static int nobody_is_left(const struct cluster_map *map UNUSED,
                          struct map_change *c UNUSED, void *user UNUSED)
{
    cli.endpoints = closed_port();
    return 0;
}

static void end_after_a_lost_answer(struct change_map *m)
{
    fake_thread_pause(&t->f);
    for (unsigned i = 0; i < t->f.n_nodes; i++)
        t->f.nodes[i].mode = FAKE_FORWARD;
    t->f.changed = lose_and_refuse;
    fake_thread_start(&t->f);
    assert_int_equal(change_map(&cli, m), EXIT_UNKNOWN);
    fflush(cli.err);
    assert_has(said, "may have been executed");
    assert_null(strstr(said, "nothing was done"));
}

/* Breaks if the command wrongly reports that nothing was done, so that the user
 * makes the change twice. */
FIXTURE_TEST(refusals_after_a_lost_answer_leave_it_unknown)
{
    struct change_map m = {.what = "pause",
                           .change = {.kind = MAP_PAUSE, .value = 1}};

    cli.timeout = 1500;
    end_after_a_lost_answer(&m);
}

FIXTURE_TEST(silence_after_a_lost_answer_leaves_it_unknown)
{
    struct change_map m = {.what = "pause", .plan = nobody_is_left,
                           .change = {.kind = MAP_PAUSE, .value = 1}};

    end_after_a_lost_answer(&m);
}

/* Breaks if a stopped node or a dry run turns a refusal into an unknown
 * outcome. */
FIXTURE_TEST(what_cannot_have_been_done_is_not_unknown)
{
    struct change_map m = {.what = "node drain 9",
                           .change = {.kind = MAP_NODE_STATE, .node = 9}};

    fake_thread_pause(&t->f);
    t->f.leaders[0] = 1;
    fake_stop(&t->f.nodes[0]);
    t->f.nodes[1].mode = t->f.nodes[2].mode = FAKE_FORWARD;
    fake_thread_start(&t->f);
    assert_int_equal(change_map(&cli, &m), EXIT_NOT_FOUND);
    fake_thread_pause(&t->f);
    t->f.nodes[1].mode = FAKE_DROP;
    t->f.nodes[2].mode = FAKE_REFUSE;
    t->f.nodes[2].refusal = STATUS_DENIED;
    t->f.nodes[2].refusals = 1;
    fake_thread_start(&t->f);
    m.dry_run = true;
    assert_int_equal(change_map(&cli, &m), EXIT_REFUSED);
}
