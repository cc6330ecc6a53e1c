/* cmd_cluster.c - the command cluster init: blank nodes become a cluster.
 *
 * It surveys the nodes and performs the step that proto/map/founding.h chooses,
 * until all are active. It may be interrupted anywhere, repeated, and run at
 * the same time as another init or a bootstrap.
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
#include "client/cli/options.h"
#include "client/cli/report.h"
#include "proto/codec/codec.h"
#include "proto/map/founding.h"
#include "rpc/types.h"

/* ---- arguments ---- */

struct init_args {
    unsigned groups;   /* 0: by the nodes and their threads */
    unsigned replicas; /* 0: min(3, nodes) */
    bool for_restore, standby, on_demand;
};

static const struct option_row init_rows[] = {
    {"groups", "N", OPTION_CASE('g'),
     "Number of data groups, 1 to 1024 (default: --on-demand in standalone "
     "mode; otherwise one per thread, at least two per node, and more as the "
     "cluster grows)"},
    {"on-demand", NULL, OPTION_FLAG(init_args, on_demand),
     "Start with one group, or with --groups, and add more only for data or "
     "load"},
    {"replicas", "R", OPTION_CASE('r'),
     "Replicas of each group, at most one per node (default: 3, or as many as "
     "there are nodes)"},
    {"for-restore", NULL, OPTION_FLAG(init_args, for_restore),
     "Serve no clients until a backup has been restored into the cluster (see "
     "restore)"},
    {"standby", NULL, OPTION_FLAG(init_args, standby),
     "Make it a read-only copy of another cluster, which `archive run` keeps "
     "up to date from that cluster's archive"},
    {0},
};
OPTIONS_FOR_ARGP(init_options, init_rows)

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
    case ARGP_KEY_END:
        if (a->standby && a->for_restore)
            argp_error(state, "--standby cannot be used with --for-restore");
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state, "unexpected argument '%s': list the nodes with -e",
                   arg);
        return 0;
    default:
        return options_take(init_rows, a, key, arg, state);
    }
}

static const struct argp init_argp = {
    init_options, init_take, "",
    "Form a cluster from all the nodes given with -e. Safe to repeat, even "
    "after an interruption.", cli_common, NULL,
    NULL};

/* ---- the nodes ---- */

struct init {
    struct cli *cli;
    struct init_args args;
    struct address addresses[CLI_NODES_MAX];
    struct founder nodes[CLI_NODES_MAX];
    unsigned n, asked;
    struct cluster_map *proposal; /* the latest from new_map() */
    unsigned groups; /* as far as known: of the map, else as asked for */
    const char *doing; /* told on a terminal */
    uint64_t began;    /* ms */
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

    tell(in, ended, in->asked, "nodes");
}

static void told(const struct init *in)
{
    if (in->cli->err_is_terminal && now_ms() - in->began >= 1000)
        fprintf(in->cli->err, "\r\033[K");
}

/* ---- the survey ---- */

static void ask_nodes(struct init *in, struct ask *asks, unsigned n,
                      const char *doing)
{
    in->doing = doing;
    in->began = now_ms();
    in->asked = n;
    ask_all_telling(asks, n, patience(in), tell_nodes, in);
    told(in);
}

static int read_status(struct init *in, struct founder *f, const struct ask *a)
{
    enum status st;

    if (a->status)
        return cli_fail(in->cli, f->address, (enum coat_status)a->status,
                        a->detail);
    st = founder_read(f, buf_slice(&a->reply));
    if (st == STATUS_UNAVAILABLE)
        return cli_error(in->cli, EXIT_UNAVAILABLE, "%s is stopping",
                         f->address);
    if (st != STATUS_OK)
        return cli_error(in->cli, EXIT_REFUSED,
                         "%s: cannot read its status; it may run a different "
                         "release", f->address);
    return 0;
}

static struct ask step_request(const struct init *in, unsigned node,
                               enum init_step step,
                               const struct cluster_map *map,
                               struct buf *payload)
{
    struct buf bytes = {0};

    map_encode(map, &bytes);
    init_request_encode(&(struct init_request){step, buf_slice(&bytes)},
                        payload);
    buf_release(&bytes);
    return (struct ask){.address = in->addresses[node], .tls = in->cli->secure,
                        .type = MESSAGE_INIT, .payload = buf_slice(payload),
                        .user = &in->nodes[node]};
}

/* A map with a new cluster ID, of `n` nodes from `first` on. */
static int new_map(struct init *in, const struct founder *first, unsigned n,
                   struct map_plan plan)
{
    const char *why;

