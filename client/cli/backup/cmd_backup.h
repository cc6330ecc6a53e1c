/* cmd_backup.h - the steps of `backup` that an archive uses for its bases.
 *
 * A location is a directory or a remote (storage.h); backup_chain_open() reads
 * both. The functions block, print only errors and warnings, and return an exit
 * code. They may run in a forked child, or on a thread with a copy of `cli`. */
#ifndef CLIENT_CLI_BACKUP_CMD_BACKUP_H
#define CLIENT_CLI_BACKUP_CMD_BACKUP_H

#include "client/cli/cli.h"

/* Writes a full backup without pausing writes, at no more than `rate` bytes per
 * second (0: no limit). The location must be new, empty or an unfinished
 * backup. A directory's parent must exist. Gets the feature level that its
 * records need. */
MUST_CHECK int backup_write_base(struct cli *cli, const char *location,
                                 uint64_t rate, uint64_t *level);

/* Reads a whole backup, and names any damaged or missing file. */
MUST_CHECK int backup_verify(struct cli *cli, const char *location);

#endif
