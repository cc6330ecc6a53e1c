/* cmd_cluster.c - the command cluster init: blank nodes become a cluster.
 *
 * Three steps, each made durable on every node before the next begins: ACCEPT
 * the cluster id and the initial map, CREATE the replicas, ACTIVATE them. It
 * may be interrupted anywhere and repeated: a map that some node has accepted
 * is taken up again, and a node of another cluster is refused by name.
 *
 * A node makes and opens a store for each replica, and does nothing else
 * meanwhile: it gets time for each group. */
#include <argp.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#include "client/cli/admin/ask.h"
#include "client/cli/admin/survey.h"
#include "client/cli/cli.h"
#include "client/cli/report.h"
#include "proto/codec/codec.h"
#include "rpc/types.h"

/* ---- arguments ---- */

struct init_args {
    unsigned groups;   /* 0: by the number of nodes */
    unsigned replicas; /* 0: min(3, nodes) */
    bool for_restore;
};

enum { KEY_FOR_RESTORE = 300 };

static const struct argp_option init_options[] = {
    {"groups", 'g', "N", 0,
     "Number of data groups, 1 to 1024 (default: two per node)", 0},
    {"replicas", 'r', "R", 0,
     "Replicas of each group, at most one per node (default: 3, or as many as "
     "there are nodes)", 0},
    {"for-restore", KEY_FOR_RESTORE, NULL, 0,
     "Serve no clients until a backup has been restored into the cluster (see "
     "restore)", 0},
    {0},
};

static unsigned number(const char *arg, unsigned max, const char *name,
                       struct argp_state *state)
{
    char *end;
    unsigned long n = strtoul(arg, &end, 10);

    if (*end || end == arg || arg[0] == '-' || !n || n > max)
        argp_error(state, "--%s must be 1 to %u, not '%s'", name, max, arg);
    return (unsigned)n;
}

