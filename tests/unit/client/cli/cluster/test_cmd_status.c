/* test_cmd_status.c - the command status. */
#include "tests/unit/test.h"

#include <jansson.h>

#include "tests/unit/client/cli/run_cli.h"

/* Broken: an operator would not see a node or a group. */
TEST(tables_show_every_node_and_group)
{
    struct nodes *t = nodes_start(3);
    struct run *r = RUN("-e", t->f.endpoints, "status");

    assert_int_equal(r->code, 0);
    for (unsigned i = 0; i < 3; i++)
        assert_has(r->out, t->f.map->nodes[i].client_address);
    assert_has(r->out, "meta");
    assert_has(r->out, "1 d 1 h");
    assert_has(r->out, "serving");
    assert_has(r->out, "*");
    free(r);
    nodes_stop(t);
}

/* Broken: scripts would read other names, or rounded numbers. */
TEST(json_has_nodes_replicas_and_groups)
{
    struct nodes *t = nodes_start(3);
    struct run *r = RUN("-e", t->f.endpoints, "-o", "json", "status");
    json_t *j = json_loads(r->out, 0, NULL), *node, *replica;

    assert_non_null(j);
    assert_true(json_is_true(json_object_get(j, "healthy")));
    assert_int_equal(json_array_size(json_object_get(j, "nodes")), 3);
    assert_int_equal(json_array_size(json_object_get(j, "groups")), 5);
    node = json_array_get(json_object_get(j, "nodes"), 1);
    assert_int_equal(json_integer_value(json_object_get(node, "node")), 2);
    replica = json_array_get(json_object_get(node, "replicas"), 0);
    assert_string_equal(
        json_string_value(json_object_get(replica, "commit_index")), "11");
    assert_non_null(json_object_get(replica, "role"));
    json_decref(j);
    free(r);
    nodes_stop(t);
}

/* Broken: parts would stand under each other's names, those of an earlier
 * program would look empty, or the rest would be negative. */
TEST(memory_is_shown_by_what_holds_it)
{
    static const struct node_memory parts = {101, 102, 103, 104, 105, 106};
    struct nodes *t = nodes_prepare(3);
    struct run *r;
    const char *at;
    char text[16];

    t->f.nodes[0].memory = t->f.nodes[1].memory = &parts;
    t->f.nodes[0].resident_bytes = 621 + 107;
    t->f.nodes[1].resident_bytes = 600;
    t->f.nodes[2].resident_bytes = 999;
    fake_thread_start(&t->f);
    r = RUN("-e", t->f.endpoints, "status", "--memory");
    assert_int_equal(r->code, 0);
    at = strstr(r->out, "UNFLUSHED");
    for (unsigned bytes = 101; at && bytes <= 107; bytes++) {
        snprintf(text, sizeof text, " %u B", bytes);
        at = strstr(at, text);
    }
    assert_non_null(at);
    assert_has(r->out, " 999 B");
    assert_has(r->out, " - ");
    assert_null(strstr(r->out, "GROUP"));
    free(r);
    r = RUN("-e", t->f.endpoints, "-o", "json", "status");
    assert_has(r->out, "\"unflushed_bytes\": \"101\"");
    assert_has(r->out, "\"block_cache_bytes\": \"102\"");
    assert_has(r->out, "\"row_caches_bytes\": \"103\"");
    assert_has(r->out, "\"entry_cache_bytes\": \"104\"");
    assert_has(r->out, "\"watches_bytes\": \"105\"");
    assert_has(r->out, "\"sessions_bytes\": \"106\"");
    assert_has(r->out, "\"other_bytes\": \"107\"");
    assert_has(r->out, "\"other_bytes\": \"0\"");
    assert_has(r->out, "\"memory\": null");
    free(r);
    nodes_stop(t);
}

/* Broken: a replica that is copied for an hour looks the same all the time. */
TEST(a_replica_that_gets_its_data_says_how_far_it_is)
{
    struct nodes *t = nodes_prepare(3);
    struct run *r;

    t->f.nodes[1].install_of = 1000;
    t->f.nodes[1].looks = 4;
    fake_thread_start(&t->f);
    r = RUN("-e", t->f.endpoints, "status");
    assert_has(r->out, "2(installing 40%)");
    free(r);
    r = RUN("-e", t->f.endpoints, "-o", "json", "status");
    assert_has(r->out, "\"install_bytes\": \"500\"");
    assert_has(r->out, "\"install_of\": \"1000\"");
    free(r);
    nodes_stop(t);
}

/* Broken: behind an election a follower that has everything would look as if
 * it lacked the whole log. */
