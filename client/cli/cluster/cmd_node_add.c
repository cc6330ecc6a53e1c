/* cmd_node_add.c - `node add` and `node replace`.
 *
 * `add` invites an uninitialized node, which then joins by itself
 * (proto/codec/join.h), so the command is safe to repeat.
 *
 * If `replace` finds an uninitialized node at the old node's address, the disk
 * was swapped or wiped, and that node is invited as the replacement. */
#include <string.h>

#include "client/cli/admin/change_map.h"
#include "client/cli/admin/meta_request.h"
#include "client/cli/admin/plan.h"
#include "client/cli/auth/users.h"
#include "client/cli/cluster/cmd_node.h"
#include "client/cli/report.h"
#include "proto/codec/codec.h"
#include "proto/codec/join.h"
#include "rpc/types.h"

enum { ADDRESSES_MAX = 64 }; /* member addresses in an invitation */
enum { RETRY_MS = 50, ADVICE_MS = 2000 };

struct new_node {
    struct address address;
    char text[ADDRESS_MAX + 1];
    char what[ADDRESS_MAX + 16]; /* message prefix: "node add db4:7410" */
    uint32_t node;     /* its ID if it is a member, else 0 */
    bool blank;
    bool refused;      /* its data directory was rejected as a copy */
    struct map_node row; /* its future entry in the map */
};

static void take_row(const struct node_status *s, struct map_node *row)
{
    memcpy(row->directory, s->directory.data, ID_BYTES);
    snprintf(row->client_address, sizeof row->client_address, "%.*s",
             (int)s->client_address.size,
             (const char *)s->client_address.data);
    snprintf(row->peer_address, sizeof row->peer_address, "%.*s",
             (int)s->peer_address.size, (const char *)s->peer_address.data);
}

/* Returns true for a temporary refusal, as sent by a node that has just joined
 * and does not have the users yet. */
static bool is_transient(const struct ask *a)
{
    return a->status == STATUS_UNAVAILABLE || a->status == STATUS_BUSY;
}

static int read_status(struct cli *cli, const struct cluster_map *map,
                       const struct ask *a, struct new_node *g)
{
    struct status_reply m;
    struct arena arena;
    const struct map_node *known = NULL;
    int code = 0;

    if (a->status == STATUS_BAD_MESSAGE)
        return cli_error(cli, EXIT_REFUSED,
                         "node add %s: this is not a client port; use the "
                         "node's client address",
                         g->text);
    if (is_transient(a))
        return cli_error(cli, EXIT_UNAVAILABLE,
                         "node add %s: not finished: %s; run the command again",
                         g->text, a->detail[0] ? a->detail
                                               : status_text(a->status));
    if (a->status)
        return cli_error(cli, EXIT_UNAVAILABLE,
                         "node add %s: no node answers there: %s; start "
                         "coatcheckd with an empty data directory first",
                         g->text, a->detail[0] ? a->detail
                                               : status_text(a->status));
    arena_init(&arena, NULL, 0, ARENA_STATUS_MAX);
    if (status_reply_decode(buf_slice(&a->reply), &arena, &m) || m.status ||
        !m.has_node) {
        code = cli_error(cli, EXIT_REFUSED, "node add %s: cannot read its "
                         "status; it may run a different release", g->text);
    } else {
        g->blank = !m.node.cluster.size;
        if (!g->blank &&
            slice_equal(m.node.cluster, slice_of(map->cluster, ID_BYTES)))
            known = map_node_of_directory(map, m.node.directory.data);
        g->refused = slice_equal(m.node.state, slice_str("refused"));
        g->node = known ? known->id : 0;
        take_row(&m.node, &g->row);
    }
    arena_release(&arena);
    return code;
}

static int fetch_status(struct cli *cli, const struct cluster_map *map,
                        struct new_node *g)
{
    uint64_t end = meta_request_now() + cli->timeout;
    struct ask a;
    int code;

