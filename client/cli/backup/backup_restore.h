/* backup_restore.h - a cluster that was made for it gets what a backup has.
 *
 * Each group is told the records of its slots, page by page, and keeps in its
 * log how far it is: so a restore that was interrupted goes on there. Some
 * pages are on their way to each group at a time; memory is bounded by that and
 * by a chunk. Blocking. */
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
