/* cmd_load_args.h - the options of load, and its help. */
#ifndef CLIENT_CLI_DUMP_CMD_LOAD_ARGS_H
#define CLIENT_CLI_DUMP_CMD_LOAD_ARGS_H

#include "client/cli/cli.h"

enum { LOAD_WINDOW_DEFAULT = 2048 };

/* The strings point into `argv`, and are NULL for absent options. */
struct load_args {
    const char *path, *key, *value, *encoding, *ignored;
    bool resume, past, keep_going;
    bool documents; /* --type json */
    /* Both are set by --window, but RDB files have their own default. */
    uint64_t window, rdb_window;
    /* Only for RDB files. */
    bool dry_run, skip_unsupported, one_database;
    uint64_t database;
    /* Only for load_keyspace(). */
    struct load_step *step;
};

/* Prints an error and returns false if the arguments are invalid. */
MUST_CHECK bool load_args_parse(struct cli *cli, int argc, char **argv,
                                struct load_args *a);

#endif
