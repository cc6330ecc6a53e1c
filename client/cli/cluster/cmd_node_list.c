/* cmd_node_list.c - `node list`: prints the nodes and their states. */
#include "client/cli/cluster/cmd_node.h"
#include "client/cli/report.h"

static const char *state_name(enum node_state s)
{
    static const char *const names[] = {"serving", "draining", "leaving"};

    return names[s];
}

/* Returns true if the node has replied to the survey. A node that was replaced
 * at its address is not among s->nodes. */
static bool answers(const struct survey *s, const struct map_node *n)
{
    for (unsigned i = 0; i < s->n_nodes; i++)
        if (s->nodes[i].in_map == n)
            return s->nodes[i].answered;
    return false;
}

/* Formats how long the node has been silent: "14 min", "a moment" if the map
 * has no duration yet, or "" if the node replies. */
static void silence(const struct survey *s, const struct map_node *n,
                    char *text, size_t size)
{
    uint64_t since = n->silent_since;

    *text = 0;
    if (since && s->clock_ms > since)
        time_format(s->clock_ms - since, text);
    else if (since || !answers(s, n))
        snprintf(text, size, "a moment");
}

static void print_list(struct cli *cli, const struct survey *s)
{
    static const struct report_column columns[] = {
        {"NODE", true}, {"ADDRESS", false}, {"ZONE", false}, {"WEIGHT", true},
        {"STATE", false}, {"REPLICAS", true}, {"LEADS", true},
        {"SILENT FOR", false}, {"NAME", false}};
    struct report r;
    bool named = false;

    for (unsigned i = 0; i < s->map->n_nodes; i++)
        named |= s->map->nodes[i].name[0] != 0;
    report_init(&r, columns, (unsigned)ARRAY_LEN(columns) - !named);
    for (unsigned i = 0; i < s->map->n_nodes; i++) {
        const struct map_node *n = &s->map->nodes[i];
        char silent[32];
        silence(s, n, silent, sizeof silent);
        report_row(&r, NULL);
        report_number(&r, "node", "NODE", n->id);
        report_text(&r, "client_address", "ADDRESS", n->client_address);
        report_text(&r, "peer_address", NULL, n->peer_address);
        if (n->name[0])
            json_set_bytes(r.row, "name", slice_str(n->name));
        report_text(&r, NULL, named ? "NAME" : NULL, n->name);
        report_text(&r, "zone", "ZONE", n->zone);
        report_number(&r, "weight", "WEIGHT", n->weight);
        report_text(&r, "state", "STATE", state_name(n->state));
        report_number(&r, "replicas", "REPLICAS", node_replicas(s, n->id));
        report_number(&r, "leads", "LEADS", node_leads(s, n->id));
        json_object_set_new(r.row, "reachable", json_boolean(answers(s, n)));
        report_put(&r, "silent_since",
                   n->silent_since ? json_u64(n->silent_since) : json_null(),
                   "SILENT FOR", "%s", silent);
    }
    report_print_as(&r, cli->output == OUTPUT_JSON, cli->out);
    report_release(&r);
}

int node_list(struct cli *cli)
{
    struct survey s;
    int code = survey_map(cli, &s);

    if (!code && !s.map)
        code = cli_fail(cli, "node list", COAT_NOT_INITIALISED, "");
    if (!code) {
        survey_nodes_promptly(cli, &s);
        print_list(cli, &s);
    }
    survey_release(&s);
    return code;
}
