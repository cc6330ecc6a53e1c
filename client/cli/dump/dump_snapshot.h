/* dump_snapshot.h - the snapshot that a dump reads.
 *
 * A thread with its own session renews the views, because the dump's loop does
 * not run while its output blocks. Blocking. */
#ifndef CLIENT_CLI_DUMP_DUMP_SNAPSHOT_H
#define CLIENT_CLI_DUMP_DUMP_SNAPSHOT_H

#include <pthread.h>

#include "client/cli/kv/keys.h"
#include "client/stream/snapshot.h"

/* Zero-initialize it. */
struct dump_snapshot {
    bool unneeded;          /* nobody writes to the source */
    struct snapshot *views; /* NULL: the dump reads the present */
    char *name; /* for a later --resume; NULL if the dump has several moments */

    /* Private. */
    struct keys renewer;
    struct snapshot *copy;
    pthread_t thread;
};

/* Takes a snapshot of `range`, in its keyspace or in `all`. If range->cursor is
 * set, it needs the earlier snapshot `name`, unless that is NULL. Warns if the
 * dump will not show one moment. Prints errors; returns an exit code. */
MUST_CHECK int dump_snapshot_open(struct dump_snapshot *s, struct keys *k,
                                  const struct coat_scan_options *range,
                                  bool all, const char *name);
/* Releases the views, unless views->keep is set. */
void dump_snapshot_close(struct dump_snapshot *s);

#endif
