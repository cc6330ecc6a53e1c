/* transfer.h - `dump` and `load` of cli->keyspace, as steps of another command.
 *
 * Both block, print progress and errors, and return an exit code. */
#ifndef CLIENT_CLI_DUMP_TRANSFER_H
#define CLIENT_CLI_DUMP_TRANSFER_H

#include "client/cli/cli.h"

/* Writes all keys to cli->out, which the caller must check for errors. */
MUST_CHECK int dump_keyspace(struct cli *cli, uint64_t *keys);

/* Loads such a dump, resuming at PATH.loaded. If the keyspace has a default
 * TTL, pass `has_ttl`, so that keys without a deadline do not get one. */
MUST_CHECK int load_keyspace(struct cli *cli, const char *path, bool has_ttl);

#endif
