/* wait_options.c - see wait_options.h. */
#include "client/cli/admin/wait_options.h"

#include "client/cli/cli.h"
#include "client/cli/parse.h"

enum { KEY_WAIT = 800, KEY_DRY_RUN };

static const struct argp_option options[] = {
    {"wait", KEY_WAIT, "TIME", OPTION_ARG_OPTIONAL,
     "Wait until the change is complete and show its progress, for at most "
     "TIME (such as 90s or 10m). Ctrl-C stops waiting but does not cancel the "
     "change", 0},
    {"dry-run", KEY_DRY_RUN, 0, 0,
     "Show the steps that the command would take, and change nothing", 0},
    {0},
};

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct wait_options *o = state->input;

    switch (key) {
    case KEY_WAIT:
        o->wait = true;
        if (arg && !parse_duration(arg, &o->ms))
            argp_error(state, "--wait must be a time such as 90s, not '%.50s'",
                       arg);
        return 0;
    case KEY_DRY_RUN:
        o->dry_run = true;
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

const struct argp wait_argp = {.options = options, .parser = take};

const struct argp_child wait_children[] = {
    {&wait_argp, 0, NULL, 0},
    {&cli_common_argp, 0, CLI_COMMON_TITLE, 10},
    {0},
};
