/* cli.c - exit codes, error lines, and the options before the command. */
#include "client/cli/cli.h"

#include <argp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/cli/operands.h"
#include "client/cli/options.h"
#include "client/cli/password.h"
#include "client/cli/report.h"
#include "client/cli/suggest.h"
#include "client/cli/words.h"
#include "client/engine/detail.h"

/* In the order of --help. */
static const struct command commands[] = {
    {"set", "write a value", cmd_set,
     .heading = "Read and write keys"},
    {"get", "read a value", cmd_get},
    {"del", "delete keys", cmd_del},
    {"mget", "read many keys", cmd_mget, .bulk = true},
    {"mset", "write many keys", cmd_mset, .bulk = true},
    {"incr", "add to a number", cmd_incr},
    {"append", "append to a value", cmd_append},
    {"expire", "set when a key expires", cmd_expire},
    {"persist", "remove a key's expiry", cmd_persist},
    {"ttl", "show a key's remaining time to live", cmd_ttl},
    {"run", "run a Redis command: hashes, sets, lists ...", cmd_run},
    {"txn", "run an if-then-else transaction", cmd_txn},
    {"scan", "list keys by prefix, pattern or range", cmd_scan,
     .bulk = true, .heading = "List and watch keys"},
    {"count", "count keys", cmd_count, .bulk = true},
    {"watch", "print changes as they happen", cmd_watch},
    {"lock", "take a lock, or run a command under one", cmd_lock,
     .heading = "Locks and keyspaces"},
    {"unlock", "release a lock", cmd_unlock},
    {"keyspace", "create, alter, drop and list keyspaces", cmd_keyspace},
    {"load", "import JSON lines, CSV, TSV or a Redis RDB file", cmd_load,
     .bulk = true, .heading = "Import, export and backup"},
    {"dump", "export keys as JSON lines or RDB", cmd_dump, .bulk = true},
    {"backup", "back up the cluster into a directory", cmd_backup,
     .bulk = true},
    {"archive", "back up the cluster continuously", cmd_archive},
    {"restore", "restore a cluster or one keyspace", cmd_restore, .bulk = true},
    {"user", "add, change, remove and list users", cmd_user,
     .heading = "Users and security", .cluster_wide = true},
    {"role", "define what users may do", cmd_role, .cluster_wide = true},
    {"token", "create and revoke tokens for programs", cmd_token,
     .cluster_wide = true},
    {"cert", "create, show and renew TLS certificates", cmd_cert},
    {"status", "show the state of all nodes and groups", cmd_status,
     .heading = "Inspect the cluster", .any_level = true},
    {"doctor", "check whether the cluster is ready for production", cmd_doctor,
     .any_level = true},
    {"health", "check whether a node is alive, ready or serving", cmd_health},
    {"top", "show the load of all nodes, every second", cmd_top,
     .cluster_wide = true},
    {"slow", "list the slow requests of all nodes", cmd_slow,
     .cluster_wide = true},
    {"map", "show the cluster map: nodes, groups and slots", cmd_map},
    {"plan", "show running, waiting and planned changes", cmd_plan},
    {"cluster", "form a cluster from empty nodes (cluster init)", cmd_cluster,
     .heading = "Change the cluster", .cluster_wide = true},
    {"node", "list, add, drain, remove and replace nodes", cmd_node,
     .cluster_wide = true},
    {"group", "list, add, remove and configure groups", cmd_group,
     .cluster_wide = true},
    {"replica", "move a group's replica to another node", cmd_replica,
     .cluster_wide = true},
    {"leader", "transfer a group's leadership", cmd_leader,
     .cluster_wide = true},
    {"move", "move slots to another group", cmd_move, .cluster_wide = true},
    {"rebalance", "give each group its share of the slots", cmd_rebalance,
     .cluster_wide = true},
    {"read-leases", "turn leader leases for reads on or off", cmd_read_leases,
     .cluster_wide = true},
    {"upgrade", "enable the features of a new release", cmd_upgrade,
     .cluster_wide = true},
    {"recover", "recover groups that lost their majority", cmd_recover,
     .cluster_wide = true, .any_level = true},
    {"standby", "show the role, switch to a standby or promote it",
     cmd_standby},
    {"pause", "pause automatic moves and replacements", cmd_pause,
     .heading = "Control automatic changes", .cluster_wide = true},
    {"resume", "resume automatic moves and replacements", cmd_resume,
     .cluster_wide = true},
    {"replace-after", "set when a silent node is replaced", cmd_replace_after,
     .cluster_wide = true},
    {"copies", "set how many replicas are copied at once", cmd_copies,
     .cluster_wide = true},
    {"auto-groups", "add groups as nodes and data grow", cmd_auto_groups,
     .cluster_wide = true},
    {"follow-clients", "move leaders to their clients' node",
     cmd_follow_clients, .cluster_wide = true},
    {"value-limit", "allow values above 16 MiB", cmd_value_limit,
     .cluster_wide = true},
    {"move-rate", "set how fast slots are copied", cmd_move_rate,
     .cluster_wide = true},
    {"bench", "measure throughput and latency", cmd_bench,
     .heading = "Tools"},
    {"demo", "run a cluster on this machine until Ctrl-C", cmd_demo},
    {"shell", "run many commands, one per line", cmd_shell},
    {"help", "describe a command", cmd_help},
    {"completion", "print a shell completion script", cmd_completion},
};

