/* cmd_scan.c - the commands scan and count. */
#include <argp.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/kv/keys.h"
#include "client/cli/kv/range_options.h"
#include "client/cli/options.h"

enum { KEY_DELIMITER = 300 };

struct scan_args {
    struct range_options range;
    uint64_t limit, limit_bytes;
    bool reverse, keys, documents, show_cursor, snapshot, per_key, position;
    const char *cursor, *delimiter, *type;
};

#define SNAPSHOT_ROWS                                                          \
    {"snapshot", NULL, OPTION_FLAG(scan_args, snapshot),                       \
     "Wait or fail rather than go on without a snapshot"},                     \
    KEYS_PER_KEY_ROW(scan_args)

static const struct option_row scan_rows[] = {
    SNAPSHOT_ROWS,
    {"delimiter", "TEXT", OPTION_CASE(KEY_DELIMITER),
     "List one level: for keys that contain TEXT after PREFIX, print each "
     "common prefix once"},
    {"type", "TYPE", OPTION_TEXT(scan_args, type),
     "Only keys of this type: string, hash, set, zset, list, stream, json or "
     "bloom"},
    {"limit", "N", OPTION_NUMBER(scan_args, limit, parse_u64, 1, UINT64_MAX),
     "Print at most N keys",
     .error = "--limit must be a number above 0, not '%s'"},
    {"limit-bytes", "SIZE",
     OPTION_NUMBER(scan_args, limit_bytes, parse_size, 1, UINT64_MAX),
     "Stop once keys and values add up to SIZE, such as 64K or 20M",
     .error = "--limit-bytes must be a size such as 20M, not '%s'"},
    {"reverse", NULL, OPTION_FLAG(scan_args, reverse),
     "List keys in reverse order", .letter = 'r'},
    {"keys", NULL, OPTION_FLAG(scan_args, keys),
     "Print only keys, without values"},
    {"documents", NULL, OPTION_FLAG(scan_args, documents),
     "Print JSON documents as values; above 1 MiB, \\... stands for the text"},
    {"cursor", "TEXT", OPTION_TEXT(scan_args, cursor),
     "Continue an earlier scan of the same keys"},
    {"show-cursor", NULL, OPTION_FLAG(scan_args, show_cursor),
     "Print the final cursor on standard error"},
    {"position", NULL, OPTION_FLAG(scan_args, position),
     "Also print where `watch --cursor` continues: on standard error, or as "
     "the last line of -o json"},
    {0},
};
OPTIONS_FOR_ARGP(scan_options, scan_rows)

static const struct argp_child children[] = {
    {&range_argp, 0, "Which keys:", 5},
    {&cli_common_argp, 0, CLI_COMMON_TITLE, 10},
    {0},
};

static error_t take_keys(int key, char *arg, struct argp_state *state,
                         struct range_options *range)
{
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = range;
        return 0;
    case ARGP_KEY_ARG:
        if (state->arg_num)
            argp_error(state, "expected only one prefix or pattern");
        if (range->prefix || range->match)
            argp_error(state,
                       "'%s' cannot be combined with --prefix or --match", arg);
        range_take(range, arg);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static error_t scan_take(int key, char *arg, struct argp_state *state)
{
    struct scan_args *a = state->input;

    switch (key) {
    case KEY_DELIMITER:
        if (!*arg)
            argp_error(state, "--delimiter is empty");
        a->delimiter = arg;
        return 0;
    default:
        if (options_take(scan_rows, a, key, arg, state) == 0)
            return 0;
        return take_keys(key, arg, state, &a->range);
    }
}

static const struct argp scan_argp = {
    scan_options, scan_take, "[PREFIX|PATTERN]",
    "Print KEY TAB VALUE for all keys in order, or for those that begin with "
    "PREFIX or match PATTERN (an argument that contains * ? or [). Tabs, line "
    "ends and binary bytes are escaped unless you use -o raw; -o json writes "
    "one object per line. Hashes, lists and the other collections are printed "
    "without a value, with their type in a third column.\v"
    "A scan shows a snapshot: all keys at one moment. If it cannot take or "
    "keep one, it goes on and prints a warning. If a scan fails or is "
    "interrupted by Ctrl-C, it prints a cursor on standard error; pass that to "
    "--cursor to continue. Only --snapshot continues at the same moment, "
    "within a minute.",
    children, NULL, NULL};

static struct coat_scan_options options_of(const struct scan_args *a)
{
    struct coat_scan_options o = range_scan(&a->range);

