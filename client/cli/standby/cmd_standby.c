/* cmd_standby.c - the `standby` command: shows and changes a cluster's role. */
#include "client/cli/admin/ask.h"
#include "client/cli/parse.h"
#include "client/cli/password.h"
#include "client/cli/report.h"
#include "client/cli/standby/role_change.h"
#include "client/cli/standby/role_report.h"

enum {
    KEY_FROM = 300,
    KEY_FROM_CA,
    KEY_FROM_CERT,
    KEY_FROM_KEY,
    KEY_FROM_PLAIN,
    KEY_FROM_USER,
    KEY_FROM_PASSWORD_FILE,
    KEY_MAX_PAUSE,
    KEY_IGNORE_CLOCKS,
    KEY_CANCEL,
    KEY_WAIT,
    KEY_DRY_RUN,
    KEY_FORCE,
    KEY_YES,
    KEY_EVEN_IF_ALIVE,
    KEY_WITHOUT_ARCHIVE,
    KEY_ACCEPT_TORN,
    KEY_FROM_PASSWORD,
};
enum { PAUSE_MS = 30000, WAIT_MS = 30000, TIME_MIN_MS = 1000 };

struct standby_args {
    const struct verb *verb;
    /* By key: NULL if the option is absent, "" for a flag. */
    const char *values[KEY_FROM_PASSWORD - KEY_FROM + 1];
    struct role_options options;
};

struct verb {
    const char *name;
    int (*run)(struct cli *cli, const struct standby_args *a,
               struct role_link *link);
    int first_key, last_key; /* of its options */
};

static const char *value(const struct standby_args *a, int key)
{
    return a->values[key - KEY_FROM];
}

static int show_status(struct cli *cli, const struct standby_args *a UNUSED,
                       struct role_link *link)
{
    if (!role_link_read(link))
        return cli_fail(cli, "standby status", (enum coat_status)link->result,
                        link->why);
    if (cli->output == OUTPUT_JSON)
        json_print(role_report_json(&link->status), cli->out);
    else
        role_report_print(&link->status, cli->out);
    return EXIT_DONE;
}

/* The old primary shares each setting that no --from option overrides. */
static int open_from(const struct cli *cli, const struct standby_args *a,
                     struct role_link *link)
{
    struct cli from = *cli;
    char error[COAT_ERROR_MAX];
    int code;

    from.endpoints = value(a, KEY_FROM);
    if (value(a, KEY_FROM_PLAIN)) {
        from.tls = false;
        from.tls_ca = from.tls_cert = from.tls_key = NULL;
    }
    if (value(a, KEY_FROM_CA))
        from.tls_ca = value(a, KEY_FROM_CA);
    if (value(a, KEY_FROM_CERT)) {
        from.tls_cert = value(a, KEY_FROM_CERT);
        from.tls_key = value(a, KEY_FROM_KEY);
    }
    from.tls |= from.tls_ca || from.tls_cert;
    from.user = value(a, KEY_FROM_USER);
    from.password_file = value(a, KEY_FROM_PASSWORD_FILE);
    code = password_settle(&from, error)
               ? role_link_open(link, &from, "--from")
               : cli_error(&from, EXIT_USAGE, "login for --from (see "
                           "--from-user and --from-password-file): %s", error);
    ask_login(&cli->login);
    explicit_bzero(&from.login, sizeof from.login);
    return code;
}

static int run_switch(struct cli *cli, const struct standby_args *a,
                      struct role_link *link)
{
    struct role_link other = {0};
    int code;

    if (!value(a, KEY_FROM))
        return role_change_switch(cli, &a->options, link, &other);
    code = open_from(cli, a, &other);
    if (!code)
        code = role_change_switch(cli, &a->options, &other, link);
    role_link_close(&other);
    return code;
}

static int run_promote(struct cli *cli, const struct standby_args *a,
                       struct role_link *link)
{
    return role_change_promote(cli, &a->options, link);
}