    if (getrandom(plan.cluster, ID_BYTES, 0) != ID_BYTES)
        return cli_error(in->cli, EXIT_REFUSED, "cannot get random bytes: %s",
                         strerror(errno));
    map_free(in->proposal);
    if (founding_map(first, n, plan, &in->proposal, &why))
        return cli_error(in->cli, EXIT_USAGE, "cluster init: %s", why);
    return 0;
}

/* Members have no map in their status. They return it when they refuse another
 * one. */
static int fetch_map(struct init *in, unsigned node)
{
    struct founder *f = &in->nodes[node];
    struct buf payload = {0};
    struct init_reply reply;
    struct ask a;
    int code = new_map(in, f, 1, (struct map_plan){0});

    if (code)
        return code;
    a = step_request(in, node, INIT_CREATE, in->proposal, &payload);
    ask_all(&a, 1, patience(in));
    if (a.status)
        code = cli_fail(in->cli, f->address, (enum coat_status)a.status,
                        a.detail);
    else if (init_reply_decode(buf_slice(&a.reply), &reply) ||
             map_decode(reply.map, &f->map))
        code = cli_error(in->cli, EXIT_REFUSED,
                         "%s did not report which cluster map it has accepted",
                         f->address);
    ask_release(&a, 1);
    buf_release(&payload);
    return code;
}

