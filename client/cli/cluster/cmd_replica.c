/* cmd_replica.c - the `replica` and `leader` commands, which move a group's
 * replica or its leadership to another node. Each makes one change of the map,
 * which the group then carries out. */
#include <argp.h>
#include <string.h>

#include "client/cli/admin/change_map.h"
#include "client/cli/admin/plan.h"
#include "client/cli/admin/wait_options.h"
#include "client/cli/admin/waiting.h"
#include "client/cli/cluster/node_operand.h"
#include "client/cli/parse.h"
#include "client/cli/report.h"
#include "client/view/status.h"

struct replica_args {
    const char *verb;
    unsigned n;           /* operands after the verb */
    uint32_t group;
    const char *nodes[2];
    struct wait_options how;
};

struct replica_job {
    struct cli *cli;
    const char *what;
    uint32_t group, from, to;
    uint64_t replica; /* the replica on `from`; 0: already moved */
    bool over;        /* the move was already complete */
    bool undone;      /* the cluster has since chosen another placement */
    char avoids[200]; /* why `to` avoids leading; "": it does not */
};

static error_t take(int key, char *arg, struct argp_state *state,
                    const char *verb, const char *const names[], unsigned n)
{
    struct replica_args *a = state->input;
    uint64_t number;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &a->how;
        return 0;
    case ARGP_KEY_ARG:
        if (!a->verb) {
            a->verb = arg;
            if (strcmp(arg, verb) != 0)
                argp_error(state, "%s, not '%.100s'", verb, arg);
            return 0;
        }
        if (a->n == n)
            return ARGP_ERR_UNKNOWN;
        if (a->n++) {
            a->nodes[a->n - 2] = arg;
            return 0;
        }
        if (!parse_u64(arg, &number) || number > UINT32_MAX)
            argp_error(state, "%s must be a number, not '%.100s'", names[0],
                       arg);
        a->group = (uint32_t)number;
        return 0;
    case ARGP_KEY_END:
        if (!a->verb)
            argp_error(state, "expected %s", verb);
        if (a->n < n)
            argp_error(state, "%s is missing", names[a->n]);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static error_t take_move(int key, char *arg, struct argp_state *state)
{
    static const char *const names[] = {
        "the group", "the source node", "the target node"};

    return take(key, arg, state, "move", names, 3);
}

static error_t take_transfer(int key, char *arg, struct argp_state *state)
{
    static const char *const names[] = {"the group",
                                        "the new leader's node"};

    return take(key, arg, state, "transfer", names, 2);
}

/* Returns the group's replica on `node`, or prints an error and returns
 * NULL. */
static const struct map_replica *find(const struct cluster_map *map,
                                      const struct replica_job *w,
                                      uint32_t node, int *code)
{
    const struct map_group *g = map_group_find(map, w->group);
    const struct map_replica *r = g ? map_replica_on(g, node) : NULL;

    *code = 0;
    if (!g)
        *code = cli_error(w->cli, EXIT_NOT_FOUND, "%s: there is no group %u",
                          w->what, w->group);
    else if (!r)
        *code = cli_error(w->cli, EXIT_NOT_FOUND,
                          "%s: node %u has no replica of group %u: see "
                          "`coatcheck map`", w->what, node, w->group);
    return r;
}

static int plan_move(const struct cluster_map *map, struct map_change *c,
                     void *user)
{
    struct replica_job *w = user;
    const struct map_group *g = map_group_find(map, w->group);
    const struct map_replica *there = g ? map_replica_on(g, w->to) : NULL;
    const struct map_replica *r;
    int code;

    w->replica = 0;
    w->over = there && !map_replica_on(g, w->from) && w->from < map->next_node;
    if (w->over)
        return CHANGED_ALREADY;
    r = find(map, w, w->from, &code);
    if (!r)
        return code;
    w->replica = r->id;
    if (r->state == REPLICA_LEAVING)
        return there ? CHANGED_ALREADY
                     : cli_error(w->cli, EXIT_REFUSED,
                                 "%s: refused: that replica is already being "
                                 "moved to another node: see `coatcheck plan`",
                                 w->what);
    c->group = w->group;
    c->node = w->to;
    c->replica = r->id;
    return 0;
}

static int plan_transfer(const struct cluster_map *map, struct map_change *c,
                         void *user)
{
    const struct replica_job *w = user;
    const struct map_node *n = map_node_find(map, w->to);
    const struct map_replica *r;
    int code;

    r = find(map, w, w->to, &code);
    if (r && n->state != NODE_SERVING)
        return cli_error(w->cli, EXIT_REFUSED,
                         "%s: refused: node %u is %s and cannot lead a group",
                         w->what, n->id,
                         n->state == NODE_DRAINING ? "being drained"
                                                   : "being removed");
    if (r && n->silent_since)
        return cli_error(w->cli, EXIT_REFUSED,
                         "%s: refused: node %u does not answer", w->what,
                         n->id);
    c->group = w->group;
    if (r)
        c->replica = r->id;
    return code;
}

static void print_result(struct cli *cli, const struct replica_job *w,
                         const char *text)
{
    json_t *j;

    if (cli->output != OUTPUT_JSON) {
        fprintf(cli->out, text, w->group, w->to);
        return;
    }
    j = json_object();
    json_object_set_new(j, "group", json_integer(w->group));
    json_object_set_new(j, "node", json_integer(w->to));
    json_print(j, cli->out);
}

/* The parts that differ between `replica move` and `leader transfer`. */
struct task {
    const char *begun, *over; /* message formats; take a group and a node */
    const char *by_plan;      /* see struct waiting */
    bool (*done)(const struct waiting_poll *l, void *user, unsigned *left);
};

static int ask(struct cli *cli, struct replica_job *w, struct change_map *m,
               const struct wait_options *how, const struct task *t)
{
    struct waiting wait = {.what = w->what, .unit = "", .ms = how->ms,
                           .by_plan = t->by_plan, .done = t->done, .user = w};
    int code;

    m->user = w;
    m->what = w->what;
    m->dry_run = how->dry_run;
    code = change_map(cli, m);
    if (how->dry_run && code == CHANGED_ALREADY) {
        plan_print(cli, &(struct plan_reply){0}, true);
        return EXIT_DONE;
    }
    if ((code && code != CHANGED_ALREADY) || how->dry_run)
        return code;
    wait.epoch = m->epoch;
    code = how->wait ? wait_until(cli, &wait) : EXIT_DONE;
    if (!code && w->undone)
        return cli_error(cli, EXIT_REFUSED,
                         "%s: the cluster has since chosen a different "
                         "placement: see `coatcheck map`; `coatcheck pause` "
                         "stops automatic balancing", w->what);
    if (!code && w->avoids[0])
        return cli_error(cli, EXIT_REFUSED,
                         "%s: node %u is the preferred leader, but avoids "
                         "leading because %s", w->what, w->to, w->avoids);
    if (!code)
        print_result(cli, w, how->wait || w->over ? t->over : t->begun);
    return code;
}

static const struct argp move_argp = {
    .parser = take_move,
    .args_doc = "move GROUP FROM TO",
    .children = wait_children,
    .doc =
    "Move a group's replica from node FROM to node TO. The new replica "
    "receives all data and becomes a voter before the old one is removed; "
    "`coatcheck plan` shows the progress. Safe to repeat.\v"
    NODE_OPERAND_HELP "\n\n"
    "The cluster balances replicas automatically and may move this one again; "
    "`coatcheck pause` prevents that.",
};

/* Returns true once the move has ended. The old replica is removed once the new
 * one votes, and stays if the move fails. It is tracked by ID, because its node
 * may get another replica between polls. */
static bool has_moved(const struct waiting_poll *l, void *user, unsigned *left)
{
    struct replica_job *w = user;
    const struct map_group *g = map_group_find(l->s->map, w->group);
    const struct map_replica *old = g ? map_replica_find(g, w->replica) : NULL;

    *left = 1;
    if (old && old->state == REPLICA_LEAVING)
        return false;
    w->undone = g && (old || !map_replica_on(g, w->to));
    return true;
}

int cmd_replica(struct cli *cli, int argc, char **argv)
{
    static const struct task task = {
        "group %u is moving a replica to node %u\n",
        "group %u has a replica on node %u\n", "the replica will "
                                                 "move", has_moved};
    struct replica_args a = {0};
    char what[64];
    struct replica_job w = {.cli = cli, .what = what};
    struct change_map m = {.plan = plan_move, .undoable = true,
                           .change = {.kind = MAP_REPLICA_LEAVE}};
    int code;

    if (cli_parse(cli, &move_argp, argc, argv, &a))
        return EXIT_USAGE;
    w.group = a.group;
    code = node_operand(cli, "replica move", a.nodes[0], &w.from);
    if (!code)
        code = node_operand(cli, "replica move", a.nodes[1], &w.to);
    if (code)
        return code;
    snprintf(what, sizeof what, "replica move %u %u %u", w.group, w.from, w.to);
    if (w.from == w.to)
        return cli_error(cli, EXIT_USAGE, "%s: FROM and TO are the same node",
                         what);
    return ask(cli, &w, &m, &a.how, &task);
}

static const struct argp transfer_argp = {
    .parser = take_transfer,
    .args_doc = "transfer GROUP NODE",
    .children = wait_children,
    .doc =
    "Transfer a group's leadership to NODE and make it the group's preferred "
    "leader. Takes a few seconds, once NODE has applied its log and any "
    "snapshot is sent; writes pause for a few milliseconds.\v"
    NODE_OPERAND_HELP "\n\n"
    "The node must have a replica of the group. The cluster balances leaders "
    "automatically and may move this one again; `coatcheck pause` prevents "
    "that.",
};

static bool leads(const struct waiting_poll *l, void *user, unsigned *left)
{
    struct replica_job *w = user;
    const struct cluster_map *map = l->s->map;
    const struct map_group *g = map_group_find(map, w->group);

    *left = 1;
    if (!g || survey_group(l->s, (unsigned)(g - map->groups)).leader == w->to)
        return true;
    w->undone = g->replicas[0].node != w->to ||
                g->replicas[0].state == REPLICA_LEAVING;
    for (unsigned i = 0; i < l->s->n_nodes; i++) {
        struct slice why = status_avoids_leading(&l->s->nodes[i]);
        if (why.size && l->s->nodes[i].status.node == w->to &&
            l->s->nodes[i].status.map_epoch >= map->epoch)
            snprintf(w->avoids, sizeof w->avoids, "%.*s", (int)why.size,
                     (const char *)why.data);
    }
    return w->undone || w->avoids[0];
}

int cmd_leader(struct cli *cli, int argc, char **argv)
{
    static const struct task task = {
        "group %u will be led by node %u\n",
        "group %u is led by node %u\n", NULL, leads};
    struct replica_args a = {0};
    char what[64];
    struct replica_job w = {.cli = cli, .what = what};
    struct change_map m = {.plan = plan_transfer,
                           .change = {.kind = MAP_REPLICA_FIRST}};
    int code;

    if (cli_parse(cli, &transfer_argp, argc, argv, &a))
        return EXIT_USAGE;
    w.group = a.group;
    code = node_operand(cli, "leader transfer", a.nodes[0], &w.to);
    if (code)
        return code;
    snprintf(what, sizeof what, "leader transfer %u %u", w.group, w.to);
    return ask(cli, &w, &m, &a.how, &task);
}