TEST(a_lag_that_nobody_knows_is_not_a_number)
{
    struct nodes *t = nodes_prepare(1);
    struct run *r;

    t->f.nodes[0].hears_nobody = true;
    fake_thread_start(&t->f);
    r = RUN("-e", t->f.endpoints, "status");
    assert_has(r->out, " ? ");
    free(r);
    r = RUN("-e", t->f.endpoints, "-o", "json", "status");
    assert_has(r->out, "\"lag\": null");
    assert_has(r->out, "\"lag_max\": null");
    free(r);
    nodes_stop(t);
}

/* Broken: a dead node would look alive, or hide the cluster. */
TEST(a_dead_node_makes_it_unhealthy_not_invisible)
{
    struct nodes *t = nodes_prepare(3);
    struct run *r;

    fake_stop(&t->f.nodes[1]);
    fake_thread_start(&t->f);
    r = RUN("-e", t->f.endpoints, "status");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "unreachable");
    free(r);
    r = RUN("-e", t->f.endpoints, "-o", "json", "status");
    assert_has(r->out, "\"healthy\": false");
    assert_has(r->out, "\"reachable\": false");
    free(r);
    nodes_stop(t);
}

/* Broken: what nobody knows would look like a term or an index of 0, or each
 * node's trouble would stand in a paragraph of its own. */
TEST(what_only_a_leader_knows_is_not_made_up)
{
    struct nodes *t = nodes_prepare(3);
    struct run *r;
    const char *meta, *end;

    fake_stop(&t->f.nodes[0]); /* leads the meta group */
    fake_stop(&t->f.nodes[1]);
    fake_thread_start(&t->f);
    r = RUN("-e", t->f.endpoints, "status");
    meta = strstr(r->out, "\n meta ");
    assert_non_null(meta);
    end = strchr(meta + 1, '\n');
    assert_non_null(strstr(meta, "none"));
    assert_non_null(strstr(meta, " - "));
    assert_true(strstr(meta, "none") < end && strstr(meta, " - ") < end);
    assert_has(r->out, "\n\nnode 1: cannot connect to ");
    assert_has(r->out, "\nnode 2: cannot connect to ");
    assert_null(strstr(r->out, "\n\nnode 2"));
    free(r);
    nodes_stop(t);
}

/* Broken: a fresh installation would not say what comes next. */
TEST(blank_nodes_are_shown_with_what_to_do)
{
    struct nodes *t = nodes_prepare(1);
    struct run *r;

    t->f.nodes[0].not_initialised = true;
    fake_thread_start(&t->f);
    r = RUN("-e", t->f.endpoints, "status");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "cluster init");
    assert_has(r->out, "blank");
    free(r);
    nodes_stop(t);
}

/* Broken: "nobody there" would look like "all is well". */
TEST(nobody_there_exits_with_3)
{
    struct nodes *t = nodes_start(1);
    char gone[300];
    struct run *r;

    snprintf(gone, sizeof gone, "%.290s", t->f.endpoints);
    nodes_stop(t);
    r = RUN("-e", gone, "--timeout", "500", "status");
    assert_int_equal(r->code, 3);
    assert_has(r->err, gone);
    assert_one_line(r->err);
    free(r);
}

/* Broken: a rolling restart goes on while the last node still catches up. */
TEST(who_is_behind_makes_it_unhealthy)
{
    for (unsigned i = 0; i < 3; i++) {
        struct nodes *t = nodes_prepare(3);
        struct run *r;
        t->f.nodes[0].lag = i == 0 ? 5000 : 0;
        t->f.nodes[0].unapplied = i == 1 ? 5000 : 0;
        t->f.nodes[0].hears_nobody = i == 2;
        fake_thread_start(&t->f);
        r = RUN("-e", t->f.endpoints, "-o", "json", "status");
        assert_has(r->out, "\"healthy\": false");
        free(r);
        nodes_stop(t);
    }
}

/* Broken: leaders remember a restarted node as in step, and a rolling restart
 * stops the next one before it is back. A drained node is well. */
TEST(who_has_reached_nobody_makes_it_unhealthy)
{
    const struct node_health ready = {0};
    const struct node_health not = {.unready = slice_str("it is stopping")};

    for (unsigned i = 0; i < 3; i++) {
        struct nodes *t = nodes_prepare(3);
        struct run *r;
        t->f.map->nodes[2].state = NODE_DRAINING;
        t->f.nodes[2].health = i == 0 ? &ready : i == 1 ? &not : NULL;
        t->f.nodes[2].follows_nobody = i == 2; /* of an earlier release */
        fake_thread_start(&t->f);
        r = RUN("-e", t->f.endpoints, "-o", "json", "status");
        assert_has(r->out, i ? "\"healthy\": false" : "\"healthy\": true");
        free(r);
        nodes_stop(t);
    }
}
