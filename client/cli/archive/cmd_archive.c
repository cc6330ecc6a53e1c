/* cmd_archive.c - the `archive` command: continuous backup. */
#include <inttypes.h>
#include <time.h>

#include "client/cli/admin/meta_request.h"
#include "client/cli/archive/agent/agent.h"
#include "client/cli/archive/inspect.h"
#include "client/cli/parse.h"
#include "client/cli/report.h"

enum {
    KEY_EVERY = 300,
    KEY_KEEP,
    KEY_KEEP_NOW,
    KEY_NEW_ARCHIVE,
    KEY_EVEN_IF_ALIVE,
    KEY_BASE_EVERY,
    KEY_RATE,
    KEY_AROUND,
    KEY_SPAN,
    KEY_TIMELINE,
    KEY_FENCE,
    KEY_STARTUP_WAIT,
    KEY_FORCE,
};
enum { SPAN_MS = 60000, SPAN_MAX_MS = 12 * 3600000 };
enum { PERIOD_MIN_MS = 1000 };
enum { DRAIN_MIN_MS = 30000, DRAIN_INTERVAL_MS = 1000, DRAIN_POLL_MS = 100 };

#define OPTION_BIT(key) (1U << ((key) - KEY_EVERY))

struct archive_args {
    struct cli *cli;
    const struct verb *verb;
    const char *location, *timeline;
    unsigned given; /* OPTION_BIT() of each option */
    uint64_t every_ms, keep_ms, base_every_ms, rate, span_ms, fence_ms;
    uint64_t startup_wait_ms;
    struct moment around;
};

struct verb {
    const char *name;
    int (*run)(struct cli *cli, const struct archive_args *a);
    bool has_location;
    unsigned options;
};

static void print_setting(struct cli *cli, const struct standby_status *s)
{
    const uint64_t interval_ms = s->archive.interval_ms;
    const uint64_t fence_ms = s->archive.fence_ms;
    char text[32];

    if (cli->output == OUTPUT_JSON) {
        json_print(json_pack("{s:b, s:I, s:I, s:I}", "archiving",
                             interval_ms != 0, "interval_ms",
                             (json_int_t)interval_ms, "fence_ms",
                             (json_int_t)fence_ms, "startup_wait_ms",
                             (json_int_t)s->startup_wait_ms),
                   cli->out);
        return;
    }
    duration_format(interval_ms, text);
    if (interval_ms)
        fprintf(cli->out, "archiving is on, with a restore point every %s\n"
                "the changes are saved while `coatcheck archive run LOCATION` "
                "runs\n", text);
    else
        fputs("archiving is off; the archive can still be restored\n",
              cli->out);
    duration_format(fence_ms, text);
    if (fence_ms)
        fprintf(cli->out, "writes stop if no agent reaches the archive for "
                "%s\n", text);
    duration_format(s->startup_wait_ms, text);
    if (s->startup_wait_ms)
        fprintf(cli->out, "after an outage, writes wait up to %s for an "
                "agent to reach the archive\n", text);
}

static enum status set_startup_wait(struct agent_calls *calls, uint64_t ms)
{
    struct standby_request r = {.kind = STANDBY_SET_WAIT, .timeout_ms = ms};
    struct standby_status status;
    const enum status rv = agent_call_role(calls, &status);

    if (rv != STATUS_OK)
        return rv;
    r.epoch = status.role.epoch;
    if (!standby_refusal(&status, &r))
        return agent_call_standby(calls, &r);
    snprintf(calls->why, sizeof calls->why, "--startup-wait: %s",
             standby_refusal(&status, &r));
    return STATUS_DENIED;
}

/* Waits until the archive can restore all that was written before `s`. */
static enum status await_agent(struct agent_calls *calls,
                               struct archive_status s)
{
    const uint64_t needed = s.last + 2; /* see struct archive_status */
    const uint64_t end =
        meta_request_now() + MAX_OF(calls->timeout_ms, (unsigned)DRAIN_MIN_MS);

    while (s.archived < needed || s.newest_ms < s.archived_ms) {
        enum status rv;

        if (!s.agent || meta_request_now() > end) {
            snprintf(calls->why, sizeof calls->why, "archiving is still on, "
                     "because the archive lacks the latest changes: %s, or "
                     "discard them with `coatcheck archive stop --force`",
                     s.agent ? "see the agent's log, and repeat this command "
                               "with a longer --timeout"
                             : "start `coatcheck archive run LOCATION` and "
                               "repeat this command");
            return s.agent ? STATUS_UNAVAILABLE : STATUS_DENIED;
        }
        meta_request_pause(DRAIN_POLL_MS);
        rv = agent_call_status(calls, &s);
        if (rv != STATUS_OK || !s.interval_ms)
            return rv;
    }
    return STATUS_OK;
}

