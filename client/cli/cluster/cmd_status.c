/* cmd_status.c - the command status: nodes and groups as they are now. */
#include <argp.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/cli/admin/alarms.h"
#include "client/cli/admin/meta_request.h"
#include "client/cli/admin/slot_locks.h"
#include "client/cli/admin/survey.h"
#include "client/cli/cli.h"
#include "client/cli/parse.h"
#include "client/cli/report.h"
#include "client/view/history.h"
#include "client/view/status.h"
#include "proto/alarm.h"

enum { KEY_MEMORY = 300, KEY_WAIT, POLL_EVERY_MS = 200, ANSWER_MS = 1000 };

struct status_args {
    bool memory, wait;
    uint64_t wait_ms; /* 0: no limit */
};

static const struct argp_option status_options[] = {
    {"memory", KEY_MEMORY, NULL, 0,
     "Show a breakdown of each node's memory instead of nodes and groups (-o "
     "json always includes it)", 0},
    {"wait", KEY_WAIT, "TIME", OPTION_ARG_OPTIONAL,
     "First wait until the cluster is healthy; exit with 3 if it is not after "
     "TIME, such as 5m (default: no limit)", 0},
    {0},
};

static error_t on_option(int key, char *arg, struct argp_state *state)
{
    struct status_args *a = state->input;

    switch (key) {
    case KEY_MEMORY:
        a->memory = true;
        return 0;
    case KEY_WAIT:
        a->wait = true;
        if (arg && !parse_duration(arg, &a->wait_ms))
            argp_error(state, "--wait must be a time such as 90s, not '%.50s'",
                       arg);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp status_argp = {
    .options = status_options,
    .parser = on_option,
    .args_doc = "",
    .children = cli_common,
    .doc =
    "Show the state of all nodes and groups, the slots that transactions have "
    "kept locked for a second or more, and the active alarms. Exits with 3 if "
    "no node answers. With -o json, \"healthy\" is true if every node answers "
    "and is ready, and every group has a leader and all of its replicas, none "
    "of them far behind.",
};

static const char *text_of(struct slice s, char *to, size_t size)
{
    snprintf(to, size, "%.*s", (int)MIN_OF(s.size, size - 1),
             s.size ? (const char *)s.data : "");
    return to;
}

/* ---- tables ---- */

/* What the node says of itself, unless the map knows better. */
static struct slice state_of(const struct survey_node *n)
{
    if (!n->in_map || !slice_equal(n->status.state, slice_str("serving")))
        return n->status.state;
    return slice_str(status_is_foreign(n)                ? "foreign"
                     : n->in_map->state == NODE_DRAINING ? "drained"
                     : n->in_map->state == NODE_LEAVING  ? "leaving"
                                                         : "serving");
}

static void node_row(struct report *r, const struct survey_node *n)
{
    const struct node_status *s = &n->status;
    char id[16], state[32], version[32], up[32], boots[24], memory[16], wal[16],
        syncs[24], requests[24], peers[16];
    const char *cells[] = {id, n->text, state, version, up, boots, memory, wal,
                           syncs, requests, peers};

    if (!n->answered) {
        const char *dead[ARRAY_LEN(cells)] = {id, n->text, "unreachable"};
        snprintf(id, sizeof id, "%" PRIu32, n->in_map ? n->in_map->id : 0);
        report_row(r, dead);
        return;
    }
    snprintf(id, sizeof id, "%" PRIu32, s->node);
    text_of(state_of(n), state, sizeof state);
    text_of(s->version, version, sizeof version);
    time_format(s->uptime_ms, up);
    snprintf(boots, sizeof boots, "%" PRIu64, s->boot_count);
    size_format(s->resident_bytes, memory);
    size_format(s->wal_bytes, wal);
    snprintf(syncs, sizeof syncs, "%" PRIu64, s->wal_syncs);
    snprintf(requests, sizeof requests, "%" PRIu64, s->requests);
    snprintf(peers, sizeof peers, "%u", s->n_peers_up);
    report_row(r, cells);
}

static void print_nodes(struct cli *cli, const struct survey *s)
{
    static const struct report_column columns[] = {
        {"NODE", true}, {"ADDRESS", false}, {"STATE", false},
        {"VERSION", false}, {"UP", true}, {"BOOTS", true}, {"MEMORY", true},
        {"WAL", true}, {"SYNCS", true}, {"REQUESTS", true}, {"PEERS", true}};
    struct report r;

    report_init(&r, columns, ARRAY_LEN(columns));
    for (unsigned i = 0; i < s->n_nodes; i++)
        node_row(&r, &s->nodes[i]);
    report_print(&r, cli->out);
    report_release(&r);
}

static void memory_row(struct report *r, const struct survey_node *n)
{
    const struct node_status *s = &n->status;
    const struct node_memory *m = &s->memory;
    const uint64_t bytes[] = {s->resident_bytes, m->unflushed, m->block_cache,
                              m->row_caches, m->entry_cache, m->watches,
                              m->sessions, status_other_bytes(s)};
    char id[16], sizes[ARRAY_LEN(bytes)][16];
    const char *cells[1 + ARRAY_LEN(bytes)] = {id};
    size_t known = !n->answered ? 0 : s->has_memory ? ARRAY_LEN(bytes) : 1;

    snprintf(id, sizeof id, "%" PRIu32,
             n->answered ? s->node : n->in_map ? n->in_map->id : 0);
    for (size_t i = 0; i < ARRAY_LEN(bytes); i++) {
        size_format(bytes[i], sizes[i]);
        cells[1 + i] = i < known ? sizes[i] : "-";
    }
    report_row(r, cells);
}

static void print_memory(struct cli *cli, const struct survey *s)
{
    static const struct report_column columns[] = {
        {"NODE", true}, {"MEMORY", true}, {"UNFLUSHED", true},
        {"BLOCKS", true}, {"ROWS", true}, {"ENTRIES", true},
        {"WATCHES", true}, {"SESSIONS", true}, {"OTHER", true}};
    struct report r;

    report_init(&r, columns, ARRAY_LEN(columns));
    for (unsigned i = 0; i < s->n_nodes; i++)
        memory_row(&r, &s->nodes[i]);
    report_print(&r, cli->out);
    report_release(&r);
}

/* "lost", "installing 61%" */
static void role_text(const struct replica_status *r, char *to, size_t size)
{
    text_of(r ? r->role : slice_str("unreachable"), to, size);
    if (r && r->install_of)
        snprintf(to + strlen(to), size - strlen(to), " %.0f%%",
                 (double)r->install_bytes * 100 / (double)r->install_of);
}

/* "1 2* 3(lost)": the nodes of a group's replicas, the leader with a star. */
static void replicas_text(const struct survey *s, const struct map_group *g,
                          uint32_t leader, char *to, size_t size)
{
    size_t at = 0;

    to[0] = 0;
    for (unsigned i = 0; i < g->n_replicas && at < size; i++) {
        uint32_t node = g->replicas[i].node;
        const struct replica_status *r = survey_replica(s, node, g->id);
        char role[32];
        bool usual = r && (slice_equal(r->role, slice_str("leader")) ||
                           slice_equal(r->role, slice_str("follower")));
        role_text(r, role, sizeof role);
        at += (size_t)snprintf(to + at, size - at, "%s%" PRIu32 "%s%s%s%s",
                               i ? " " : "", node, node == leader ? "*" : "",
                               usual ? "" : "(", usual ? "" : role,
                               usual ? "" : ")");
    }
}

static void group_row(struct report *r, const struct survey *s, unsigned i)
{
    const struct map_group *g = &s->map->groups[i];
    struct survey_group v = survey_group(s, i);
    char id[24], slots[16], leader[16], replicas[256], term[24], commit[24],
        applied[24], lag[24], bytes[16], keys[24];
    const char *cells[] = {id, slots, leader, replicas, term, commit, applied,
                           lag, bytes, keys};

    snprintf(id, sizeof id, g->id ? "%" PRIu32 : "meta", g->id);
    snprintf(slots, sizeof slots, "%u", map_slots_of(s->map, g->id));
    snprintf(leader, sizeof leader, "%" PRIu32, v.leader);
    replicas_text(s, g, v.leader, replicas, sizeof replicas);
    snprintf(term, sizeof term, "%" PRIu64, v.term);
    snprintf(commit, sizeof commit, "%" PRIu64, v.commit);
    snprintf(applied, sizeof applied, "%" PRIu64, v.applied_min);
    snprintf(lag, sizeof lag, "%" PRIu64, v.lag);
    size_format(v.bytes, bytes);
    snprintf(keys, sizeof keys, "%" PRIu64, v.keys);
    if (!v.lag_known)
        cells[7] = "?";
    if (!v.leader) {
        cells[2] = "none";
        cells[4] = cells[5] = cells[7] = "-"; /* what only a leader knows */
    }
    report_row(r, cells);
}

static void print_groups(struct cli *cli, const struct survey *s)
{
    static const struct report_column columns[] = {
        {"GROUP", true}, {"SLOTS", true}, {"LEADER", true},
        {"REPLICAS", false}, {"TERM", true}, {"COMMITTED", true},
        {"APPLIED", true}, {"LAG", true}, {"SIZE", true}, {"~KEYS", true}};
    struct report r;

    report_init(&r, columns, ARRAY_LEN(columns));
    for (unsigned i = 0; i < s->map->n_groups; i++)
        group_row(&r, s, i);
    report_print(&r, cli->out);
    report_release(&r);
}

static const char *local_time(uint64_t ms, char *text, size_t size)
{
    const time_t seconds = (time_t)(ms / 1000);
    struct tm tm;

    return localtime_r(&seconds, &tm) && strftime(text, size, "%F %T %Z", &tm)
               ? text
               : "?";
}

static void print_archive(struct cli *cli, const struct survey *s)
{
    const struct archive_health *a = history_archive(s);
    char lag[32], from[48], to[48];

    if (!a) {
        fputs("\narchive: unknown until the meta group's leader answers\n",
              cli->out);
        return;
    }
    time_format(a->lag_ms, lag);
    if (a->newest_ms) /* round the start up, to a restorable second */
        fprintf(cli->out, "\narchive: %s behind, restorable from %s to %s\n",
                lag,
                local_time(MIN_OF(a->oldest_ms + 999, a->newest_ms), from,
                           sizeof from),
                local_time(a->newest_ms, to, sizeof to));
    else
        fprintf(cli->out, "\narchive: started %s ago, nothing is restorable "
                          "yet\n", lag);
}

static void print_role(struct cli *cli, const struct survey *s)
{
    const struct standby_health *h = history_standby(s);
    char lag[32], moment[48];

    fprintf(cli->out, "\nrole: %s", cluster_role_name(s->map->role.kind));
    if (h) {
        time_format(h->lag_ms, lag);
        fprintf(cli->out, ", %s behind, with the data as of %s", lag,
                local_time(h->time_ms, moment, sizeof moment));
    }
    fputc('\n', cli->out);
}

/* ---- what is not normal ---- */

/* A line per note of the cluster, per node that does not answer, and per note
 * of one that does. */
static void print_troubles(struct cli *cli, const struct survey *s)
{
    json_t *notes = status_notes(s);
    const char *gap = "\n";

    for (size_t i = 0; i < json_array_size(notes); i++, gap = "")
        fprintf(cli->out, "%s%s\n", gap,
                json_string_value(json_array_get(notes, i)));
    json_decref(notes);
    for (unsigned i = 0; i < s->n_nodes; i++) {
        const struct survey_node *n = &s->nodes[i];
        char name[sizeof n->text];
        if (n->in_map)
            snprintf(name, sizeof name, "%" PRIu32, n->in_map->id);
        else
            snprintf(name, sizeof name, "%s", n->text);
        if (!n->answered) {
            fprintf(cli->out, "%snode %s: %s\n", gap, name, n->trouble);
            gap = "";
        }
        for (unsigned k = 0; n->answered && k < n->status.n_notes; k++) {
            fprintf(cli->out, "%snode %s: %.*s\n", gap, name,
                    (int)n->status.notes[k].size,
                    (const char *)n->status.notes[k].data);
            gap = "";
        }
    }
}

static bool has_alarm(const struct survey *s, enum alarm alarm)
{
    for (unsigned i = 0; i < s->n_nodes; i++)
        if (survey_has_alarm(&s->nodes[i], alarm))
            return true;
    return false;
}

static bool is_bootstrapping(const struct survey *s)
{
    const struct slice prefix = slice_str("bootstrap: ");

    for (unsigned i = 0; i < s->n_nodes; i++) {
        const struct node_status *n = &s->nodes[i].status;
        for (unsigned k = 0; s->nodes[i].answered && k < n->n_notes; k++)
            if (n->notes[k].size >= prefix.size &&
                !memcmp(n->notes[k].data, prefix.data, prefix.size))
                return true;
    }
    return false;
}

static void print_tables(struct cli *cli, const struct survey *s, bool memory)
{
    char cluster[33];

    if (s->map) {
        id_format(s->map->cluster, cluster);
        fprintf(cli->out, "cluster %s, map epoch %" PRIu64 "%s\n\n", cluster,
                s->map->epoch, s->map->read_leases ? ", read leases on" : "");
    } else if (has_alarm(s, ALARM_NOT_A_MEMBER)) {
        fprintf(cli->out, "no endpoint is a member of the running cluster: "
                          "give one of its nodes with -e\n\n");
    } else if (is_bootstrapping(s)) {
        fprintf(cli->out, "no cluster yet: waiting for the founders\n\n");
    } else {
        fprintf(cli->out, "no cluster yet: run `coatcheck cluster init`\n\n");
    }
    if (memory)
        print_memory(cli, s);
    else
        print_nodes(cli, s);
    if (s->map && !memory) {
        fputc('\n', cli->out);
        print_groups(cli, s);
        if (s->map->role.epoch || s->map->archive_interval_ms)
            print_role(cli, s);
    }
    if (s->map && s->map->archive_interval_ms && !memory)
        print_archive(cli, s);
    slot_locks_print(s, LOCK_SHOWN_MS,
                     "\nslots that transactions have locked:\n", cli->out);
    print_troubles(cli, s);
    alarms_print(s, cli->out);
}

/* ---- the command ---- */

static int look(struct cli *cli, struct survey *s)
{
    int code = survey_map(cli, s);

    if (code)
        return code;
    survey_nodes_promptly(cli, s);
    for (unsigned i = 0; !s->map && i < s->n_nodes; i++)
        if (s->nodes[i].answered && /* before it advises `cluster init` */
            survey_await_callers(s->nodes[i].status.uptime_ms))
            survey_nodes(cli, s);
    status_ignore_foreign(s);
    return 0;
}

/* Looks until the cluster is healthy, `ms` have passed, or the request is
 * refused. Prints only the errors of the last look. */
static int look_until_healthy(struct cli *cli, uint64_t ms, struct survey *s)
{
    const uint64_t end = ms ? meta_request_now() + ms : UINT64_MAX;

    for (;;) {
        const uint64_t left = end - MIN_OF(end, meta_request_now());
        struct cli quiet = *cli;
        char *errors;
        size_t size;
        bool over;
        int code;

        quiet.timeout = (unsigned)MIN_OF((uint64_t)cli->timeout,
                                         MAX_OF(left, (uint64_t)ANSWER_MS));
        if (!(quiet.err = open_memstream(&errors, &size)))
            abort();
        code = look(&quiet, s);
        fclose(quiet.err);
        cli->denied = quiet.denied;
        over = (code ? code != EXIT_UNAVAILABLE : status_is_healthy(s)) ||
               cli->denied || meta_request_now() >= end;
        if (over)
            fputs(errors, cli->err);
        free(errors);
        if (over)
            return code;
        survey_release(s);
        meta_request_pause(POLL_EVERY_MS);
    }
}

int cmd_status(struct cli *cli, int argc, char **argv)
{
    struct status_args a = {0};
    struct survey s;
    int code;

    if (cli_parse(cli, &status_argp, argc, argv, &a))
        return EXIT_USAGE;
    code = a.wait ? look_until_healthy(cli, a.wait_ms, &s) : look(cli, &s);
    if (!code && cli->output == OUTPUT_JSON)
        json_print(status_json(&s, true), cli->out);
    else if (!code)
        print_tables(cli, &s, a.memory);
    if (!code && a.wait && !cli->denied && !status_is_healthy(&s)) {
        fflush(cli->out);
        code = cli_error(cli, EXIT_UNAVAILABLE, "status: stopped waiting; the "
                         "cluster is not healthy: stop no other node");
    }
    survey_release(&s);
    return code;
}
