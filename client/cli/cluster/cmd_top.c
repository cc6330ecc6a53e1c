/* cmd_top.c - the `top` command: a periodically refreshed view of node load. */
#include <argp.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <uv.h>

#include "client/cli/admin/slow_rows.h"
#include "client/cli/admin/top_rows.h"
#include "client/cli/parse.h"
#include "client/cli/words.h"
#include "client/view/node_load.h"

enum {
    KEY_ONCE = 300,
    KEY_INTERVAL,
    KEY_BY,
    KEY_SORT,
    KEY_LIMIT,
    INTERVAL_MIN_MS = 100,
    INTERVAL_MAX_MS = 3600000,
    ANSWER_MS = 2000, /* limits the delay that a silent node causes */
    KEYSPACES_SHOWN = 5,
    SLOW_SHOWN = 5,
    NUMBER_SIZE = 24,
};

struct top {
    bool once;
    bool by, needs_by; /* --by was given; --sort or --limit was */
    struct top_choice choice;
    uint64_t interval_ms;
    struct survey survey;
    struct cluster_activity before, now;
};

static const struct argp_option options[] = {
    {"once", KEY_ONCE, NULL, 0, "Print once, and exit", 0},
    {"interval", KEY_INTERVAL, "DURATION", 0,
     "Time between refreshes (default: 1s)", 0},
    {"by", KEY_BY, "key|user|keyspace|group", 0,
     "List the busiest of these instead of the nodes", 0},
    {"sort", KEY_SORT, "requests|bytes", 0,
     "The order of --by (default: requests)", 0},
    {"limit", KEY_LIMIT, "N", 0,
     "Number of rows of --by, up to 100 (default: 20)", 0},
    {0},
};

static void take_choice(int key, const char *arg, struct argp_state *state)
{
    struct top *t = state->input;
    struct top_choice *c = &t->choice;

    t->by |= key == KEY_BY;
    t->needs_by |= key != KEY_BY;
    if (key == KEY_BY) {
        for (c->kind = 0; c->kind < TOP_KINDS; c->kind++)
            if (!strcmp(arg, top_kind_names[c->kind]))
                return;
        argp_error(state, "--by must be key, user, keyspace or group");
    } else if (key == KEY_LIMIT) {
        if (!parse_u64(arg, &c->limit) || !c->limit || c->limit > TOP_ROWS)
            argp_error(state, "--limit must be a number in 1..%d", TOP_ROWS);
    } else if (!strcmp(arg, "bytes")) {
        c->order = TOP_BY_BYTES;
    } else if (!strcmp(arg, "requests")) {
        c->order = TOP_BY_REQUESTS;
    } else {
        argp_error(state, "--sort must be requests or bytes");
    }
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct top *t = state->input;

    if (key == KEY_ONCE)
        t->once = true;
    else if (key == KEY_BY || key == KEY_SORT || key == KEY_LIMIT)
        take_choice(key, arg, state);
    else if (key == ARGP_KEY_END && t->needs_by && !t->by)
        argp_error(state, "--sort and --limit need --by");
    else if (key != KEY_INTERVAL)
        return ARGP_ERR_UNKNOWN;
    else if (!parse_duration(arg, &t->interval_ms) ||
             t->interval_ms < INTERVAL_MIN_MS ||
             t->interval_ms > INTERVAL_MAX_MS)
        argp_error(state, "--interval must be a duration from 100ms to 1h");
    return 0;
}

static const struct argp argp = {
    .options = options,
    .parser = take,
    .args_doc = "",
    .children = cli_common,
    .doc =
    "Show each node's load, the busiest keyspaces and the latest slow "
    "requests, until interrupted.\v"
    "On a terminal, each refresh replaces the previous one. Otherwise, it is "
    "appended; with -o json, as one line.\n\n"
    "The figures of --by cover all nodes and ports over the last 5 to 10 "
    "seconds. Busy nodes estimate them from samples. Keys that you may not "
    "read are hidden.",
};

/* ---- tables ---- */

static void add_node(struct report *table, const struct top *t,
                     const struct node_activity *n)
{
    enum {
        NODE, ADDRESS, REQUESTS, ERRORS, P50, P99, SYNCS, SYNC_P99, CPU, MEMORY,
        CLIENTS, LEADS, COLUMNS
    };
    char text[COLUMNS][NUMBER_SIZE];
    const char *cells[COLUMNS];
    struct node_load l;

    for (unsigned i = 0; i < COLUMNS; i++)
        cells[i] = memcpy(text[i], "-", sizeof "-");
    cells[ADDRESS] = n->address;
    snprintf(text[NODE], NUMBER_SIZE, "%" PRIu32, n->node);
    if (n->status == STATUS_OK) {
        size_format(n->activity.resident_bytes, text[MEMORY]);
        snprintf(text[CLIENTS], NUMBER_SIZE, "%" PRIu64,
                 n->activity.connections);
        snprintf(text[LEADS], NUMBER_SIZE, "%" PRIu64, n->activity.leaders);
    }
    if (node_load_of(&t->before, n, &l)) {
        snprintf(text[REQUESTS], NUMBER_SIZE, "%.0f", l.requests_per_s);
        snprintf(text[ERRORS], NUMBER_SIZE, "%.0f", l.errors_per_s);
        micros_format(l.p50_us, text[P50]);
        micros_format(l.p99_us, text[P99]);
        snprintf(text[SYNCS], NUMBER_SIZE, "%.0f", l.syncs_per_s);
        micros_format(l.sync_p99_us, text[SYNC_P99]);
        snprintf(text[CPU], NUMBER_SIZE, "%.0f%%", l.cpu_percent);
    }
    report_row(table, cells);
}

