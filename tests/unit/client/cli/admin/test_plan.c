/* test_plan.c - fetching and printing the cluster's plan. */
#include "tests/unit/client/cli/run_cli.h"

#include "client/cli/admin/change_map.h"
#include "client/cli/admin/plan.h"

/* Breaks if a dry run changes the map, or does not report that nothing
 * changed. */
TEST(a_dry_run_shows_steps_and_changes_nothing)
{
    struct nodes *t = nodes_start(3);
    char *out;
    size_t size;
    struct cli cli = {.endpoints = t->f.endpoints, .timeout = 3000,
                      .out = open_memstream(&out, &size), .err = stderr};
    struct change_map dry = {.what = "pause", .dry_run = true,
                             .change = {.kind = MAP_PAUSE, .value = 1}};

    assert_int_equal(change_map(&cli, &dry), 0);
    fclose(cli.out);
    assert_has(out, "2 steps; nothing was changed\n");
    assert_false(t->f.map->paused);
    free(out);
    nodes_stop(t);
}