/* Every node has to answer: a cluster is made of all of them or of none. */
static int survey_founders(struct init *in, bool with_members_maps)
{
    struct ask asks[CLI_NODES_MAX];
    int code = 0;

    for (unsigned i = 0; i < in->n; i++)
        asks[i] = (struct ask){.address = in->addresses[i],
                               .type = MESSAGE_STATUS, .tls = in->cli->secure};
    ask_nodes(in, asks, in->n, "contacting the nodes");
    for (unsigned i = 0; i < in->n && !code; i++) {
        struct founder *f = &in->nodes[i];
        address_format(&in->addresses[i], f->address);
        code = read_status(in, f, &asks[i]);
        if (!code && !f->map && f->state != INIT_STATE_BLANK &&
            (with_members_maps || f->state != INIT_STATE_ACTIVE))
            code = fetch_map(in, i);
        if (f->map)
            in->groups = f->map->n_groups;
    }
    ask_release(asks, in->n);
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

/* Another init or a bootstrap came first: the next survey shows how. */
static bool is_overtaken(enum status rv)
{
    return rv == STATUS_WRONG_CLUSTER || rv == STATUS_NOT_INITIALISED;
}

static const struct {
    const char *verb, *doing;
} steps[] = {
    [INIT_CHECK] = {"have room for its replicas", "checking capacity"},
    [INIT_ACCEPT] = {"accept the map", "sending the map"},
    [INIT_CREATE] = {"create its replicas", "creating replicas"},
    [INIT_ACTIVATE] = {"start its replicas", "starting replicas"},
    [INIT_WITHDRAW] = {"give up an unfinished cluster", "starting over"},
    [INIT_DISCARD] = {"give up an unfinished cluster", "starting over"},
};

/* `targets` NULL: all nodes. `map` is for those that have none. */
static int run_step(struct init *in, enum init_step step, const bool *targets,
                    const struct cluster_map *map)
{
    struct buf payloads[CLI_NODES_MAX] = {0};
    struct ask asks[CLI_NODES_MAX];
    char what[ADDRESS_MAX + 64];
    unsigned n = 0;
    int code = 0;

    for (unsigned i = 0; i < in->n; i++)
        if (!targets || targets[i])
            asks[n++] = step_request(in, i, step,
                                     in->nodes[i].map ? in->nodes[i].map : map,
                                     &payloads[i]);
    ask_nodes(in, asks, n, steps[step].doing);
    for (unsigned i = 0; i < n && !code; i++) {
        const struct founder *f = asks[i].user;
        struct init_reply m = {0};
        char detail[240] = "";
        enum status rv = asks[i].status;
        snprintf(what, sizeof what, "cluster init: %s did not %s",
                 f->address, steps[step].verb);
        if (!rv && (rv = init_reply_decode(buf_slice(&asks[i].reply), &m)))
            m = (struct init_reply){0};
        rv = rv ? rv : m.status;
        if (m.detail.size)
            snprintf(detail, sizeof detail, "%.*s", (int)m.detail.size,
                     (const char *)m.detail.data);
        if (rv == STATUS_EXISTS)
            code = cli_error(in->cli, EXIT_REFUSED, "cluster init: refused by "
                             "%s: %s", f->address, detail);
        else if (rv == STATUS_DENIED && detail[0])
            code = cli_error(in->cli, EXIT_REFUSED, "%s: %s", what, detail);
        else if (is_open(step, rv))
            code = cli_error(in->cli, EXIT_UNAVAILABLE,
                             "%s: %s; the node may still be working, and "
                             "completed steps are kept: check its log, then "
                             "run the same command again to continue", what,
                             asks[i].detail);
        else if (rv && !is_unknown(step, rv) && !is_overtaken(rv))
            code = cli_fail(in->cli, what, (enum coat_status)rv,
                            detail[0] ? detail : asks[i].detail);
    }
    ask_release(asks, n);
    for (unsigned i = 0; i < in->n; i++)
        buf_release(&payloads[i]);
    return code;
}

/* All nodes are blank. None keeps the map unless all can. */
static int propose(struct init *in, const struct founding_action *a)
{
    const struct map_plan plan = {.data_groups = in->args.groups,
                                  .replicas = in->args.replicas,
                                  .on_demand = in->args.on_demand,
                                  .restoring = in->args.for_restore,
                                  .standby = in->args.standby};
    uint64_t uptime_ms = UINT64_MAX;
    int code = new_map(in, in->nodes, in->n, plan);

    if (code)
        return code;
    for (unsigned i = 0; i < in->n; i++)
        uptime_ms = MIN_OF(uptime_ms, in->nodes[i].uptime_ms);
    (void)survey_await_callers(uptime_ms);
    code = run_step(in, INIT_CHECK, NULL, in->proposal);
    return code ? code : run_step(in, INIT_ACCEPT, a->targets, in->proposal);
}

static int form_cluster(struct init *in)
{
    bool stepped = false, blocked = false;

    in->groups = in->args.groups ? in->args.groups : 2 * in->n;
    for (unsigned round = 0; round < 4 * (in->n + 4); round++) {
        int code = survey_founders(in, !stepped);
        struct founding_action a;
        if (code)
            return code;
        a = founding_next(in->nodes, in->n, false);
        if (a.verdict == FOUNDING_DONE)
            return 0;
        if (a.verdict == FOUNDING_NEW)
            code = propose(in, &a);
        else if (a.verdict == FOUNDING_STEP)
            code = run_step(in, a.step, a.targets, a.map);
        else if (blocked) /* twice, because a survey is not a snapshot */
            code = cli_error(in->cli, a.verdict == FOUNDING_BAD_LIST
                                          ? EXIT_USAGE : EXIT_REFUSED,
                             "%s", a.why);
        if (code)
            return code;
        blocked = a.why[0];
        stepped |= !blocked;
    }
    return cli_error(in->cli, EXIT_UNAVAILABLE,
                     "cluster init: another init keeps interfering: run the "
                     "same command again");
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
    if (in->args.on_demand && !map->on_demand)
        fputs("coatcheck: cluster init: --on-demand has no effect: the cluster "
              "exists; see `coatcheck group merge`\n", in->cli->err);
    if (in->args.for_restore && !map->restoring)
        fputs("coatcheck: cluster init: --for-restore has no effect: the "
              "cluster is already serving\n", in->cli->err);
    if (in->args.standby && map->role.kind != CLUSTER_STANDBY)
        fputs("coatcheck: cluster init: --standby has no effect: the cluster "
              "exists, and is not a standby\n", in->cli->err);
}

static const char *state_of(const struct cluster_map *map)
{
    if (map->role.kind == CLUSTER_STANDBY)
        return map->restoring
                   ? "is a standby, waiting for `coatcheck archive run`"
                   : "is a standby";
    return map->restoring ? "is waiting for `coatcheck restore`" : "is serving";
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
            state_of(s->map), s->map->n_nodes, s->map->n_groups - 1);
}

static int init_run(struct cli *cli, int argc, char **argv)
{
    struct init *in = xcalloc(1, sizeof *in);
    struct survey s = {0};
    int code = EXIT_USAGE;

    in->cli = cli;
    if (!cli_parse(cli, &init_argp, argc, argv, &in->args) &&
        cli_endpoints(cli, in->addresses, &in->n))
        code = form_cluster(in);
    if (!code)
        code = wait_for_leaders(in, &s);
    if (!code)
        note_wishes(in, s.map);
    if (!code)
        announce(in, &s);
    survey_release(&s);
    for (unsigned i = 0; i < in->n; i++)
        founder_clear(&in->nodes[i]);
    map_free(in->proposal);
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