const char *cli_command_name(unsigned i)
{
    return i < ARRAY_LEN(commands) ? commands[i].name : NULL;
}

enum exit_code exit_code_of(enum coat_status status)
{
    switch (status) {
    case COAT_OK:
        return EXIT_DONE;
    case COAT_NOT_FOUND:
    case COAT_NOT_MET:
        return EXIT_NOT_FOUND;
    case COAT_INVALID:
    case COAT_KEY_EMPTY:
    case COAT_KEY_TOO_LARGE:
    case COAT_VALUE_TOO_LARGE:
    case COAT_NO_KEYSPACE:
        return EXIT_USAGE;
    case COAT_NOT_LEADER:
    case COAT_MOVED:
    case COAT_UNAVAILABLE:
    case COAT_TIMEOUT:
    case COAT_CANCELLED:
    case COAT_NOT_INITIALISED:
    case COAT_QUARANTINED:
    case COAT_CLOSED:
    case COAT_CONNECTION:
        return EXIT_UNAVAILABLE;
    case COAT_UNKNOWN:
    case COAT_IO_ERROR:
    case COAT_INTERNAL:
        return EXIT_UNKNOWN;
    default:
        return coat_status_retry(status) == COAT_RETRY_UNSAFE ? EXIT_UNKNOWN
                                                              : EXIT_REFUSED;
    }
}

/* What whoever reads the error can do. */
static const char *advice(enum coat_status status)
{
    static const char look[] =
        "the request may have been executed, or may still be, even if a read "
        "shows no effect: unless running it twice is harmless, follow "
        "\"Repeating a write\" in docs/concepts.md";
    static const char reach[] =
        "check -e and `coatcheck status`, or increase --timeout";
    static const char nobody[] =
        "check that coatcheckd is running there; use -e or COATCHECK_ENDPOINTS "
        "for another cluster, or `coatcheck demo` to start one on this machine";
    static const char later[] =
        "nothing was done: see `coatcheck status`, then try again";
    static const char less[] =
        "nothing was done: try again with fewer requests at once";
    static const char sizes[] =
        "keys must have 1 to 65535 bytes, and values must fit "
        "`coatcheck value-limit`";
    static const char *const texts[] = {
        [COAT_UNKNOWN] = look,
        [COAT_IO_ERROR] = look,
        [COAT_INTERNAL] = look,
        [COAT_EXPIRED] = look,
        [COAT_STALE_REQUEST] = look,
        [COAT_TIMEOUT] = reach,
        [COAT_UNAVAILABLE] = reach,
        [COAT_CONNECTION] = nobody,
        [COAT_NOT_LEADER] = later,
        [COAT_MOVED] = later,
        [COAT_QUARANTINED] = later,
        [COAT_CLOSED] = later,
        [COAT_BUSY] = less,
        [COAT_STALLED] = less,
        [COAT_KEY_EMPTY] = sizes,
        [COAT_KEY_TOO_LARGE] = sizes,
        [COAT_VALUE_TOO_LARGE] = sizes,
        [COAT_NOT_INITIALISED] = "run `coatcheck status` to see whether the "
                                 "node needs `cluster init` or has lost its "
                                 "data",
        [COAT_WRONG_CLUSTER] = "check -e",
        [COAT_READONLY] = "nothing was done: check -e and `coatcheck standby "
                          "status`",
        [COAT_NO_KEYSPACE] = "check -k and `coatcheck keyspace list`",
        [COAT_UNAUTHENTICATED] = "check --user and --password-file, or --cert",
        [COAT_DISK_FULL] = "nothing was done: delete keys or add disk space",
        [COAT_NOT_A_NUMBER] =
            "nothing was changed: check the value with `coatcheck get`; if it "
            "is a fraction, write DELTA with a decimal point (1.0)",
        [COAT_OVERFLOW] = "nothing was changed: an integer must fit in 64 "
                          "bits, and any other number must stay finite",
        [COAT_WRONG_TYPE] = "nothing was changed: `coatcheck run TYPE KEY` "
                            "shows the key's type; use `coatcheck run` for "
                            "collections",
        [COAT_CROSS_GROUP] = "nothing was done: give all keys the same hash "
                             "tag, as in {cart7}a {cart7}b",
        [COAT_TOO_LARGE] = "nothing was done: split it into smaller requests",
        [COAT_QUOTA] = "nothing was written: delete keys, or raise the limit "
                       "with `coatcheck keyspace alter`",
        [COAT_EXISTS] = "see `coatcheck keyspace list`, and use `keyspace "
                        "alter` to change its settings",
        [COAT_BAD_CURSOR] = "use the options that produced this cursor, or "
                            "start again without --cursor",
        [COAT_COMPACTED] = "read the keys again with `scan --position` or `get "
                           "--position`, and give that to `watch --cursor`",
        [COAT_TOO_MANY] = "stop other watches, or give a KEY or --tag to watch "
                          "only one group",
        [COAT_FENCED] = "nothing was done: the lock has another holder; "
                        "acquire it again to get a new token",
    };

    return (size_t)status < ARRAY_LEN(texts) && texts[status] ? texts[status]
                                                              : "";
}