static error_t init_take(int key, char *arg, struct argp_state *state)
{
    struct init_args *a = state->input;

    switch (key) {
    case 'g':
        a->groups = number(arg, GROUP_COUNT_MAX, "groups", state);
        return 0;
    case 'r':
        a->replicas = number(arg, REPLICA_COUNT_MAX, "replicas", state);
        return 0;
    case KEY_FOR_RESTORE:
        a->for_restore = true;
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state, "unexpected argument '%s': list the nodes with -e",
                   arg);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp init_argp = {
    init_options, init_take, "",
    "Form a cluster from all the nodes given with -e. Safe to repeat, even "
    "after an interruption.", cli_common, NULL,
    NULL};

/* ---- the nodes ---- */

struct init_node {
    struct address address;
    char text[ADDRESS_MAX + 1]; /* as given */
    struct map_node node;       /* what it says of itself */
    unsigned level;             /* of features that its program knows */
    bool has_cluster;
    uint8_t cluster[ID_BYTES];
    struct buf map; /* what to send it: the map it accepted, or the new one */
};

struct init {
    struct cli *cli;
    struct init_args args;
    struct init_node nodes[CLI_NODES_MAX];
    unsigned n;
    unsigned groups; /* as far as known: of the map, else as asked for */
    const char *doing; /* told on a terminal */
    uint64_t began;    /* ms */
    uint64_t least_uptime_ms;
    uint64_t shown;    /* what was told last, so that it is told once */
};

/* ---- time ---- */

static uint64_t now_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* Measured were 0.1 s for a replica on slow disks. Who is gone is noticed by
 * its connection, not by this. */
static duration patience(const struct init *in)
{
    enum { GROUP_MS = 500 };

    return MS(in->cli->timeout + (uint64_t)GROUP_MS * in->groups);
}

static void tell(struct init *in, unsigned ended, unsigned all,
                 const char *what)
{
    uint64_t seconds = (now_ms() - in->began) / 1000;
    uint64_t state = seconds << 32 | ended;

    if (!in->cli->err_is_terminal || !seconds || state == in->shown)
        return;
    in->shown = state;
    fprintf(in->cli->err, "\r%s: %u of %u %s, %u s \033[K", in->doing, ended,
            all, what, (unsigned)seconds);
}

static void tell_nodes(unsigned ended, void *user)
{
    struct init *in = user;

    tell(in, ended, in->n, "nodes");
}

static void told(const struct init *in)
{
    if (in->cli->err_is_terminal && now_ms() - in->began >= 1000)
        fprintf(in->cli->err, "\r\033[K");
}

static bool copy_address(struct slice from, char *to)
{
    if (!from.size || from.size > ADDRESS_MAX)
        return false;
    memcpy(to, from.data, from.size);
    to[from.size] = 0;
    return true;
}

static int read_status(struct init *in, unsigned i, const struct ask *a)
{
    struct init_node *n = &in->nodes[i];
    struct status_reply m;
    struct arena arena;
    int code = 0;

    if (a->status)
        return cli_fail(in->cli, n->text, (enum coat_status)a->status,
                        a->detail);
    arena_init(&arena, NULL, 0, ARENA_STATUS_MAX);
    if (status_reply_decode(buf_slice(&a->reply), &arena, &m) || m.status ||
        !m.has_node ||
        !copy_address(m.node.client_address, n->node.client_address) ||
        !copy_address(m.node.peer_address, n->node.peer_address) ||
        (m.node.redis_address.size &&
         !copy_address(m.node.redis_address, n->node.redis_address)) ||
        (m.node.redis_cluster_address.size &&
         !copy_address(m.node.redis_cluster_address,
                       n->node.redis_cluster_address)) ||
        (m.node.name.size && !copy_address(m.node.name, n->node.name))) {
        code = cli_error(in->cli, EXIT_REFUSED,
                         "%s: cannot read its status; it may run a different "
                         "release", n->text);
    } else {
        n->node.id = i + 1;
        memcpy(n->node.directory, m.node.directory.data, ID_BYTES);
        n->level = m.node.level;
        in->least_uptime_ms = MIN_OF(in->least_uptime_ms, m.node.uptime_ms);
        n->has_cluster = m.node.cluster.size == ID_BYTES;
        if (n->has_cluster)
            memcpy(n->cluster, m.node.cluster.data, ID_BYTES);
    }
    arena_release(&arena);
    return code;
}

/* Every node has to answer: a cluster is made of all of them or of none. */
static int ask_nodes(struct init *in)
{
    struct address addresses[CLI_NODES_MAX];
    struct ask asks[CLI_NODES_MAX] = {0};
    int code = 0;

    if (!cli_endpoints(in->cli, addresses, &in->n))
        return EXIT_USAGE;
    for (unsigned i = 0; i < in->n; i++) {
        in->nodes[i].address = asks[i].address = addresses[i];
        address_format(&addresses[i], in->nodes[i].text);
        asks[i].type = MESSAGE_STATUS;
        asks[i].tls = in->cli->secure;
    }
    in->groups = in->args.groups ? in->args.groups : 2 * in->n;
    in->doing = "contacting the nodes";
    in->began = now_ms();
    ask_all_telling(asks, in->n, patience(in), tell_nodes, in);
    told(in);
    in->least_uptime_ms = UINT64_MAX;
    for (unsigned i = 0; i < in->n && !code; i++)
        code = read_status(in, i, &asks[i]);
    ask_release(asks, in->n);
    if (!code)
        (void)survey_await_callers(in->least_uptime_ms);
    return code;
}

/* ---- the map ---- */

static int refuse_twins(struct init *in, const struct init_node *a,
                        const struct init_node *b)
{
    if (!strcmp(a->node.peer_address, b->node.peer_address))
        return cli_error(in->cli, EXIT_USAGE,
                         "%s and %s are the same node: list each node once",
                         a->text,
                         b->text);
    return cli_error(in->cli, EXIT_REFUSED,
                     "the data directory of %s is a copy of that of %s: "
                     "restart one of them with an empty directory",
                     b->text, a->text);
}

/* Two endpoints of one node, or nodes of two clusters? */
static int check_nodes(struct init *in)
{
    const struct init_node *first = NULL;

    for (unsigned i = 0; i < in->n; i++) {
        const struct init_node *a = &in->nodes[i];
        char x[33], y[33];
        for (unsigned k = 0; k < i; k++)
            if (!memcmp(a->node.directory, in->nodes[k].node.directory,
                        ID_BYTES))
                return refuse_twins(in, &in->nodes[k], a);
        if (!a->has_cluster)
            continue;
        first = first ? first : a;
        if (!memcmp(first->cluster, a->cluster, ID_BYTES))
            continue;
        id_format(first->cluster, x);
        id_format(a->cluster, y);
        return cli_error(in->cli, EXIT_REFUSED,
                         "%s belongs to cluster %s and %s to cluster %s: "
                         "clusters cannot be merged",
                         first->text, x, a->text, y);
    }
    return 0;
}

/* A new cluster of all nodes. */
static int new_map(struct init *in, struct buf *out)
{
    struct map_node nodes[CLI_NODES_MAX];
    struct map_plan plan = {
        .nodes = nodes,
        .n_nodes = in->n,
        .data_groups = in->args.groups ? in->args.groups : 2 * in->n,
        .replicas = in->args.replicas,
        .level = FEATURE_LEVEL,
        .restoring = in->args.for_restore,
    };
    struct cluster_map *map;
    const char *why;

    for (unsigned i = 0; i < in->n; i++) {
        nodes[i] = in->nodes[i].node;
        plan.level = MIN_OF(plan.level, in->nodes[i].level);
        if (plan.restoring && plan.level < 3)
            return cli_error(in->cli, EXIT_REFUSED,
                             "cluster init: --for-restore: %s runs a release "
                             "that is too old: upgrade it", in->nodes[i].text);
    }
    if (getrandom(plan.cluster, ID_BYTES, 0) != ID_BYTES)
        return cli_error(in->cli, EXIT_REFUSED, "cannot get random bytes: %s",
                         strerror(errno));
    if (map_initial(&plan, &map, &why))
        return cli_error(in->cli, EXIT_USAGE, "cluster init: %s", why);
    map_encode(map, out);
    map_free(map);
    return 0;
}

/* One step with one map per node; the answers are in `asks`. */
static void ask_step(struct init *in, enum init_step step, struct ask *asks)
{
    struct buf payloads[CLI_NODES_MAX] = {0};

    for (unsigned i = 0; i < in->n; i++) {
        struct init_request m = {step, buf_slice(&in->nodes[i].map)};
        init_request_encode(&m, &payloads[i]);
        asks[i] = (struct ask){.address = in->nodes[i].address,
                               .tls = in->cli->secure,
                               .type = MESSAGE_INIT,
                               .payload = buf_slice(&payloads[i])};
    }
    ask_all_telling(asks, in->n, patience(in), tell_nodes, in);
    told(in);
    for (unsigned i = 0; i < in->n; i++)
        buf_release(&payloads[i]);
}

/* Ask a node that is in a cluster already for the map it has accepted, by
 * proposing another one. */
static int accepted_map(struct init *in, struct init_node *n,
                        struct slice proposal)
{
    struct init_request m = {INIT_ACCEPT, proposal};
    struct buf payload = {0};
    struct ask a = {.address = n->address, .tls = in->cli->secure,
                    .type = MESSAGE_INIT};
    struct init_reply reply;
    int code = 0;

    init_request_encode(&m, &payload);
    a.payload = buf_slice(&payload);
    ask_all(&a, 1, patience(in));
    if (a.status)
        code = cli_fail(in->cli, n->text, (enum coat_status)a.status,
                        a.detail);
    else if (init_reply_decode(buf_slice(&a.reply), &reply) ||
             !reply.map.size)
        code = cli_error(in->cli, EXIT_REFUSED,
                         "%s did not report which cluster map it has accepted",
                         n->text);
    else
        buf_append(&n->map, reply.map.data, reply.map.size);
    ask_release(&a, 1);
    buf_release(&payload);
    return code;
}

static bool is_initial(const struct cluster_map *map)
{
    for (unsigned i = 0; i < map->n_groups; i++)
        for (unsigned k = 0; k < map->groups[i].n_replicas; k++)
            if (map->groups[i].replicas[k].state != REPLICA_CREATING)
                return false;
    return true;
}

/* What the blank nodes get: the initial map that another one has accepted. */
static int take_up(struct init *in, const struct buf *initial)
{
    for (unsigned i = 0; i < in->n; i++) {
        struct init_node *n = &in->nodes[i];
        if (n->has_cluster)
            continue;
        if (!initial->size)
            return cli_error(in->cli, EXIT_REFUSED,
                             "%s is uninitialized, but the other nodes already "
                             "form a cluster: remove it from -e", n->text);
        buf_append(&n->map, initial->data, initial->size);
    }
    return 0;
}

/* Does the accepted map consist of the nodes that were given? */
static int check_members(struct init *in, const struct cluster_map *map)
{
    for (unsigned i = 0; i < in->n; i++)
        if (!map_node_of_directory(map, in->nodes[i].node.directory))
            return cli_error(in->cli, EXIT_REFUSED,
                             "%s is not part of the cluster that the other "
                             "nodes began to form: remove it from -e",
                             in->nodes[i].text);
    for (unsigned k = 0; k < map->n_nodes; k++) {
        unsigned i = 0;
        while (i < in->n && memcmp(in->nodes[i].node.directory,
                                   map->nodes[k].directory, ID_BYTES) != 0)
            i++;
        if (i == in->n)
            return cli_error(in->cli, EXIT_USAGE,
                             "%s also belongs to this cluster: add it to -e",
                             map->nodes[k].client_address);
    }
    return 0;
}

static int choose_maps(struct init *in)
{
    struct buf fresh = {0}, initial = {0};
    int code = new_map(in, &fresh);
    unsigned old = 0;

    for (unsigned i = 0; i < in->n && !code; i++) {
        struct init_node *n = &in->nodes[i];
        struct cluster_map *map = NULL;
        if (!n->has_cluster)
            continue;
        old++;
        code = accepted_map(in, n, buf_slice(&fresh));
        if (!code && map_decode(buf_slice(&n->map), &map))
            code = cli_error(in->cli, EXIT_REFUSED,
                             "%s has an unreadable cluster map", n->text);
        if (!code)
            in->groups = map->n_groups;
        if (!code)
            code = check_members(in, map);
        if (!code && !initial.size && is_initial(map))
            buf_append(&initial, n->map.data, n->map.size);
        map_free(map);
    }
    if (!code)
        code = take_up(in, old ? &initial : &fresh);
    buf_release(&fresh);
    buf_release(&initial);
    return code;
}

/* ---- the steps ---- */

/* Nodes of before there was a question do not know it; they find out later. */
static bool is_unknown(enum init_step step, enum status rv)
{
    return step == INIT_CHECK && rv == STATUS_INVALID;
}

/* A node that went silent or away may have done it all the same, or be at it:
 * "not executed" would be a guess. */
static bool is_open(enum init_step step, enum status rv)
{
    return step != INIT_CHECK &&
           (rv == STATUS_TIMEOUT || rv == STATUS_CONNECTION ||
            rv == STATUS_UNKNOWN);
}

static int run_step(struct init *in, enum init_step step, const char *verb,
                    const char *doing)
{
    struct ask asks[CLI_NODES_MAX];
    char what[ADDRESS_MAX + 64];
    int code = 0;

    in->doing = doing;
    in->began = now_ms();
    ask_step(in, step, asks);
    for (unsigned i = 0; i < in->n && !code; i++) {
        struct init_reply m = {0};
        char detail[240] = "";
        enum status rv = asks[i].status;
        snprintf(what, sizeof what, "cluster init: %s did not %s",
                 in->nodes[i].text, verb);
        if (!rv && (rv = init_reply_decode(buf_slice(&asks[i].reply), &m)))
            m = (struct init_reply){0};
        rv = rv ? rv : m.status;
        if (m.detail.size)
            snprintf(detail, sizeof detail, "%.*s", (int)m.detail.size,
                     (const char *)m.detail.data);
        if (rv == STATUS_EXISTS)
            code = cli_error(in->cli, EXIT_REFUSED, "cluster init: refused by "
                             "%s: %s", in->nodes[i].text, detail);
        else if (rv == STATUS_DENIED && detail[0])
            code = cli_error(in->cli, EXIT_REFUSED, "%s: %s", what, detail);
        else if (is_open(step, rv))
            code = cli_error(in->cli, EXIT_UNAVAILABLE,
                             "%s: %s; the node may still be working, and "
                             "completed steps are kept: check its log, then "
                             "run the same command again to continue", what,
                             asks[i].detail);
        else if (rv && !is_unknown(step, rv))
            code = cli_fail(in->cli, what, (enum coat_status)rv,
                            detail[0] ? detail : asks[i].detail);
    }
    ask_release(asks, in->n);
    return code;
}

/* Wait until every node knows a leader of every group, so that whoever comes
 * next is served. */
static int wait_for_leaders(struct init *in, struct survey *s)
{
    struct cli patient = *in->cli;

    in->doing = "electing leaders";
    in->began = now_ms();
    patient.timeout = (unsigned)patience(in).ms;
    while (now_ms() - in->began < patient.timeout) {
        const struct timespec pause = {0, 50000000};
        unsigned led = 0;
        int code = survey_map(&patient, s);
        if (code)
            return code;
        for (unsigned i = 0; s->map && i < s->map->n_groups; i++)
            led += s->leaders[i] != 0;
        if (s->map)
            tell(in, led, s->map->n_groups, "groups");
        if (s->map && led == s->map->n_groups && !s->uninformed) {
            told(in);
            return 0;
        }
        survey_release(s);
        nanosleep(&pause, NULL);
    }
    told(in);
    return cli_error(in->cli, EXIT_UNAVAILABLE,
                     "cluster init: done, but not every group has a leader "
                     "yet: see `coatcheck status`");
}

/* The map that was accepted first stays: say so to whom wishes another. */
static void note_wishes(const struct init *in, const struct cluster_map *map)
{
    static const char note[] = "coatcheck: cluster init: --%s %u has no "
                               "effect: the cluster was created with %u\n";
    unsigned groups = map->n_groups - 1; /* but for the meta group */
    unsigned replicas = map->groups[groups].n_replicas;

    if (in->args.groups && in->args.groups != groups)
        fprintf(in->cli->err, note, "groups", in->args.groups, groups);
    if (in->args.replicas && in->args.replicas != replicas)
        fprintf(in->cli->err, note, "replicas", in->args.replicas, replicas);
    if (in->args.for_restore && !map->restoring)
        fputs("coatcheck: cluster init: --for-restore has no effect: the "
              "cluster is already serving\n", in->cli->err);
}

static void announce(struct init *in, const struct survey *s)
{
    char id[33];
    json_t *j;

    id_format(s->map->cluster, id);
    if (in->cli->output == OUTPUT_JSON) {
        j = json_object();
        json_object_set_new(j, "cluster", json_string(id));
        json_object_set_new(j, "nodes", json_integer(s->map->n_nodes));
        json_object_set_new(j, "groups", json_integer(s->map->n_groups - 1));
        json_print(j, in->cli->out);
        return;
    }
    fprintf(in->cli->out, "cluster %s %s: %u nodes, %u groups\n", id,
            s->map->restoring ? "is waiting for `coatcheck restore`"
                              : "is serving",
            s->map->n_nodes, s->map->n_groups - 1);
}

static int init_run(struct cli *cli, int argc, char **argv)
{
    struct init *in = xcalloc(1, sizeof *in);
    struct survey s = {0};
    int code = EXIT_USAGE;

    in->cli = cli;
    if (!cli_parse(cli, &init_argp, argc, argv, &in->args))
        code = ask_nodes(in);
    if (!code)
        code = check_nodes(in);
    if (!code)
        code = choose_maps(in);
    if (!code)
        code = run_step(in, INIT_CHECK, "have room for its replicas",
                        "checking capacity");
    if (!code)
        code = run_step(in, INIT_ACCEPT, "accept the map", "sending the map");
    if (!code)
        code = run_step(in, INIT_CREATE, "create its replicas",
                        "creating replicas");
    if (!code)
        code = run_step(in, INIT_ACTIVATE, "start its replicas",
                        "starting replicas");
    if (!code)
        code = wait_for_leaders(in, &s);
    if (!code)
        note_wishes(in, s.map);
    if (!code)
        announce(in, &s);
    survey_release(&s);
    for (unsigned i = 0; i < in->n; i++)
        buf_release(&in->nodes[i].map);
    free(in);
    return code;
}

/* ---- cluster ---- */

static error_t cluster_take(int key, char *arg, struct argp_state *state)
{
    int *at = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        if (strcmp(arg, "init") != 0)
            argp_error(state, "unknown command 'cluster %s'", arg);
        *at = state->next - 1;
        state->next = state->argc;
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "expected init");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp cluster_argp = {
    NULL, cluster_take, "init [ARGUMENTS...]",
    "Commands for the whole cluster.\v"
    "Commands:\n"
    "  init       form a cluster from empty nodes", NULL, NULL, NULL};

int cmd_cluster(struct cli *cli, int argc, char **argv)
{
    static char name[] = "coatcheck cluster init";
    int at = 0;

    if (cli_parse_in(&cluster_argp, argc, argv, ARGP_IN_ORDER, &at) || !at)
        return EXIT_USAGE;
    argv[at] = name;
    return init_run(cli, argc - at, argv + at);
}