    for (;;) {
        a = (struct ask){.address = g->address, .tls = cli->secure,
                         .type = MESSAGE_STATUS};
        ask_all(&a, 1, MS(cli->timeout));
        if (!is_transient(&a) || meta_request_now() >= end)
            break;
        ask_release(&a, 1);
        meta_request_pause(RETRY_MS);
    }
    code = read_status(cli, map, &a, g);
    ask_release(&a, 1);
    return code;
}

static int refused(struct cli *cli, const struct new_node *g, enum status st,
                   struct slice detail)
{
    if (status_retry(st) != RETRY_NO)
        return cli_error(cli, EXIT_UNAVAILABLE,
                         "%s: not finished: %.*s; run the command again",
                         g->what, detail.size ? (int)detail.size : 100,
                         detail.size ? (const char *)detail.data
                                     : status_text(st));
    return cli_error(cli, EXIT_REFUSED, "%s: refused: %.*s", g->what,
                     detail.size ? (int)detail.size : 100,
                     detail.size ? (const char *)detail.data
                                 : status_text(st));
}

static int invite(struct cli *cli, const struct survey *s,
                  const struct node_args *args, struct new_node *g)
{
    struct ask a = {.address = g->address, .tls = cli->secure,
                    .type = MESSAGE_INVITE};
    struct invite i = {.weight = args->weight, .place_of = args->node};
    struct buf members = {0}, payload = {0};
    struct join_reply m = {0};
    int code = users_ticket(cli, g->what, s, &i.ticket);

    if (code)
        return code;
    memcpy(i.cluster, s->map->cluster, ID_BYTES);
    snprintf(i.zone, sizeof i.zone, "%s", args->zone ? args->zone : "");
    survey_addresses(s, ADDRESSES_MAX, &members);
    i.members = buf_slice(&members);
    invite_encode(&i, &payload);
    a.payload = buf_slice(&payload);
    ask_all(&a, 1, MS(cli->timeout));
    if (a.status)
        code = refused(cli, g, a.status, slice_str(a.detail));
    else if (join_reply_decode(buf_slice(&a.reply), &m))
        code = refused(cli, g, STATUS_BAD_MESSAGE, (struct slice){0});
    else if (m.status)
        code = refused(cli, g, m.status, m.detail);
    g->node = m.node;
    ask_release(&a, 1);
    buf_release(&members);
    buf_release(&payload);
    return code;
}

/* Checks whether the cluster would admit the node, as a replacement for a->node
 * if that is set. With --dry-run, prints the resulting steps. */
static int check_join(struct cli *cli, const struct node_args *a,
                      const struct new_node *g)
{
    struct change_map m = {.what = g->what, .dry_run = true,
                           .check_only = !a->how.dry_run,
                           .change = {.kind = MAP_NODE_ADD, .node = a->node,
                                      .row = g->row, .forced = a->force}};

    if (!g->blank)
        return cli_error(cli, EXIT_REFUSED, "%s: refused: that node belongs to "
                         "another cluster", g->what);
    m.change.row.weight = a->weight;
    if (a->zone)
        snprintf(m.change.row.zone, sizeof m.change.row.zone, "%s", a->zone);
    return change_map(cli, &m);
}

/* Plans a change of a member's zone or weight. */
static int plan_place(const struct cluster_map *map, struct map_change *c,
                      void *user)
{
    const struct node_args *a = user;
    const struct map_node *n = map_node_find(map, c->node);

    if (!n)
        return EXIT_NOT_FOUND; /* the node was just removed */
    c->row = *n;
    if (a->zone)
        snprintf(c->row.zone, sizeof c->row.zone, "%s", a->zone);
    if (a->weight)
        c->row.weight = a->weight;
    return EXIT_DONE;
}