int cli_fail(struct cli *cli, const char *what, enum coat_status status,
             const char *detail)
{
    return cli_fail_advising(cli, what, status, detail, NULL);
}

int cli_fail_advising(struct cli *cli, const char *what,
                      enum coat_status status, const char *detail,
                      const char *own)
{
    const char *hint = own ? own
                       : status == COAT_CONNECTION && strstr(detail, "TLS")
                           ? "check --ca, --cert and --key, or COATCHECK_CA "
                             "and the related variables (docs/how-to/tls.md)"
                           : advice(status);
    const char *text = coat_status_text(status);
    bool says_it, more;

    /* "nothing was done: " would be true only of the last request. */
    if (cli->changed && !strncmp(hint, "nothing was ", 12) && strchr(hint, ':'))
        hint = strchr(hint, ':') + 2;
    /* The advice says the same in the words of the command line. */
    if (!strcmp(detail, detail_or_usual((enum status)status, NULL)))
        detail = "";
    says_it = !strncmp(detail, text, strlen(text));
    more = detail[0] && !says_it;
    if (cli->output == OUTPUT_JSON) {
        json_t *j = json_object();
        json_set_bytes(j, "error", slice_str(what));
        json_object_set_new(j, "status",
                            json_string(coat_status_name(status)));
        json_set_bytes(j, "text", slice_str(says_it ? detail : text));
        if (more)
            json_set_bytes(j, "detail", slice_str(detail));
        if (hint[0])
            json_object_set_new(j, "advice", json_string(hint));
        json_print_line(j, cli->err);
    } else {
        fputs("coatcheck: ", cli->err);
        text_escape(slice_str(what), cli->err); /* it may have a key in it */
        fprintf(cli->err, ": %s%s", says_it ? "" : text, more ? " (" : "");
        text_escape_controls(slice_str(detail), cli->err);
        fprintf(cli->err, "%s%s%s\n", more ? ")" : "", hint[0] ? "; " : "",
                hint);
    }
    return exit_code_of(status);
}

/* What programs know an error by that has no status of its own. */
static const char *status_of(enum exit_code code)
{
    static const enum coat_status kinds[] = {
        [EXIT_NOT_FOUND] = COAT_NOT_FOUND,
        [EXIT_USAGE] = COAT_INVALID,
        [EXIT_UNAVAILABLE] = COAT_UNAVAILABLE,
        [EXIT_REFUSED] = COAT_DENIED,
        [EXIT_UNKNOWN] = COAT_UNKNOWN,
    };

    return coat_status_name(kinds[code]);
}

