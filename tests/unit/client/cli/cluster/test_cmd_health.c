/* test_cmd_health.c - the command health. */
#include "tests/unit/client/cli/run_cli.h"

#include "tests/unit/rpc/own_port.h"

static void must_fail(struct run *r, int code, const char *why)
{
    assert_int_equal(r->code, code);
    assert_has(r->err, why);
    assert_one_line(r->err);
    free(r);
}

/* Breaks if a node fails the check because of another node, or an older release
 * that reports no health counts as ready. */
TEST(only_the_endpoints_are_judged)
{
    const struct node_health well = {0};
    const struct node_health behind = {slice_str("group 1 is behind")};
    struct nodes *t = nodes_prepare(3);
    const struct map_node *n = t->f.map->nodes;
    char nobody[32];
    struct run *r;

    t->f.nodes[0].health = &well;
    t->f.nodes[1].health = &behind;
    fake_thread_start(&t->f);
    RUN_CODE(0, "-e", t->f.endpoints, "health");
    r = RUN("-e", n[0].client_address, "health", "--ready");
    assert_int_equal(r->code, 0);
    assert_has(r->out, " is ready\n");
    free(r);
    must_fail(RUN("-e", n[1].client_address, "health", "--ready"), 3,
              "is not ready: group 1 is behind");
    must_fail(RUN("-e", n[2].client_address, "health", "--ready"), 4,
              "too old");
    snprintf(nobody, sizeof nobody, "127.0.0.1:%u", own_port());
    must_fail(RUN("-e", nobody, "health"), 3, "does not answer");
    r = RUN("-e", n[1].client_address, "-o", "json", "health");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "\"live\": true");
    assert_has(r->out, "\"ready\": false");
    free(r);
    RUN_CODE(2, "-e", t->f.endpoints, "health", "2");
    nodes_stop(t);
}

/* Would break: --serving would fail for a lagging replica, or always pass for
 * an earlier release. */
TEST(serving_is_not_readiness)
{
    const struct node_health health[] = {
        {slice_str("behind"), .has_serving = true},
        {.has_serving = true, .not_serving = slice_str("cut off")},
        {slice_str("behind")}};
    struct nodes *t = nodes_prepare(3);
    const struct map_node *n = t->f.map->nodes;

    for (unsigned i = 0; i < 3; i++)
        t->f.nodes[i].health = &health[i];
    fake_thread_start(&t->f);
    RUN_CODE(0, "-e", n[0].client_address, "health", "--serving");
    must_fail(RUN("-e", n[1].client_address, "health", "--serving"), 3,
              "is not serving: cut off");
    must_fail(RUN("-e", n[2].client_address, "health", "--serving"), 4,
              "too old");
    RUN_CODE(2, "-e", t->f.endpoints, "health", "--serving", "--ready");
    nodes_stop(t);
}