    o.flags = a->snapshot ? COAT_SNAPSHOT : 0u;
    if (!o.consistency)
        o.consistency = keys_consistency(a->per_key);
    return o;
}

static void warn(struct cli *cli, const char *verb,
                 const struct coat_scan_options *o)
{
    if (o->consistency == COAT_LINEARIZABLE && !fflush(cli->out))
        fprintf(cli->err,
                "coatcheck: %s: warning: this is no snapshot. Add --snapshot "
                "to insist on one, or --per-key if you need none\n", verb);
}

static void entry_print(struct cli *cli, const struct coat_entry *e,
                        const char *type, bool keys)
{
    bool string = !strcmp(type, "string");
    struct slice key = slice_of(e->key.data, e->key.size);
    struct slice value = slice_of(e->value.data, e->value.size);
    bool omitted = !keys && value.size < e->value_size;
    json_t *j;

    if (cli->output == OUTPUT_JSON) {
        j = json_object();
        if (!strcmp(type, "prefix")) {
            json_set_bytes(j, "prefix", key);
            json_print_line(j, cli->out);
            return;
        }
        json_set_bytes(j, "key", key);
        if (!string)
            json_object_set_new(j, "type", json_string(type));
        if (omitted)
            json_object_set_new(j, "value_omitted", json_true());
        else if (string && keys)
            json_object_set_new(j, "size",
                                json_integer((json_int_t)e->value_size));
        else if (string || value.size)
            json_set_bytes(j, "value", value);
        json_object_set_new(j, "version", json_u64(e->version));
        if (e->deadline)
            json_object_set_new(j, "deadline_ms", json_u64(e->deadline));
        json_print_line(j, cli->out);
        return;
    }
    text_print(cli, key);
    if (!keys) {
        fputc('\t', cli->out);
        text_print(cli, value);
        if (omitted)
            fputs("\\...", cli->out);
        if (!string) /* a third column: no value can be taken for it */
            fprintf(cli->out, "\t(%s)", type);
    }
    fputc('\n', cli->out);
}

static void cursor_show(struct cli *cli, const struct coat_scan *scan)
{
    char *cursor = coat_scan_cursor(scan);

    fprintf(cli->err, "cursor: %s\n", cursor);
    free(cursor);
}

static volatile sig_atomic_t stopped;

static void on_signal(int signal UNUSED)
{
    stopped = 1;
}

/* Until there are no more (NOT_FOUND), or something ends it. `*n`: how many. */
static enum coat_status entries_print(struct cli *cli, struct coat_scan *scan,
                                      bool keys, uint64_t *n)
{
    /* RESTART: what is being written is written, as the cursor is behind it. A
     * reader who takes nothing is left by a second Ctrl-C. */
    struct sigaction action = {.sa_handler = on_signal,
                               .sa_flags = (int)SA_RESETHAND | SA_RESTART};
    struct sigaction before;
    struct coat_entry entry;
    enum coat_status rv = COAT_OK;

    stopped = 0;
    *n = 0;
    sigaction(SIGINT, &action, &before);
    for (; !stopped && !ferror(cli->out) &&
           !(rv = coat_scan_next(scan, &entry)); ++*n)
        entry_print(cli, &entry, coat_scan_type(scan), keys);
    sigaction(SIGINT, &before, NULL);
    return rv;
}

int cmd_scan(struct cli *cli, int argc, char **argv)
{
    struct scan_args a = {0};
    struct coat_scan_options o;
    struct coat_scan *scan;
    char *position;
    uint64_t n;
    struct keys k;
    enum coat_status rv;
    int code = EXIT_DONE;

    if (cli_parse(cli, &scan_argp, argc, argv, &a) || !keys_open(&k, cli))
        return EXIT_USAGE;
    o = options_of(&a);
    o.flags |= (a.reverse ? COAT_REVERSE : 0u) | (a.keys ? COAT_KEYS_ONLY : 0u);
    o.flags |= a.position ? COAT_POSITION : 0u;
    o.flags |= a.documents ? COAT_DOCUMENTS : 0;
    o.limit = a.limit;
    o.limit_bytes = a.limit_bytes;
    o.cursor = a.cursor;
    o.type = a.type;
    if (a.delimiter)
        o.delimiter = COAT_STR(a.delimiter);
    rv = coat_scan_open(k.session, &o, &scan);
    if (!rv) {
        rv = entries_print(cli, scan, a.keys, &n);
        if (rv == COAT_NOT_FOUND && !coat_scan_is_snapshot(scan))
            warn(cli, "scan", &o);
        if (rv != COAT_COMPACTED &&
            (a.show_cursor || stopped || (n && rv && rv != COAT_NOT_FOUND)))
            cursor_show(cli, scan);
        position = coat_scan_position(scan);
        keys_print_position(cli, position);
        free(position);
        coat_scan_close(scan);
        if (rv == COAT_NOT_FOUND)
            rv = COAT_OK; /* there are no more */
    }
    if (rv)
        code = cli_fail_advising(cli, "scan", rv,
                                 coat_session_detail(k.session),
                                 rv == COAT_COMPACTED ? "" : NULL);
    keys_close(&k);
    return code;
}

/* ---- count ---- */

static const struct option_row count_rows[] = {SNAPSHOT_ROWS, {0}};
OPTIONS_FOR_ARGP(count_options, count_rows)

static error_t count_take(int key, char *arg, struct argp_state *state)
{
    struct scan_args *a = state->input;

    if (options_take(count_rows, a, key, arg, state) == 0)
        return 0;
    return take_keys(key, arg, state, &a->range);
}

static const struct argp count_argp = {
    count_options, count_take, "[PREFIX|PATTERN]",
    "Print how many keys there are, or how many begin with PREFIX or match "
    "PATTERN (an argument that contains * ? or [). The nodes do the counting; "
    "no keys are transferred. Like a scan, the count is of a snapshot, or "
    "comes with a warning.",
    children, NULL, NULL};

int cmd_count(struct cli *cli, int argc, char **argv)
{
    struct scan_args a = {0};
    struct coat_scan_options o;
    struct keys k;
    uint64_t count = 0;
    enum coat_status rv;
    int code = EXIT_DONE;

    if (cli_parse(cli, &count_argp, argc, argv, &a) || !keys_open(&k, cli))
        return EXIT_USAGE;
    o = options_of(&a);
    rv = coat_count_wait(k.session, &o, &count);
    if (!rv && coat_split_reason(coat_session_client(k.session)))
        warn(cli, "count", &o);
    if (rv) {
        code = cli_fail_advising(cli, "count", rv,
                                 coat_session_detail(k.session),
                                 rv == COAT_COMPACTED ? "" : NULL);
    } else if (cli->output == OUTPUT_JSON) {
        json_t *j = json_object();
        json_object_set_new(j, "count", json_u64(count));
        json_print(j, cli->out);
    } else {
        fprintf(cli->out, "%" PRIu64 "\n", count);
    }
    keys_close(&k);
    return code;
}