/* "node remove 3: refused: ...": what was being done ends at the first colon
 * with a blank behind it. */
static void error_json(struct cli *cli, enum exit_code code, struct slice all)
{
    const char *colon = memmem(all.data, all.size, ": ", 2);
    size_t n = colon ? (size_t)(colon - (const char *)all.data) : all.size;
    json_t *j = json_object();

    json_set_bytes(j, "error", slice_of(all.data, n));
    json_object_set_new(j, "status", json_string(status_of(code)));
    json_set_bytes(j, "text",
                   colon ? slice_of(all.data + n + 2, all.size - n - 2) : all);
    json_print_line(j, cli->err);
}

int cli_error(struct cli *cli, enum exit_code code, const char *fmt, ...)
{
    char *text;
    int n;
    va_list ap;

    va_start(ap, fmt);
    n = vasprintf(&text, fmt, ap);
    va_end(ap);
    if (n < 0)
        abort();
    if (cli->output == OUTPUT_JSON) {
        error_json(cli, code, slice_of(text, (size_t)n));
    } else {
        fputs("coatcheck: ", cli->err);
        text_escape_controls(slice_of(text, (size_t)n), cli->err);
        fputc('\n', cli->err);
    }
    free(text);
    return (int)code;
}

bool cli_endpoints(struct cli *cli, struct address *out, unsigned *n)
{
    char error[ADDRESS_ERROR_SIZE];

    if (address_parse_endpoints(slice_str(cli->endpoints), out, CLI_NODES_MAX,
                                n, error)) {
        (void)cli_error(cli, EXIT_USAGE, "-e: %s", error);
        return false;
    }
    return true;
}

struct coat_options cli_options(const struct cli *cli)
{
    struct coat_options o = COAT_OPTIONS;

    o.endpoints = cli->endpoints;
    o.keyspace = cli->keyspace;
    o.timeout = cli->timeout;
    o.tls = cli->tls;
    o.tls_ca = cli->tls_ca;
    o.tls_cert = cli->tls_cert;
    o.tls_key = cli->tls_key;
    if (cli->login.user[0]) {
        o.user = cli->login.user;
        if (login_has_file(&cli->login))
            o.password_file = cli->login.file;
        else
            o.password = cli->login.secret;
    }
    return o;
}

/* ---- common options, before or behind the command ---- */

const char *argp_program_version = "coatcheck " COAT_VERSION;

enum { KEY_TIMEOUT = 256, KEY_PASSWORD };

static const struct option_row rows[] = {
    {"endpoints", "HOST:PORT,...", OPTION_CASE('e'),
     "Nodes to contact first (default: $COATCHECK_ENDPOINTS, else "
     "127.0.0.1:7410)"},
    {"ca", "FILE", OPTION_TEXT(cli, tls_ca),
     "Use TLS, and trust these certificate authorities (default: "
     "$COATCHECK_CA)"},
    {"cert", "FILE", OPTION_TEXT(cli, tls_cert),
     "Use TLS, and present this certificate (default: $COATCHECK_CERT)"},
    {"key", "FILE", OPTION_TEXT(cli, tls_key),
     "Private key for --cert (default: $COATCHECK_KEY)"},
    {"tls-key", .flags = OPTION_ALIAS}, /* load has its own --key */
    {"tls", NULL, OPTION_FLAG(cli, tls),
     "Use TLS; without --ca, trust the system's certificate authorities "
     "(default: $COATCHECK_TLS)"},
    {"keyspace", "NAME", OPTION_CASE('k'), "Keyspace (default: default)"},
    {"user", "NAME", OPTION_TEXT(cli, user),
     "Log in as NAME (default: $COATCHECK_USER)"},
    {"password-file", "FILE", OPTION_TEXT(cli, password_file),
     "Read the password or token from the first line of FILE (default: "
     "$COATCHECK_PASSWORD, then $COATCHECK_PASSWORD_FILE, then a prompt)"},
    /* Or it would be short for the other, and an error would show it. */
    {"password", "TEXT", OPTION_CASE(KEY_PASSWORD), .flags = OPTION_HIDDEN},
    {"output", "table|json|raw", OPTION_CASE('o'),
     "Output format: table for people, json for programs, raw for unmodified "
     "bytes (default: table)"},
    {"timeout", "MS", OPTION_CASE(KEY_TIMEOUT),
     "Timeout of each request in milliseconds (default: 5000)"},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

struct parse {
    struct cli *cli;
    const struct command *command;
    int at; /* argv's index of the command */
};

static error_t take_output(struct cli *cli, const char *arg,
                           struct argp_state *state)
{
    if (!strcmp(arg, "table"))
        cli->output = OUTPUT_TABLE;
    else if (!strcmp(arg, "json"))
        cli->output = OUTPUT_JSON;
    else if (!strcmp(arg, "raw"))
        cli->output = OUTPUT_RAW;
    else
        argp_error(state, "-o must be table, json or raw, not '%s'", arg);
    return 0;
}

static error_t take_timeout(struct cli *cli, const char *arg,
                            struct argp_state *state)
{
    char *end;
    unsigned long ms = strtoul(arg, &end, 10);

    if (*end || end == arg || arg[0] == '-' || !ms || ms > COAT_TIMEOUT_MAX)
        argp_error(state, "--timeout must be 1 to %d milliseconds, not '%s'",
                   (int)COAT_TIMEOUT_MAX, arg);
    cli->timeout = (unsigned)ms;
    cli->timeout_given = true;
    return 0;
}

static const struct command *command_named(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(commands); i++)
        if (!strcasecmp(commands[i].name, name))
            return &commands[i];
    return NULL;
}