/* Lets the agent save the changes that a stop would discard. A long interval is
 * shortened meanwhile. */
static enum status drain(struct cli *cli, struct agent_calls *calls)
{
    struct archive_request pace = {.kind = ARCHIVE_START,
                                   .interval_ms = DRAIN_INTERVAL_MS};
    struct standby_status s;
    enum status rv = agent_call_role(calls, &s);
    struct agent_calls spare; /* keeps calls->why */

    /* Without any agent so far, there is no archive that could lack them. */
    if (rv != STATUS_OK || s.role.kind != CLUSTER_PRIMARY ||
        !s.archive.interval_ms || !(s.archive.reported_ms || s.role.generation))
        return rv;
    if (!s.archive.agent || s.archive.interval_ms <= DRAIN_INTERVAL_MS)
        return await_agent(calls, s.archive);
    fprintf(cli->err, "coatcheck: archive stop: saving the last changes; if "
            "archiving stays on, restore its interval with `coatcheck archive "
            "start --every %" PRIu64 "ms`\n", s.archive.interval_ms);
    rv = agent_call(calls, &pace);
    if (rv == STATUS_OK)
        rv = await_agent(calls, s.archive);
    spare = *calls;
    pace.interval_ms = s.archive.interval_ms;
    if (rv != STATUS_OK)
        (void)agent_call(&spare, &pace);
    return rv;
}

static int change_setting(struct cli *cli, const struct archive_args *a,
                          enum archive_kind kind)
{
    const struct archive_request request = {
        .kind = kind, .interval_ms = a->every_ms, .fence_ms = a->fence_ms};
    struct agent_calls calls;
    struct standby_status status = {0};
    int code = agent_calls_open(&calls, cli, cli->timeout);
    enum status rv = STATUS_OK;

    if (code)
        return code;
    if (a->given & OPTION_BIT(KEY_STARTUP_WAIT))
        rv = set_startup_wait(&calls, a->startup_wait_ms);
    if (kind == ARCHIVE_STOP && !(a->given & OPTION_BIT(KEY_FORCE)))
        rv = drain(cli, &calls);
    if (rv == STATUS_OK)
        rv = agent_call(&calls, &request);
    if (rv == STATUS_OK && kind == ARCHIVE_START &&
        agent_call_role(&calls, &status) != STATUS_OK)
        code = cli_error(cli, EXIT_UNKNOWN, "archive start: done, but the "
                         "settings cannot be read: %s", calls.why);
    else if (rv == STATUS_OK)
        print_setting(cli, &status);
    else
        code = cli_error(cli, exit_code_of((enum coat_status)rv),
                         "archive %s: %s", a->verb->name, calls.why);
    agent_calls_close(&calls);
    return code;
}

static int start(struct cli *cli, const struct archive_args *a)
{
    return change_setting(cli, a, ARCHIVE_START);
}

static int stop(struct cli *cli, const struct archive_args *a)
{
    return change_setting(cli, a, ARCHIVE_STOP);
}

static int run(struct cli *cli, const struct archive_args *a)
{
    struct agent_options options = {
        .location = a->location, .keep_ms = a->keep_ms,
        .base_every_ms = a->base_every_ms, .rate = a->rate,
        .keep_now = a->given & OPTION_BIT(KEY_KEEP_NOW),
        .new_archive = a->given & OPTION_BIT(KEY_NEW_ARCHIVE),
        .even_if_alive = a->given & OPTION_BIT(KEY_EVEN_IF_ALIVE)};

    return agent_run(cli, &options);
}

static int inspect(struct cli *cli, const struct archive_args *a)
{
    struct archive_index x = {0};
    struct storage *storage = storage_open(a->location, 0, &x.error);
    int code;

    if (!storage || !archive_index_load(&x, storage))
        code = cli_error(cli, EXIT_REFUSED, "archive %s: %s", a->verb->name,
                         x.error.text);
    else if (!x.is_archive)
        code = cli_error(cli, EXIT_REFUSED, "archive %s: %s is not an archive; "
                         "for a backup, see `coatcheck backup --help`",
                         a->verb->name, a->location);
    else if (!strcmp(a->verb->name, "verify"))
        code = inspect_verify(cli, &x);
    else if (!strcmp(a->verb->name, "salvage"))
        code = inspect_salvage(cli, &x, a->timeline);
    else if (a->given & OPTION_BIT(KEY_AROUND))
        code = inspect_cuts(cli, &x, a->around.ms, a->span_ms);
    else
        code = inspect_timelines(cli, &x);
    archive_index_release(&x);
    storage_close(storage);
    return code;
}

