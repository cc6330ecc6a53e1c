/* cmd_restore.c - the `restore` command: its arguments and its output. */
#include <argp.h>
#include <inttypes.h>

#include "client/cli/archive/moment.h"
#include "client/cli/backup/restore_run.h"
#include "client/cli/report.h"

enum { KEY_SKIP_UNLISTED = 300, KEY_AT, KEY_TIMELINE };

static const struct argp_option options[] = {
    {"at", KEY_AT, "TIME", 0,
     "Restore an archive's last restore point at or before TIME (default: "
     "latest)",
     0},
    {"timeline", KEY_TIMELINE, "NAME", 0,
     "Use this timeline of the archive, by name or number", 0},
    {"skip-unlisted", KEY_SKIP_UNLISTED, NULL, 0,
     "Restore a backup whose manifest lacks some keyspaces, and skip their "
     "keys",
     0},
    {0},
};

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct restore_options *a = state->input;

    switch (key) {
    case KEY_AT:
        a->at = arg;
        return 0;
    case KEY_TIMELINE:
        a->timeline = arg;
        return 0;
    case KEY_SKIP_UNLISTED:
        a->skip_unlisted = true;
        return 0;
    case ARGP_KEY_ARG:
        if (state->arg_num)
            argp_error(state, "expected only one directory%s",
                       a->at ? "; put quotes around a time with spaces" : "");
        a->location = arg;
        return 0;
    case ARGP_KEY_END:
        if (!a->location)
            argp_error(state, "missing backup directory");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp argp = {
    options, take, "DIR",
    "Restore the backup or archive in DIR, a directory or an rclone remote, "
    "into a new cluster created with `coatcheck cluster init --for-restore`. "
    "The cluster can have any number of nodes and groups. It serves no clients "
    "until the restore is complete.\v"
    "TIME can be 14:03, 'yesterday 14:03', '10m ago', '2027-01-31 14:02:59', "
    "2027-01-31T13:02:59Z, a Unix time or latest. Without a zone, it is local "
    "time.\n\n"
    "All files that are needed are verified first. If one is missing or "
    "damaged, it is named and nothing is restored. Run the same command again "
    "to continue an interrupted restore; it keeps the moment that it chose.",
    cli_common, NULL, NULL};

static void print_json(struct cli *cli, const struct restore_result *r)
{
    json_t *j = json_object();

    if (r->unchanged) {
        json_object_set_new(j, "changed", json_false());
    } else {
        json_object_set_new(j, r->sequence ? "base_keys" : "keys",
                            json_u64(r->keys));
        if (r->sequence)
            json_object_set_new(j, "changes", json_u64(r->changes));
        json_object_set_new(j, "groups", json_integer(r->groups));
        json_object_set_new(j, "keyspaces", json_integer(r->keyspaces));
        json_object_set_new(j, "resumed", json_boolean(r->resumed));
    }
    if (r->sequence) {
        json_object_set_new(j, "time",
                            json_string(moment_format(r->time_ms).text));
        json_object_set_new(j, "time_ms", json_u64(r->time_ms));
        json_object_set_new(j, "timeline", json_string(r->timeline.text));
        json_object_set_new(j, "sequence", json_u64(r->sequence));
    }
    json_print(j, cli->out);
}

static void print_text(struct cli *cli, const struct restore_result *r)
{
    if (r->sequence)
        fprintf(cli->out, "the state of %s%s", moment_format(r->time_ms).text,
                r->unchanged ? "" : " was");
    else if (r->unchanged)
        fputs("this backup", cli->out);
    else
        fprintf(cli->out, "%" PRIu64 " keys", r->keys);
    if (r->unchanged)
        fputs(" has already been restored into the cluster; nothing was "
              "changed\n", cli->out);
    else
        fprintf(cli->out, " restored into %u group%s; the cluster is serving\n",
                r->groups, r->groups == 1 ? "" : "s");
}

int cmd_restore(struct cli *cli, int argc, char **argv)
{
    struct restore_options a = {0};
    struct restore_result result;
    int code;

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    if (cli->keyspace)
        return cli_error(cli, EXIT_USAGE, "restore: -k does not apply: a "
                         "backup contains all keyspaces; use load to import "
                         "one");
    code = restore_run(cli, &a, &result);
    if (!code && cli->output == OUTPUT_JSON)
        print_json(cli, &result);
    else if (!code)
        print_text(cli, &result);
    return code;
}
