/* cmd_slow.c - the command slow: the slow requests of all nodes. */
#include <argp.h>

#include "client/cli/admin/slow_rows.h"
#include "client/cli/admin/top_rows.h"
#include "client/cli/parse.h"

enum { KEY_LIMIT = 300, LIMIT_DEFAULT = 50, LIMIT_MAX = 100000 };

static const struct argp_option options[] = {
    {"limit", KEY_LIMIT, "N", 0, "Print at most N requests (default: 50)", 0},
    {0},
};

static error_t take(int key, char *arg, struct argp_state *state)
{
    uint64_t *limit = state->input;

    if (key != KEY_LIMIT)
        return ARGP_ERR_UNKNOWN;
    if (!parse_u64(arg, limit) || !*limit || *limit > LIMIT_MAX)
        argp_error(state, "--limit must be a number in 1..%d", LIMIT_MAX);
    return 0;
}

static const struct argp argp = {
    .options = options,
    .parser = take,
    .args_doc = "",
    .children = cli_common,
    .doc =
    "List the slow requests of all nodes, newest first.\v"
    "A request is slow if it took at least the node's slow-ms (default: 100). "
    "SYNC is the longest log sync on that node in the meantime. Keys are shown "
    "only if the node has slow-keys set.",
};

static void print_table(struct cli *cli, const struct cluster_activity *a)
{
    slow_rows_print(a, false, cli->out);
    fflush(cli->out);
    top_rows_print_delays(a, cli->err);
    for (unsigned i = 0; i < a->n_nodes; i++)
        if (a->nodes[i].status != STATUS_OK)
            cli_error(cli, EXIT_UNAVAILABLE, "slow: node %u (%s) is missing "
                      "from the list: %s", a->nodes[i].node,
                      a->nodes[i].address, a->nodes[i].trouble);
}

int cmd_slow(struct cli *cli, int argc, char **argv)
{
    struct cluster_activity a = {0};
    uint64_t limit = LIMIT_DEFAULT;
    struct survey s;
    int code;

    if (cli_parse(cli, &argp, argc, argv, &limit))
        return EXIT_USAGE;
    code = survey_map(cli, &s);
    if (!code && !s.map)
        code = cli_fail(cli, "slow", COAT_NOT_INITIALISED, "");
    if (!code) {
        cluster_activity_ask(
            &s, (struct activity_request){(uint32_t)limit, .top = true},
            MS(cli->timeout), &a);
        code = cluster_activity_check(cli, "slow", &a);
    }
    if (!code && cli->output == OUTPUT_JSON)
        json_print(slow_json(&a), cli->out);
    else if (!code)
        print_table(cli, &a);
    cluster_activity_release(&a);
    survey_release(&s);
    return code;
}