static const struct verb verbs[] = {
    {"start", start, false,
     OPTION_BIT(KEY_EVERY) | OPTION_BIT(KEY_FENCE) |
         OPTION_BIT(KEY_STARTUP_WAIT)},
    {"stop", stop, false, OPTION_BIT(KEY_FORCE)},
    {"run", run, true,
     OPTION_BIT(KEY_KEEP) | OPTION_BIT(KEY_BASE_EVERY) | OPTION_BIT(KEY_RATE) |
         OPTION_BIT(KEY_KEEP_NOW) | OPTION_BIT(KEY_NEW_ARCHIVE) |
         OPTION_BIT(KEY_EVEN_IF_ALIVE)},
    {"list", inspect, true, OPTION_BIT(KEY_AROUND) | OPTION_BIT(KEY_SPAN)},
    {"verify", inspect, true, 0},
    {"salvage", inspect, true, OPTION_BIT(KEY_TIMELINE)},
};
#define VERB_NAMES "start, stop, run, list, verify or salvage"

static const struct argp_option options[] = {
    {"every", KEY_EVERY, "TIME", 0,
     "start: The time between restore points, 50ms to 1h (default: 1s per 100 "
     "groups)", 0},
    {"fence", KEY_FENCE, "TIME", 0,
     "start: Refuse writes if no agent has reached the archive for this long, "
     "so that a promoted standby is the only writer; 5s to 1h, or off "
     "(default: as before, or off)", 0},
    {"startup-wait", KEY_STARTUP_WAIT, "TIME", 0,
     "start: After an outage, delay writes until an agent has looked for a "
     "promotion, at most this long; 1s to 1h, on (1m), off, or auto for on "
     "while there is a standby (default: as before, or auto)", 0},
    {"force", KEY_FORCE, NULL, 0,
     "stop: Do not wait for the agent; discard the changes that it has not "
     "saved", 0},
    {"keep", KEY_KEEP, "TIME", 0,
     "run: Keep every restore point for at least this long (default: as "
     "before, or 14d for a new archive). A shorter time applies after a day, "
     "or as far as needed if the storage is full", 0},
    {"keep-now", KEY_KEEP_NOW, NULL, 0,
     "run: Apply a shorter --keep without waiting for a day", 0},
    {"new-archive", KEY_NEW_ARCHIVE, NULL, 0,
     "run: Accept a location that lacks the cluster's archive or its latest "
     "files. Standbys must then be loaded again", 0},
    {"even-if-alive", KEY_EVEN_IF_ALIVE, NULL, 0,
     "run: Start a timeline even if a copy of this cluster may still write to "
     "the archive", 0},
    {"base-every", KEY_BASE_EVERY, "TIME", 0,
     "run: Take a full backup at least this often (default: 1d, or --keep if "
     "that is shorter)", 0},
    {"rate", KEY_RATE, "SIZE", 0,
     "run: Read full backups at no more than SIZE bytes per second, such as "
     "20M (default: no limit)", 0},
    {"around", KEY_AROUND, "TIME", 0,
     "list: Show the puts and deletes of each restore point near TIME, such as "
     "14:03, '10m ago' or latest", 0},
    {"span", KEY_SPAN, "TIME", 0,
     "list: Show this much before and after --around (default: 1m)", 0},
    {"timeline", KEY_TIMELINE, "NAME", 0,
     "salvage: Only this timeline, by its name or number (default: all)", 0},
    {0},
};

static void take_operand(struct archive_args *a, const char *arg,
                         struct argp_state *state)
{
    if (a->verb) {
        if (a->location || !a->verb->has_location)
            argp_error(state, "unexpected argument '%.50s'", arg);
        a->location = arg;
        return;
    }
    for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++)
        if (!strcmp(arg, verbs[i].name))
            a->verb = &verbs[i];
    if (!a->verb)
        argp_error(state, "expected " VERB_NAMES ", not '%.50s'", arg);
}

static void check(const struct archive_args *a, struct argp_state *state)
{
    if (!a->verb) {
        argp_error(state, "expected " VERB_NAMES);
        return;
    }
    if (a->verb->has_location && (!a->location || !*a->location))
        argp_error(state, "missing location: a directory or REMOTE:PATH");
    for (const struct argp_option *o = options; o->name; o++)
        if (a->given & ~a->verb->options & OPTION_BIT(o->key))
            argp_error(state, "--%s does not apply to %s", o->name,
                       a->verb->name);
    if (a->given == OPTION_BIT(KEY_SPAN))
        argp_error(state, "--span requires --around");
    if (a->given & OPTION_BIT(KEY_KEEP_NOW) && !a->keep_ms)
        argp_error(state, "--keep-now requires --keep");
    a->cli->offline = a->verb->run == inspect;
}

