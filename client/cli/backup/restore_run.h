/* restore_run.h - restores a backup, or a moment of an archive, into a cluster
 * that was created with `--for-restore`. Blocking. */
#ifndef CLIENT_CLI_BACKUP_RESTORE_RUN_H
#define CLIENT_CLI_BACKUP_RESTORE_RUN_H

#include "client/cli/cli.h"
#include "proto/archive/archive_file.h"

/* What a restore of one keyspace leaves out. All of it is borrowed. */
struct restore_origin {
    const uint8_t *cluster;
    uint64_t clock_ms; /* the latest of its groups, by restore_clock() */
    uint64_t time_ms;
    struct slice access;
};

struct restore_options {
    const char *location;
    const char *at;       /* as in moment.h; NULL: the latest cut */
    const char *timeline; /* NULL: the one that has that moment */
    /* Restore only the keyspace with this name, and no users. NULL: all. */
    const char *only;
    bool temporary; /* the cluster is a temp_node.h, and gets no users */
    /* Optional. Is called before anything is restored. Returns an exit
     * code. */
    int (*on_origin)(const struct restore_origin *origin, void *user);
    void *user;
    bool skip_unlisted, no_consistent;
    struct cli *live; /* a cluster that may be the archive's source, or NULL */
};

struct restore_result {
    bool unchanged; /* an earlier run had finished; the counts are 0 */
    bool began;     /* the source was verified; also set after an error */
    bool resumed;
    uint64_t keys;  /* from the backup, or from the archive's base */
    unsigned groups, keyspaces;
    /* For an archive; otherwise 0. */
    uint64_t sequence, time_ms;
    uint64_t changes; /* puts and deletes since the base, in all keyspaces */
    struct archive_name timeline;
};

/* Verifies the source, restores it and opens the cluster of `cli` to clients.
 * Prints the chosen moment, progress and errors to cli->err, and returns an
 * exit code. A call with the same options resumes, at the same cut. */
MUST_CHECK int restore_run(struct cli *cli, const struct restore_options *o,
                           struct restore_result *out);

/* ---- for a new standby; these print errors and return an exit code ---- */

struct archive_plan;

/* Reads the ticket of the load that has begun, or 0 (archive_plan.h). */
MUST_CHECK int restore_read_ticket(struct cli *cli, uint64_t *ticket);
/* Restores a verified plan, but does not open the cluster to clients. */
MUST_CHECK int restore_load_standby(struct archive_plan *p);

#endif
