/* recover_read.h - verifies the surviving stores, so that `recover` neither
 * reports damaged data as intact nor prefers it to a sound replica.
 *
 * The nodes read their stores (node/core/replica/inspect.h) while this module
 * polls them. Blocks without a time limit. */
#ifndef CLIENT_CLI_CLUSTER_RECOVER_RECOVER_READ_H
#define CLIENT_CLI_CLUSTER_RECOVER_RECOVER_READ_H

#include "client/cli/admin/survey.h"
#include "proto/map/recover.h"

/* Counts the stores whose inspection is pending. */
unsigned recover_unread(const struct recover_store *stores, unsigned n);
/* Polls the nodes of `s` until no inspection is pending. Prints any error, and
 * returns the exit code. */
MUST_CHECK int recover_read(struct cli *cli, const struct survey *s,
                            struct recover_store *stores, unsigned n);
/* Asks the nodes once to reopen `stores`, and does not wait for the result. */
MUST_CHECK int recover_reopen(struct cli *cli, const struct survey *s,
                              struct recover_store *stores, unsigned n);

#endif
