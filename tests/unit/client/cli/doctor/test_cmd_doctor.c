/* test_cmd_doctor.c - the options, output and exit codes of `doctor`. */
#include "tests/unit/client/cli/run_cli.h"

/* Breaks if a typing error in a CI job goes unnoticed. */
TEST(bad_options_are_usage_errors)
{
    struct run *r = RUN("doctor", "--ignore", "zones,no_leader,zone");

    assert_int_equal(r->code, 2);
    assert_has(r->err, "'zone' is neither");
    free(r);
    r = RUN("doctor", "--backup-age", "soon");
    assert_int_equal(r->code, 2);
    assert_has(r->err, "'soon'");
    free(r);
}

/* The fake nodes report no activity, like those of an early release. */
TEST(findings_fail_the_command_unless_they_are_ignored)
{
    struct nodes *t = nodes_start(3);
    struct run *r = RUN("-e", t->f.endpoints, "doctor");

    assert_int_equal(r->code, 1);
    assert_has(r->out, "warning backup: there is no backup or restore point\n"
                       "  fix: back up");
    assert_has(r->out, "\n    coatcheck pause\n");
    assert_has(r->out, "\nskipped disk_space,");
    assert_has(r->out, "doctor cannot see");
    assert_has(r->out, "\nfailed; ");
    free(r);
    r = RUN("-e", t->f.endpoints, "doctor", "--ignore",
            "zones,backup,logins,upgrade");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "note spare_node");
    assert_has(r->out, "\npassed; ");
    free(r);
    nodes_stop(t);
}