static void take_period(const char *option, const char *arg, uint64_t *ms,
                        struct argp_state *state)
{
    if (!parse_lifetime(arg, ms) || *ms < PERIOD_MIN_MS)
        argp_error(state, "%s must be a time of at least 1s, such as 12h or "
                          "14d, not '%.50s'", option, arg);
}

static uint64_t take_startup_wait(const char *arg, struct argp_state *state)
{
    uint64_t ms = STARTUP_WAIT_DEFAULT_MS;

    if (!strcmp(arg, "auto"))
        return STARTUP_WAIT_AUTO;
    if (!strcmp(arg, "off"))
        return STARTUP_WAIT_OFF;
    if (strcmp(arg, "on") != 0 &&
        (parse_u64(arg, &ms) || !parse_duration(arg, &ms) ||
         ms < PERIOD_MIN_MS || ms > STANDBY_TIMEOUT_MAX_MS))
        argp_error(state, "--startup-wait must be a time from 1s to 1h, on, "
                          "off or auto, not '%.50s'", arg);
    return ms;
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct archive_args *a = state->input;

    switch (key) {
    case KEY_EVERY:
        if (!parse_duration(arg, &a->every_ms) ||
            a->every_ms < ARCHIVE_INTERVAL_MIN_MS ||
            a->every_ms > ARCHIVE_INTERVAL_MAX_MS)
            argp_error(state, "--every must be a time from 50ms to 1h, not "
                              "'%.50s'", arg);
        break;
    case KEY_FENCE:
        if (!strcmp(arg, "off"))
            a->fence_ms = ARCHIVE_FENCE_OFF;
        else if (!parse_duration(arg, &a->fence_ms) ||
                 a->fence_ms < ARCHIVE_FENCE_MIN_MS ||
                 a->fence_ms > ARCHIVE_FENCE_MAX_MS)
            argp_error(state, "--fence must be a time from 5s to 1h, or off, "
                              "not '%.50s'", arg);
        break;
    case KEY_STARTUP_WAIT:
        a->startup_wait_ms = take_startup_wait(arg, state);
        break;
    case KEY_KEEP:
        take_period("--keep", arg, &a->keep_ms, state);
        break;
    case KEY_KEEP_NOW:
    case KEY_NEW_ARCHIVE:
    case KEY_EVEN_IF_ALIVE:
    case KEY_FORCE:
        break;
    case KEY_BASE_EVERY:
        take_period("--base-every", arg, &a->base_every_ms, state);
        break;
    case KEY_RATE:
        if (!parse_size(arg, &a->rate) || a->rate < 1024)
            argp_error(state, "--rate must be a size of at least 1K, such as "
                              "20M, not '%.50s'", arg);
        break;
    case KEY_AROUND:
        if (!moment_parse(arg, (uint64_t)time(NULL) * 1000, &a->around))
            argp_error(state, "--around: %s", a->around.why);
        break;
    case KEY_SPAN:
        if (!parse_duration(arg, &a->span_ms) || a->span_ms < PERIOD_MIN_MS ||
            a->span_ms > SPAN_MAX_MS)
            argp_error(state, "--span must be a time from 1s to 12h, not "
                              "'%.50s'", arg);
        break;
    case KEY_TIMELINE:
        a->timeline = arg;
        break;
    case ARGP_KEY_ARG:
        take_operand(a, arg, state);
        return 0;
    case ARGP_KEY_END:
        check(a, state);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
    a->given |= OPTION_BIT(key);
    return 0;
}

static const struct argp argp = {
    options, take, "start|stop\nrun|list|verify|salvage LOCATION",
    "Back up the cluster continuously, so that `coatcheck restore` can return "
    "to any second. start makes the cluster record its changes. run is the "
    "agent that saves them to LOCATION, a directory or an rclone remote; it "
    "also takes full backups and deletes what has expired. stop ends the "
    "recording, once the agent has saved all earlier changes. list shows the "
    "times that can be restored. verify reads the whole archive, and names "
    "each missing or damaged file. salvage lists the keys whose changes a "
    "forced promotion left behind. These three need no cluster.\v"
    "The agent runs until it is stopped, retries during outages, and can be "
    "killed at any moment. A second agent waits as a spare. LOCATION must be "
    "this cluster's archive, or empty if it has none yet. "
    "On a standby, the agent applies the "
    "primary's archive instead, and keeps the file in progress in $TMPDIR "
    "(default: /var/tmp).",
    cli_common, NULL, NULL};

int cmd_archive(struct cli *cli, int argc, char **argv)
{
    struct archive_args a = {.cli = cli, .span_ms = SPAN_MS};

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    if (cli->keyspace)
        return cli_error(cli, EXIT_USAGE, "archive: -k does not apply: an "
                         "archive contains all keyspaces");
    return a.verb->run(cli, &a);
}
