/* cmd_load_args.c - see cmd_load_args.h. */
#include "client/cli/dump/cmd_load_args.h"

#include <argp.h>
#include <strings.h>

#include "client/cli/operands.h"
#include "client/cli/options.h"

enum { RDB_WINDOW_DEFAULT = 8192, WINDOW_MAX = 65536 };
enum { KEY_WINDOW = 300, KEY_DATABASE, KEY_TYPE };

static const struct option_row rows[] = {
    {"resume", NULL, OPTION_FLAG(load_args, resume),
     "Continue an earlier load of this file (the position is kept in "
     "FILE.loaded)"},
    {"window", "N", OPTION_CASE(KEY_WINDOW),
     "Maximum number of outstanding writes (default: 2048; RDB: 8192)"},
    {"key", "FIELD", OPTION_TEXT(load_args, key),
     "The field that holds the key (default: key)", .group = 1},
    {"value", "FIELD", OPTION_TEXT(load_args, value),
     "The field that holds the value (default: value; with --key, the whole "
     "row as a JSON object)", .group = 1},
    {"type", "TYPE", OPTION_CASE(KEY_TYPE),
     "string (the default), or json to store each value as a JSON document",
     .group = 1},
    {"ignore", "FIELD,...", OPTION_TEXT(load_args, ignored),
     "Load rows without these fields, although they may change what a row "
     "means, such as lease or flags", .group = 1},
    {"encoding", "NAME", OPTION_TEXT(load_args, encoding),
     "The file's encoding, if it is not Unicode: windows-1252, latin1, ...",
     .group = 1},
    {"past", NULL, OPTION_FLAG(load_args, past),
     "Accept rows whose deadline has passed; they delete their keys",
     .group = 2},
    {"keep-going", NULL, OPTION_FLAG(load_args, keep_going),
     "Name each key that the cluster refuses, and continue with the others",
     .group = 2},
    {"dry-run", NULL, OPTION_FLAG(load_args, dry_run),
     "RDB: report what the file holds and what cannot be loaded, without "
     "contacting a cluster", .group = 3},
    {"database", "N", OPTION_CASE(KEY_DATABASE),
     "RDB: load only this database; with -k, into that keyspace", .group = 3},
    {"skip-unsupported", NULL, OPTION_FLAG(load_args, skip_unsupported),
     "RDB: leave out unknown types and keys that exceed a limit, and list "
     "them; accept the base of an append-only file", .group = 3},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct load_args *a = state->input;

    switch (key) {
    case KEY_WINDOW:
        if (!parse_u64(arg, &a->window) || !a->window ||
            a->window > WINDOW_MAX)
            argp_error(state, "--window must be 1 to %d, not '%s'", WINDOW_MAX,
                       arg);
        a->rdb_window = a->window;
        return 0;
    case KEY_DATABASE:
        a->one_database = true;
        if (!parse_u64(arg, &a->database))
            argp_error(state, "--database must be a number, not '%s'", arg);
        return 0;
    case KEY_TYPE:
        a->documents = !strcasecmp(arg, "json");
        if (!a->documents && strcasecmp(arg, "string") != 0)
            argp_error(state, "--type must be string or json, not '%s'", arg);
        return 0;
    default:
        if (options_take(rows, a, key, arg, state) == 0)
            return 0;
        return operands_file(key, arg, state, "input", a->resume, &a->path);
    }
}

static const struct argp argp = {
    options, take, "FILE|-",
    "Import keys from a file: JSON lines as dump writes them, "
    "{\"key\":\"k\",\"value\":\"v\"}, with key_base64 and value_base64 for "
    "binary data, and deadline_ms or ttl_ms if the key expires; a JSON array "
    "of such objects; or a table (CSV, TSV) whose first line has these names. "
    "Use --key and --value for other field names. Also reads one JSON object "
    "of keys and values, `consul kv export` and `etcdctl get -w json`. "
    "The file may be compressed "
    "with gzip, and may be UTF-16. A row with a keyspace field goes to that "
    "keyspace; the output of dump --all-keyspaces recreates its keyspaces.\n\n"
    "FILE may also be an RDB file of Redis or Valkey. It is verified before "
    "anything is written. Database 0 goes to the keyspace default, and "
    "databases 1 to 15 go to db1 to db15.\v"
    "Stops at the first row that cannot be written, and says which; all rows "
    "before it were written. --resume continues from that row. A key that "
    "conflicts with another client's write is named, but does not stop it.",
    cli_common, NULL, NULL};

bool load_args_parse(struct cli *cli, int argc, char **argv,
                     struct load_args *a)
{
    *a = (struct load_args){.window = LOAD_WINDOW_DEFAULT,
                            .rdb_window = RDB_WINDOW_DEFAULT};
    return !cli_parse(cli, &argp, argc, argv, a);
}