/* `node add` for a member: sets its zone or weight, and prints the result. */
static int place(struct cli *cli, const struct node_args *a,
                 const struct new_node *g)
{
    struct node_args wish = *a;
    struct change_map m = {.what = g->what, .plan = plan_place, .user = &wish,
                           .dry_run = a->how.dry_run,
                           .change = {.kind = MAP_NODE_PLACE,
                                      .node = g->node}};
    const struct map_node *row = &m.change.row;
    bool asks = a->zone || a->weight;
    int code = asks || m.dry_run ? change_map(cli, &m) : EXIT_DONE;

    if (code || m.dry_run)
        return code;
    /* After a lost reply, an unchanged map may mean that the first attempt made
     * the change, so report an update then too. */
    if (asks && (!m.same || m.unknown_epoch))
        node_print_result(cli, g->node, "member",
                          "node %u (%s) was updated: %s%s, weight %u", g->node,
                          g->text, row->zone[0] ? "zone " : "no zone",
                          row->zone, row->weight);
    else
        node_print_result(
            cli, g->node, "member",
            "node %u (%s) is already in the cluster%s; nothing was "
            "changed",
            g->node, g->text, asks ? " with these settings" : "");
    return EXIT_DONE;
}

/* Says why a new node leads no data group, if the layout is the reason. */
static void print_layout(struct cli *cli, const struct survey *s, uint32_t node)
{
    const struct cluster_map *map = s->map;
    unsigned groups = 0;
    bool is_manual;

    for (unsigned i = 1; i < map->n_groups; i++) {
        if (survey_group(s, i).leader == node)
            return;
        groups += map->groups[i].state != GROUP_LEAVING;
    }
    /* A single group with a raised value limit is never split unasked. */
    is_manual =
        !map->group_bytes || (groups == 1 && map->value_limit.peak_steps);
    if (groups < map->n_nodes && map->role.kind == CLUSTER_PRIMARY)
        fprintf(cli->out, "it leads no data group, because %u nodes share only "
                "%u; %s\n", map->n_nodes, groups,
                is_manual         ? "`coatcheck group add` adds more"
                : map->on_demand  ? "more are added when the data or the load "
                                    "needs them, or with `coatcheck group add`"
                                  : "`coatcheck plan` shows when more are due");
}

/* Prints how many replicas and leaderships the new node has. */
static void print_share(struct cli *cli, const struct new_node *g)
{
    struct survey s;
    unsigned replicas, leads;

    if (cli->output != OUTPUT_JSON && !survey_map(cli, &s) && s.map) {
        survey_nodes(cli, &s);
        replicas = node_replicas(&s, g->node);
        leads = node_leads(&s, g->node);
        fprintf(cli->out, "it has %u replica%s and leads %u group%s\n",
                replicas, replicas == 1 ? "" : "s", leads,
                leads == 1 ? "" : "s");
        print_layout(cli, &s, g->node);
    }
    survey_release(&s);
}

/* For a node with a member's directory ID: returns true if it is a copy,
 * because the original still runs elsewhere. Otherwise the member may just have
 * changed its address. */
static bool is_copy(struct cli *cli, struct survey *s, const struct new_node *g)
{
    if (g->refused || !strcmp(map_node_find(s->map, g->node)->peer_address,
                              g->row.peer_address))
        return g->refused;
    survey_nodes(cli, s);
    for (unsigned i = 0; i < s->n_nodes; i++) {
        const struct node_status *other = &s->nodes[i].status;
        if (s->nodes[i].answered &&
            slice_equal(other->directory,
                        slice_of(g->row.directory, ID_BYTES)) &&
            !slice_equal(other->peer_address, slice_str(g->row.peer_address)))
            return true;
    }
    return false;
}

static void advise(struct cli *cli, const struct survey *s)
{
    struct plan_reply plan = {0};

    if (!s->map->group_bytes && plan_of(s, 0, ADVICE_MS, &plan) == STATUS_OK)
        plan_print_advice(cli, &plan);
    plan_reply_release(&plan);
}