static const struct verb verbs[] = {
    {"status", show_status, 0, 0},
    {"switch", run_switch, KEY_FROM, KEY_DRY_RUN},
    {"promote", run_promote, KEY_CANCEL, KEY_ACCEPT_TORN},
};
#define VERB_NAMES "status, switch or promote"

static const struct argp_option options[] = {
    {"from", KEY_FROM, "HOST:PORT,...", 0, "switch: The current primary", 1},
    {"max-pause", KEY_MAX_PAUSE, "TIME", 0,
     "switch: The primary resumes writes if it has not handed over by then "
     "(default: 30s)", 1},
    {"ignore-clocks", KEY_IGNORE_CLOCKS, NULL, 0,
     "switch: Accept a standby whose clock is ahead, where keys expire that "
     "much earlier", 1},
    {"from-ca", KEY_FROM_CA, "FILE", 0,
     "switch: Like --ca, for the primary", 2},
    {"from-cert", KEY_FROM_CERT, "FILE", 0,
     "switch: Like --cert, for the primary", 2},
    {"from-key", KEY_FROM_KEY, "FILE", 0,
     "switch: Like --key, for the primary", 2},
    {"from-plain", KEY_FROM_PLAIN, NULL, 0, "switch: No TLS for --from", 2},
    {"from-user", KEY_FROM_USER, "NAME", 0,
     "switch: Like --user, for the primary", 2},
    {"from-password-file", KEY_FROM_PASSWORD_FILE, "FILE", 0,
     "switch: Like --password-file, for the primary", 2},
    /* Otherwise it abbreviates the above, and an error shows the password. */
    {"from-password", KEY_FROM_PASSWORD, "TEXT", OPTION_HIDDEN, NULL, 2},
    {"force", KEY_FORCE, NULL, 0,
     "promote: Accept the loss of writes that were not archived", 3},
    {"yes", KEY_YES, NULL, 0, "promote: Do not ask at a terminal", 3},
    {"even-if-alive", KEY_EVEN_IF_ALIVE, NULL, 0,
     "promote: Do not check whether the primary is still archiving", 3},
    {"without-archive", KEY_WITHOUT_ARCHIVE, NULL, 0,
     "promote: Use only what the standby has applied, because the archive or "
     "the agent is lost too", 3},
    {"accept-torn", KEY_ACCEPT_TORN, NULL, 0,
     "promote: As a last resort, give up a partly applied log file too, and "
     "report what may be torn", 3},
    {"cancel", KEY_CANCEL, NULL, 0,
     "Resume writes in the old primary of a switch, given as --from or -e; or "
     "withdraw a promotion that has not begun to mark the archive", 4},
    {"wait", KEY_WAIT, "TIME", 0,
     "Wait this long for the checks to pass, and for a promotion to make "
     "progress (default: 30s)", 4},
    {"dry-run", KEY_DRY_RUN, NULL, 0, "Run the checks, and change nothing", 4},
    {0},
};

static void take_verb(struct standby_args *a, const char *arg,
                      struct argp_state *state)
{
    if (a->verb)
        argp_error(state, "unexpected argument '%.50s'", arg);
    for (size_t i = 0; i < ARRAY_LEN(verbs); i++)
        if (!strcmp(arg, verbs[i].name))
            a->verb = &verbs[i];
    if (!a->verb)
        argp_error(state, "expected " VERB_NAMES ", not '%.50s'", arg);
}

/* Requires a unit, because a bare number would be milliseconds. */
static uint64_t time_of(const char *option, const char *arg, uint64_t ms,
                        struct argp_state *state)
{
    if (arg && (parse_u64(arg, &ms) || !parse_duration(arg, &ms) ||
                ms < TIME_MIN_MS || ms > STANDBY_TIMEOUT_MAX_MS))
        argp_error(state, "%s must be a time from 1s to 1h, not '%.50s'",
                   option, arg);
    return ms;
}

