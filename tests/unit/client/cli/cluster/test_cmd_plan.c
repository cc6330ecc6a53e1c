/* test_cmd_plan.c - the `plan` command, run as a separate process. */
#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

TEST(it_shows_what_the_cluster_tells)
{
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    EXPECT(0, "now      group 1: its new replica on node 5 gets the data\n"
              "next     node 2 leaves the cluster\n", "plan");
    r = RUN("-e", e, "-o", "json", "plan");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "\"when\": \"now\"");
    assert_has(r->out, "\"replica\": \"41\"");
    free(r);
    EXPECT(2, "", "plan", "b");
    nodes_stop(t);
}
