/* cmd_upgrade.c - the `upgrade` command: raises the cluster's feature level. */
#include <argp.h>
#include <inttypes.h>

#include "client/cli/admin/change_map.h"
#include "client/cli/admin/meta_request.h"
#include "client/cli/admin/survey.h"
#include "client/cli/admin/upgrade_changes.h"
#include "client/cli/options.h"
#include "client/cli/report.h"

enum { POLL_MS = 20 };

static const struct option_row rows[] = {
    {"force", NULL, OPTION_FLAG(change_map, change.forced),
     "Proceed even if a node does not answer; it must be upgraded before it "
     "can take part again"},
    {"dry-run", NULL, OPTION_FLAG(change_map, dry_run),
     "Only list the effects on this cluster, or the node that prevents it"},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct change_map *m = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        argp_error(state, "unexpected argument '%s': upgrade applies to the "
                   "whole cluster", arg);
        return 0;
    default:
        return options_take(rows, m, key, arg, state);
    }
}

static const struct argp argp = {
    options, take, "",
    "Enable the features of a new release after it is running on every node. "
    "Before this command, any node can be rolled back to the previous release; "
    "afterwards, none can.\v"
    "The command is refused while a node runs an older release; the error "
    "names that node.",
    cli_common, NULL, NULL};

/* Returns a node that answers, but has a map from before `epoch`, or 0. */
static uint32_t lagging_node(struct cli *cli, uint64_t epoch)
{
    uint32_t node = 0;
    struct survey s;

    if (!survey_map(cli, &s)) {
        survey_nodes_promptly(cli, &s);
        for (unsigned i = 0; i < s.n_nodes; i++)
            if (s.nodes[i].answered && s.nodes[i].status.map_epoch &&
                s.nodes[i].status.map_epoch < epoch)
                node = s.nodes[i].status.node;
    }
    survey_release(&s);
    return node;
}

/* Until a node knows the level, it behaves as before the upgrade. */
static void wait_for_nodes(struct cli *cli, uint64_t epoch)
{
    uint64_t end = meta_request_now() + cli->timeout;
    uint32_t node;

    while ((node = lagging_node(cli, epoch)) && meta_request_now() < end)
        meta_request_pause(POLL_MS);
    if (node)
        fprintf(cli->err, "coatcheck: upgrade: node %" PRIu32 " has not "
                "enabled the features yet\n", node);
}

/* Gives the list of upgrade_changes(). Returns the exit code. */
static int find_changes(struct cli *cli, json_t **out)
{
    struct survey s;
    int code = survey_map(cli, &s);

    if (!code && !s.map)
        code = cli_fail(cli, "upgrade", COAT_NOT_INITIALISED, "");
    else if (!code)
        *out = upgrade_changes(s.map);
    survey_release(&s);
    return code;
}

static void print_changes(const json_t *changes, FILE *out)
{
    const json_t *c;
    size_t i;

    if (json_array_size(changes))
        fprintf(out, "the upgrade will have these effects:\n");
    json_array_foreach(changes, i, c)
        fprintf(out, "  %-9s %s\n",
                json_string_value(json_object_get(c, "subject")),
                json_string_value(json_object_get(c, "change")));
    fprintf(out, "no node prevents the upgrade; nothing was changed\n");
}

int cmd_upgrade(struct cli *cli, int argc, char **argv)
{
    struct change_map m = {.what = "upgrade", .check_only = true,
                           .change = {.kind = MAP_LEVEL,
                                      .value = FEATURE_LEVEL}};
    json_t *changes = NULL;
    int code;

    if (cli_parse(cli, &argp, argc, argv, &m))
        return EXIT_USAGE;
    code = change_map(cli, &m);
    if (!code && m.dry_run)
        code = find_changes(cli, &changes);
    if (code)
        return code;
    if (!m.dry_run)
        wait_for_nodes(cli, m.epoch);
    if (cli->output == OUTPUT_JSON)
        json_print(json_pack("{s:i, s:b, s:O*}", "level", FEATURE_LEVEL,
                             "changed", !m.same && !m.dry_run,
                             "changes", changes), cli->out);
    else if (m.dry_run)
        print_changes(changes, cli->out);
    else
        fprintf(cli->out, "all features of this release are %s enabled\n",
                m.same ? "already" : "now");
    json_decref(changes);
    return 0;
}
