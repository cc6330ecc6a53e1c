/* rdb_input.h - the records of an RDB file that `load` selects, checked against
 * the cluster's limits.
 *
 * The file is read twice: to verify it, and to write its keys. The first pass
 * copies a pipe to a temporary file. */
#ifndef CLIENT_CLI_DUMP_RDB_RDB_INPUT_H
#define CLIENT_CLI_DUMP_RDB_RDB_INPUT_H

#include "client/cli/dump/cmd_load_args.h"
#include "client/cli/file/text_in.h"
#include "proto/rdb/rdb_file.h"
#include "proto/value_limit.h"

enum { RDB_INPUT_DATABASES = 16 }; /* databases that map to a keyspace */

struct rdb_input {
    struct cli *cli;
    const struct load_args *args;
    struct text_in *text;
    uint64_t size; /* file size; 0: unknown */
    int copy;      /* the temporary file; -1: none */
    bool copying;
    struct rdb_file file;
    bool in_key;  /* a value is being read */
    bool expired; /* the current key has expired; never set with --past */
    unsigned steps; /* reject items above this value limit */

    rdb_visit *visit;
    void *arg;
};

/* Borrows `text`, of which nothing may have been consumed. Returns an exit
 * code. Call rdb_input_close() even after a failure. */
int rdb_input_open(struct rdb_input *in, struct cli *cli,
                   const struct load_args *args, struct text_in *text);
/* Starts the second pass. Returns an exit code. */
int rdb_input_rewind(struct rdb_input *in);
void rdb_input_close(struct rdb_input *in);

/* These wrap rdb_file_next() and rdb_file_value(), and also set
 * `file.unsupported` for a record that exceeds a limit. */
MUST_CHECK bool rdb_input_next(struct rdb_input *in);
MUST_CHECK bool rdb_input_value(struct rdb_input *in, rdb_visit *visit,
                                void *arg);

/* Returns the value limit that the item needs, in steps. It may be more than
 * VALUE_LIMIT_STEPS_MAX. */
unsigned rdb_item_steps(const struct rdb_file *f, const struct rdb_item *item);

/* Returns the database's keyspace name, possibly stored in `room`, or NULL. */
const char *rdb_input_keyspace(const struct rdb_input *in, uint64_t database,
                               char room[KEYSPACE_NAME_MAX + 1]);

enum { RDB_NAME_SIZE = 512 };
/* For messages: `key "a" in database 0`. A long key is shortened. */
void rdb_key_name(struct slice key, uint64_t database,
                  char text[RDB_NAME_SIZE]);
/* Prints an error line about the current record. */
int rdb_input_report(const struct rdb_input *in, enum exit_code code,
                     const char *why);
/* Prints the read error, if any, and returns an exit code. */
int rdb_input_result(const struct rdb_input *in, const char *consequence);

#endif
