/* test_cmd_upgrade.c - the `upgrade` command, run as a separate process. */
#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

/* Breaks if a repeated upgrade fails, or does not report that nothing
 * changed. */
TEST(it_may_be_repeated)
{
    struct nodes *t = nodes_prepare(3);
    struct run *r;

    t->f.map->level = 1;
    fake_thread_start(&t->f);
    e = t->f.endpoints;
    r = RUN("-e", e, "upgrade", "--dry-run");
    assert_int_equal(r->code, 0);
    assert_non_null(strstr(r->out, "\n  replies   INCRBYFLOAT adds decimals"));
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
