/* test_cmd_upgrade.c - the `upgrade` command, run as a separate process. */
#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

/* Breaks if a repeated upgrade fails, or does not report that nothing
 * changed. */
TEST(it_may_be_repeated)
{
    struct nodes *t = nodes_prepare(3);
    struct run *r;

    t->f.map->level = SERVING_LEVEL_MIN;
    fake_thread_start(&t->f);
    e = t->f.endpoints;
    r = RUN("-e", e, "upgrade", "--dry-run");
    assert_int_equal(r->code, 0);
    assert_non_null(strstr(r->out, "\n  scripts   commands get numbers"));
    assert_non_null(strstr(r->out, "\nno node prevents the upgrade; nothing "
                                   "was changed\n"));
    free(r);
    EXPECT(0, "all features of this release are now enabled\n", "upgrade");
    EXPECT(0, "all features of this release are already enabled\n", "upgrade");
    EXPECT(0, "{\n  \"level\": 11,\n  \"changed\": false\n}\n", "-o", "json",
           "upgrade", "--force");
    nodes_stop(t);
}

TEST(nonsense_is_a_usage_error)
{
    e = closed_port();
    EXPECT(2, "", "upgrade", "3");
    EXPECT(3, "", "--timeout", "300", "upgrade");
}

/* Breaks if a command acts on a cluster that is too old, fails at once for one
 * that raises its level, or if nothing can inspect or recover them. */
TEST(commands_need_the_serving_level)
{
    static const char *const commands[] = {"map", "count", "upgrade"};
    struct nodes *t = nodes_prepare(1);

    t->f.map->level = SERVING_LEVEL_MIN - 1;
    e = t->f.endpoints;
    for (unsigned raises = 0; raises < 2; raises++) {
        t->f.nodes[0].raises = raises;
        fake_thread_start(&t->f);
        for (unsigned i = 0; i < ARRAY_LEN(commands); i++) {
            struct run *r = RUN("-e", e, "--timeout", raises ? "1000" : "60000",
                                commands[i]);
            assert_int_equal(r->code, raises ? 3 : 4);
            assert_has(r->err, raises ? "still raising" : "stop all nodes");
            free(r);
        }
        RUN_CODE(0, "-e", e, "status");
        if (!raises)
            fake_thread_pause(&t->f);
    }
    nodes_stop(t);
}
