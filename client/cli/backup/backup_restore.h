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

struct backup_restore {
    struct cli *cli;
    struct backup_chain *chain; /* whole */
    uint64_t clock_ms;          /* the new groups' clocks, about; 0: unknown */
    /* what came of it */
    uint64_t keys;    /* users' keys that were sent, or were there already */
    unsigned groups;
    bool resumed;     /* some were there */
};

/* Of a checked chain: say so if a restore would leave out keys. 0 if that is
 * `wanted`, or if `recover` may have left them behind; else the exit code. */
MUST_CHECK int backup_restore_unlisted(struct cli *cli, const char *what,
                                       struct backup_chain *c, bool wanted);

/* All groups have all, and own their slots. 0, or the exit code: it was said
 * why; the same again goes on. */
MUST_CHECK int backup_give(struct backup_restore *g);

#endif