static void print_nodes(const struct top *t, FILE *out)
{
    static const struct report_column columns[] = {
        {"NODE", true},    {"ADDRESS", false}, {"REQ/S", true},
        {"ERR/S", true},   {"P50", true},      {"P99", true},
        {"SYNCS/S", true}, {"SYNC P99", true}, {"CPU", true},
        {"MEMORY", true},  {"CLIENTS", true},  {"LEADS", true}};
    struct report table;

    report_init(&table, columns, ARRAY_LEN(columns));
    for (unsigned i = 0; i < t->now.n_nodes; i++)
        add_node(&table, t, &t->now.nodes[i]);
    report_print(&table, out);
    report_release(&table);
    for (unsigned i = 0; i < t->now.n_nodes; i++) {
        if (t->now.nodes[i].status == STATUS_OK)
            continue;
        fprintf(out, "node %" PRIu32 " has no figures: ", t->now.nodes[i].node);
        text_escape_controls(slice_str(t->now.nodes[i].trouble), out);
        fputc('\n', out);
    }
}

static void print_keyspaces(const struct keyspace_load *v, unsigned n,
                            FILE *out)
{
    static const struct report_column columns[] = {{"KEYSPACE", false},
                                                   {"REQ/S", true}};
    struct report table;

    if (!n) {
        fputs("no keyspace had requests\n", out);
        return;
    }
    report_init(&table, columns, ARRAY_LEN(columns));
    for (unsigned i = 0; i < n && i < KEYSPACES_SHOWN; i++) {
        char name[KEYSPACE_NAME_MAX + 1], rate[NUMBER_SIZE];
        snprintf(name, sizeof name, "%.*s", (int)v[i].name.size,
                 (const char *)v[i].name.data);
        snprintf(rate, sizeof rate, "%.0f", v[i].requests_per_s);
        report_row(&table, (const char *const[]){name, rate});
    }
    report_print(&table, out);
    report_release(&table);
}

static void print_tables(const struct top *t,
                         const struct keyspace_load *keyspaces, unsigned n,
                         FILE *out)
{
    time_t seconds = time(NULL);
    char when[32] = "";
    struct tm tm;

    if (gmtime_r(&seconds, &tm))
        strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%SZ", &tm);
    fprintf(out, "%s  %u of %u nodes answered\n", when, t->now.n_answered,
            t->now.n_nodes);
    top_rows_print_delays(&t->now, out);
    if (t->by) {
        top_rows_print(&t->now, t->choice, out);
    } else {
        print_nodes(t, out);
        fputc('\n', out);
        print_keyspaces(keyspaces, n, out);
        fputc('\n', out);
        slow_rows_print(&t->now, true, out);
    }
    if (!t->once)
        fputc('\n', out);
}

/* Replaces the screen with as much of `text` as fits, so that nothing wraps or
 * scrolls. Counting bytes is safe: no character has more columns than bytes. */
static void show(const char *text, FILE *terminal)
{
    struct winsize size;

    if (ioctl(fileno(terminal), TIOCGWINSZ, &size) || size.ws_row < 2 ||
        !size.ws_col)
        size = (struct winsize){.ws_row = 24, .ws_col = 80};
    fputs("\033[H\033[J", terminal);
    for (unsigned row = 1; row < size.ws_row && *text; row++) {
        size_t length = strcspn(text, "\n");
        size_t shown = MIN_OF(length, (size_t)size.ws_col);
        /* Do not cut a UTF-8 character in two. */
        while (shown && (text[shown] & 0xc0) == 0x80)
            shown--;
        fprintf(terminal, "%.*s\n", (int)shown, text);
        text += length + (text[length] != 0);
    }
}

static void print_screen(const struct top *t,
                         const struct keyspace_load *keyspaces, unsigned n,
                         FILE *terminal)
{
    char *text = NULL;
    size_t size;
    FILE *f = open_memstream(&text, &size);

    if (!f)
        abort();
    print_tables(t, keyspaces, n, f);
    if (fclose(f))
        abort();
    show(text, terminal);
    free(text);
}

/* ---- JSON ---- */