static int add(struct cli *cli, const struct node_args *a, struct survey *s)
{
    struct new_node g = {0};
    char error[ADDRESS_ERROR_SIZE];
    int code;

    if (address_parse(slice_str(a->whom), 7410, &g.address, error))
        return cli_error(cli, EXIT_USAGE, "node add: %s", error);
    address_format(&g.address, g.text);
    snprintf(g.what, sizeof g.what, "node add %s", g.text);
    code = fetch_status(cli, s->map, &g);
    if (code)
        return code;
    if (g.node && is_copy(cli, s, &g))
        return cli_error(cli, EXIT_REFUSED, "%s: refused: its data directory "
                         "is a copy of node %u's: restart it with an empty "
                         "directory", g.what, g.node);
    if (!g.node && a->how.dry_run)
        return check_join(cli, a, &g);
    if (g.node) {
        code = place(cli, a, &g);
    } else {
        code = invite(cli, s, a, &g);
        if (!code)
            node_print_result(cli, g.node, "joined", "node %u joined (%s%s%s)",
                              g.node, g.text, a->zone ? ", zone " : "",
                              a->zone ? a->zone : "");
    }
    if (!code && !a->how.dry_run)
        advise(cli, s);
    if (code || !a->how.wait || a->how.dry_run)
        return code;
    code = node_wait_filled(cli, a, g.node, g.what);
    if (!code)
        print_share(cli, &g);
    return code;
}

/* Returns true if an uninitialized node runs at the address of `n`. */
static bool is_wiped(struct cli *cli, const struct cluster_map *map,
                     const struct map_node *n, struct new_node *g)
{
    struct cli quiet = *cli;
    char error[ADDRESS_ERROR_SIZE];
    FILE *nowhere;
    int code;

    if (address_parse(slice_str(n->client_address), 0, &g->address, error))
        return false;
    address_format(&g->address, g->text);
    nowhere = fopen("/dev/null", "w");
    quiet.err = nowhere ? nowhere : cli->err;
    code = fetch_status(&quiet, map, g);
    if (nowhere)
        fclose(nowhere);
    return !code && g->blank;
}

/* Returns true if the replacement for `old` is in the map but still
 * uninitialized, because its join was interrupted. */
static bool is_half_joined(struct cli *cli, const struct cluster_map *map,
                           const struct map_node *old, struct new_node *g)
{
    const struct map_node *heir = map_node_find(map, old->heir);

    return heir && is_wiped(cli, map, heir, g) &&
           !memcmp(g->row.directory, heir->directory, ID_BYTES);
}

int node_replace(struct cli *cli, const struct node_args *a)
{
    struct new_node g = {0};
    struct survey s;
    int code = survey_map(cli, &s);
    const struct map_node *old =
        code || !s.map ? NULL : map_node_find(s.map, a->node);
    bool wiped = old && !a->with && (is_half_joined(cli, s.map, old, &g) ||
                                     is_wiped(cli, s.map, old, &g));
    uint64_t epoch = old ? s.map->epoch : 0;
    struct node_args as = *a;

    snprintf(g.what, sizeof g.what, "node replace %u", a->node);
    if (wiped) {
        as.zone = old->zone;
        as.weight = old->weight;
        code = check_join(cli, &as, &g);
        if (!code && !a->how.dry_run)
            code = invite(cli, &s, &as, &g);
    }
    survey_release(&s);
    if (code || (wiped && a->how.dry_run))
        return code;
    if (!wiped)
        return node_change(cli, a);
    code = node_wait_gone(cli, a, epoch, false, g.what);
    if (!code)
        node_print_result(cli, g.node, "joined",
                          "node %u (%s) replaces node %u", g.node, g.text,
                          a->node);
    return code;
}

int node_add(struct cli *cli, const struct node_args *a)
{
    struct survey s;
    int code = survey_map(cli, &s);

    if (!code && !s.map)
        code = cli_fail(cli, "node add", COAT_NOT_INITIALISED, "");
    if (!code)
        code = add(cli, a, &s);
    survey_release(&s);
    return code;
}
