/* cmd_health.c - the command health: /livez and /readyz without HTTP.
 *
 * A node's status is gathered from all its loops: who tells it is alive. */
#include <argp.h>

#include "client/cli/admin/alarms.h"
#include "client/cli/report.h"

enum { KEY_READY = 300 };

static const struct argp_option options[] = {
    {"ready", KEY_READY, NULL, 0,
     "Check whether the node is ready: it has joined, is not stopping, and "
     "each of its replicas is up to date with a leader", 0},
    {0},
};

static error_t take(int key, char *arg, struct argp_state *state)
{
    bool *ready = state->input;

    if (key == KEY_READY)
        *ready = true;
    else if (key == ARGP_KEY_ARG)
        argp_error(state,
                   "unexpected argument '%s': list the nodes to check with -e",
                   arg);
    else
        return ARGP_ERR_UNKNOWN;
    return 0;
}

static const struct argp argp = {
    options, take, "",
    "Check whether each endpoint is alive. No other node is contacted.\v"
    "Exits with 0 if all endpoints pass the check, otherwise with 3. Exits "
    "with 4 if a node's release is too old to report readiness.",
    cli_common, NULL, NULL};

/* The exit code for this node; unless that is 0, why. */
static enum exit_code judge(const struct survey_node *n, bool ready, char *why,
                            size_t size)
{
    struct slice unready = n->status.health.unready;

    if (!n->answered) {
        snprintf(why, size, "does not answer: %s", n->trouble);
        return EXIT_UNAVAILABLE;
    }
    if (ready && !n->status.has_health) {
        snprintf(why, size, "is too old to report readiness: see `healthy` in "
                            "`coatcheck -o json status`");
        return EXIT_REFUSED;
    }
    if (!ready || !unready.size)
        return EXIT_DONE;
    snprintf(why, size, "is not ready: %.*s", (int)unready.size,
             (const char *)unready.data);
    return EXIT_UNAVAILABLE;
}

static void print_json(struct cli *cli, const struct survey *s)
{
    json_t *j = json_object(), *nodes = json_array();

    for (unsigned i = 0; i < s->n_nodes; i++) {
        const struct survey_node *n = &s->nodes[i];
        json_t *one = json_object();
        json_object_set_new(one, "address", json_string(n->text));
        json_object_set_new(one, "live", json_boolean(n->answered));
        if (!n->answered)
            json_set_bytes(one, "error", slice_str(n->trouble));
        alarms_set_json(one, &n->status);
        json_array_append_new(nodes, one);
    }
    json_object_set_new(j, "nodes", nodes);
    json_print(j, cli->out);
}

int cmd_health(struct cli *cli, int argc, char **argv)
{
    struct survey s;
    bool ready = false;
    int code;

    if (cli_parse(cli, &argp, argc, argv, &ready))
        return EXIT_USAGE;
    code = survey_endpoints(cli, &s);
    if (code)
        goto out;
    survey_nodes(cli, &s);
    if (cli->output == OUTPUT_JSON)
        print_json(cli, &s);
    for (unsigned i = 0; i < s.n_nodes; i++) {
        char why[sizeof s.nodes[i].trouble + 40];
        enum exit_code its = judge(&s.nodes[i], ready, why, sizeof why);
        if (its)
            code = cli_error(cli, its, "health: %s %s", s.nodes[i].text, why);
        else if (cli->output != OUTPUT_JSON)
            fprintf(cli->out, "%s is %s\n", s.nodes[i].text,
                    ready ? "ready" : "alive");
    }
out:
    survey_release(&s);
    return code;
}