static json_t *node_json(const struct top *t, const struct node_activity *n)
{
    json_t *j = json_object();

    json_object_set_new(j, "node", json_integer(n->node));
    json_set_bytes(j, "address", slice_str(n->address));
    if (n->status != STATUS_OK) {
        json_set_bytes(j, "error", slice_str(n->trouble));
        return j;
    }
    node_load_set_json(j, &t->before, n);
    return j;
}

static void print_json(const struct cli *cli, const struct top *t,
                       const struct keyspace_load *v, unsigned n)
{
    json_t *j = json_object(), *nodes = json_array(), *busy = json_array();

    for (unsigned i = 0; i < t->now.n_nodes; i++)
        json_array_append_new(nodes, node_json(t, &t->now.nodes[i]));
    for (unsigned i = 0; i < n; i++) {
        json_t *one = json_object();
        json_set_bytes(one, "name", v[i].name);
        json_object_set_new(one, "requests_per_second",
                            json_integer(llround(v[i].requests_per_s)));
        json_array_append_new(busy, one);
    }
    json_object_set_new(j, "time_ms", json_u64((uint64_t)time(NULL) * 1000));
    json_object_set_new(j, "nodes", nodes);
    json_object_set_new(j, "keyspaces", busy);
    json_object_set_new(j, "slow", slow_rows_json(&t->now));
    top_json_add_delays(j, &t->now);
    json_print_line(j, cli->out);
}

static void print_rows_json(const struct cli *cli, const struct top *t)
{
    json_t *j = top_rows_json(&t->now, t->choice);

    json_object_set_new(j, "time_ms", json_u64((uint64_t)time(NULL) * 1000));
    json_print_line(j, cli->out);
}

/* ---- refreshing ---- */

/* Refreshes the list of nodes if any node reports a newer map. Fetches the map
 * from that node, because the user's endpoints may have left the cluster. */
static void follow_map(const struct cli *cli, struct top *t)
{
    for (unsigned i = 0; i < t->now.n_nodes; i++) {
        struct cli asking = *cli;
        struct survey s;
        if (t->now.nodes[i].activity.map_epoch <= t->survey.map->epoch ||
            strchr(t->now.nodes[i].address, '/')) /* "moved/ID": not dialable */
            continue;
        asking.endpoints = t->now.nodes[i].address;
        if (!survey_map(&asking, &s) && s.map) {
            survey_release(&t->survey);
            t->survey = s;
        } else {
            survey_release(&s);
        }
        return;
    }
}

static void sample(const struct cli *cli, struct top *t)
{
    unsigned ms = cli->timeout_given ? cli->timeout : ANSWER_MS;
    const struct activity_request q = {t->by ? 0 : SLOW_SHOWN, true};

    follow_map(cli, t);
    cluster_activity_release(&t->before);
    t->before = t->now;
    cluster_activity_ask(&t->survey, q, MS(ms), &t->now);
}

/* Returns false if writing the output has failed. */
static bool print(const struct cli *cli, const struct top *t)
{
    unsigned n;
    struct keyspace_load *v = node_load_keyspaces(&t->before, &t->now, &n);

    if (cli->output == OUTPUT_JSON && t->by)
        print_rows_json(cli, t);
    else if (cli->output == OUTPUT_JSON)
        print_json(cli, t, v, n);
    else if (cli->out_is_terminal && !t->once)
        print_screen(t, v, n, cli->out);
    else
        print_tables(t, v, n, cli->out);
    free(v);
    return !fflush(cli->out) && !ferror(cli->out);
}

/* Samples and prints once per interval. After the first sample, keeps running
 * even if all nodes fail. */
static int run(struct cli *cli, struct top *t)
{
    uint64_t began = uv_hrtime();
    int code;

    sample(cli, t);
    code = cluster_activity_check(cli, "top", &t->now);
    /* The nodes compute the rates of --by, so one sample is enough. */
    if (!code && t->by && (!print(cli, t) || t->once))
        return 0;
    while (!code) {
        uint64_t ms = (uv_hrtime() - began) / 1000000;
        if (ms < t->interval_ms)
            uv_sleep((unsigned)(t->interval_ms - ms));
        began = uv_hrtime();
        sample(cli, t);
        if (!print(cli, t) || t->once)
            break;
    }
    return code;
}

int cmd_top(struct cli *cli, int argc, char **argv)
{
    struct top t = {.interval_ms = 1000, .choice.limit = 20};
    int code;

    if (cli_parse(cli, &argp, argc, argv, &t))
        return EXIT_USAGE;
    code = survey_map(cli, &t.survey);
    if (!code && !t.survey.map)
        code = cli_fail(cli, "top", COAT_NOT_INITIALISED, "");
    if (!code)
        code = run(cli, &t);
    cluster_activity_release(&t.before);
    cluster_activity_release(&t.now);
    survey_release(&t.survey);
    return code;
}
