/* cmd_node.c - the `node` command: argument parsing and dispatch. */
#include <argp.h>
#include <stdarg.h>
#include <string.h>

#include "client/cli/cluster/cmd_node.h"
#include "client/cli/cluster/node_operand.h"
#include "client/cli/options.h"
#include "client/cli/report.h"
#include "proto/codec/join.h"

enum { KEY_ZONE = 300 };

static const struct option_row rows[] = {
    {"zone", "NAME", OPTION_CASE(KEY_ZONE),
     "With add: the node's failure domain, such as a rack; replicas are spread "
     "over zones"},
    {"weight", "N",
     OPTION_NUMBER(node_args, weight, parse_u64, 1, MAP_WEIGHT_MAX),
     "With add: the node's relative share of the replicas, 1 to 1000 (default: "
     "100)", .error = "--weight must be 1 to 1000, not '%.100s'"},
    {"with", "NODE", OPTION_TEXT(node_args, with_text),
     "With replace: the node that receives the replicas (default: the nodes "
     "with the fewest)"},
    {"force", NULL, OPTION_FLAG(node_args, force),
     "With drain, remove, replace: proceed even if a group has no majority or "
     "would have none while the node is stopped, or if the --with node is "
     "unsuitable"},
    {"cancel", NULL, OPTION_FLAG(node_args, cancel),
     "With remove: keep a node whose removal has not finished"},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

static const struct verb {
    const char *name;
    bool zone, with, force;
    bool later; /* accepts --wait and --dry-run */
    int (*run)(struct cli *cli, const struct node_args *a);
} verbs[] = {
    {"list", false, false, false, false, NULL},
    {"add", true, false, false, true, node_add},
    {"drain", false, false, true, true, node_change},
    {"undrain", false, false, false, false, node_change},
    {"remove", false, false, true, true, node_change},
    {"replace", false, true, true, true, node_replace},
};

static const struct verb *verb_of(const char *name)
{
    for (unsigned i = 0; i < ARRAY_LEN(verbs); i++)
        if (!strcmp(verbs[i].name, name))
            return &verbs[i];
    return NULL;
}

static void check(struct node_args *a, struct argp_state *state)
{
    const struct verb *v = a->verb ? verb_of(a->verb) : NULL;

    if (!v)
        argp_error(state, "expected list, add, drain, undrain, remove or "
                          "replace%s%.50s%s", a->verb ? ", not '" : "",
                   a->verb ? a->verb : "", a->verb ? "'" : "");
    if (!v->run && a->whom)
        argp_error(state, "list takes no node");
    if (v->run && !a->whom)
        argp_error(state, v->run == node_add
                              ? "missing HOST:PORT, the node's client address"
                              : "missing node number or name: see `coatcheck "
                                "node list`");
    if ((a->zone || a->weight) && !v->zone)
        argp_error(state, "--zone and --weight apply only to add");
    if (a->with_text && !v->with)
        argp_error(state, "--with applies only to replace");
    if (a->force && !v->force)
        argp_error(state, "--force applies only to drain, remove and replace");
    if (a->how.wait && !v->later)
        argp_error(state, "--wait does not apply to list and undrain");
    if (a->how.dry_run && !v->later)
        argp_error(state, "--dry-run does not apply to list and undrain");
    if (a->cancel && strcmp(v->name, "remove") != 0)
        argp_error(state, "--cancel applies only to remove");
    if (a->cancel && (a->force || a->how.wait))
        argp_error(state, "--force and --wait do not apply to --cancel");
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct node_args *a = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &a->how;
        return 0;
    case KEY_ZONE:
        if (!*arg || !zone_name_fits(slice_str(arg)))
            argp_error(state, "a zone name must be 1 to 32 characters from A-Z "
                              "a-z 0-9 . _ -, not '%.100s'", arg);
        a->zone = arg;
        return 0;
    case ARGP_KEY_ARG:
        if (state->arg_num > 1)
            argp_error(state, "expected only one node");
        *(state->arg_num ? &a->whom : &a->verb) = arg;
        return 0;
    case ARGP_KEY_END:
        check(a, state);
        return 0;
    default:
        return options_take(rows, a, key, arg, state);
    }
}

static const struct argp argp = {
    options, take, "list\nadd HOST:PORT\ndrain|undrain|remove|replace NODE",
    "Manage the nodes of a running cluster. add admits a node that is running "
    "with an empty data directory, or changes the zone or weight of a member. "
    "drain moves all leaderships off a node so that it can restart without "
    "interrupting clients; it lasts until that restart or undrain. remove "
    "moves a node's replicas to other nodes, and then the node exits. replace "
    "does the same, and also works for a node that has lost its data.\v"
    NODE_OPERAND_HELP "\n\n"
    "You can also remove or replace a node that does not answer. All of these "
    "commands are safe to repeat. A change that cannot be completed safely is "
    "refused before anything is changed: exit code 4.",
    wait_children, NULL, NULL};

void node_print_result(struct cli *cli, uint32_t node, const char *state,
                       const char *fmt, ...)
{
    va_list ap;

    if (cli->output == OUTPUT_JSON) {
        json_t *j = json_object();
        json_object_set_new(j, "node", json_integer(node));
        json_object_set_new(j, "state", json_string(state));
        json_print(j, cli->out);
        fflush(cli->out);
        return;
    }
    va_start(ap, fmt);
    vfprintf(cli->out, fmt, ap);
    va_end(ap);
    fputc('\n', cli->out);
    fflush(cli->out); /* show the line before a possibly long --wait */
}

static int find_nodes(struct cli *cli, struct node_args *a)
{
    char what[32];
    int code;

    snprintf(what, sizeof what, "node %s", a->verb);
    code = node_operand(cli, what, a->whom, &a->node);
    if (!code && a->with_text)
        code = node_operand(cli, what, a->with_text, &a->with);
    if (!code && a->with == a->node)
        code = cli_error(cli, EXIT_USAGE, "%s: a node cannot replace itself",
                         what);
    return code;
}

int cmd_node(struct cli *cli, int argc, char **argv)
{
    struct node_args a = {0};
    const struct verb *v;
    int code;

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    v = verb_of(a.verb);
    if (!v->run)
        return node_list(cli);
    code = v->run == node_add ? 0 : find_nodes(cli, &a);
    return code ? code : v->run(cli, &a);
}