static void check(const struct standby_args *a, struct argp_state *state)
{
    if (!a->verb) {
        argp_error(state, "expected " VERB_NAMES);
        return;
    }
    if (value(a, KEY_FROM_PASSWORD))
        argp_error(state, "a password cannot be an argument, because `ps` "
                          "would show it: use --from-password-file");
    for (const struct argp_option *o = options; o->name; o++) {
        if (!value(a, o->key))
            continue;
        if (o->key < a->verb->first_key || o->key > a->verb->last_key)
            argp_error(state, "--%s does not apply to %s", o->name,
                       a->verb->name);
        if (o->arg && !*value(a, o->key))
            argp_error(state, "--%s is empty", o->name);
        if (o->key <= KEY_FROM_PASSWORD_FILE && !value(a, KEY_FROM))
            argp_error(state, "--%s requires --from", o->name);
    }
    if (a->verb->run == run_switch && !value(a, KEY_FROM) &&
        !value(a, KEY_CANCEL))
        argp_error(state, "give the standby as -e and the primary as --from");
    if (a->verb->run == run_promote && !value(a, KEY_FORCE) &&
        !value(a, KEY_DRY_RUN) && !value(a, KEY_CANCEL))
        argp_error(state, "promote requires --force, because it loses the "
                          "writes that were not archived; if the primary is "
                          "reachable, use `standby switch`");
    if (value(a, KEY_ACCEPT_TORN) && !value(a, KEY_WITHOUT_ARCHIVE))
        argp_error(state, "--accept-torn requires --without-archive");
    if (!value(a, KEY_FROM_CERT) != !value(a, KEY_FROM_KEY))
        argp_error(state, "--from-cert and --from-key require each other");
    if (value(a, KEY_FROM_PLAIN) &&
        (value(a, KEY_FROM_CA) || value(a, KEY_FROM_CERT)))
        argp_error(state, "--from-plain excludes --from-ca and --from-cert");
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct standby_args *a = state->input;

    if (key >= KEY_FROM && key <= KEY_FROM_PASSWORD) {
        a->values[key - KEY_FROM] = arg ? arg : "";
    } else if (key == ARGP_KEY_ARG) {
        take_verb(a, arg, state);
    } else if (key == ARGP_KEY_END) {
        check(a, state);
        a->options = (struct role_options){
            .wait_ms = time_of("--wait", value(a, KEY_WAIT), WAIT_MS, state),
            .pause_ms = time_of("--max-pause", value(a, KEY_MAX_PAUSE),
                                PAUSE_MS, state),
            .dry_run = value(a, KEY_DRY_RUN),
            .cancel = value(a, KEY_CANCEL),
            .ignore_clocks = value(a, KEY_IGNORE_CLOCKS),
            .accept_torn = value(a, KEY_ACCEPT_TORN),
            .yes = value(a, KEY_YES),
            .even_if_alive = value(a, KEY_EVEN_IF_ALIVE),
            .without_archive = value(a, KEY_WITHOUT_ARCHIVE)};
    } else {
        return ARGP_ERR_UNKNOWN;
    }
    return 0;
}

static const struct argp argp = {
    options, take,
    "status\nswitch --from PRIMARY [--cancel]\npromote --force|--cancel",
    "Show a cluster's role, or make the standby given as -e the primary. "
    "switch pauses writes, waits until the standby has all of them, and "
    "exchanges the roles; it loses nothing. promote is for a lost primary: it "
    "says up to which moment the standby has the data, and gives up the writes "
    "that were not archived. It also brings back a deposed primary.\v"
    "Both can be run again after an interruption. Ctrl-C cancels a switch if "
    "that is still possible, and otherwise lets it finish. To create a "
    "standby, see `coatcheck cluster init --help`.",
    cli_common, NULL, NULL};

int cmd_standby(struct cli *cli, int argc, char **argv)
{
    struct standby_args a = {0};
    struct role_link link;
    struct cli target;
    int code;

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    if (cli->keyspace)
        return cli_error(cli, EXIT_USAGE, "standby: -k does not apply: a role "
                         "covers all keyspaces");
    target = *cli;
    if (a.options.cancel && value(&a, KEY_FROM))
        target.timeout = ROLE_CANCEL_READ_MS;
    code = role_link_open(&link, &target, "-e");
    if (!code)
        code = a.verb->run(cli, &a, &link);
    role_link_close(&link);
    return code;
}