static void refuse_command(const char *name, const struct argp_state *state)
{
    const char *names[ARRAY_LEN(commands) + 1] = {0}, *meant;

    for (size_t i = 0; i < ARRAY_LEN(commands); i++)
        names[i] = commands[i].name;
    meant = suggest(name, names);
    if (meant)
        argp_error(state, "unknown command '%s': did you mean %s?", name,
                   meant);
    argp_error(state, "unknown command '%s'", name);
}

static error_t take_common(struct cli *cli, int key, char *arg,
                           struct argp_state *state)
{
    switch (key) {
    case 'e':
        cli->endpoints = arg;
        cli->origin.endpoints = NULL;
        return 0;
    case 'k':
        /* An empty variable of a script: not the default one's keys. */
        if (!*arg)
            argp_error(state, "-k is empty (omit it to use 'default')");
        cli->keyspace = arg;
        cli->keyspace_given = true;
        return 0;
    case KEY_PASSWORD:
        argp_error(state, "a password cannot be an argument, because `ps` "
                          "would show it: use --password-file or "
                          "COATCHECK_PASSWORD");
        return 0;
    case 'o':
        return take_output(cli, arg, state);
    case KEY_TIMEOUT:
        return take_timeout(cli, arg, state);
    default:
        return options_take(rows, cli, key, arg, state);
    }
}

/* The same options behind the command. argp gives a child parser no input of
 * ours without help from each command's own parser, so this is the one place
 * that is reached by name: set by cli_main() for its duration. */
static struct cli *behind_command;

/* All options are read: what they leave open the environment says. */
static error_t take_tls(struct cli *cli)
{
    struct coat_options o = cli_options(cli);
    char error[COAT_ERROR_MAX];
    bool good = !coat_options_from_env(&o, error, sizeof error);

    cli->tls = o.tls || o.tls_ca || o.tls_cert || o.tls_key;
    cli->tls_ca = o.tls_ca;
    cli->tls_cert = o.tls_cert;
    cli->tls_key = o.tls_key;
    if (good && cli->tls) {
        const struct tls_files files = {o.tls_cert, o.tls_key, o.tls_ca};
        tls_context_unref(cli->secure);
        cli->secure = tls_context_client(&files, error);
        good = cli->secure != NULL;
    }
    if (!good)
        (void)cli_error(cli, EXIT_USAGE, "TLS: %s", error);
    return good ? 0 : EINVAL;
}

static error_t take_login(struct cli *cli)
{
    char error[COAT_ERROR_MAX];

    if (password_settle(cli, error))
        return 0;
    (void)cli_error(cli, EXIT_USAGE, "login: %s", error);
    return EINVAL;
}

static error_t take_behind(int key, char *arg, struct argp_state *state)
{
    if (key == ARGP_KEY_SUCCESS && behind_command->cluster_wide &&
        behind_command->keyspace_given)
        argp_error(state, "-k does not apply: this command is not limited to "
                          "one keyspace");
    if (key == ARGP_KEY_SUCCESS && !behind_command->offline)
        return take_tls(behind_command) ? EINVAL : take_login(behind_command);
    return take_common(behind_command, key, arg, state);
}

