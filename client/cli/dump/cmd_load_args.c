/* cmd_load_args.c - see cmd_load_args.h. */
#include "client/cli/dump/cmd_load_args.h"

#include <argp.h>

#include "client/cli/operands.h"
#include "client/cli/parse.h"

enum { RDB_WINDOW_DEFAULT = 8192, WINDOW_MAX = 65536 };
enum {
    KEY_WINDOW = 300,
    KEY_RESUME,
    KEY_KEY,
    KEY_VALUE,
    KEY_ENCODING,
    KEY_PAST,
    KEY_KEEP_GOING,
    KEY_DRY_RUN,
    KEY_DATABASE,
    KEY_SKIP_UNSUPPORTED,
};

static const struct argp_option options[] = {
    {"resume", KEY_RESUME, NULL, 0,
     "Continue an earlier load of this file (the position is kept in "
     "FILE.loaded)",
     0},
    {"window", KEY_WINDOW, "N", 0,
     "Maximum number of outstanding writes (default: 2048; RDB: 8192)",
     0},
    {"key", KEY_KEY, "FIELD", 0,
     "The field that holds the key (default: key)", 1},
    {"value", KEY_VALUE, "FIELD", 0,
     "The field that holds the value (default: value; with --key, the whole "
     "row as a JSON object)", 1},
    {"encoding", KEY_ENCODING, "NAME", 0,
     "The file's encoding, if it is not Unicode: windows-1252, latin1, ...", 1},
    {"past", KEY_PAST, NULL, 0,
     "Accept rows whose deadline has passed; they delete their keys", 2},
    {"keep-going", KEY_KEEP_GOING, NULL, 0,
     "Name each key that the cluster refuses, and continue with the others", 2},
    {"dry-run", KEY_DRY_RUN, NULL, 0,
     "RDB: report what the file holds and what cannot be loaded, without "
     "contacting a cluster", 3},
    {"database", KEY_DATABASE, "N", 0,
     "RDB: load only this database; with -k, into that keyspace", 3},
    {"skip-unsupported", KEY_SKIP_UNSUPPORTED, NULL, 0,
     "RDB: leave out unknown types and keys that exceed a limit, and list them",
     3},
    {0},
};

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct load_args *a = state->input;

    switch (key) {
    case KEY_RESUME:
        a->resume = true;
        return 0;
    case KEY_WINDOW:
        if (!parse_u64(arg, &a->window) || !a->window ||
            a->window > WINDOW_MAX)
            argp_error(state, "--window must be 1 to %d, not '%s'", WINDOW_MAX,
                       arg);
        a->rdb_window = a->window;
        return 0;
    case KEY_KEY:
        a->key = arg;
        return 0;
    case KEY_VALUE:
        a->value = arg;
        return 0;
    case KEY_ENCODING:
        a->encoding = arg;
        return 0;
    case KEY_PAST:
        a->past = true;
        return 0;
    case KEY_KEEP_GOING:
        a->keep_going = true;
        return 0;
    case KEY_DRY_RUN:
        a->dry_run = true;
        return 0;
    case KEY_DATABASE:
        a->one_database = true;
        if (!parse_u64(arg, &a->database))
            argp_error(state, "--database must be a number, not '%s'", arg);
        return 0;
    case KEY_SKIP_UNSUPPORTED:
        a->skip_unsupported = true;
        return 0;
    default:
        return operands_file(key, arg, state, "input", a->resume, &a->path);
    }
}

static const struct argp argp = {
    options, take, "FILE|-",
    "Import keys from a file: JSON lines as dump writes them, "
    "{\"key\":\"k\",\"value\":\"v\"}, with key_base64 and value_base64 for "
    "binary data, and deadline_ms or ttl_ms if the key expires; a JSON array "
    "of such objects; or a table (CSV, TSV) whose first line has these names. "
    "Use --key and --value for other field names. The file may be compressed "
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
