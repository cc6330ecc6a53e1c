/* test_alarms.c - node alarms in the output of `status`. */
#include "tests/unit/client/cli/run_cli.h"

#include <jansson.h>

static struct alarm_status alarm_of(const char *name, const char *severity,
                                    const char *detail)
{
    return (struct alarm_status){slice_str(name), slice_str(severity),
                                 slice_str(detail), slice_str("do that")};
}

/* Breaks if advice is repeated for each node, critical alarms are listed last,
 * or an alarm from a later release is omitted. */
TEST(alarms_are_shown_once_and_critical_ones_first)
{
    const struct alarm_status on[] = {alarm_of("later", "warning", "here"),
                                      alarm_of("lost", "critical", "group 2")};
    const struct node_health one = {.alarms = on, .n_alarms = 1};
    const struct node_health both = {slice_str("it is lost"), on, 2};
    struct nodes *t = nodes_prepare(3);
    json_t *j, *nodes, *third;
    struct run *r;

    t->f.nodes[0].health = &one;
    t->f.nodes[2].health = &both;
    fake_thread_start(&t->f);
    r = RUN("-e", t->f.endpoints, "status");
    assert_int_equal(r->code, 0);
    assert_string_equal(strstr(r->out, "\nalarm"),
                        "\nalarm lost (critical)\n  on node 3: group 2\n"
                        "  advice: do that\n"
                        "\nalarm later (warning)\n  on node 1: here\n"
                        "  on node 3: here\n  advice: do that\n");
    free(r);
    r = RUN("-e", t->f.endpoints, "-o", "json", "status");
    j = json_loads(r->out, 0, NULL);
    nodes = json_object_get(j, "nodes");
    third = json_array_get(nodes, 2);
    assert_true(
        json_is_true(json_object_get(json_array_get(nodes, 0), "ready")));
    assert_true(
        json_is_null(json_object_get(json_array_get(nodes, 1), "alarms")));
    assert_true(json_is_false(json_object_get(third, "ready")));
    assert_int_equal(json_array_size(json_object_get(third, "alarms")), 2);
    assert_has(r->out, "\"unready\": \"it is lost\"");
    assert_has(r->out, "\"severity\": \"critical\"");
    json_decref(j);
    free(r);
    nodes_stop(t);
}
