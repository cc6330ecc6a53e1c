/* restore_setup.h - checks that a new cluster can take a verified backup, and
 * gives it the backup's policies and enough groups.
 *
 * A setting that is not at its default is the operator's, and stays. The
 * functions block, print errors and return an exit code. */
#ifndef CLIENT_CLI_BACKUP_RESTORE_SETUP_H
#define CLIENT_CLI_BACKUP_RESTORE_SETUP_H

#include "client/cli/backup/backup_restore.h"

/* `number` identifies the source, as in MAP_RESTORE_BEGIN. May be repeated. */
MUST_CHECK int restore_setup(const struct backup_restore *g,
                             const struct backup_manifest *catalog,
                             uint64_t number);

/* Raises the peak of the cluster's value limit to that of `to`. If it does, the
 * limit becomes that of `to`, unless it was set before: then it stays, or for a
 * `standby` can only rise. */
MUST_CHECK int restore_raise_limit(struct cli *cli, struct value_limit to,
                                   bool standby);

#endif
