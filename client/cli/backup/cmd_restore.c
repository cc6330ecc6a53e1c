/* cmd_restore.c - the `restore` command: its arguments and its output. */
#include <argp.h>
#include <inttypes.h>

#include "client/cli/archive/moment.h"
#include "client/cli/options.h"
#include "client/cli/report.h"
#include "client/cli/rescue/rescue.h"
#include "proto/codec/codec.h"

enum { KEY_ONLY = 300, KEY_INTO };

static const struct option_row rows[] = {
    {"at", "TIME", OPTION_TEXT(rescue_options, source.at),
     "Restore an archive's last restore point at or before TIME (default: "
     "latest)"},
    {"timeline", "NAME", OPTION_TEXT(rescue_options, source.timeline),
     "Use this timeline of the archive, by name or number"},
    {"skip-unlisted", NULL, OPTION_FLAG(rescue_options, source.skip_unlisted),
     "Restore a backup whose manifest lacks some keyspaces, and skip their "
     "keys"},
    {"no-consistent", NULL, OPTION_FLAG(rescue_options, source.no_consistent),
     "Accept an archive's base without its log; it may contain half of a "
     "transaction across groups"},
    {"only", "KEYSPACE", OPTION_CASE(KEY_ONLY),
     "Restore only this keyspace, into a running cluster. The Redis databases "
     "are default and db1 to db15", .group = 1},
    {"into", "NAME", OPTION_CASE(KEY_INTO),
     "The keyspace that --only writes to. If it is missing, it is created with "
     "the source's settings", .group = 1},
    {"overwrite", NULL, OPTION_FLAG(rescue_options, overwrite),
     "Allow --into a keyspace that has keys: replace those with the same "
     "names, and keep the others", .group = 1},
    {"remaining-ttl", NULL, OPTION_FLAG(rescue_options, remaining_ttl),
     "With --only, give keys and hash fields the time to live that they had "
     "left. By default they keep their deadlines, and expired ones are omitted",
     .group = 1},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

static const char *keyspace_name(const char *arg, struct argp_state *state)
{
    if (!*arg || keyspace_check(slice_str(arg)))
        argp_error(state, "a keyspace name must be 1 to 64 characters from A-Z "
                          "a-z 0-9 . _ -, not '%.80s'", arg);
    return arg;
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct rescue_options *all = state->input;
    struct restore_options *a = &all->source;

    switch (key) {
    case KEY_ONLY:
        if (a->only)
            argp_error(state, "--only takes one keyspace: run the command "
                              "once for each");
        a->only = keyspace_name(arg, state);
        return 0;
    case KEY_INTO:
        all->into = keyspace_name(arg, state);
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
        if (a->only && !all->into)
            argp_error(state, "--only requires --into NAME");
        if (!a->only && all->remaining_ttl)
            argp_error(state, "--remaining-ttl requires --only KEYSPACE");
        if (!a->only && (all->into || all->overwrite))
            argp_error(state, "--into and --overwrite require --only KEYSPACE");
        return 0;
    default:
        return options_take(rows, all, key, arg, state);
    }
}

static const struct argp argp = {
    options, take, "DIR",
    "Restore the backup or archive in DIR, a directory or an rclone remote, "
    "into a new cluster created with `coatcheck cluster init --for-restore`. "
    "The cluster can have any number of nodes and groups. It serves no clients "
    "until the restore is complete.\n\n"
    "With --only and --into, restore one keyspace into a running cluster "
    "instead. This needs coatcheckd on this machine, and space for two copies "
    "of the keyspace in $TMPDIR (default: /var/tmp).\v"
    "TIME can be 14:03, 'yesterday 14:03', '10m ago', '2027-01-31 14:02:59', "
    "2027-01-31T13:02:59Z, '14:03 Europe/Berlin', a time as date or journalctl "
    "prints it, a Unix time or latest. Without a zone, it is local time.\n\n"
    "All files that are needed are verified first. If one is missing or "
    "damaged, it is named and nothing is restored. Run the same command again "
    "to continue an interrupted restore; it keeps the moment that it chose.",
    cli_common, NULL, NULL};

static void set_moment(json_t *j, const struct restore_result *r)
{
    if (!r->sequence)
        return;
    json_object_set_new(j, "time", json_string(moment_format(r->time_ms).text));
    json_object_set_new(j, "time_ms", json_u64(r->time_ms));
    json_object_set_new(j, "timeline", json_string(r->timeline.text));
    json_object_set_new(j, "sequence", json_u64(r->sequence));
}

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
    set_moment(j, r);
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

static void print_keyspace_json(struct cli *cli, const struct rescue_options *a,
                                const struct rescue_result *r)
{
    const struct write_back_counts *n = &r->counts;
    json_t *j = json_pack("{s:s, s:o, s:b, s:b}", "keyspace", a->into, "keys",
                          json_u64(n->keys), "created", r->created, "resumed",
                          r->resumed);

    json_object_set_new(j, "failed", json_u64(n->failed));
    json_object_set_new(j, "vanished", json_u64(n->vanished));
    json_object_set_new(j, "expired", json_u64(n->expired));
    json_object_set_new(j, "expired_fields", json_u64(n->expired_fields));
    json_object_set_new(j, "grants",
                        r->grants ? json_incref(r->grants) : json_array());
    set_moment(j, &r->source);
    json_print(j, cli->out);
}

static void warn_of(struct cli *cli, uint64_t n, const char *noun,
                    const char *fate)
{
    if (n)
        fprintf(cli->err, "coatcheck: restore: warning: %" PRIu64 " %s%s %s\n",
                n, noun, n == 1 ? " was" : "s were", fate);
}

static void print_keyspace_text(struct cli *cli, const struct rescue_options *a,
                                const struct rescue_result *r)
{
    const struct write_back_counts *n = &r->counts;
    const char *expired =
        a->remaining_ttl ? "left out as expired"
                         : "left out as expired: --remaining-ttl restores "
                           "them with the time that they had left";

    fprintf(cli->out, "%" PRIu64 " key%s restored into the %skeyspace %s%s%s\n",
            n->keys, n->keys == 1 ? "" : "s", r->created ? "new " : "", a->into,
            r->source.sequence ? ", as of " : "",
            r->source.sequence ? moment_format(r->source.time_ms).text : "");
    warn_of(cli, n->expired, "key", expired);
    warn_of(cli, n->expired_fields, "hash field", expired);
    warn_of(cli, n->vanished, "more key",
            "written, but then deleted, evicted or expired");
    if (json_array_size(r->grants))
        fprintf(cli->err, "coatcheck: restore: warning: rights to the former "
                "keyspace %s do not apply to this one; to grant them again, "
                "run:\n", a->into);
    for (size_t i = 0; i < json_array_size(r->grants); i++)
        fprintf(cli->err, "  %s\n",
                json_string_value(json_array_get(r->grants, i)));
}

static int restore_keyspace(struct cli *cli, const struct rescue_options *a)
{
    struct rescue_result r;
    const int code = rescue_run(cli, a, &r);

    if (!r.complete)
        return code;
    if (cli->output == OUTPUT_JSON)
        print_keyspace_json(cli, a, &r);
    else
        print_keyspace_text(cli, a, &r);
    json_decref(r.grants);
    return code || r.counts.keys ? code : EXIT_NOT_FOUND;
}

int cmd_restore(struct cli *cli, int argc, char **argv)
{
    struct rescue_options a = {0};
    struct restore_result result;
    int code;

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    if (cli->keyspace)
        return cli_error(cli, EXIT_USAGE, "restore: -k does not apply: a "
                         "backup contains all keyspaces; use --only and "
                         "--into to restore one");
    a.source.live = a.into ? cli : NULL;
    if (a.into)
        return restore_keyspace(cli, &a);
    code = restore_run(cli, &a.source, &result);
    if (!code && cli->output == OUTPUT_JSON)
        print_json(cli, &result);
    else if (!code)
        print_text(cli, &result);
    return code;
}
