/* cmd_health.c - the `health` command: the HTTP health probes, over the native
 * protocol.
 *
 * A node collects its status from all event loops, so a reply proves
 * liveness. */
#include <argp.h>

#include "client/cli/admin/alarms.h"
#include "client/cli/report.h"
#include "proto/codec/codec.h"
#include "rpc/types.h"

enum check { CHECK_ALIVE, CHECK_READY = 300, CHECK_SERVING };

static const struct argp_option options[] = {
    {"ready", CHECK_READY, NULL, 0,
     "Check whether the node is ready: it has joined, is not stopping, and "
     "each of its replicas is up to date with a leader", 0},
    {"serving", CHECK_SERVING, NULL, 0,
     "Check whether the node can serve clients: it has joined, is not "
     "stopping, and is not cut off from the cluster", 0},
    {0},
};

static error_t take(int key, char *arg, struct argp_state *state)
{
    enum check *check = state->input;

    if (key == ARGP_KEY_ARG)
        argp_error(state,
                   "unexpected argument '%s': list the nodes to check with -e",
                   arg);
    if (key != CHECK_READY && key != CHECK_SERVING)
        return ARGP_ERR_UNKNOWN;
    if (*check && *check != (enum check)key)
        argp_error(state, "use either --ready or --serving");
    *check = (enum check)key;
    return 0;
}

static const struct argp argp = {
    options, take, "",
    "Check whether each endpoint is alive. No other node is contacted, and no "
    "login is needed.\v"
    "Exits with 0 if all endpoints pass the check, otherwise with 3. Exits "
    "with 4 if a node's release is too old for the check.",
    cli_common, NULL, NULL};

static const char *name_of(enum check check)
{
    return !check ? "alive" : check == CHECK_READY ? "ready" : "serving";
}

struct probe {
    char address[ADDRESS_MAX + 1];
    bool alive, answered;
    struct node_status status; /* valid if `answered` */
    const char *trouble;       /* otherwise, the error */
};

static bool is_refused(const struct ask *a)
{
    return a->status == STATUS_UNAUTHENTICATED || a->status == STATUS_DENIED;
}

/* Requests each node's health. If the login is rejected, asks again
 * anonymously: a login only adds the alarms to the reply. */
static void ask_probes(struct cli *cli, const struct address *addresses,
                       struct ask *asks, unsigned n)
{
    struct buf question = {0};

    status_request_encode(&(struct status_request){.probe = true}, &question);
    for (unsigned i = 0; i < n; i++)
        asks[i] = (struct ask){.address = addresses[i], .tls = cli->secure,
                               .type = MESSAGE_STATUS,
                               .payload = buf_slice(&question)};
    ask_all(asks, n, MS(cli->timeout));
    for (struct ask *a = asks; a < asks + n; a++) {
        a->anonymous = cli->login.user[0] && !a->sent &&
                       a->status != STATUS_CONNECTION &&
                       a->status != STATUS_TIMEOUT;
        if (a->anonymous)
            ask_all(a, 1, MS(cli->timeout));
    }
    buf_release(&question);
}

/* Decodes a node's reply into `out`, which borrows from `a` and `arena`. */
static void read_probe(const struct ask *a, struct arena *arena,
                       struct probe *out)
{
    struct status_reply m;

    address_format(&a->address, out->address);
    out->answered = !a->status &&
                    !status_reply_decode(buf_slice(&a->reply), arena, &m) &&
                    !m.status && m.has_node;
    if (out->answered)
        out->status = m.node;
    /* A refusal also proves that the node runs: an earlier release refuses
     * probes without a login. */
    out->alive = out->answered || is_refused(a);
    out->trouble = !a->status     ? "unreadable status"
                   : a->detail[0] ? a->detail
                                  : status_text(a->status);
}

/* Returns the exit code for this node, and sets `why` if it is not 0. */
static enum exit_code judge(const struct probe *n, enum check check,
                            char *why, size_t size)
{
    const struct node_health *h = &n->status.health;
    struct slice reason = check == CHECK_SERVING ? h->not_serving : h->unready;

    if (!n->alive) {
        snprintf(why, size, "does not answer: %s", n->trouble);
        return EXIT_UNAVAILABLE;
    }
    if (check == CHECK_ALIVE)
        return EXIT_DONE;
    if (!n->answered || !n->status.has_health ||
        (check == CHECK_SERVING && !h->has_serving)) {
        snprintf(why, size, "is too old for this check: use its own release "
                            "of `coatcheck`");
        return EXIT_REFUSED;
    }
    if (!reason.size)
        return EXIT_DONE;
    snprintf(why, size, "is not %s: %.*s", name_of(check), (int)reason.size,
             (const char *)reason.data);
    return EXIT_UNAVAILABLE;
}

static void print_json(struct cli *cli, const struct probe *all, unsigned count)
{
    json_t *j = json_object(), *nodes = json_array();

    for (unsigned i = 0; i < count; i++) {
        const struct probe *n = &all[i];
        json_t *one = json_object();
        json_object_set_new(one, "address", json_string(n->address));
        json_object_set_new(one, "live", json_boolean(n->alive));
        if (!n->answered)
            json_set_bytes(one, "error", slice_str(n->trouble));
        alarms_set_json(one, &n->status);
        /* The node sent only its probe results, so its alarms are unknown. */
        if (!n->status.version.size)
            json_object_set_new(one, "alarms", json_null());
        json_array_append_new(nodes, one);
    }
    json_object_set_new(j, "nodes", nodes);
    json_print(j, cli->out);
}

int cmd_health(struct cli *cli, int argc, char **argv)
{
    struct address addresses[CLI_NODES_MAX];
    struct ask asks[CLI_NODES_MAX];
    struct probe all[CLI_NODES_MAX] = {0};
    enum check check = CHECK_ALIVE;
    struct arena arena;
    unsigned n;
    int code = EXIT_DONE;

    if (cli_parse(cli, &argp, argc, argv, &check) ||
        !cli_endpoints(cli, addresses, &n))
        return EXIT_USAGE;
    arena_init(&arena, NULL, 0, SIZE_MAX);
    ask_probes(cli, addresses, asks, n);
    for (unsigned i = 0; i < n; i++)
        read_probe(&asks[i], &arena, &all[i]);
    if (cli->output == OUTPUT_JSON)
        print_json(cli, all, n);
    for (unsigned i = 0; i < n; i++) {
        char why[sizeof asks[i].detail + 40];
        enum exit_code its = judge(&all[i], check, why, sizeof why);
        if (its)
            code = cli_error(cli, its, "health: %s %s", all[i].address, why);
        else if (cli->output != OUTPUT_JSON)
            fprintf(cli->out, "%s is %s\n", all[i].address, name_of(check));
    }
    ask_release(asks, n);
    arena_release(&arena);
    return code;
}
