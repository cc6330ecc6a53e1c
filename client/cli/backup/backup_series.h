/* backup_series.h - a directory of backups that are named by their UTC time,
 * of which `backup --keep` retains the newest. Functions return exit codes. */
#ifndef CLIENT_CLI_BACKUP_BACKUP_SERIES_H
#define CLIENT_CLI_BACKUP_BACKUP_SERIES_H

#include <limits.h>

#include "client/cli/cli.h"
#include "client/cli/storage/storage.h"

struct backup_series {
    struct storage *parent; /* locked, if it is a directory */
    char next[PATH_MAX];    /* the path for the new backup */
};

/* Create and lock `parent`, and delete the unfinished backups in it. Close the
 * series after a failure too. */
int backup_series_open(struct cli *cli, struct backup_series *s,
                       const char *parent, uint64_t now_ms);
/* Call once s->next is complete. Keeps it and the newest `keep` - 1 others.
 * If none of these is consistent, the newest one that is stays too. Backups of
 * other clusters are never deleted, so those of a new, empty cluster cannot
 * displace them. */
int backup_series_prune(struct cli *cli, const struct backup_series *s,
                        uint64_t keep);
/* s->next failed verification: delete it, or it would displace a good one. */
void backup_series_discard(struct cli *cli, const struct backup_series *s);
void backup_series_close(struct backup_series *s);

#endif
