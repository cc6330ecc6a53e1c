/* test_wait_options.c - parsing of --wait and --dry-run in any position. */
#include "tests/unit/client/cli/run_cli.h"

#include "client/cli/admin/wait_options.h"

static error_t take(int key, char *arg UNUSED, struct argp_state *state)
{
    if (key == ARGP_KEY_INIT) {
        state->child_inputs[0] = state->input;
        return 0;
    }
    return key == ARGP_KEY_ARG ? 0 : ARGP_ERR_UNKNOWN;
}

static struct wait_options parsed(const char *option)
{
    const struct argp_child children[] = {{&wait_argp, 0, NULL, 0}, {0}};
    const struct argp argp = {.parser = take, .children = children};
    char program[] = "p", operand[] = "3", text[32];
    char *argv[] = {program, operand, text, NULL};
    struct wait_options o = {0};

    snprintf(text, sizeof text, "%s", option);
    assert_int_equal(argp_parse(&argp, 3, argv, 0, NULL, &o), 0);
    return o;
}

/* Breaks if "--wait" without a duration times out immediately, or "--wait 3"
 * reads the node number as a duration. */
TEST(the_wait_limit_is_optional)
{
    struct wait_options o = parsed("--wait");

    assert_true(o.wait && !o.ms && !o.dry_run);
    o = parsed("--wait=90s");
    assert_true(o.wait && o.ms == 90000);
    o = parsed("--dry-run");
    assert_true(o.dry_run && !o.wait);
    o = parsed("3");
    assert_true(!o.dry_run && !o.wait);
}

TEST(what_is_no_time_is_refused)
{
    struct run *r = RUN("replica", "move", "1", "2", "3", "--wait=soon");

    assert_int_equal(r->code, 2);
    assert_has(r->err, "90s, not 'soon'");
    free(r);
}