const struct argp cli_common_argp = {.options = options,
                                     .parser = take_behind};

const struct argp_child cli_common[] = {
    {&cli_common_argp, 0, CLI_COMMON_TITLE, 10},
    {0},
};

/* argp's own --help has no letter but '?'. */
static const struct argp_option help_options[] = {
    {NULL, 'h', NULL, 0, "Same as --help", -1},
    {0},
};

static error_t take_help(int key, char *arg UNUSED, struct argp_state *state)
{
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = state->input;
        return 0;
    case 'h':
        argp_state_help(state, state->out_stream, ARGP_HELP_STD_HELP);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

error_t cli_parse_in(const struct argp *argp, int argc, char **argv,
                     unsigned flags, void *input)
{
    const struct argp_child inner[] = {{argp, 0, NULL, 0}, {0}};
    const struct argp whole = {.options = help_options,
                               .parser = take_help,
                               .children = inner};

    return argp_parse(&whole, argc, argv, flags, NULL, input);
}

error_t cli_parse(struct cli *cli, const struct argp *argp, int argc,
                  char **argv, void *input)
{
    bool negative = false;

    for (int i = 1; i < argc; i++)
        negative = negative || operand_is_negative(argv[i]);
    if (negative) {
        free(cli->sorted);
        cli->sorted = xcalloc((size_t)argc + 2, sizeof *cli->sorted);
        argc = operands_last(argp, argc, argv, cli->sorted);
        argv = cli->sorted;
    }
    return cli_parse_in(argp, argc, argv, 0, input);
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct parse *p = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        p->command = command_named(arg);
        if (!p->command)
            refuse_command(arg, state);
        p->at = state->next - 1;
        state->next = state->argc; /* the rest belongs to the command */
        return 0;
    case ARGP_KEY_NO_ARGS:
        p->command = command_named("shell");
        if (!p->cli->in_is_terminal)
            argp_error(state, "missing command");
        return 0;
    default:
        return take_common(p->cli, key, arg, state);
    }
}

/* The list of commands, behind the options in --help. */
static char *help_filter(int key, const char *text, void *input UNUSED)
{
    char *list;
    size_t size;
    FILE *f;

    if (key != ARGP_KEY_HELP_POST_DOC)
        return (char *)(size_t)text;
    f = open_memstream(&list, &size);
    if (!f)
        return (char *)(size_t)text;
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        if (commands[i].heading)
            fprintf(f, "%s%s:\n", i ? "\n" : "", commands[i].heading);
        fprintf(f, "  %-13s %s\n", commands[i].name, commands[i].summary);
    }
    fprintf(
        f,
        "\nExit codes: 0 done, 1 not found or condition not met, "
        "2 usage,\n3 unavailable or timed out, 4 refused, 5 outcome "
        "unknown.\n"
        "For more, see `coatcheck COMMAND --help` and docs/reference/cli.md.");
    fclose(f);
    return list;
}

static const struct argp argp = {
    .options = options,
    .parser = take,
    .args_doc = "COMMAND [ARGUMENTS...]",
    .doc = "Talk to a Coatcheck cluster.\v ",
    .help_filter = help_filter,
};

int cli_main(struct cli *cli, int argc, char **argv)
{
    const char *endpoints = getenv("COATCHECK_ENDPOINTS");
    struct parse p = {.cli = cli};
    char name[64];
    int code;

    cli->endpoints = endpoints && *endpoints ? endpoints : "127.0.0.1:7410";
    cli->timeout = 5000;
    argp_err_exit_status = EXIT_USAGE;
    if (cli_parse_in(&argp, argc, argv, ARGP_IN_ORDER, &p) || !p.command)
        return EXIT_USAGE;
    snprintf(name, sizeof name, "coatcheck %s", p.command->name);
    behind_command = cli;
    cli->bulk = p.command->bulk;
    cli->cluster_wide = p.command->cluster_wide;
    cli->any_level = p.command->any_level;
    if (!p.at) { /* no command: the shell */
        char *alone[] = {name, NULL};
        return p.command->run(cli, 1, alone);
    }
    argv[p.at] = name;
    code = p.command->run(cli, argc - p.at, argv + p.at);
    tls_context_unref(cli->secure);
    cli->secure = NULL;
    free(cli->sorted);
    cli->sorted = NULL;
    return cli->denied ? EXIT_REFUSED : code;
}
