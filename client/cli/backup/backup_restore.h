/* backup_restore.h - loads a backup into a cluster that was created for it.
 *
 * Each group receives the records of its slots page by page and records its
 * progress in its log, so an interrupted restore resumes where it stopped. A
 * few pages are in flight to each group at a time. Memory is bounded by those
 * pages and one chunk. Blocking. */
#ifndef CLIENT_CLI_BACKUP_BACKUP_RESTORE_H
#define CLIENT_CLI_BACKUP_BACKUP_RESTORE_H

#include "client/cli/backup/backup_chain.h"
#include "client/cli/cli.h"

struct archive_plan;

struct backup_restore {
    struct cli *cli;
    struct backup_chain *chain; /* already verified */
    /* If `chain` is the base of an archive, the log to replay after it. */
    const struct archive_plan *plan;
    uint64_t clock_ms;          /* the new cluster's approximate time, or 0 */
    uint64_t epoch;             /* of a map in which the restore has begun */
    bool temporary;             /* the cluster is the node of `--only` */
    bool standby;               /* it keeps the source's versions */
    /* Results. */
    uint64_t keys;    /* user keys sent or already present */
    unsigned groups;
    bool resumed;     /* an earlier run had restored some records */
};

/* Runs backup_chain_check(), and prints its progress and any damage. Without a
 * terminal, progress is printed only if `logged`. */
unsigned backup_restore_check(struct cli *cli, const char *command,
                              struct backup_chain *chain, bool logged);

/* Reports keys that a restore would skip because the backup does not list their
 * keyspace. Call after backup_chain_check(). Returns a failure exit code if
 * there are any, but only warns and returns 0 if skipping is `wanted` or an
 * earlier `coatcheck recover` may have left them behind. */
MUST_CHECK int backup_restore_unlisted(struct cli *cli, const char *what,
                                       struct backup_chain *c, bool wanted);

/* Sends all records, and makes the groups take over their slots. Returns 0, or
 * prints the error and returns the exit code. A repeated call resumes. */
MUST_CHECK int backup_restore_run(struct backup_restore *g);

#endif
