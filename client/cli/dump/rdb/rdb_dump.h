/* rdb_dump.h - `dump --rdb`: reads the cluster's keys into an RDB file.
 *
 * A first pass finds what the target cannot represent, and a second one writes.
 * Both block, print progress and errors, and return an exit code. */
#ifndef CLIENT_CLI_DUMP_RDB_RDB_DUMP_H
#define CLIENT_CLI_DUMP_RDB_RDB_DUMP_H

#include "client/cli/dump/dump_snapshot.h"
#include "client/cli/dump/rdb/rdb_output.h"
#include "client/cli/kv/range_options.h"
#include "client/cli/progress.h"
#include "proto/limits.h"

enum { RDB_DUMP_ANY_DATABASE = UINT16_MAX };

struct rdb_dump_options {
    const char *server; /* NULL: JSON lines are wanted */
    struct rdb_target target;
    uint32_t database; /* for the keyspace of -k */
    bool dry_run, skip_unsupported;
};

struct dump_space {
    char name[KEYSPACE_NAME_MAX + 1];
    struct coat_keyspace settings;
    uint64_t stream_ms;
};

struct rdb_dump {
    struct keys *keys; /* its session has a map */
    struct dump_snapshot *snapshot;
    const struct rdb_dump_options *options;
    const struct range_options *range;
    const struct dump_space *spaces; /* all of the cluster's */
    unsigned n_spaces;
    uint64_t now_ms; /* what has expired by then is left out */

    /* Results of the last pass. */
    uint64_t count, libraries;
    /* Private. */
    int error;
    struct spool long_keys; /* u64 keyspace, size, deadline, version | key */
};

/* With `dry_run`, prints a report. Fails if something is unsupported, unless
 * that is to be skipped. Call rdb_dump_release() in either case. */
MUST_CHECK int rdb_dump_check(struct rdb_dump *d);
/* The caller checks `out` for errors. */
MUST_CHECK int rdb_dump_write(struct rdb_dump *d, FILE *out,
                              struct progress *progress);
void rdb_dump_release(struct rdb_dump *d);

#endif
